//! The final operations: each client restarts and polls every log from its beginning, up to the
//! highest known offset. In a consumer group, the clients together poll the remaining messages.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use glomers_check::{Operation, OperationKind, Value};
use glomers_node::{Random, Time};

use super::reached::{Offsets, Progress, Reached};
use super::traffic::poll;
use super::{ASSIGN, SUBSCRIBE};
use crate::generator::{Context, Generator, Next, OperationRequest};

/// The mean pause before a client polls again, after a poll that returned nothing new.
const MEAN_PAUSE: Duration = Duration::from_millis(200);
/// The pause after a poll that returned something new. It is short because a node may return one
/// message at a time.
const SHORT_PAUSE: Duration = Duration::from_millis(5);
/// How long to keep polling without progress. If messages were lost, polling would otherwise never
/// end.
const STALL_TIMEOUT: Duration = Duration::from_secs(10);

/// Every client crashes, is replaced by a new one, chooses all keys, and polls.
///
/// Upstream reads all logs from the beginning even if clients subscribe, so a message that the
/// group skipped is still seen in the end. Here only the group polls, so such a message counts as
/// lost.
pub(super) struct CatchUp {
    has_group: bool,
    progress: Rc<RefCell<Progress>>,
    threads: Vec<Thread>,
    /// When a poll last brought something new to its client.
    advanced_at: Time,
}

struct Thread {
    step: Step,
    /// How far it has polled.
    polled: Offsets,
    /// The offsets that it has not reached yet; in a group, those that no member has reached.
    awaited: Offsets,
    must_poll: bool,
    poll_due: Time,
    assign_due: Time,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Step {
    Crash,
    Assign,
    Poll,
}

impl CatchUp {
    pub(super) fn new(has_group: bool, progress: Rc<RefCell<Progress>>) -> Self {
        Self { has_group, progress, threads: Vec::new(), advanced_at: Time::ZERO }
    }

    fn act(&mut self, number: usize, now: Time, random: &mut Random) -> OperationRequest {
        let thread = &mut self.threads[number];
        match thread.step {
            Step::Crash => {
                thread.step = Step::Assign;
                OperationRequest::new(number, "crash", ())
            }
            Step::Assign => {
                thread.step = Step::Poll;
                let progress = self.progress.borrow();
                let keys =
                    Value::Vector(progress.highest.keys().map(|key| key.as_str().into()).collect());
                match self.has_group {
                    true => OperationRequest::new(number, SUBSCRIBE.name, keys),
                    false => {
                        OperationRequest::new(number, ASSIGN, keys).with("seek-to-beginning?", true)
                    }
                }
            }
            Step::Poll => {
                thread.must_poll = false;
                thread.poll_due = now + MEAN_PAUSE.mul_f64(2.0 * random.f64());
                poll(number).with("poll-ms", 1000)
            }
        }
    }
}

impl Generator for CatchUp {
    fn next(&mut self, context: &mut Context<'_>) -> Next {
        if self.threads.is_empty() {
            let progress = self.progress.borrow();
            let awaited = if self.has_group { &progress.unseen.sent } else { &progress.highest };
            let thread = || Thread {
                step: Step::Crash,
                polled: Offsets::new(),
                awaited: awaited.clone(),
                // The nodes may have hung before the first send completed. A poll shows whether
                // they have recovered.
                must_poll: progress.highest.is_empty(),
                poll_due: context.now,
                assign_due: context.now,
            };
            self.threads = context.processes.iter().map(|_| thread()).collect();
            self.advanced_at = context.now;
        }
        if context.now >= self.advanced_at + STALL_TIMEOUT {
            return Next::Done;
        }
        let (mut waits, mut due) = (false, None);
        for (number, thread) in self
            .threads
            .iter()
            .enumerate()
            .filter(|(_, thread)| thread.must_poll || !thread.awaited.is_empty())
        {
            let step_due =
                if thread.step == Step::Poll { thread.poll_due } else { thread.assign_due };
            if !context.free.contains(number) {
                waits = true;
            } else if step_due > context.now {
                due = Some(due.map_or(step_due, |due: Time| due.min(step_due)));
            } else {
                return Next::Operation(self.act(number, context.now, context.random));
            }
        }
        match due {
            Some(due) => Next::Later(due),
            None if waits => Next::WhenFree,
            None => Next::Done,
        }
    }

