//! The operations before the time limit: sends, polls, assignments of keys, crashes.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use glomers_node::Time;

use super::reached::{Progress, Reached};
use super::{ASSIGN, SUBSCRIBE};
use crate::prelude::*;
use crate::transactions::{Access, Transactions};

/// The probability of an assignment instead of a send or a poll.
const ASSIGN_PROBABILITY: f64 = 1.0 / 64.0;

/// The probability that an assignment covers all keys with messages that were sent but not polled.
const CATCH_UP_PROBABILITY: f64 = 1.0 / 3.0;

/// How often one client crashes, on average.
const CRASH_INTERVAL: Duration = Duration::from_secs(30);

/// Sends and polls, with assignments and crashes between them.
pub(super) struct Traffic {
    accesses: Transactions,
    /// The largest number of sends and polls in one operation.
    max_length: u64,
    /// Generated accesses that are postponed until their keys are assigned.
    postponed: Option<Vec<Access>>,
    /// How clients get their keys.
    sub_via: &'static str,
    /// Shared with the final polls.
    progress: Rc<RefCell<Progress>>,
    mean_crash_pause: Duration,
    crash_due: Time,
}

impl Traffic {
    pub(super) fn new(
        plan: &Plan,
        has_group: bool,
        max_length: u64,
        progress: Rc<RefCell<Progress>>,
    ) -> Self {
        let mut accesses = Transactions::new("append", &plan.settings);
        if plan.load.is_contended && plan.has_fault("stall") && plan.seed % 2 == 1 {
            accesses = accesses.with_short_lived_keys(&plan.settings);
        }
        Self {
            accesses,
            max_length,
            postponed: None,
            sub_via: if has_group { SUBSCRIBE.name } else { ASSIGN },
            progress,
            mean_crash_pause: CRASH_INTERVAL / u32::try_from(plan.concurrency).unwrap_or(u32::MAX),
            crash_due: Time::ZERO,
        }
    }

    /// Whether it is time for a crash. The pauses between crashes are uniform from zero to twice
    /// the mean.
    fn crashes(&mut self, now: Time, random: &mut Random) -> bool {
        if now < self.crash_due {
            return false;
        }
        self.crash_due = now + self.mean_crash_pause.mul_f64(2.0 * random.f64());
        true
    }

    fn generate(&mut self, random: &mut Random) -> Vec<Access> {
        // Use no random number if there is no choice, so that existing seeds keep their runs.
        let length = if self.max_length > 1 { 1 + random.below(self.max_length) } else { 1 };
        (0..length).map(|_| self.accesses.next_access(random)).collect()
    }

    fn assign(&self, thread: usize, accesses: &[Access], random: &mut Random) -> OperationRequest {
        let mut keys: Vec<String> = Vec::new();
        let progress = self.progress.borrow();
        let catches_up = random.chance(CATCH_UP_PROBABILITY) && !progress.unseen.sent.is_empty();
        if catches_up {
            keys.extend(progress.unseen.sent.keys().cloned());
        }
        for key in accesses.iter().map(|access| access.key.to_string()) {
            if !keys.contains(&key) {
                keys.push(key);
            }
        }
        let request = OperationRequest::new(thread, self.sub_via, Value::from(keys));
        if catches_up { request.with("unseen", describe(&progress.unseen)) } else { request }
    }
}

/// For readers of the history: up to which offset each key was polled, and up to which it was sent.
fn describe(unseen: &Reached) -> Value {
    let of = |(key, sent): (&String, &i64)| {
        let polled = unseen.polled.get(key).copied().unwrap_or(-1);
        (Value::from(key.as_str()), Value::record([("polled", polled), ("sent", *sent)]))
    };
    Value::Map(unseen.sent.iter().map(of).collect())
}

