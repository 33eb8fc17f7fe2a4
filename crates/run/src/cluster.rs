//! The hosts of a run: starts, kills and pauses them, and opens clients. `host` is a row of their
//! table. `membership` handles joins and leaves, `machines` the hosts of a cluster file, `hardware`
//! clocks and disks, `exits` what follows an exit, `restarts` whether a server becomes ready
//! again, `startup` the CPU limit during a start, `commands` the operator commands, and
//! `durability` which hosts are meant to survive a kill.

mod commands;
mod durability;
mod exits;
mod hardware;
mod host;
mod machines;
mod membership;
mod restarts;
pub(crate) mod snapshots;
mod startup;

use std::cell::RefCell;
use std::collections::VecDeque;
use std::rc::Rc;
use std::time::Duration;

use glomers_node::sans_io::{CoreOptions, CrashLoss, NodeCore};
use glomers_node::{Node, Random, RawReply, Router};
use glomers_plan::{Kind, Plan};
use glomers_protocol::init::{Init, InitOk};
use glomers_protocol::{Body, NodeId, RawBody, Request};
use glomers_text::{QUOTE_CHARS, excerpt};
use glomers_workloads::SetUp;
use glomers_workloads::clients::{
    ClientHandle, Connection, DEFAULT_TIMEOUT, ReplyLog, RequestError, RequestFailure,
};
use glomers_world::{
    HostIndex, HostRole, ProcessSpec, SpawnError, SteppedProgram, World, node_seed,
};

pub(crate) use self::commands::CommandOutcome;
use self::commands::Execution;
pub(crate) use self::exits::Circumstances;
pub(crate) use self::hardware::NodeKind;
use self::host::{Host, Membership, State};
pub use self::machines::LINK_FAULTS;
use self::membership::Changes;
pub(super) use self::snapshots::SnapshotReader;
use self::startup::Startups;
use crate::account::{Logs, Restart};
use crate::servers::{Servers, require_own_directory};

/// How long a node may take to answer init.
pub const INIT_TIMEOUT: Duration = Duration::from_secs(10);

/// Builds a node's process specification from its name and its disk number. The number grows when a
/// kill wipes the node's storage; each number must map to its own, initially empty directory.
pub type Specification = Box<dyn Fn(&NodeId, u64) -> ProcessSpec>;

/// Starts a node as a program inside this process, from the node's name, the options of its core,
/// and the `msg_id` of its first request.
pub type StartStepped =
    Box<dyn Fn(&NodeId, CoreOptions, u64) -> Result<Box<dyn SteppedProgram>, SpawnError>>;

/// How nodes are run.
pub enum Hosting {
    /// Each as its own process.
    Processes(Specification),
    /// Each as a program in lock step with a virtual clock. If the plan has a cluster file, the
    /// program is the launcher of its [servers](crate::servers).
    Lockstep(Specification),
    /// Each as a program inside this process.
    Stepped(StartStepped),
    /// Each inside this process, from a function that makes its core.
    InProcess(Box<dyn Fn(CoreOptions) -> NodeCore>),
}

impl Hosting {
    /// Runs every node inside this process, using a constructor instead of the node's program.
    pub fn in_process<S: 'static>(start: impl Fn(Node) -> Router<S> + 'static) -> Self {
        let start = Rc::new(start);
        Self::InProcess(Box::new(move |options| {
            let start = Rc::clone(&start);
            NodeCore::new(options, move |node| start(node))
        }))
    }
}

/// How a node replied to init and to the workload's setup request.
#[derive(Debug)]
pub(crate) enum Preparation {
    /// It is ready.
    Ready,
    /// It did not answer init in time.
    NoInit,
    /// It answered init with an error or something unexpected; the text says what.
    WrongInit(String),
    /// It did not reply correctly to the workload's setup request, which has this type.
    SetUp { kind: &'static str, failure: RequestFailure },
}

impl Preparation {
    /// Whether the node did not answer in time.
    pub(crate) fn is_timeout(&self) -> bool {
        matches!(self, Self::NoInit | Self::SetUp { failure: RequestFailure::TimedOut { .. }, .. })
    }
}

/// The hosts of a run.
pub(crate) struct Cluster {
    seed: u64,
    /// The data that a node's storage loses in a kill.
    kill_loss: CrashLoss,
    hosting: Hosting,
    /// What the nodes run, if the plan has a cluster file.
    real_servers: Option<Servers>,
    set_up: Option<SetUp>,
    /// Whether a server without `restart` is restarted if a fault has made its start fail.
    retries_starts: bool,
    /// The plan's hosts, and then the nodes that have joined, including those that have left.
    hosts: Vec<Host>,
    /// The exits after which a server was restarted.
    pub(crate) restarts: Vec<Restart>,
    pub(crate) excused_exits: Vec<String>,
    pub(crate) logs: Logs,
    /// The operator commands that were started.
    executions: Vec<Execution>,
    changes: Changes,
    startups: Startups,
    next_client: u64,
    answers: Rc<RefCell<VecDeque<(NodeId, u64, Preparation)>>>,
    replies: Rc<RefCell<ReplyLog>>,
    spawn_failure: Option<SpawnError>,
}

impl Cluster {
    pub(crate) fn new(plan: &Plan, hosting: Hosting, set_up: Option<SetUp>) -> Self {
        let seed = plan.seed;
        let hosts = plan.hosts().into_iter().map(|it| Host {
            is_durable: durability::known(plan, &it.role),
            ..Host::new(it, seed, Membership::Member)
        });
        Self {
            seed,
            kill_loss: plan.nemesis_kill_storage.loss(),
            hosting,
            real_servers: None,
            set_up,
            changes: Changes::new(&plan.nodes),
            startups: Startups::default(),
            retries_starts: plan.has_test(),
            hosts: hosts.collect(),
            restarts: Vec::new(),
            excused_exits: Vec::new(),
            logs: Vec::new(),
            executions: Vec::new(),
            next_client: 0,
            answers: Rc::default(),
            replies: Rc::new(RefCell::new(ReplyLog::new(plan))),
            spawn_failure: None,
        }
    }

