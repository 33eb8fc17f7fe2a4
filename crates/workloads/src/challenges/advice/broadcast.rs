//! The tasks and hints of challenges 3a to 3e.

use super::Advice;

const MESSAGES: &str = r#"client: {"type": "topology", "topology": {"n0": ["n1"], "n1": ["n0"]}}
node:   {"type": "topology_ok"}
client: {"type": "broadcast", "message": 7}
node:   {"type": "broadcast_ok"}
client: {"type": "read"}
node:   {"type": "read_ok", "messages": [3, 7]}"#;

pub(in crate::challenges) const BROADCAST_SINGLE_NODE: Advice = Advice {
    asks: "Store the values that clients send with `broadcast`, and return all of them in reply to \
        each `read`.",
    details: "\
`topology` suggests neighbors for each node. You may ignore the suggestion, but you must reply.

The test runs one node for 20 seconds and then makes a final read. That read must return every value that the node has
acknowledged.",
    messages: MESSAGES,
    first: "The replies to `topology` and `broadcast` have no fields besides their type.",
    more: &[
        "The values must outlive each request, so keep them in a list that the handlers share. In \
         Go and Java, handlers run in parallel and the list needs a lock.",
        "`broadcast` appends the request's `message` to the list, and `read` returns the list as \
         `messages`.",
    ],
    further: "Continue with 3b, which runs the same program on five nodes.",
};

pub(in crate::challenges) const BROADCAST: Advice = Advice {
    asks: "A client sends a value to one of five nodes. Soon afterward, a read on any node must \
        return that value.",
    details: "\
The nodes must send the values to each other. Define your own message type for this, and write a handler for it.

The test runs five nodes for 20 seconds, waits 10 seconds, and then reads from every node. Each of these final reads must
return every acknowledged value.",
    messages: MESSAGES,
    first: "When a node receives a `broadcast`, which other nodes need the value? The library \
        knows the IDs of all nodes.",
    more: &[
        "Send the value to the other nodes in a message type of your own, such as `gossip`. If you \
         reuse `broadcast`, each receiver forwards the value again, and the messages never stop.",
        "The `broadcast` handler stores the value and sends it to every other node in a `gossip` \
         message. The `gossip` handler only stores the value.",
    ],
    further: "Look at the number of messages per operation. How low can you get it?",
};

pub(in crate::challenges) const BROADCAST_PARTITIONED: Advice = Advice {
    asks: "As in 3b, but partitions cut nodes off from each other. Every value must still reach \
        every node after the partition heals.",
    details: "\
A partition drops messages without notifying the sender. Clients can always reach every node.

The test runs five nodes for 20 seconds with partitions, heals the network, and waits 10 seconds. A final read on each
node must then return every acknowledged value.",
    messages: MESSAGES,
    first: "How can a node detect a dropped message? It has to request an acknowledgment, and time \
        out if none arrives. `rpc` times out after one second. In Go, `SyncRPC` waits forever \
        unless its context has a deadline.",
    more: &[
        "Retry each value until the other node acknowledges it. Retry in the background and reply \
         to the client immediately, because a partition can outlast the client's timeout.",
        "Keep the values from this node's clients in a list, in order. For each other node, track \
         how many of them it has acknowledged.",
        "Start one background loop per peer. Each round sleeps 50 ms, sends all unacknowledged \
         values in one `gossip` request, and marks them as acknowledged only if a reply arrives.",
    ],
    further: "Run `glomers test` with `--nemesis partition,kill`. A killed node loses everything \
        that it kept in memory.",
};

pub(in crate::challenges) const BROADCAST_FAST: Advice = Advice {
    asks: "Spread values across 25 nodes quickly and with few messages. Each message between nodes \
        takes 100 ms.",
    details: "\
The test sends 100 requests per second for 20 seconds; half of them are reads. The limits are:

- fewer than 30 messages between nodes per operation
- half of the values reach all nodes within 400 ms
- every value reaches all nodes within 600 ms

A second run adds partitions. The limits do not apply to it, but no value may be lost.",
    messages: MESSAGES,
    first: "Each hop costs 100 ms. How many hops can a value afford on its way to the last node?",
    more: &[
        "Only the node that received a value from a client should send it to the others. If all 25 \
         nodes forward it to all their peers, each value costs 600 messages.",
        "One message can carry several values, so batch the values of the last 50 ms.",
        "Send each value directly from the node that received it to all other nodes, in batches, \
         as in the last hint for 3c. A round takes 50 ms for batching and 200 ms for the round \
         trip.",
    ],
    further: "Route all values through one relay node, which takes two hops and far fewer \
        messages. What happens when the relay is cut off?",
};

pub(in crate::challenges) const BROADCAST_EFFICIENT: Advice = Advice {
    asks: "As in 3d, but with fewer messages. In exchange, values may take longer to spread.",
    details: "\
The test is the same as in 3d, with these limits:

- fewer than 20 messages between nodes per operation
- half of the values reach all nodes within 1 second
- every value reaches all nodes within 2 seconds

A second run adds partitions. The limits do not apply to it, but no value may be lost.",
    messages: MESSAGES,
    first: "A message can carry any number of values. How can you make each batch larger?",
    more: &[
        "Wait longer before sending. The longer a node collects values, the fewer messages it \
         needs.",
        "If each node sends once per second, a value waits half a second on average and one second \
         at most. Delivery adds 100 ms.",
    ],
    further: "Relay all values through one node, and piggyback each acknowledgment on the next \
        batch. You can get below one message per operation.",
};