impl Generator for Traffic {
    fn next(&mut self, context: &mut Context<'_>) -> Next {
        let Some(thread) = context.free.pick(context.random) else { return Next::WhenFree };
        if self.crashes(context.now, context.random) {
            return Next::Operation(OperationRequest::new(thread, "crash", ()));
        }
        let accesses = self.postponed.take().unwrap_or_else(|| self.generate(context.random));
        if context.random.chance(ASSIGN_PROBABILITY) {
            let request = self.assign(thread, &accesses, context.random);
            self.postponed = Some(accesses);
            return Next::Operation(request);
        }
        let send = |access: &Access| {
            let step =
                vec![Value::keyword("send"), access.key.to_string().into(), access.written?.into()];
            Some(Value::from(step))
        };
        let mut steps: Vec<Value> = accesses.iter().filter_map(send).collect();
        // A poll covers all the client's keys, so one is enough.
        let polls = steps.len() < accesses.len();
        Next::Operation(match (polls, steps.is_empty()) {
            (true, true) => poll(thread),
            (true, false) => {
                steps.insert(0, vec![Value::keyword("poll")].into());
                OperationRequest::new(thread, "txn", Value::Vector(steps))
            }
            (false, _) => OperationRequest::new(thread, "send", Value::Vector(steps)),
        })
    }

    fn observe(&mut self, _: usize, operation: &Operation) {
        self.progress.borrow_mut().observe(operation);
    }
}

/// A poll of the keys that the client is assigned.
pub(super) fn poll(thread: usize) -> OperationRequest {
    OperationRequest::new(thread, "poll", Value::Vector(vec![vec![Value::keyword("poll")].into()]))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use glomers_check::OperationKind;

    use super::*;
    use crate::generator::FreeThreads;

    /// The functions of some operations of two clients, ten a second, each send acknowledged with
    /// its message as the offset.
    fn operations(count: usize) -> Vec<Operation> {
        let plan = Plan { concurrency: 2, ..Plan::new("kafka", 1) };
        let mut traffic = Traffic::new(&plan, false, 1, Rc::default());
        let mut random = Random::derive(1, "workload");
        let free = FreeThreads::all(2);
        let mut operations = Vec::new();
        for number in 0..count as u64 {
            let now = Time::ZERO + Duration::from_millis(number * 100);
            let mut context = Context { now, free: &free, processes: &[0, 1], random: &mut random };
            let Next::Operation(request) = traffic.next(&mut context) else {
                panic!("two threads are free")
            };
            let mut operation = Operation {
                extra: request.extra,
                ..Operation::invoke(0, request.f, request.value)
            };
            operation.kind = OperationKind::Ok;
            if let Some([Value::Vector(step)]) = operation.value.as_sequence()
                && let [send, key, message] = &step[..]
            {
                let pair = Value::from(vec![message.clone(), message.clone()]);
                operation.value = Value::Vector(vec![vec![send.clone(), key.clone(), pair].into()]);
            }
            traffic.observe(0, &operation);
            operations.push(operation);
        }
        operations
    }

    #[test]
    fn half_are_sends_and_half_polls_with_few_assignments_and_crashes() {
        let mut counts: BTreeMap<String, usize> = BTreeMap::new();
        for operation in operations(6_400) {
            *counts.entry(operation.f.to_string()).or_default() += 1;
        }
        // 640 seconds with two clients that crash every 30 seconds.
        for (f, expected) in
            [("send", 2_900..3_400), ("poll", 2_900..3_400), ("assign", 60..140), ("crash", 30..56)]
        {
            assert!(expected.contains(&counts[f]), "{} of {f}", counts[f]);
        }
        assert_eq!(counts.len(), 4);
    }

    #[test]
    fn some_assignments_include_keys_with_unpolled_messages() {
        let assignments: Vec<Operation> =
            operations(6_400).into_iter().filter(|operation| operation.f == "assign").collect();
        let catching_up =
            assignments.iter().filter(|operation| operation.get("unseen").is_some()).count();
        assert!(
            (assignments.len() / 5..assignments.len() / 2).contains(&catching_up),
            "{catching_up}"
        );
        let last = assignments
            .iter()
            .rfind(|operation| operation.get("unseen").is_some())
            .expect("there is one");
        assert!(last.value.as_sequence().expect("keys").len() > 10, "{last}");
    }
}
