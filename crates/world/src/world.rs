//! The world: its hosts, and the operations on them.

mod delivery;
mod hardware;
mod machines;
mod output;
mod programs;
#[cfg_attr(not(unix), path = "world/no_real_time.rs")]
mod real_time;
mod reports;
mod stalls;
mod storm;
mod stuck;
mod turn;
mod work;

use std::fmt;
use std::rc::Rc;
use std::time::Duration;

use glomers_lockstep::Process;
use glomers_node::sans_io::{CoreOptions, NodeCore, Outputs};
use glomers_node::{Node, NodeId, Random, Router, Time};
use glomers_protocol::text;

use self::programs::Programs;
use self::real_time::RealTime;
use self::turn::Timer;
pub use self::turn::{Turn, TurnOutcome};
use crate::clock::{Clock, ClockKind};
use crate::host::{Host, Program};
use crate::ids::{HostIndex, HostRole};
use crate::journal::{Journal, JournalError, Name, WireEntry};
use crate::log_line::LogLine;
use crate::message_event::{MessageEvent, Watcher};
use crate::model_limit::ModelLimit;
use crate::network::{
    DeliveryOrder, DropReason, EndpointKind, LinkDelay, LinkOrder, Network, NetworkOptions,
    NetworkStatistics, Presence, Rule, RuleId,
};
use crate::note::Note;
use crate::options::WorldOptions;
use crate::process::RealProcess;
use crate::program::{ExitReport, LoggedError};
use crate::properties::Properties;
use crate::records::Records;
use crate::schedule::{PlanningOrder, Schedule};
use crate::services::StaleReads;
use crate::stacks::StackRecorder;
use crate::traffic::MessageStorm;
use crate::transport::Transport;
use crate::violation::{EXCERPT_CHARS, ProtocolViolations};

/// The sender of notifications about broken connections, if they are enabled.
pub const NETWORK: &str = "network";

/// One network and its hosts, under one clock, with one order of events.
///
/// The caller adds hosts and calls [`turn`](Self::turn) repeatedly. Between turns it collects its
/// clients' results and starts new operations with [`spawn`](Self::spawn). A world is used on the
/// thread that made it, and kills all its processes when it ends, for any reason.
pub struct World {
    pub(crate) options: WorldOptions,
    pub(crate) clock: Clock,
    /// How far the date of the run is ahead of the default one.
    date_shift_ns: i64,
    /// The host behind each of the network's endpoints, by [`HostIndex`].
    pub(crate) hosts: Vec<Host>,
    pub(crate) network: Network,
    /// The connections and datagrams between programs, if TCP is enabled.
    pub(crate) transport: Option<Box<Transport>>,
    pub(crate) timers: Schedule<Timer>,
    /// For each host that the world steps, the time of its current wake-up. Its other wake-ups in
    /// `timers` are stale.
    pub(crate) armed: Vec<Option<Time>>,
    pub(crate) programs: Programs,
    pub(crate) real_time: RealTime,
    pub(crate) records: Records,
    /// Shared with `seq-kv`.
    pub(crate) stale_reads: Rc<StaleReads>,
    /// The latest message storm.
    storm: Option<MessageStorm>,
    /// Whether the nodes of that storm are still running.
    is_storm_active: bool,
    /// A buffer for the messages sent in a local host's step; empty between steps.
    pub(crate) outputs: Outputs,
}

/// The results of a finished world.
#[derive(Debug)]
pub struct Finished {
    /// How many records the journal holds.
    pub record_count: u64,
    /// The hash of all records, by which two simulated runs are compared.
    pub trace_hash: u64,
    /// The journal, if it was kept in memory.
    pub journal: Option<Vec<u8>>,
    /// The nodes that exited on their own since the last turn.
    pub exits: Vec<ExitReport>,
    /// The results of the nodes' assertions.
    pub properties: Properties,
    /// The delay of each message between nodes and services since the last
    /// [`set_delivery_order`](World::set_delivery_order). `None` in real time, or if there were
    /// more than 20,000.
    pub delays: Option<Vec<LinkDelay>>,
}

