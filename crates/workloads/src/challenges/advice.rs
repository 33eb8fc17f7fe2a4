//! The task, hints and follow-up exercise of each challenge, for the command line, the book and the
//! playground. They must be true in every language that `glomers new` supports.
//!
//! The texts are Markdown with paragraphs, lists and code blocks only. Each workload has one file,
//! which also holds the example messages that its challenges share.

mod broadcast;
mod echo;
mod g_counter;
mod kafka;
mod lin_kv;
mod txn;
mod unique_ids;

use std::iter;

pub(super) use self::broadcast::{
    BROADCAST, BROADCAST_EFFICIENT, BROADCAST_FAST, BROADCAST_PARTITIONED, BROADCAST_SINGLE_NODE,
};
pub(super) use self::echo::ECHO;
pub(super) use self::g_counter::COUNTER;
pub(super) use self::kafka::{LOG, LOG_EFFICIENT, LOG_SINGLE_NODE};
pub(super) use self::lin_kv::{STORE, STORE_DURABLE, STORE_PARTITIONED};
pub(super) use self::txn::{TRANSACTIONS, TRANSACTIONS_COMMITTED, TRANSACTIONS_SINGLE_NODE};
pub(super) use self::unique_ids::UNIQUE_IDS;

/// The task and hints of a challenge.
#[derive(Debug)]
pub struct Advice {
    /// What the nodes must do, in one paragraph.
    pub asks: &'static str,
    /// What the test does, and when a run is valid.
    pub details: &'static str,
    /// An example of each message: the sender, and the body without message ids.
    pub messages: &'static str,
    /// The first hint, which is only a nudge.
    pub first: &'static str,
    /// The other hints. Each reveals more than the one before, and the last nearly everything.
    pub more: &'static [&'static str],
    /// What to improve once it is solved.
    pub further: &'static str,
}

impl Advice {
    /// The whole task, as Markdown.
    pub fn task(&self) -> String {
        format!("{}\n\n{}\n\n```text\n{}\n```", self.asks, self.details, self.messages)
    }

    /// The hints, in order.
    pub fn hints(&self) -> Vec<&'static str> {
        iter::once(self.first).chain(self.more.iter().copied()).collect()
    }
}

#[cfg(test)]
mod tests {
    use glomers_check::Value;

    use super::super::course;
    use crate::schema::Reply;

    /// The playground has half a screen for the task.
    const MAX_CHARACTERS: usize = 1200;

    #[test]
    fn every_example_is_a_message_of_the_workload() {
        for challenge in course() {
            let workload = crate::find(challenge.runs[0].workload()).expect("a built-in workload");
            let lines: Vec<&str> = challenge.advice.messages.lines().collect();
            let with_clients = lines.iter().take_while(|line| !line.is_empty());
            let mut requests = 0;
            for line in with_clients {
                let (sender, text) = line.split_once(':').unwrap_or_else(|| panic!("{line}"));
                // Examples leave out message ids.
                let text = text.replacen('{', r#"{"in_reply_to": 1, "#, 1);
                let body =
                    Value::from_json_body(&text).unwrap_or_else(|error| panic!("{text}: {error}"));
                let name = body.get("type").and_then(Value::as_str).expect("it has a type");
                let is_request = sender == "client";
                let rpc =
                    workload.rpcs.iter().find(|rpc| [rpc.name, rpc.reply_name].contains(&name));
                let rpc =
                    rpc.unwrap_or_else(|| panic!("{name} is not a message of {}", workload.name));
                let expected = if is_request {
                    Reply { name: rpc.name, fields: rpc.request }
                } else {
                    rpc.expected()
                };
                assert_eq!(expected.check(&body), Ok(()), "{line}");
                requests += usize::from(is_request);
            }
            assert!(requests > 0, "{} has no example", challenge.number);
        }
    }

    #[test]
    fn a_task_names_the_limits_of_its_run_and_is_short() {
        for challenge in course() {
            let task = challenge.advice.task();
            assert!(task.len() < MAX_CHARACTERS, "{}: {} characters", challenge.number, task.len());
            let targets = challenge.runs.iter().flat_map(|run| run.targets);
            for target in targets.chain(challenge.goals()) {
                let Some((_, limit)) = target.split_once(['<', '>']) else {
                    let is_named = task.contains("services") || task.starts_with("As in 7");
                    assert!(is_named, "{}: {target}", challenge.number);
                    continue;
                };
                let number = limit.trim_end_matches(char::is_alphabetic);
                assert!(task.contains(&format!(" {number} ")), "{}: {target}", challenge.number);
            }
            assert!(challenge.advice.hints().len() >= 3, "{}", challenge.number);
            assert!(challenge.idea().is_some(), "{}", challenge.number);
        }
    }
}
