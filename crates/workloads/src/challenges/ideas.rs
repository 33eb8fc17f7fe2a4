//! The idea behind each challenge, for a learner who has solved it. The texts are Markdown.

/// The ideas, by the number of their challenge.
pub(super) const ALL: [(&str, &str); 17] = [
    (
        "1",
        "**Request and reply.** Nodes share no memory, only messages. A reply carries the ID of \
         its request, so that many requests can be in flight at once.",
    ),
    (
        "2",
        "**Coordination avoidance.** If each node generates IDs from its own part of the ID space, \
         no node needs another, and a partition can't stop any of them.",
    ),
    (
        "3a",
        "**A grow-only set.** Adding a value twice, or adding values in another order, gives the \
         same set. That makes the set easy to replicate.",
    ),
    (
        "3b",
        "**Gossip.** Nodes pass on what is new to them, and ignore what they already have. All \
         copies converge without a leader, which is called eventual consistency.",
    ),
    (
        "3c",
        "**At-least-once delivery.** A sender can't tell a lost message from a lost reply, so it \
         retries until it gets an acknowledgment. Retries are safe because adding a value is \
         idempotent.",
    ),
    (
        "3d",
        "**An overlay network.** Latency grows with the number of hops, and traffic with the \
         number of links in use. A star or a shallow tree keeps both low.",
    ),
    (
        "3e",
        "**Batching.** One message can carry many values. A longer wait between messages trades \
         latency for less traffic.",
    ),
    (
        "4",
        "**A counter as a CRDT.** If each node increments only its own count, and a read returns \
         the sum, updates never conflict. Sequential consistency allows stale reads, so a node \
         must make sure that it sees the latest counts.",
    ),
    (
        "5a",
        "**An append-only log.** An offset is a position in a total order. A consumer needs to \
         store only one number to resume.",
    ),
    (
        "5b",
        "**Optimistic concurrency control.** A compare-and-set on a linearizable store lets only \
         one writer claim an offset. The others read again and retry.",
    ),
    (
        "5c",
        "**Sharding.** If each key has one owner, writers no longer compete for offsets, and the \
         retries disappear.",
    ),
    (
        "6a",
        "**Serial execution.** One node that runs one transaction at a time is strictly \
         serializable. Every weaker isolation level relaxes this behavior.",
    ),
    (
        "6b",
        "**Last writer wins.** Timestamps that all nodes compare in the same way order the writes \
         without coordination, so every node stays available during a partition.",
    ),
    (
        "6c",
        "**Highly available transactions.** Read committed needs only that a transaction's writes \
         become visible together, after it commits. Unlike serializability, it is possible during \
         a partition.",
    ),
    (
        "7a",
        "**Linearizability.** The nodes must behave like a single copy. The simplest way is a \
         leader that orders all operations.",
    ),
    (
        "7b",
        "**Consensus.** Any two majorities overlap, so a leader that a majority elects can have \
         every entry that a majority has stored. The minority must stop serving, as the CAP \
         theorem says.",
    ),
    (
        "7c",
        "**Write-ahead logging.** A vote or an acknowledgment is a promise, so it must be on disk \
         before it is sent. A restarted node is then no different from a slow one.",
    ),
];