impl World {
    /// An empty world at time zero.
    pub fn new(options: WorldOptions, journal: Journal) -> Self {
        let notifies_of_breaks = options.links == LinkOrder::OrderedNotify;
        let is_real = options.clock == ClockKind::Real;
        let order = PlanningOrder::default();
        let network = NetworkOptions {
            seed: options.seed,
            latency: options.latency,
            links: options.links,
            max_scheduling_delay: if is_real {
                Duration::ZERO
            } else {
                options.max_scheduling_delay
            },
            arrives_at_once: is_real,
            in_flight_limit_bytes: options.limits.input_bytes,
        };
        let mut world = Self {
            clock: Clock::new(options.clock),
            date_shift_ns: 0,
            hosts: Vec::new(),
            network: Network::new(network, order.clone()),
            transport: None,
            timers: Schedule::new(order),
            armed: Vec::new(),
            programs: Programs::default(),
            real_time: RealTime::default(),
            records: Records::new(journal, options.limits),
            stale_reads: Rc::default(),
            storm: None,
            is_storm_active: false,
            outputs: if options.passes_payloads || options.clock == ClockKind::Virtual {
                Outputs::with_bodies()
            } else {
                Outputs::new()
            },
            options,
        };
        if notifies_of_breaks {
            // It replies to any request with an error.
            let core = NodeCore::started(
                CoreOptions::new(world.random(NETWORK)),
                NETWORK.into(),
                Vec::new(),
                |_: Node| Router::new(()),
            );
            let host = world.add_local(NETWORK.into(), HostRole::Service, core);
            world.network.announce_breaks_as(host);
        }
        world
    }

    /// The world's time, as of its last event.
    pub fn now(&self) -> Time {
        self.clock.now()
    }

    /// The options that the world was created with.
    pub fn options(&self) -> &WorldOptions {
        &self.options
    }

    /// A random stream that is independent of all others in the world.
    pub fn random(&self, stream_name: &str) -> Random {
        Random::derive(self.options.seed, stream_name)
    }

    /// From now on, a long-tailed latency has no late messages.
    pub fn end_long_tail(&mut self) {
        self.network.end_long_tail();
    }

    /// From now on, messages that multiply are a [storm](crate::MessageStorm), under either clock.
    pub fn limit_copies(&mut self) {
        self.records.traffic.limit_copies();
    }

    /// Records the stacks of the threads that send requests or stall, once the world has its
    /// [origin](Self::set_origin). The run is the same, but slower.
    pub fn record_stacks(&mut self) -> StackRecorder {
        self.records.stacks.get_or_insert_default().clone()
    }

    /// Gives payloads their stacks, from this long after the first operation on. Until then, a
    /// cache can answer for the programs.
    pub fn read_stacks_after(&mut self, delay: Duration) {
        self.record_stacks();
        self.records.stack_delay = delay;
    }

    /// Replaces the latency model: from now on `order` decides when messages between nodes and
    /// services arrive. Only for virtual time, since real time would add delays of its own.
    pub fn set_delivery_order(&mut self, order: DeliveryOrder) {
        self.network.set_order(self.clock.now(), order);
    }

    /// Adds a host that the world itself steps: a client, a service, or a node in simulation.
    ///
    /// # Panics
    /// If a host with that name is alive. The caller must keep names unique.
    pub fn add_local(&mut self, id: NodeId, role: HostRole, mut core: NodeCore) -> HostIndex {
        assert!(!self.is_taken(&id), "a host named {id} is already running");
        if self.date_shift_ns != 0 {
            core.set_clock_offset_ns(self.date_shift_ns);
        }
        let is_ready = role != HostRole::Node || core.id().is_some();
        let host =
            self.add_host(id, role, EndpointKind::Local, is_ready, Host::Local(Box::new(core)));
        self.arm(host);
        host
    }

    /// Runs a task on a local host, now, until it first waits. Does nothing on a host that is dead,
    /// gone, or a process; on a paused host, the task waits until the host resumes.
    pub fn spawn(&mut self, host: HostIndex, task: impl Future<Output = ()> + 'static) {
        let Some(node) = self.node(host) else { return };
        node.spawn(task);
        if !self.network.endpoint(host).is_paused {
            self.tick(host);
        }
    }

    /// A handle on a local host's node; `None` if the host is dead, gone, or a process.
    pub fn node(&self, host: HostIndex) -> Option<&Node> {
        match &self.hosts[host.slot()] {
            Host::Local(core) => Some(core.node()),
            _ => None,
        }
    }

    /// A host's name.
    pub fn id(&self, host: HostIndex) -> &NodeId {
        &self.network.endpoint(host).id
    }

    /// The newest host of that name, dead or alive.
    pub fn find(&self, id: &NodeId) -> Option<HostIndex> {
        self.network.find(id.as_str())
    }

    /// Whether the host is neither dead nor gone.
    pub fn is_alive(&self, host: HostIndex) -> bool {
        self.network.endpoint(host).is_alive()
    }

    /// Whether the host is alive and [paused](Self::pause).
    pub fn is_paused(&self, host: HostIndex) -> bool {
        let endpoint = self.network.endpoint(host);
        endpoint.is_alive() && endpoint.is_paused
    }