    /// The nodes that have not left, dead or alive, in the order in which they joined.
    pub(crate) fn present(&self) -> Vec<NodeId> {
        let nodes = self.hosts.iter().filter(|host| !host.kind.is_driver() && host.is_present());
        nodes.map(|host| host.name.clone()).collect()
    }

    /// The index of a node or a server.
    pub(crate) fn index_of(&self, id: &NodeId) -> Option<usize> {
        self.hosts.iter().position(|host| host.name == *id && !host.kind.is_driver())
    }

    pub(crate) fn kind_of(&self, id: &NodeId) -> Option<Kind> {
        self.hosts.iter().find(|host| host.name == *id).map(|host| host.kind)
    }

    /// Starts a host that is not running. A node has no state until it is sent init.
    pub(crate) fn launch(&mut self, world: &mut World, node: usize) -> Result<(), SpawnError> {
        let id = self.hosts[node].name.clone();
        let Host { kind, starts, disk, .. } = self.hosts[node];
        let mut specify = |specification: &Specification| {
            let spec = specification(&id, disk);
            if starts > 0 {
                return require_own_directory(&id, &spec).map(|()| spec);
            }
            let length = spec.log_file.metadata().map_or(0, |log| log.len());
            self.logs.push((id.clone(), spec.log_file.clone(), length));
            Ok(spec)
        };
        let host = match &self.hosting {
            Hosting::Processes(specification) => {
                world.add_process(id.clone(), &specify(specification)?)?
            }
            Hosting::Lockstep(specification) => {
                let spec = specify(specification)?;
                match kind {
                    Kind::Node => world.add_lockstep(id, &spec, self.kill_loss)?,
                    Kind::Server { .. } => {
                        let spec = self.servers().prepare_host(node, spec)?;
                        world.add_machine(id, &spec, self.kill_loss)?
                    }
                    Kind::Test => {
                        world.add_test_machine(id, &self.servers().prepare_host(node, spec)?)?
                    }
                    Kind::Client { of } => {
                        let spec = self.servers().client(of, spec)?;
                        world.add_machine_client(&self.hosts[of].name, &spec)?
                    }
                }
            }
            Hosting::Stepped(start) => {
                let storage = self.hosts[node].storage.clone();
                let options = CoreOptions::of_program(node_seed(self.seed, &id, starts), storage);
                world.add_stepped(id.clone(), start(&id, options, first_msg_id(starts))?)?
            }
            Hosting::InProcess(start) => {
                // Like a real process, a restarted node must not repeat its earlier random numbers.
                let stream = if starts == 0 {
                    format!("node {id}")
                } else {
                    format!("node {id}, start {starts}")
                };
                let storage = self.hosts[node].storage.clone();
                let mut core =
                    start(CoreOptions { random: Random::derive(self.seed, &stream), storage });
                core.set_first_msg_id(first_msg_id(starts));
                world.add_local(id, HostRole::Node, core)
            }
        };
        // Each execution of a test starts a runtime, so its host keeps the higher CPU limit.
        match kind {
            Kind::Server { .. } if self.servers().are_ready => {
                self.startups.begin_unawaited(world, host);
            }
            _ => self.startups.begin(world, host),
        }
        let server = &mut self.hosts[node];
        (server.process, server.state) = (Some(host), State::Starting);
        (server.starts, server.started_at) = (starts + 1, world.now());
        if server.clock_offset_ns != 0 {
            world.set_clock_offset_ns(host, server.clock_offset_ns);
        }
        Ok(())
    }

