//! The tasks and hints of challenges 6a to 6c.

use super::Advice;

const MESSAGES: &str = r#"client: {"type": "txn", "txn": [["r", 1, null], ["w", 1, 6], ["w", 2, 9]]}
node:   {"type": "txn_ok", "txn": [["r", 1, 3], ["w", 1, 6], ["w", 2, 9]]}"#;

pub(in crate::challenges) const TRANSACTIONS_SINGLE_NODE: Advice = Advice {
    asks: "Execute transactions, which are lists of reads and writes of keys.",
    details: "\
`[\"r\", 1, null]` reads key 1, and `[\"w\", 1, 6]` writes value 6 to key 1. The reply contains the same list, with the
result of each read filled in. The steps execute in order: a read returns the latest value of its key, or `null` if the
key was never written.

The test sends 1,000 transactions per second to one node for 20 seconds. Every transaction must succeed.",
    messages: MESSAGES,
    first: "Keep the values in a map. A missing key must read as `null`, not as 0.",
    more: &[
        "Execute the steps of a transaction in order. A read replaces its `null` with the value \
         from the map, and a write updates the map.",
        "No other transaction may run between two steps. In Go and Java, hold a lock for the whole \
         transaction. In the other languages, don't await anything between steps.",
    ],
    further: "Run `glomers test` with a stronger model: `--consistency-models serializable`.",
};

pub(in crate::challenges) const TRANSACTIONS: Advice = Advice {
    asks: "As in 6a, but on two nodes that replicate their writes to each other. Both nodes must \
        keep replying during a partition.",
    details: "\
Each write must eventually reach the other node. If two concurrent transactions write the same keys, one of them must win
on all of these keys, on both nodes. Any other outcome is a dirty write (G0).

The test has two runs of 20 seconds. The second run adds partitions, and every transaction in it must succeed. At the
end of each run, both nodes must return the same value for every key.",
    messages: MESSAGES,
    first: "A node that waits for the other node can't reply during a partition. When else could \
        it send its writes?",
    more: &[
        "Reply immediately, and replicate the writes in the background. Retry until they are \
         acknowledged, as in 3c.",
        "If both nodes write a key concurrently, which value wins? Both nodes must make the same \
         choice without coordinating.",
        "Give each transaction a Lamport timestamp: a counter that exceeds every counter the node \
         has seen, with the node's ID to break ties. Store the timestamp with each value, and \
         apply a write only if its timestamp is higher.",
    ],
    further: "Replicate each transaction in one message, and the node solves 6c as well.",
};

pub(in crate::challenges) const TRANSACTIONS_COMMITTED: Advice = Advice {
    asks: "As in 6b, but transactions may read only committed writes.",
    details: "\
A read must not return a value from a failed transaction (G1a), or a value that its writer overwrote in the same
transaction (G1b). No two transactions may each read the other's writes (G1c).

The test runs two nodes for 20 seconds with partitions. Every transaction must succeed, and the nodes must still replicate
their writes.",
    messages: MESSAGES,
    first: "When could a reader see a transaction's first write, but not its second? Consider both \
        nodes.",
    more: &[
        "On the node that executes a transaction, nothing may run between its steps. On the other \
         node, its writes must be applied together.",
        "Collect the last write to each key in the transaction. Apply these writes atomically, \
         send them in one message, and apply them atomically on the other node too.",
    ],
    further: "Run `glomers test` with a stronger model: `--consistency-models \
        monotonic-atomic-view`.",
};