    fn observe(&mut self, number: usize, operation: &Operation) {
        let Some(thread) = self.threads.get_mut(number) else { return };
        if operation.is_invoke() {
            return;
        }
        // A client that was not assigned its keys, or whose outcome is unknown, has nothing to
        // poll.
        let has_lost_its_keys = match operation.f.as_str() {
            "assign" | "subscribe" => !operation.is_ok(),
            "poll" => operation.kind == OperationKind::Info,
            _ => false,
        };
        if has_lost_its_keys {
            thread.step = Step::Assign;
        }
        if operation.f == SUBSCRIBE.name && !operation.is_ok() {
            thread.assign_due = Time::from_ns(operation.time_ns) + MEAN_PAUSE;
        }
        let polled = Reached::by(operation).polled;
        let is_new = |(key, offset): (&String, &i64)| {
            thread.polled.get(key).is_none_or(|before| before < offset)
        };
        if polled.iter().any(is_new) {
            let ended_at = Time::from_ns(operation.time_ns);
            self.advanced_at = self.advanced_at.max(ended_at);
            thread.poll_due = thread.poll_due.min(ended_at + SHORT_PAUSE);
            thread.polled.extend(polled.iter().map(|(key, offset)| (key.clone(), *offset)));
        }
        let seeing =
            if self.has_group { &mut self.threads[..] } else { &mut self.threads[number..=number] };
        for thread in seeing {
            thread
                .awaited
                .retain(|key, awaited| polled.get(key).is_none_or(|polled| polled < awaited));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::generator::FreeThreads;

    struct Bench {
        generator: CatchUp,
        random: Random,
        now: Time,
    }

    impl Bench {
        fn next(&mut self) -> Next {
            let free = FreeThreads::all(1);
            let mut context =
                Context { now: self.now, free: &free, processes: &[0], random: &mut self.random };
            self.generator.next(&mut context)
        }

        /// Runs the next operation and completes it with this outcome.
        fn run(&mut self, kind: OperationKind, polled: Option<&str>) -> String {
            let request = loop {
                match self.next() {
                    Next::Operation(request) => break request,
                    Next::Later(at) => self.now = at,
                    other => panic!("{other:?}"),
                }
            };
            let value = polled.map_or(request.value.clone(), |text| {
                glomers_check::edn::read(text).expect("a value in EDN")
            });
            let ended =
                Operation { extra: request.extra, ..Operation::invoke(0, request.f, value) };
            self.generator.observe(0, &Operation { kind, ..ended.clone() });
            format!("{} {}", ended.f, request.value)
        }
    }

    fn bench(sent: &[(&str, i64)]) -> Bench {
        bench_of(false, sent)
    }

    fn bench_of(has_group: bool, sent: &[(&str, i64)]) -> Bench {
        let sent: Offsets = sent.iter().map(|(key, offset)| ((*key).to_owned(), *offset)).collect();
        let progress =
            Progress { highest: sent.clone(), unseen: Reached { sent, polled: Offsets::new() } };
        Bench {
            generator: CatchUp::new(has_group, Rc::new(RefCell::new(progress))),
            random: Random::derive(1, "workload"),
            now: Time::ZERO,
        }
    }

    #[test]
    fn a_client_restarts_and_polls_until_it_has_seen_everything() {
        let mut bench = bench(&[("a", 5), ("b", 0)]);
        assert_eq!(bench.run(OperationKind::Info, None), "crash nil");
        assert_eq!(bench.run(OperationKind::Ok, None), r#"assign ["a" "b"]"#);
        assert_eq!(
            bench.run(OperationKind::Ok, Some(r#"[[:poll {"a" [[0 1]], "b" [[0 1]]}]]"#)),
            "poll [[:poll]]"
        );
        assert!(matches!(bench.next(), Next::Later(_)), "polls have pauses between them");
        assert_eq!(
            bench.run(OperationKind::Ok, Some(r#"[[:poll {"a" [[5 2]], "b" []}]]"#)),
            "poll [[:poll]]"
        );
        assert_eq!(bench.next(), Next::Done);
    }

    #[test]
    fn keys_that_were_lost_are_assigned_again() {
        let mut bench = bench(&[("a", 5)]);
        bench.run(OperationKind::Info, None);
        assert_eq!(bench.run(OperationKind::Fail, None), r#"assign ["a"]"#);
        assert_eq!(bench.run(OperationKind::Ok, None), r#"assign ["a"]"#);
        assert_eq!(bench.run(OperationKind::Info, None), "poll [[:poll]]");
        assert_eq!(bench.run(OperationKind::Ok, None), r#"assign ["a"]"#);
    }

    #[test]
    fn a_group_polls_what_none_of_its_members_has_seen() {
        let mut bench = bench_of(true, &[("a", 5), ("b", 0)]);
        bench.generator.progress.borrow_mut().unseen.sent.remove("b");
        bench.run(OperationKind::Info, None);
        assert_eq!(bench.run(OperationKind::Ok, None), r#"subscribe ["a" "b"]"#);
        bench.run(OperationKind::Ok, Some(r#"[[:poll {"a" [[5 2]]}]]"#));
        assert_eq!(bench.next(), Next::Done);
    }

    #[test]
    fn without_known_offsets_a_client_polls_once() {
        let mut bench = bench(&[]);
        bench.run(OperationKind::Info, None);
        assert_eq!(bench.run(OperationKind::Ok, None), "assign []");
        assert_eq!(bench.run(OperationKind::Info, None), "poll [[:poll]]");
        assert_eq!(bench.next(), Next::Done);
    }
}
