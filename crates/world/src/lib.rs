//! One event loop over hosts, network, rules and journal, under real or virtual time.
//!
//! A world knows nothing about workloads or operations. The caller adds hosts, runs the loop one
//! turn at a time, and collects the clients' results between turns. Real nodes are processes;
//! clients, services and nodes in simulation are [`NodeCore`](glomers_node::sans_io::NodeCore)s,
//! stepped by the same loop, over the same network, into the same journal.
//!
//! ```
//! use glomers_node::sans_io::{CoreOptions, NodeCore};
//! use glomers_node::{Node, Router, RpcError, Time, messages};
//! use glomers_world::{ClockKind, HostRole, Journal, Latency, TurnOutcome, World, WorldOptions};
//!
//! messages! { "ping" struct Ping {} => "pong" struct Pong {}; }
//!
//! struct Server;
//! impl Server {
//!     async fn ping(&self, _request: Ping) -> Result<Pong, RpcError> { Ok(Pong {}) }
//! }
//!
//! let options = WorldOptions {
//!     latency: Latency::constant_ms(20.0),
//!     ..WorldOptions::new(ClockKind::Virtual, 42)
//! };
//! let mut world = World::new(options, Journal::in_memory());
//! for id in ["n0", "n1"] {
//!     let options = CoreOptions::new(world.random(id));
//!     let core = NodeCore::started(options, id.into(), Vec::new(), |_: Node| {
//!         Router::new(Server).on(Server::ping)
//!     });
//!     world.add_local(id.into(), HostRole::Node, core);
//! }
//! let asker = world.find(&"n0".into()).expect("it was added");
//! let node = world.node(asker).expect("it is a core").clone();
//! world.spawn(asker, async move {
//!     node.rpc("n1", Ping {}).await.expect("n1 answers");
//!     assert!(
//!         node.now() >= Time::from_ns(40_000_000),
//!         "there and back again takes two latencies"
//!     );
//! });
//! while world.turn(Time::from_ns(1_000_000_000))?.outcome != TurnOutcome::Reached {}
//! assert_eq!(world.network_statistics().servers.recv_count, 2);
//! # Ok::<(), glomers_world::JournalError>(())
//! ```
//!
//! The modules, in reading order:
//!
//! - `world`: [`World`], its hosts, and the operations on them; `options`: [`WorldOptions`].
//! - `world::turn`: the event loop; `world::real_time`: how it waits for processes.
//! - `network`: names, links, latency and fault rules. It knows nothing about programs: it takes
//!   the current time and returns the messages that arrive.
//! - `world::delivery`: moves messages between the hosts and the network.
//! - `host`: the core or program that runs as a host; `ids`: [`HostIndex`] and [`HostRole`].
//! - `program`: the input and output buffers of a node behind pipes, under either clock;
//!   `world::programs`: feeds, steps and ends such a node; `world::output`: handles its output.
//! - `lockstep`: such a node under virtual time; `process`: such a node in real time, and the guard
//!   that keeps it from outliving the world; `preparation` and `node_files`: shared by both.
//! - `transport`: TCP and UDP between such nodes, under the network's latency and rules;
//!   `world::machines`: nodes that consist of ordinary servers, and their clients; `connection`:
//!   [`Connection`] and its events; `datagram`: [`Datagram`] and its events; `log_line`:
//!   [`LogLine`], for watchers of logs.
//! - [`services`]: `lin-kv`, `seq-kv`, `lww-kv` and `lin-tso`, for the nodes to use.
//! - `clock`, `schedule`: the time, and the events that are due.
//! - [`journal`]: every message's fate, on disk.
//! - `records`: the journal and the other records of a run; `violation`: [`ProtocolViolation`], a
//!   node's breach of the protocol; `note`: [`Note`], legal but unusual behavior; `properties`:
//!   [`Properties`], the results of assertions; `states`, the limits on nodes' states;
//!   `message_event`: [`MessageEvent`], for a log of the
//!   network.
//! - `model_limit`: [`ModelLimit`], a difference between virtual time and Linux; `stuck_thread`:
//!   [`StuckThread`]; `world::stuck`: finds threads that spin or are blocked; `world::stalls`:
//!   holds single threads; `call_log`: the system calls of all programs; `stacks`: the source
//!   lines from which they send.
//! - `traffic`: message counts by type and sender, and the limit that detects a [`MessageStorm`];
//!   `world::storm`: ends the storm.
//! - `wake`: [`WakeHandle`], to end a wait from outside.

