//! kafka.

mod commits;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::future::pending;
use std::rc::Rc;
use std::time::Duration;

use glomers_check::{Operation, OperationKind, Validity, Value};
use glomers_node::{ErrorCode, Node, Router, RpcError, messages};
use glomers_workbench::{Outcome, Simulation};
use serde::{Deserialize, Serialize};

use super::{busy, kinds};

#[derive(Clone, Serialize, Deserialize)]
struct Send {
    key: String,
    msg: u64,
}
#[derive(Clone, Serialize, Deserialize)]
struct SendOk {
    offset: u64,
}
#[derive(Clone, Serialize, Deserialize)]
struct Poll {
    offsets: BTreeMap<String, u64>,
}
#[derive(Clone, Serialize, Deserialize)]
struct PollOk {
    msgs: BTreeMap<String, Vec<(u64, u64)>>,
}
#[derive(Clone, Serialize, Deserialize)]
struct CommitOffsets {
    offsets: BTreeMap<String, u64>,
}
#[derive(Clone, Serialize, Deserialize)]
struct CommitOffsetsOk {}
#[derive(Clone, Serialize, Deserialize)]
struct ListCommittedOffsets {
    keys: Vec<String>,
}
#[derive(Clone, Serialize, Deserialize)]
struct ListCommittedOffsetsOk {
    offsets: BTreeMap<String, u64>,
}

messages! {
    "send" Send => "send_ok" SendOk;
    "poll" Poll => "poll_ok" PollOk;
    "commit_offsets" CommitOffsets => "commit_offsets_ok" CommitOffsetsOk;
    "list_committed_offsets" ListCommittedOffsets
        => "list_committed_offsets_ok" ListCommittedOffsetsOk;
}

/// How a node handles the logs.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Behavior {
    Correct,
    /// Offsets are far apart, as 64 bits allow.
    Sparse,
    /// Every fifth message is acknowledged and forgotten.
    Forgets,
    /// Every fifth message is stored twice.
    Repeats,
    /// Every node has its own logs.
    Splits,
    /// A poll leaves out the second of its messages.
    Skips,
    /// A poll begins one message before where it was asked to.
    GoesBack,
    /// Every fifth send is refused, and stored all the same.
    Lies,
    /// A poll returns a message that was never sent.
    Invents,
    /// Messages are acknowledged, but no poll returns one.
    Silent,
    /// Commits are refused every other time, as a node may.
    RefusesCommits,
    /// A poll returns one message of each log, as a node may.
    OneAtATime,
    /// Of ten sends, nine are refused, and not stored.
    RefusesMost,
}

#[derive(Default)]
struct Logs {
    messages: BTreeMap<String, Vec<(u64, u64)>>,
    committed: BTreeMap<String, u64>,
    commits: u64,
}

struct Server {
    behavior: Behavior,
    logs: Rc<RefCell<Logs>>,
}

impl Server {
    async fn send(&self, Send { key, msg }: Send) -> Result<SendOk, RpcError> {
        let step = if self.behavior == Behavior::Sparse { 1 << 48 } else { 1 };
        let logs = &mut *self.logs.borrow_mut();
        let log = logs.messages.entry(key).or_default();
        let offset = log.last().map_or(0, |(offset, _)| offset + step);
        let is_fifth = msg % 5 == 3;
        match self.behavior {
            Behavior::RefusesMost if msg % 10 != 3 => {
                return Err(RpcError::new(ErrorCode::PRECONDITION_FAILED, "expected null"));
            }
            Behavior::Forgets if is_fifth => {
                // The offset is used up all the same: the next message gets another.
                log.push((offset, u64::MAX));
                return Ok(SendOk { offset });
            }
            Behavior::Repeats if is_fifth => log.extend([(offset, msg), (offset + step, msg)]),
            Behavior::Lies if is_fifth => {
                log.push((offset, msg));
                return Err(RpcError::new(ErrorCode::TEMPORARILY_UNAVAILABLE, "come back later"));
            }
            _ => log.push((offset, msg)),
        }
        Ok(SendOk { offset })
    }

    async fn poll(&self, request: Poll) -> Result<PollOk, RpcError> {
        let logs = self.logs.borrow();
        let of = |(key, from): (&String, &u64)| {
            let log = logs.messages.get(key)?;
            let stored = log.iter().filter(|(_, message)| *message != u64::MAX).copied();
            let start = from.saturating_sub(u64::from(self.behavior == Behavior::GoesBack));
            let mut batch: Vec<(u64, u64)> =
                stored.filter(|(offset, _)| *offset >= start).take(4).collect();
            match self.behavior {
                Behavior::Skips if batch.len() > 2 => {
                    batch.remove(1);
                }
                Behavior::Invents => {
                    batch.push((batch.last().map_or(*from, |(offset, _)| offset + 1), 1_000_000));
                }
                Behavior::Silent => batch.clear(),
                Behavior::OneAtATime => batch.truncate(1),
                _ => {}
            }
            Some((key.clone(), batch))
        };
        Ok(PollOk { msgs: request.offsets.iter().filter_map(of).collect() })
    }

    async fn commit_offsets(&self, request: CommitOffsets) -> Result<CommitOffsetsOk, RpcError> {
        let mut logs = self.logs.borrow_mut();
        logs.commits += 1;
        if self.behavior == Behavior::RefusesCommits && logs.commits.is_multiple_of(2) {
            return Err(RpcError::new(ErrorCode::TEMPORARILY_UNAVAILABLE, "come back later"));
        }
        for (key, offset) in request.offsets {
            let committed = logs.committed.entry(key).or_insert(0);
            *committed = offset.max(*committed);
        }
        Ok(CommitOffsetsOk {})
    }

