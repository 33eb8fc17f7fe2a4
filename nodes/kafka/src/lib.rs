//! The fifth Gossip Glomers challenge: append-only logs by key, which every node serves even during
//! a partition.
//!
//! # Guarantees
//!
//! - **Durable.** A message or a committed offset is acknowledged once it is in `lin-kv`. After
//!   that, killing all nodes at once loses nothing.
//! - **One order.** An offset holds one message forever. Offsets of a key may have gaps, and stay
//!   near the number of its messages.
//! - **No gaps later.** A poll shows a log only as far as it is final. Nothing is ever added below
//!   an offset that any node has shown, so a client can't poll past a message that arrives later.
//! - **Always available.** No request of a client waits for another node. `send` and
//!   `commit_offsets` wait for `lin-kv`, which no partition cuts off; `poll` and
//!   `list_committed_offsets` are answered from the node's own memory.
//! - **Each message once.** A message has one offset, however often requests to `lin-kv` are
//!   retried.
//! - **Transactions.** A transaction's messages and committed offsets are in one entry, so they are
//!   atomic.
//!
//! A poll may miss the newest messages. While all nodes work, a message is visible everywhere
//! within a few tenths of a second; if a node is dead, paused or idle, within about a second.
//! Messages sent to one key through *different* nodes at about the same time may appear in either
//! order. Messages sent through one node appear in the order in which they were sent. A node lists
//! another node's commit only once it has learned of it. Until then a client starts further back,
//! and skips nothing.
//!
//! The clients of one node may also form a consumer group, which divides the keys among them. A
//! message then reaches one client of each node, and is redelivered to another if that client
//! disappears before it commits. A killed node forgets its group.
//!
//! # Design
//!
//! **Each node has a journal** in `lin-kv`: the registers `journal/n0/0`, `journal/n0/1` and so on.
//! Each is written once, by a compare-and-set that succeeds only if the register is empty. An entry
//! holds messages with their offsets, and committed offsets. Only the owner writes messages into
//! its journal, one entry at a time. So nodes never compete for a slot, and no key needs an owner
//! that could be unreachable. Requests that arrive within a few milliseconds, or while an entry is
//! being written, share the next entry: one round trip to `lin-kv` for all of them.
//!
//! **Each node owns the offsets** that equal its index modulo the number of nodes. A message gets
//! the node's first offset above all that the node knows in that log. So two nodes never assign the
//! same offset, and need no coordination.
//!
//! **A log is final up to a message** when no node can assign a lower offset any more. Nodes know
//! this from *promises*. Each entry records how much of every journal its author had read (`seen`).
//! New offsets lie above all known ones, so later entries of that journal hold only offsets above
//! those in the entries read. A node shows a message once the promises of all other journals cover
//! it, and all messages with lower offsets are shown. This is the stability rule of Lamport's
//! totally ordered multicast ("Time, Clocks, and the Ordering of Events in a Distributed System",
//! 1978). The journals' registers enforce the promises.
//!
//! **New entries spread** through one register per node, such as `tail/n0`, which the node keeps
//! overwriting. It holds the entries that other nodes may lack, and the node's current promise. A
//! node with clients reads the other tails about twenty times a second. Nodes never send each other
//! messages, so there is no link to partition and nothing to lose or duplicate. A node that lacks
//! more than a tail holds, for example after a kill, reads the journal itself. To speed that up,
//! entries are also grouped into *volumes*.
//!
//! **A node can promise on behalf of a silent node.** If messages wait for the promise of a node
//! that shows no sign of life, another node *closes the silent node's past*: it writes an entry
//! without messages into that node's next free slot, with its own progress as `seen`. When the
//! silent node writes again, it finds the slot taken. It reads that entry and everything that the
//! entry has seen, and gives its messages, which were not yet acknowledged, new offsets above
//! those. Safety does not depend on the timeout. Closing should only be rare, because it costs a
//! live node a round of requests to `lin-kv`. Mencius (Mao, Junqueira, Marzullo, OSDI 2008) revokes
//! the turns of a silent server in the same way.
//!
//! # Why it is correct
//!
//! - **While an entry is being written**, it may or may not get its slot. So the node promises no
//!   more than it had read when it assigned the entry's offsets.
//! - **A killed node** forgets its promises, and its last entry may still be in flight to `lin-kv`.
//!   So each *life* (one run of the node, from start to kill) begins by writing an entry into the
//!   first free slot, which fences off the entry in flight. It then reads all journals to their end
//!   before it assigns an offset or makes a promise. An earlier life's promises can only cover
//!   entries that were already in `lin-kv`.
//! - **A request without a reply** is retried until its outcome is known. An entry names its author
//!   and the author's life, so a node that finds a slot taken can tell whether it took the slot
//!   itself.
//! - **A paused node** blocks no other node. Its past is closed, and it finds that out as described
//!   above.
//! - **A stale tail** is incomplete but never wrong: promises only grow, and entries never change.
//!
//! # The modules, in reading order
//!
//! - `messages`: client requests and replies.
//! - `entry`: the contents of journals and tails; `store`: their layout in `lin-kv`.
//! - `replica`: a node's view of all journals and the state derived from it, without I/O; `log`:
//!   the log of one key.
//! - `state`: what the handlers and tasks share; `writer`: writing the node's own journal; `news`:
//!   reading the other journals.
//! - `broker`: [`Broker`], the server; `group`: the consumer group.

mod broker;
mod entry;
mod group;
mod log;
mod messages;
mod news;
mod replica;
mod state;
mod store;
mod writer;

pub use broker::Broker;
pub use messages::{
    CommitOffsets, CommitOffsetsOk, ListCommittedOffsets, ListCommittedOffsetsOk, Poll, PollOk,
    Send, SendOk, Subscribe, SubscribeOk, Txn, TxnOk,
};