    /// The incomplete line that a process has printed so far, escaped for a terminal.
    pub fn unfinished_line(&self, host: HostIndex) -> Option<String> {
        let line = self.hosts[host.slot()].program()?.printed.lines.unfinished();
        (!line.is_empty()).then(|| text::excerpt(line, EXCERPT_CHARS))
    }

    /// How many whole lines a program has printed.
    pub fn printed_line_count(&self, host: HostIndex) -> u64 {
        self.hosts[host.slot()].program().map_or(0, |program| program.printed.lines.progress().0)
    }

    /// The last error that a running program wrote to stderr, such as a traceback, in lines escaped
    /// for a terminal. Empty if there is none.
    pub fn last_error(&self, host: HostIndex) -> Vec<String> {
        self.hosts[host.slot()].program().map(Program::last_error).unwrap_or_default()
    }

    /// Like [`last_error`](Self::last_error), with the line that names the error.
    pub fn logged_error(&self, host: HostIndex) -> Option<LoggedError> {
        LoggedError::last_in(self.last_error(host).join("\n").as_bytes())
    }

    /// Whether a process is stopped by a signal such as SIGSTOP, from any sender. `false` if the
    /// system does not say.
    pub fn is_stopped(&mut self, host: HostIndex) -> bool {
        let host = &mut self.hosts[host.slot()];
        let threads = host.lockstep().map(Process::stuck_threads).unwrap_or_default();
        threads.iter().any(|thread| thread.activity == glomers_lockstep::Activity::Stopped)
            || host.process_mut().is_some_and(RealProcess::is_stopped)
    }

    /// Removes a host, such as a client that has finished. Later messages to it are dropped, and no
    /// node is blamed.
    pub fn remove(&mut self, host: HostIndex) {
        self.end(host, Presence::Removed, |host| WireEntry::HostRemoved { host });
    }

    /// Kills a host. It loses its state and its unread messages, and messages that arrive for it
    /// are dropped. Messages that it has sent are unaffected. A new host may take its name.
    pub fn kill(&mut self, host: HostIndex) {
        self.end(host, Presence::Dead, |host| WireEntry::HostKilled { host });
    }

    /// Suspends a host until [`resume`](Self::resume): a process and all that it started get
    /// SIGSTOP, a local host is not stepped. Messages to it are held back.
    pub fn pause(&mut self, host: HostIndex) {
        if !self.is_alive(host) {
            return;
        }
        // Deliver the messages that arrived before the pause.
        self.write_input(host);
        if !self.network.pause(host) {
            return;
        }
        if let Some(process) = self.hosts[host.slot()].process_mut() {
            process.pause();
        }
        self.records.host_entry(self.clock.now(), self.network.endpoint(host), |host| {
            WireEntry::HostPaused { host }
        });
    }

    /// Resumes a paused host.
    pub fn resume(&mut self, host: HostIndex) {
        let now = self.clock.now();
        if !self.network.resume(now, host) {
            return;
        }
        self.records
            .host_entry(now, self.network.endpoint(host), |host| WireEntry::HostResumed { host });
        match self.hosts[host.slot()].process_mut() {
            Some(process) => process.resume(),
            None => self.wake(host),
        }
    }

    /// Holds back messages to a node from all clients but one, until
    /// [`end_reservation`](Self::end_reservation). This lets that client initialize a restarted
    /// node while others are already sending requests.
    pub fn reserve(&mut self, node: HostIndex, client: HostIndex) {
        self.network.reserve(node, client);
    }

    /// Delivers the messages that [`reserve`](Self::reserve) held back.
    pub fn end_reservation(&mut self, node: HostIndex) {
        self.network.end_reservation(self.clock.now(), node);
    }

    /// Keeps rules from dropping the message with this number, which may not have been sent yet.
    /// The rules still see the message, so their random streams are unaffected.
    pub fn exempt_from_faults(&mut self, message: u64) {
        self.network.exempt_from_faults(message);
    }

    /// Starts a network fault.
    pub fn install_rule(&mut self, rule: impl Rule + 'static) -> RuleId {
        let description = rule.description();
        let id = self.network.install_rule(Box::new(rule));
        let entry = WireEntry::RuleInstalled { rule: id.0, description: &description };
        self.records.journal.append(self.clock.now(), entry);
        id
    }

    /// Ends a network fault. Does nothing if it has already ended.
    pub fn remove_rule(&mut self, rule: RuleId) {
        if self.network.remove_rule(rule) {
            self.network.unpark(self.clock.now(), rule);
            self.records.journal.append(self.clock.now(), WireEntry::RuleRemoved { rule: rule.0 });
            self.with_transport(|stack| {
                stack.retry_all(Some(rule));
                stack.release_datagrams(rule);
            });
        }
    }

