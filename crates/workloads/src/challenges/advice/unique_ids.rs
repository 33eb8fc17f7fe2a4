//! The task and hints of challenge 2.

use super::Advice;

pub(in crate::challenges) const UNIQUE_IDS: Advice = Advice {
    asks: "Reply to each `generate` request with an ID that is unique across all nodes.",
    details: "\
An ID may be any JSON value. Partitions cut the nodes off from each other, but every node must keep replying.

The test sends 1,000 requests per second to three nodes for 30 seconds. Every request must succeed, and no ID may appear
twice.",
    messages: r#"client: {"type": "generate"}
node:   {"type": "generate_ok", "id": "any JSON value"}"#,
    first: "A counter yields a different number for each request. What happens if all three nodes \
        count from 1?",
    more: &[
        "Don't coordinate with the other nodes, because they are unreachable during a partition. \
         What is already unique about each node?",
        "Combine the node's ID and a counter in a string, such as `n1-42`. A string is safer than \
         a large number: JavaScript and Maelstrom's Go library round integers above 2^53.",
    ],
    further: "Run `glomers test` with `--nemesis kill`. A counter that restarts from 1 generates \
        duplicate IDs.",
};