    /// Sends a node init and, once it has answered, the workload's setup. The outcome is returned
    /// by [`Cluster::preparation`].
    pub(crate) fn send_init(&mut self, world: &mut World, node: usize) {
        let id = self.hosts[node].name.clone();
        let (host, client) = self.open_client(world);
        let init = Init { node_id: id.clone(), node_ids: self.changes.members() };
        let server = &mut self.hosts[node];
        server.initiator = Some(host);
        // A restarted node, like a new one, gets init and the setup before any other request.
        if let Some(node_host) = server.process {
            world.reserve(node_host, host);
        }
        let (start, answers) = (server.starts, Rc::clone(&self.answers));
        let joining =
            Some(self.changes.clone()).filter(|_| server.membership == Membership::Joining);
        // At the start of a run, the setup is sent only after all nodes have answered init.
        let is_first = (start == 1 && joining.is_none()) || server.kind != Kind::Node;
        let set_up = if is_first { None } else { self.set_up.clone() };
        world.spawn(host, async move {
            let preparation = match (send_init(&client, &id, &init).await, set_up) {
                (Preparation::Ready, Some(set_up)) => {
                    send_set_up(client.clone(), &id, &set_up).await
                }
                (preparation, _) => preparation,
            };
            let joining = joining.filter(|_| matches!(preparation, Preparation::Ready));
            answers.borrow_mut().push_back((id.clone(), start, preparation));
            if let Some(changes) = joining {
                changes.add(client, id).await;
            }
        });
    }

    /// Sends every node the workload's setup. Returns whether the workload has one.
    pub(crate) fn set_up(&mut self, world: &mut World) -> bool {
        let Some(set_up) = self.set_up.clone() else { return false };
        for node in self.initialized() {
            let (host, client) = self.open_client(world);
            let (id, start, set_up) =
                (self.hosts[node].name.clone(), self.hosts[node].starts, set_up.clone());
            let answers = Rc::clone(&self.answers);
            world.spawn(host, async move {
                let preparation = send_set_up(client, &id, &set_up).await;
                answers.borrow_mut().push_back((id, start, preparation));
            });
        }
        true
    }

    /// The next answer to init or to a setup, if one has arrived. Ignores answers from before the
    /// node was killed.
    pub(crate) fn preparation(&mut self, world: &mut World) -> Option<(NodeId, Preparation)> {
        loop {
            let (id, start, preparation) = self.answers.borrow_mut().pop_front()?;
            let Some(index) = self.index_of(&id) else { continue };
            let server = &mut self.hosts[index];
            // The client of real servers outlives their restarts.
            let is_current = server.starts == start || server.kind != Kind::Node;
            if let Some(host) = server.process.filter(|_| is_current) {
                // A node may refuse to start after an error of its disk, as it may exit.
                if server.disk_state.has_failed_call && !matches!(preparation, Preparation::Ready) {
                    world.kill(host);
                    self.restart(world, index);
                    continue;
                }
                world.end_reservation(host);
                if server.state == State::Starting && matches!(preparation, Preparation::Ready) {
                    server.state = State::Up;
                }
                server.has_hung_at_start = preparation.is_timeout();
                let responder = world.find(&self.responder(&id));
                for host in responder.into_iter().chain([host]) {
                    self.startups.end(world, host);
                }
                return Some((id, preparation));
            }
        }
    }

    /// Applies the test's CPU limit to the restarted servers that have had time to start. Call it
    /// after each turn.
    pub(crate) fn end_due_startups(&mut self, world: &mut World) {
        self.startups.end_due(world);
    }

    /// Whether the node was started and has neither been killed nor exited since. Only the world
    /// knows about exits.
    pub(crate) fn is_running(&self, world: &World, node: usize) -> bool {
        self.running_host(world, node).is_some()
    }

    /// Whether the node is running and has answered init and the workload's setup.
    pub(crate) fn is_ready(&self, world: &World, node: usize) -> bool {
        self.is_running(world, node) && self.hosts[node].state != State::Starting
    }

    /// Whether the node runs and is paused.
    pub(crate) fn is_paused(&self, world: &World, node: usize) -> bool {
        self.is_running(world, node) && self.hosts[node].state == State::Paused
    }

    /// Whether a fault keeps the node down.
    pub(crate) fn is_killed(&self, id: &NodeId) -> bool {
        self.index_of(id).is_some_and(|node| self.hosts[node].state == State::Killed)
    }

    /// Keeps a node down until [`restart`](Self::restart). It loses its memory, and as much storage
    /// as the plan says. Returns false if it would have stayed down anyway.
    pub(crate) fn kill(&mut self, world: &mut World, node: usize) -> bool {
        self.remember_process(world, node);
        match (self.running_host(world, node), self.hosts[node].state) {
            (Some(host), _) => world.kill(host),
            (None, State::RestartAt(_)) => {}
            (None, _) => return false,
        }
        let Host { state, disk, storage, storage_random, .. } = &mut self.hosts[node];
        *state = State::Killed;
        *disk += u64::from(self.kill_loss == CrashLoss::Everything);
        storage.crash(self.kill_loss, storage_random);
        self.forget(world, node);
        true
    }

