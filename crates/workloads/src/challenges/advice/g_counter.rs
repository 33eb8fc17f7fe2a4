//! The task and hints of challenge 4.

use super::Advice;

pub(in crate::challenges) const COUNTER: Advice = Advice {
    asks: "Clients add to one counter through any of three nodes. Eventually, a read on every node \
        must return the sum of all adds.",
    details: "\
Partitions cut the nodes off from each other, but not from `seq-kv`, a sequentially consistent key-value store. Its reads
may be stale: see `glomers explain seq-kv`.

The test runs for 20 seconds with partitions, waits 10 seconds, and then reads from every node.",
    messages: r#"client: {"type": "add", "delta": 3}
node:   {"type": "add_ok"}
client: {"type": "read"}
node:   {"type": "read_ok", "value": 8}

node:   {"type": "write", "key": "x", "value": 8}
seq-kv: {"type": "write_ok"}
node:   {"type": "read", "key": "x"}
seq-kv: {"type": "read_ok", "value": 8}"#,
    first: "If two nodes read the total concurrently and both write it back, one add is lost. How \
        can a write detect that the value has changed since it was read?",
    more: &[
        "Use `cas` (compare-and-set) instead of `write`. If it fails with error 22, another write \
         came first: read again and retry. Error 20 means that the key does not exist yet, so \
         count it as 0.",
        "To reduce conflicts, let each node keep its own adds under its own key. A read then sums \
         the keys of all nodes.",
        "A read from `seq-kv` may be stale, but it is never older than the same node's last \
         change. Before reading, write a new value, such as an increasing number, to a separate \
         key.",
    ],
    further: "Run `glomers test` with `--nemesis kill`. Is the total still right after a node \
        restarts?",
};