    /// Appends the caller's own entry to the journal, such as an operation, and returns its
    /// sequence number.
    pub fn append_user_record(&mut self, payload: &[u8]) -> u64 {
        self.records.journal.append(self.clock.now(), WireEntry::UserRecord(payload))
    }

    /// Adds a watcher, which is called when any message is sent and when it is delivered.
    pub fn watch(&mut self, watcher: impl FnMut(&MessageEvent<'_>) + 'static) {
        self.records.watchers.push(Watcher(Box::new(watcher)));
    }

    /// Adds a watcher, which is called for each line that a real program under virtual time logs.
    pub fn watch_logs(&mut self, watcher: impl FnMut(&LogLine<'_>) + 'static) {
        self.records.log_watchers.push(Box::new(watcher));
    }

    /// The nodes' protocol violations.
    pub fn protocol_violations(&self) -> &ProtocolViolations {
        &self.records.violations
    }

    /// Legal but unusual behavior of the nodes.
    pub fn notes(&self) -> &[Note] {
        &self.records.notes
    }

    /// The limits of virtual time that the nodes have reached. Each is also among the
    /// [notes](Self::notes).
    pub fn model_limits(&self) -> &[ModelLimit] {
        &self.records.model_limits
    }

    /// The results of the nodes' assertions, as far as they have been read.
    pub fn properties(&self) -> &Properties {
        &self.records.properties
    }

    /// The message counts.
    pub fn network_statistics(&self) -> NetworkStatistics {
        self.network.statistics()
    }

    /// The number of messages in flight, including those held for a host that is paused or has not
    /// answered init.
    pub fn messages_in_flight(&self) -> usize {
        self.network.in_flight_count()
    }

    /// The hash of the journal so far: XXH3-64 over the encoded records. Equal for equal seeds in
    /// virtual time.
    pub fn trace_hash(&self) -> u64 {
        self.records.journal.trace_hash()
    }

    /// Ends the world: kills every process, and completes the journal.
    ///
    /// # Errors
    /// If the journal could not be written. The processes are killed regardless.
    pub fn finish(mut self) -> Result<Finished, JournalError> {
        self.notice_exits();
        let exits = std::mem::take(&mut self.programs.exits);
        self.kill_processes();
        let journal = self.records.journal.finish()?;
        let (record_count, trace_hash) =
            (self.records.journal.record_count(), self.records.journal.trace_hash());
        let properties = std::mem::take(&mut self.records.properties);
        let delays = self.network.take_delays().filter(|_| self.clock.kind() == ClockKind::Virtual);
        Ok(Finished { record_count, trace_hash, journal, exits, properties, delays })
    }

    pub(crate) fn is_taken(&self, id: &NodeId) -> bool {
        self.find(id).is_some_and(|host| self.is_alive(host))
    }

    pub(crate) fn add_host(
        &mut self,
        id: NodeId,
        role: HostRole,
        kind: EndpointKind,
        is_ready: bool,
        host: Host,
    ) -> HostIndex {
        let index = self.network.add(id, role, kind, is_ready);
        self.hosts.push(host);
        self.armed.push(None);
        let endpoint = self.network.endpoint(index);
        self.records.traffic.add_host(endpoint);
        self.records
            .host_entry(self.clock.now(), endpoint, |host| WireEntry::HostAdded { host, role });
        index
    }

    /// Ends a host, if it is alive. Messages that a process has already printed are still sent.
    fn end(
        &mut self,
        host: HostIndex,
        presence: Presence,
        entry: impl FnOnce(Name<'_>) -> WireEntry<'_>,
    ) {
        if !self.is_alive(host) {
            return;
        }
        self.end_program(host);
        self.collect_reports(host);
        let now = self.clock.now();
        self.records.host_entry(now, self.network.endpoint(host), entry);
        self.abandon_input(host, &DropReason::Unread);
        self.network.end(now, host, presence, &mut self.records);
        self.with_transport(|stack| stack.detach(host, presence == Presence::Dead));
        self.hosts[host.slot()] = Host::Gone;
    }
}

impl Drop for World {
    fn drop(&mut self) {
        self.kill_processes();
        // A run that is cut short keeps its records. An error can no longer be reported.
        let _ = self.records.journal.finish();
    }
}

impl fmt::Debug for World {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("World")
            .field("options", &self.options)
            .field("now", &self.now())
            .field("hosts", &self.hosts)
            .field("network", &self.network)
            .finish_non_exhaustive()
    }
}