    /// Restarts a node that was killed or has exited, with no state, and sends it init. Does
    /// nothing if it is running.
    pub(crate) fn restart(&mut self, world: &mut World, node: usize) {
        if self.is_running(world, node) {
            return;
        }
        self.forget(world, node);
        let host = &mut self.hosts[node];
        host.is_retrying = matches!(host.state, State::RestartAt(_));
        host.ready_at = None;

        match self.launch(world, node) {
            Ok(()) if self.hosts[node].kind == Kind::Node => self.send_init(world, node),
            // A server's client has survived, and needs no init.
            Ok(()) => self.hosts[node].state = State::Up,
            Err(error) => self.spawn_failure = Some(error),
        }
    }

    /// Pauses a node: it keeps its state and its messages wait. Does nothing if it is not running.
    pub(crate) fn pause(&mut self, world: &mut World, node: usize) {
        if let Some(host) = self.running_host(world, node) {
            self.hosts[node].state = State::Paused;
            world.pause(host);
        }
    }

    /// Resumes a paused node.
    pub(crate) fn resume(&mut self, world: &mut World, node: usize) {
        if let Some(host) = self.running_host(world, node).filter(|_| self.is_paused(world, node)) {
            self.hosts[node].state = State::Up;
            world.resume(host);
        }
    }

    fn running_host(&self, world: &World, node: usize) -> Option<HostIndex> {
        self.hosts[node].process.filter(|host| world.is_alive(*host))
    }

    /// Forgets a host that has gone, and the client that sent it init.
    fn forget(&mut self, world: &mut World, node: usize) {
        self.reset_disk(node);
        let server = &mut self.hosts[node];
        server.process = None;
        if let Some(host) = server.initiator.take() {
            world.remove(host);
        }
    }

    /// The error of a failed restart, if any.
    pub(crate) fn take_spawn_failure(&mut self) -> Option<SpawnError> {
        self.spawn_failure.take()
    }

    /// The outcomes of all requests so far.
    pub(crate) fn replies(&self) -> &Rc<RefCell<ReplyLog>> {
        &self.replies
    }

    /// A client host with a new id.
    pub(crate) fn open_client(&mut self, world: &mut World) -> (HostIndex, ClientHandle) {
        let id = NodeId::from(format!("c{}", self.next_client));
        self.next_client += 1;
        let options = CoreOptions::new(Random::derive(self.seed, &format!("node {id}")));
        let (core, client) = ClientHandle::new(options, id.clone(), &self.replies);
        (world.add_local(id, HostRole::Client, core), client)
    }
}

/// The `msg_id` of a node's first request. Each restart uses a new range of ids.
fn first_msg_id(starts: u64) -> u64 {
    (starts << 32) + 1
}

async fn send_init(client: &ClientHandle, node: &NodeId, init: &Init) -> Preparation {
    let request = RawBody::of(init).expect("init is an object");
    match client.request(node, Init::TYPE, request, INIT_TIMEOUT).await {
        Ok(reply) => init_reply_problem(&reply).map_or(Preparation::Ready, Preparation::WrongInit),
        Err(RequestError::TimedOut(_)) => Preparation::NoInit,
        Err(RequestError::Refused(error)) => {
            let text = excerpt(&error.to_string(), 2 * QUOTE_CHARS);
            Preparation::WrongInit(format!("answered its init message with an error: {text}"))
        }
        Err(RequestError::MalformedError { reply, reason }) => {
            let reply = excerpt(&reply, QUOTE_CHARS);
            Preparation::WrongInit(format!(
                "answered its init message with a malformed error ({reason}): {reply}"
            ))
        }
    }
}

/// Describes the problem with a reply to init, if there is one.
fn init_reply_problem(reply: &RawReply) -> Option<String> {
    (reply.kind != InitOk::TYPE).then(|| {
        format!(
            "answered its init message with type \"{}\" instead of \"{}\": {}",
            excerpt(&reply.kind, 40),
            <Init as Request>::Reply::TYPE,
            excerpt(&reply.body, QUOTE_CHARS)
        )
    })
}

async fn send_set_up(client: ClientHandle, node: &NodeId, set_up: &SetUp) -> Preparation {
    let connection = Connection::new(client, node.clone());
    let answer = connection.call(set_up.rpc, &set_up.payload, DEFAULT_TIMEOUT).await;
    match answer {
        Ok(_) => Preparation::Ready,
        Err(failure) => Preparation::SetUp { kind: set_up.rpc.name, failure },
    }
}