#![cfg_attr(
    not(unix),
    expect(dead_code, unused_imports, reason = "without processes there is no real time")
)]

mod call_log;
mod clock;
mod connection;
mod datagram;
mod host;
mod idle_meter;
mod ids;
mod in_process;
pub mod journal;
mod lockstep;
mod log_line;
mod machine;
mod message_event;
mod model_limit;
mod network;
mod node_files;
mod note;
mod options;
mod preparation;
#[cfg_attr(not(unix), path = "no_process.rs")]
mod process;
mod program;
mod properties;
mod records;
mod schedule;
mod secrets;
pub mod services;
mod stacks;
mod states;
mod stuck_thread;
mod traffic;
mod transport;
mod violation;
#[cfg(unix)]
mod wake;
mod world;

pub use call_log::{CallLog, HostCall};
pub use clock::ClockKind;
pub use connection::{Connection, ConnectionEvent, ResetCause, Side};
pub use datagram::{Datagram, DatagramEvent, DatagramStatistics};
pub use glomers_lockstep::call_log::LoggedCall;
pub use glomers_lockstep::frames::{Frame, keep_shared_callers};
pub use glomers_lockstep::host::Miss;
pub use glomers_lockstep::{
    HAS_SUPERVISOR, SyncMode, bind_worker_thread, cache, data_files, exec_filter, folders,
    neighbors, plain_path, share_counter_trap, stalls, used_files,
};
pub use ids::{HostIndex, HostRole};
pub use in_process::{BAD_ARGUMENTS, InProcess};
pub use journal::{Journal, JournalError};
pub use lockstep::{Surroundings, has_virtual_time};
pub use log_line::LogLine;
pub use machine::{MachineModel, temporary_files, visible_directory};
pub use message_event::{MessageEnd, MessageEvent};
pub use model_limit::{Deviation, ModelLimit};
pub use network::{
    ConnectionStatistics, DelayBounds, DeliveryOrder, DropReason, Duplication, Flakiness, Hold,
    Latency, LatencyDistribution, LinkDelay, LinkOrder, Links, Loss, MessageCounts,
    NetworkStatistics, Packet, Partition, Reordering, Rule, RuleId, Scheduler, Slowness, Verdict,
    Waiting,
};
pub use node_files::{LOSS_PREFIX, SanitizerReport, VirtualLog, open_node_log};
pub use note::{Note, NoteKind};
pub use options::{Limits, WorldOptions};
pub use preparation::shim::behind_shim;
pub use process::{LoneEvent, LoneProcess};
pub use program::logged_error::positions::{frame_at, printed_frames};
pub use program::logged_error::stack_trace::StackTrace;
pub use program::memory_fault::is_memory_fault;
pub use program::{
    ExitReport, ExitStatus, HostSpec, LoggedError, ProcessSpec, SpawnError, StepOutcome,
    SteppedProgram, node_seed,
};
pub use properties::{Properties, Property, PropertyViolation};
pub use records::Payload;
pub use secrets::Secrets;
pub use stacks::{StackRecorder, Stacks};
pub use stuck_thread::StuckThread;
pub use traffic::{MessageStorm, Traffic};
pub use transport::{
    MAX_TCP_NODES, PublishedPort, TcpOptions, client_name, machine_of_client, node_address,
};
pub use violation::{ProtocolViolation, ProtocolViolations, ViolationKind};
#[cfg(unix)]
pub use wake::WakeHandle;
pub use world::{Finished, NETWORK, Turn, TurnOutcome, World};
