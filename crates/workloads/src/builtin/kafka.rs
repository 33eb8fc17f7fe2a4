//! kafka: append-only logs by key. A message gets an offset when it is sent, and every poll returns
//! messages in that order.

mod catch_up;
mod client;
mod reached;
mod traffic;

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use self::catch_up::CatchUp;
use self::client::LogClient;
use self::traffic::Traffic;
use crate::challenge_checks::{self, LIST_COMMITS};
use crate::generator::TimeLimit;
use crate::prelude::*;
use crate::transactions;

pub(crate) const DEFINITION: Definition = Definition {
    name: "kafka",
    doc: "Append-only logs, one per key: every acknowledged message is polled once, in offset \
        order.",
    rpcs: &[&SEND, &POLL, &COMMIT_OFFSETS, &LIST_COMMITTED_OFFSETS, &SUBSCRIBE, &TXN],
    build,
    settings: &[
        &transactions::KEY_COUNT,
        &MAX_TXN_LENGTH,
        &transactions::MAX_WRITES_PER_KEY,
        &SUB_VIA,
        &challenge_checks::CHECKS,
    ],
    checker: registry::named("kafka"),
    keys: Keys::None,
};

const SEND: Rpc = Rpc {
    name: "send",
    doc: "Appends a message to the log of a key. Reply with the message's offset, which must be \
        greater than those of all earlier messages in that log. Offsets may have gaps.",
    request: &[Field { name: "key", shape: Shape::Text }, Field { name: "msg", shape: Shape::Any }],
    reply_name: "send_ok",
    reply: &[Field { name: "offset", shape: Shape::Integer }],
};

const POLL: Rpc = Rpc {
    name: "poll",
    doc: "Reads messages from some logs: `offsets` maps each key to the offset to start from. \
        Reply with `[offset, message]` pairs for each key, in ascending order and without \
        skipping any, from the first message at or above that offset. The lists may end anywhere, \
        and keys without messages may be omitted.",
    request: &[Field { name: "offsets", shape: Shape::Object(&Shape::Integer) }],
    reply_name: "poll_ok",
    reply: &[Field { name: "msgs", shape: MESSAGES }],
};

/// What was polled.
const MESSAGES: Shape = Shape::Object(&Shape::List(&Shape::Tuple(&[Shape::Integer, Shape::Any])));

const COMMIT_OFFSETS: Rpc = Rpc {
    name: "commit_offsets",
    doc: "Commits offsets: a client has processed the messages of each key up to and including \
        this offset, so the next client of the key can continue after it.",
    request: &[Field { name: "offsets", shape: Shape::Object(&Shape::Integer) }],
    reply_name: "commit_offsets_ok",
    reply: &[],
};

const LIST_COMMITTED_OFFSETS: Rpc = Rpc {
    name: LIST_COMMITS,
    doc: "Reads the committed offset of each of these keys. Omit keys that have none.",
    request: &[Field { name: "keys", shape: Shape::List(&Shape::Text) }],
    reply_name: "list_committed_offsets_ok",
    reply: &[Field { name: "offsets", shape: Shape::Object(&Shape::Integer) }],
};

const SUBSCRIBE: Rpc = Rpc {
    name: "subscribe",
    doc: "Joins the consumer group, or changes which keys this client asks for. The keys that the \
        members ask for are divided among them. Reply with this client's share: each key with the \
        offset to start from, which is the one after the committed offset, or 0. When a client's \
        share changes later, reply to its next `poll` with error 22, and it subscribes again. A \
        member may disappear without notice, and its keys must be reassigned within a few seconds. \
        Only sent with `--sub-via subscribe`.",
    request: &[Field { name: "keys", shape: Shape::List(&Shape::Text) }],
    reply_name: "subscribe_ok",
    reply: &[Field { name: "offsets", shape: Shape::Object(&Shape::Integer) }],
};

const TXN: Rpc = Rpc {
    name: "txn",
    doc: "Atomically polls from `offsets` as `poll` does, commits the polled offsets, and appends \
        `[key, message]` pairs to their logs. The poll must not return messages of this \
        transaction, or of any other that has not committed. Reply with the polled messages and \
        the offsets of the sent messages, in order. Only sent with `--txn`.",
    request: &[
        Field { name: "offsets", shape: Shape::Object(&Shape::Integer) },
        Field { name: "sends", shape: Shape::List(&Shape::Tuple(&[Shape::Text, Shape::Any])) },
    ],
    reply_name: "txn_ok",
    reply: &[
        Field { name: "msgs", shape: MESSAGES },
        Field { name: "offsets", shape: Shape::List(&Shape::Integer) },
    ],
};

const MAX_TXN_LENGTH: Setting = Setting { default: "1", ..transactions::MAX_TXN_LENGTH };

const SUB_VIA: Setting = Setting {
    name: "sub-via",
    doc: "How clients get their keys: assign (each chooses its own) or subscribe (a consumer group \
        divides them)",
    default: ASSIGN,
    kind: SettingKind::Word(&[ASSIGN, SUBSCRIBE.name]),
};

/// The operation that chooses keys.
const ASSIGN: &str = "assign";

/// The time limit for the final polls, even if they still make progress.
const CATCH_UP_LIMIT: Duration = Duration::from_secs(300);

fn build(plan: &Plan) -> Workload {
    let progress = Rc::new(RefCell::default());
    let has_group = plan.settings.text(&SUB_VIA) == SUBSCRIBE.name;
    let max_length = plan.settings.count(&MAX_TXN_LENGTH) as u64;
    let traffic = Traffic::new(plan, has_group, max_length, Rc::clone(&progress));
    // A transaction whose reply was lost may have committed what it polled. The group has then
    // consumed messages that no client has seen, and only reading the whole logs shows whether they
    // exist.
    let ends_as_group = has_group && max_length == 1 && !challenge_checks::is_checked(plan);
    let catch_up = CatchUp::new(ends_as_group, progress);
    let workload =
        Workload::new(traffic, LogClient::new(challenge_checks::allows_stale_commits(plan)))
            .ending_with(TimeLimit::new(CATCH_UP_LIMIT, catch_up));
    challenge_checks::with_final_reads(
        workload,
        plan,
        |keys| (LIST_COMMITS, keys.to_vec().into()),
        None,
    )
}