    async fn list_committed_offsets(
        &self,
        request: ListCommittedOffsets,
    ) -> Result<ListCommittedOffsetsOk, RpcError> {
        let logs = self.logs.borrow();
        let of = |key: String| logs.committed.get(&key).map(|offset| (key.clone(), *offset));
        Ok(ListCommittedOffsetsOk { offsets: request.keys.into_iter().filter_map(of).collect() })
    }
}

fn run(simulation: &Simulation, behavior: Behavior) -> Outcome {
    let shared = Rc::new(RefCell::new(Logs::default()));
    simulation.run(move |_: Node| {
        let logs = if behavior == Behavior::Splits { Rc::default() } else { Rc::clone(&shared) };
        Router::new(Server { behavior, logs })
            .on(Server::send)
            .on(Server::poll)
            .on(Server::commit_offsets)
            .on(Server::list_committed_offsets)
    })
}

#[test]
fn logs_that_keep_everything_are_valid() {
    let correct =
        [Behavior::Correct, Behavior::Sparse, Behavior::RefusesCommits, Behavior::OneAtATime];
    for (seed, behavior) in correct.into_iter().enumerate() {
        let outcome = run(&busy("kafka", seed as u64), behavior);
        assert_eq!(outcome.validity, Validity::Valid, "{behavior:?}: {}", outcome.sentence);
        let types =
            outcome.results.get("workload").and_then(|workload| workload.get("error-types"));
        assert_eq!(types, Some(&Value::List(Vec::new())), "{behavior:?}");
    }
}

#[test]
fn each_broken_log_is_caught_by_its_anomaly() {
    for (behavior, kind) in [
        (Behavior::Forgets, "lost-write"),
        (Behavior::Repeats, "duplicate"),
        (Behavior::Splits, "inconsistent-offsets"),
        (Behavior::Skips, "int-poll-skip"),
        (Behavior::GoesBack, "nonmonotonic-poll"),
        (Behavior::Lies, "G1a"),
        (Behavior::Invents, "unsent-read"),
        (Behavior::Silent, "unseen"),
    ] {
        let outcome = run(&busy("kafka", 7), behavior);
        assert!(kinds(&outcome).contains(&kind), "{behavior:?}: {}", outcome.sentence);
    }
}

#[test]
fn a_log_that_rejects_nearly_everything_has_no_verdict() {
    let outcome = run(&busy("kafka", 7), Behavior::RefusesMost);
    assert_eq!(outcome.validity, Validity::Unknown, "{}", outcome.sentence);
    assert_eq!(outcome.headline.and_then(|it| it.kind).as_deref(), Some("mostly-refused"));
    let names_the_error = |warning: &glomers_verdict::Warning| {
        warning.sentence.contains("error 22 (precondition-failed)")
    };
    assert!(outcome.warnings.iter().any(names_the_error), "{:?}", outcome.warnings);
}

#[test]
fn in_the_end_every_client_restarts_and_polls_everything() {
    let outcome = run(&busy("kafka", 3), Behavior::Correct);
    let is_rewind =
        |operation: &&Operation| operation.get("seek-to-beginning?").is_some() && operation.is_ok();
    let rewinds: Vec<&Operation> = outcome.history.iter().filter(is_rewind).collect();
    assert_eq!(rewinds.len(), 6);
    for rewind in rewinds {
        let crashed = outcome.history[..rewind.index as usize]
            .iter()
            .rfind(|operation| operation.f == "crash")
            .expect("a crash comes first");
        assert_eq!(crashed.kind, OperationKind::Info);
    }
    // The clients stop when there is nothing left to see.
    assert!(outcome.virtual_time < Duration::from_secs(25), "{:?}", outcome.virtual_time);
}

/// The earlier operations determine what the final polls must see, even if they come from a list.
#[test]
fn a_replay_also_polls_everything_in_the_end() {
    let replay = run(&busy("kafka", 3), Behavior::Correct).replay;
    let outcome = run(&Simulation::replay(&replay.to_string()), Behavior::Correct);
    assert_eq!(outcome.validity, Validity::Valid, "{}", outcome.sentence);
}

#[test]
fn final_polls_end_where_messages_are_lost() {
    let outcome = run(&busy("kafka", 4), Behavior::Silent);
    assert!(
        (Duration::from_secs(29)..Duration::from_secs(32)).contains(&outcome.virtual_time),
        "{:?}",
        outcome.virtual_time
    );
}

#[test]
fn messages_of_slow_nodes_under_faults_are_no_anomaly() {
    let simulation = busy("kafka", 5).nemesis(&["partition"], Duration::from_secs(2));
    let outcome = run(&simulation, Behavior::Correct);
    assert_eq!(outcome.validity, Validity::Valid, "{}", outcome.sentence);
}

#[test]
fn a_log_that_hangs_before_its_first_send_did_not_recover() {
    let simulation = busy("kafka", 1).nemesis_script("at 0s for 9s cut n0 from n1");
    let outcome = simulation.run(|_| {
        Router::new(())
            .on(async |(): &(), _: Send| pending::<Result<SendOk, RpcError>>().await)
            .on(async |(): &(), _: Poll| pending::<Result<PollOk, RpcError>>().await)
            .on(async |(): &(), _: ListCommittedOffsets| {
                pending::<Result<ListCommittedOffsetsOk, RpcError>>().await
            })
    });
    assert_eq!(kinds(&outcome), ["recovery"], "{}", outcome.sentence);
}
