//! The tasks and hints of challenges 5a to 5c.

use super::Advice;

const MESSAGES: &str = r#"client: {"type": "send", "key": "k1", "msg": 12}
node:   {"type": "send_ok", "offset": 5}
client: {"type": "poll", "offsets": {"k1": 4}}
node:   {"type": "poll_ok", "msgs": {"k1": [[4, 9], [5, 12]]}}
client: {"type": "commit_offsets", "offsets": {"k1": 5}}
node:   {"type": "commit_offsets_ok"}
client: {"type": "list_committed_offsets", "keys": ["k1"]}
node:   {"type": "list_committed_offsets_ok", "offsets": {"k1": 5}}"#;

pub(in crate::challenges) const LOG_SINGLE_NODE: Advice = Advice {
    asks: "Keep an append-only log for each key, in which every message has an offset.",
    details: "\
`send` appends a message, and `poll` returns messages starting at an offset. `commit_offsets` records how far clients have
read, and `list_committed_offsets` returns the recorded offsets.

The test sends 1,000 requests per second to one node for 20 seconds. Offsets must increase, and no poll may skip a message.
At the end, clients list the committed offsets, and poll every log from its beginning.",
    messages: MESSAGES,
    first: "If a log is a list, what could serve as a message's offset?",
    more: &[
        "The offset is the index in the list. A poll from offset 4 starts with the message at \
         offset 4, not with the next one.",
        "`poll` returns `[offset, message]` pairs for each key, sorted by offset. Ten pairs are \
         enough, because the client polls again for the rest.",
        "Keep the committed offsets in a separate map. `list_committed_offsets` omits keys that \
         have no committed offset.",
    ],
    further: "Continue with 5b, which runs the same program on two nodes.",
};

pub(in crate::challenges) const LOG: Advice = Advice {
    asks: "As in 5a, but on two nodes. Clients use both nodes, and both must return the same logs.",
    details: "\
No two messages of a key may have the same offset, and no acknowledged message may be lost. The nodes can send requests to
each other, or to `lin-kv`, a linearizable key-value store: see `glomers explain lin-kv`.

Committed offsets may also be kept in `seq-kv`, whose reads can be stale. A stale offset only makes a client process messages
twice, so it is allowed. With `seq-kv`, it gets a warning. A lost commit fails the challenge.

The test sends 1,000 requests per second for 20 seconds. At the end, each node must return every acknowledged message
and the committed offsets. By then, `seq-kv` no longer returns stale values.",
    messages: MESSAGES,
    first: "If both nodes assign offsets for the same key independently, two messages get the same \
        offset. How could the nodes agree on the next offset?",
    more: &[
        "Either claim each offset with a compare-and-set in `lin-kv` and retry if it fails, or \
         give each key one owner that keeps its log. Both nodes must compute the same owner.",
        "To choose an owner, sum the bytes of the key, take the result modulo the number of nodes, \
         and use it as an index into the list of node IDs.",
        "If the other node owns a key, forward the request to it and return its reply. A `poll` \
         may contain keys of both nodes: split it by owner, and merge the replies.",
        "If you keep committed offsets in `lin-kv` or `seq-kv`, store each under its own key. In \
         a shared record, one node's write can undo the other node's commit of another key.",
    ],
    further: "Note the number of messages per operation, and reduce it in 5c.",
};

pub(in crate::challenges) const LOG_EFFICIENT: Advice = Advice {
    asks: "As in 5b, but with fewer messages between the nodes and to the key-value store.",
    details: "\
The test is the same as in 5b, and the official challenge sets no limit. Glomers suggests a goal of fewer than 3.5 messages
per operation. Missing the goal does not fail the challenge.",
    messages: MESSAGES,
    first: "Which operations cause messages? A read followed by a compare-and-set costs four, and \
        each retry costs four more.",
    more: &[
        "If each key has one owner, a request that arrives at the owner needs no further messages.",
        "If a request contains several keys of the other node, forward them in one message, not in \
         one message per key.",
    ],
    further: "Run `glomers test` with `--nemesis partition`. A node then can't reach the owner of \
        half of the keys. Can you keep those keys available?",
};
