//! In challenge 5, a committed offset may be stale, but it may not be lost.

use glomers_node::services::KeyValue;
use glomers_verdict::WarningKind;

use super::*;

/// How a node keeps the committed offsets in `seq-kv`.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Design {
    CompareAndSet,
    /// The latest commit of a key wins.
    BlindWrite,
    /// All offsets are one value, which is read and then written.
    OneRecord,
    /// Each node has keys of its own.
    PerNode,
    /// The offsets of one key in three are never stored.
    Forgetful,
    /// Stores an offset that was not committed.
    Inexact,
}

struct Committer {
    node: Node,
    design: Design,
    logs: Server,
}

impl Committer {
    async fn send(&self, request: Send) -> Result<SendOk, RpcError> {
        self.logs.send(request).await
    }

    async fn poll(&self, request: Poll) -> Result<PollOk, RpcError> {
        self.logs.poll(request).await
    }

    async fn commit(&self, request: CommitOffsets) -> Result<CommitOffsetsOk, RpcError> {
        let store = self.node.seq_kv();
        for (key, offset) in request.offsets {
            let name = self.name(&key);
            match self.design {
                Design::BlindWrite => store.write(name, offset).await?,
                Design::OneRecord => {
                    let mut record = record(&store).await?;
                    record.insert(key, offset);
                    store.write("all", record).await?;
                }
                Design::Forgetful if key.ends_with(['0', '3', '6', '9']) => {}
                Design::Inexact => raise(&store, &name, offset + 1_000).await?,
                _ => raise(&store, &name, offset).await?,
            }
        }
        Ok(CommitOffsetsOk {})
    }

    async fn list(&self, list: ListCommittedOffsets) -> Result<ListCommittedOffsetsOk, RpcError> {
        let store = self.node.seq_kv();
        let mut offsets = BTreeMap::new();
        for key in list.keys {
            let offset = match self.design {
                Design::OneRecord => record(&store).await?.remove(&key),
                _ => store.read_or(self.name(&key), None).await?,
            };
            offsets.extend(offset.map(|offset| (key, offset)));
        }
        Ok(ListCommittedOffsetsOk { offsets })
    }

    fn name(&self, key: &str) -> String {
        match self.design {
            Design::PerNode => format!("{key} of {}", self.node.id()),
            _ => key.to_owned(),
        }
    }
}

async fn record(store: &KeyValue) -> Result<BTreeMap<String, u64>, RpcError> {
    store.read_or("all", BTreeMap::new()).await
}

async fn raise(store: &KeyValue, name: &str, offset: u64) -> Result<(), RpcError> {
    loop {
        let old = store.read_or(name, 0).await?;
        if store.cas_or_create(name, old, offset.max(old)).await.is_ok() {
            return Ok(());
        }
    }
}

fn simulation(seed: u64) -> Simulation {
    let simulation = busy("kafka", seed).rate_hz(500.0).time_limit(Duration::from_secs(3));
    simulation.setting("checks", "challenge")
}

/// The same operations with the stalest reads, as in the search of a challenge.
fn with_stalest_reads(outcome: &Outcome) -> Simulation {
    let replay = outcome.replay.to_string();
    assert!(replay.contains(r#""revision""#), "{replay}");
    Simulation::replay(&replay.replace(r#""revision""#, r#""has_stalest_reads":true,"revision""#))
}

fn run(simulation: &Simulation, design: Design) -> Outcome {
    let logs = Rc::new(RefCell::new(Logs::default()));
    simulation.run(move |node| {
        let logs = Server { behavior: Behavior::Correct, logs: Rc::clone(&logs) };
        Router::new(Committer { node, design, logs })
            .on(Committer::send)
            .on(Committer::poll)
            .on(Committer::commit)
            .on(Committer::list)
    })
}

#[test]
#[ignore = "takes long"]
fn offsets_in_seq_kv_pass_with_a_warning_if_one_is_stale() {
    for design in [Design::CompareAndSet, Design::BlindWrite] {
        let mut warnings = Vec::new();
        for seed in 0..4 {
            let outcome = run(&simulation(seed), design);
            let stalest = run(&with_stalest_reads(outcome.assert_valid()), design);
            warnings.extend(stalest.assert_valid().warnings.clone());
        }
        warnings.retain(|warning| warning.kind == WarningKind::Checker);
        let is_reported = warnings.iter().any(|it| it.sentence.contains("stale committed offset"));
        assert!(is_reported, "{design:?}: {warnings:?}");
    }
}

#[test]
fn seq_kv_does_not_excuse_a_lost_commit() {
    for design in [Design::OneRecord, Design::PerNode, Design::Forgetful, Design::Inexact] {
        assert_eq!(kinds(&run(&simulation(2), design)), ["wrong-commit"], "{design:?}");
    }
}
