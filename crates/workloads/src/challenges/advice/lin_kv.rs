//! The tasks and hints of challenges 7a to 7c.

use super::Advice;

const MESSAGES: &str = r#"client: {"type": "write", "key": 0, "value": 3}
node:   {"type": "write_ok"}
client: {"type": "cas", "key": 0, "from": 3, "to": 4}
node:   {"type": "cas_ok"}
client: {"type": "read", "key": 0}
node:   {"type": "read_ok", "value": 4}"#;

pub(in crate::challenges) const STORE: Advice = Advice {
    asks: "Implement a linearizable key-value store on three nodes, without the built-in services.",
    details: "\
Each operation must take effect at one instant between its request and its reply, on whichever node it arrives. `cas`
(compare-and-set) replaces a key's value with `to` if it is `from`, and otherwise fails with error 22. A `read` or `cas` of
a missing key fails with error 20.

The test sends 100 requests per second for 20 seconds, without faults. The fraction that succeeds must be above 0.55 (many
`cas` requests correctly fail).

Challenges 7a to 7c are not part of Gossip Glomers.",
    messages: MESSAGES,
    first: "Suppose that each node has its own copy, and two clients send a `cas` for the same key \
        to different nodes. How many of them may succeed, and which node can know?",
    more: &[
        "One node must decide the order of all operations on a key, including the reads.",
        "Make the first of the node IDs the leader. It keeps the values in a map. The other nodes \
         forward each request to it, and return its reply or its error to the client.",
    ],
    further: "Run challenge 7b on the same node, and see what happens when the leader is cut off.",
};

pub(in crate::challenges) const STORE_PARTITIONED: Advice = Advice {
    asks: "As in 7a, but the store must stay available while any one node is cut off from the \
        other two.",
    details: "\
The first run lasts 30 seconds, and isolates each node in turn for 8 seconds. A downtime is a period in which fewer than two
nodes acknowledge a write. Every downtime must be shorter than 5 seconds. The second run has 20 ms of latency and many short
partitions, which separate requests from their replies.

The isolated node may fail its requests. Reply with error 11 only if the operation will never take effect. If it still
might, reply with error 0, or don't reply.

This challenge is not part of Gossip Glomers.",
    messages: MESSAGES,
    first: "Any two majorities of the nodes overlap. If a majority has every acknowledged write, \
        and a new leader needs the votes of a majority, what can the new leader know?",
    more: &[
        "Implement Raft: Figure 2 of <https://raft.github.io/raft.pdf> has all its rules on one \
         page. Start with elections. Show each node's term and role, and assert that all nodes \
         report the same leader for a term.",
        "The leader appends each request to its log, and sends new entries to the followers. Once \
         a majority has an entry, the leader applies it to its map and replies. Heartbeats every \
         100 ms and a random election timeout of 500 to 1,000 ms work well.",
        "An isolated leader does not know that it was replaced, so reads must go through the log \
         too. A follower forwards a request only once: after a timeout, the leader may still \
         execute it.",
    ],
    further: "Serve reads without a log entry: the leader notes its commit index, and then \
        confirms with a majority that it still leads (section 8 of the Raft paper).",
};

pub(in crate::challenges) const STORE_DURABLE: Advice = Advice {
    asks: "As in 7b, but nodes are also killed and restarted, and an adversary attacks the leader.",
    details: "\
A killed node loses its memory, and keeps only its files. Your project's library can save records to a file, and load them
after a restart.

The first run kills each node, and then all three at once. The second run is the first one of 7b. In both, every downtime
must be shorter than 5 seconds.

A sweep of 50 seeds follows, under virtual time. It also drops and delays messages, and a kill discards data that was not
synced. Every seed must be linearizable, and the store must recover when the faults end.

This challenge is not part of Gossip Glomers.",
    messages: MESSAGES,
    first: "Each reply to another node is a promise. Which promises would a node break if it \
        restarted with an empty memory?",
    more: &[
        "Save the term, the vote and the log entries before you send any message that depends on \
         them. Load them at startup, and rebuild the map as entries are committed again.",
        "Any reply may arrive in a later term. Before you count a vote or an acknowledgment, check \
         that the term is still that of your request. A delayed `append_entries` must not truncate \
         entries that match. If you use your own library, don't reuse message IDs after a restart.",
        "A follower can be hundreds of entries behind. A leader that goes back one entry per round \
         trip then takes too long to recover. Double the step after each rejection, or let the \
         follower report its commit index.",
        "A leader may commit only an entry of its own term by counting copies (Figure 8 of the \
         Raft paper). To find such bugs sooner, assert that all nodes commit the same entry at \
         each index.",
    ],
    further: "Sweep 1,000 seeds. Then add the fault `duplication`, which needs the leader to \
        detect requests that it has already received.",
};
