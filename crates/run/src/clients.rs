//! The clients of a run. Each thread runs one operation at a time.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::rc::Rc;

use glomers_check::Operation;
use glomers_node::{Random, Time};
use glomers_plan::Plan;
use glomers_protocol::NodeId;
use glomers_workloads::assignment::Assignment;
use glomers_workloads::clients::{Client, Connection};
use glomers_workloads::generator::{Context, FreeThreads};
use glomers_world::{HostIndex, World};

use crate::cluster::Cluster;

/// How many replaced clients are kept, so that late replies to them are noticed.
const MAX_RETIRED: usize = 256;

/// How often a final read of a cluster is retried. Servers close idle connections, and faults break
/// them, but a client only finds out when it next uses one. The history has one operation for all
/// attempts, which is sound because a read has no effect.
const FINAL_READ_RETRIES: u32 = 3;

pub(crate) struct Clients {
    threads: Vec<Thread>,
    pub(crate) free: FreeThreads,
    /// The process of each thread.
    pub(crate) processes: Vec<u64>,
    pub(crate) random: Random,
    assignment: Assignment,
    /// Whether some threads still have a client for a different node than the one assigned.
    is_reassigned: bool,
    /// The operations that have completed since the last turn.
    completed: Rc<RefCell<VecDeque<(usize, Operation)>>>,
    /// The clients that were replaced, oldest first.
    retired: VecDeque<HostIndex>,
    retries_final_reads: bool,
}

struct Thread {
    host: HostIndex,
    connection: Connection,
    /// The invocation in progress, if it may be retried, and how often.
    retry: Option<(Operation, u32)>,
}

impl Clients {
    /// The clients of a plan, not yet opened.
    pub(crate) fn new(plan: &Plan) -> Self {
        Self {
            threads: Vec::new(),
            free: FreeThreads::all(plan.concurrency),
            processes: (0..plan.concurrency as u64).collect(),
            random: Random::derive(plan.seed, "workload"),
            assignment: Assignment::new(plan),
            is_reassigned: false,
            completed: Rc::default(),
            retired: VecDeque::new(),
            retries_final_reads: plan.host_kind().has_servers(),
        }
    }

    /// Opens the client of each thread.
    pub(crate) fn open(&mut self, cluster: &mut Cluster, world: &mut World) {
        self.threads = (0..self.processes.len())
            .map(|thread| self.open_thread(thread, cluster, world))
            .collect();
    }

    /// The context for a generator.
    pub(crate) fn context(&mut self, now: Time) -> Context<'_> {
        Context { now, free: &self.free, processes: &self.processes, random: &mut self.random }
    }

    /// The node to which a thread sends its requests.
    pub(crate) fn node(&self, thread: usize) -> &NodeId {
        self.threads[thread].connection.target()
    }

    /// The number of operations in progress.
    pub(crate) fn busy_count(&self) -> usize {
        self.threads.len() - self.free.count()
    }

    pub(crate) fn invoke(
        &mut self,
        thread: usize,
        operation: Operation,
        client: &dyn Client,
        world: &mut World,
    ) {
        self.free.take(thread);
        let is_retried =
            self.retries_final_reads && operation.f == "read" && operation.get("final?").is_some();
        self.threads[thread].retry = is_retried.then(|| (operation.clone(), FINAL_READ_RETRIES));
        self.attempt(thread, operation, client, world);
    }

    /// Attempts an operation again, if it has failed and may be retried. Returns whether it did, in
    /// which case `completion` is not its result.
    pub(crate) fn retry(
        &mut self,
        thread: usize,
        completion: &Operation,
        client: &dyn Client,
        world: &mut World,
    ) -> bool {
        let has_failed = !completion.is_ok() && !completion.is_refused();
        let retry = self.threads[thread].retry.take().filter(|(_, left)| has_failed && *left > 0);
        let Some((invocation, left)) = retry else { return false };
        self.threads[thread].retry = Some((invocation.clone(), left - 1));
        self.attempt(thread, invocation, client, world);
        true
    }

    fn attempt(&self, thread: usize, operation: Operation, client: &dyn Client, world: &mut World) {
        let Thread { host, connection, .. } = &self.threads[thread];
        let completion = client.invoke(connection.clone(), operation);
        let completed = Rc::clone(&self.completed);
        world.spawn(*host, async move {
            let operation = completion.await;
            completed.borrow_mut().push_back((thread, operation));
        });
    }

    pub(crate) fn have_completed(&self) -> bool {
        !self.completed.borrow().is_empty()
    }

    /// The next completed operation, with its thread. The thread stays busy until it is released.
    pub(crate) fn next_completed(&mut self) -> Option<(usize, Operation)> {
        self.completed.borrow_mut().pop_front()
    }

    /// Observes an entry of the history, to track which nodes join and leave.
    pub(crate) fn observe(&mut self, operation: &Operation) {
        self.is_reassigned |= self.assignment.observe(operation);
    }

    /// Gives a thread a new process, because the outcome of its last operation is unknown, and a
    /// new client unless the old one is reusable.
    pub(crate) fn crash(
        &mut self,
        thread: usize,
        is_reusable: bool,
        cluster: &mut Cluster,
        world: &mut World,
    ) {
        self.processes[thread] += self.threads.len() as u64;
        if !is_reusable {
            self.replace(thread, cluster, world);
        }
    }

    /// Reassigns clients as nodes join and leave, each as soon as it is free. Each becomes a new
    /// process, since session guarantees do not carry over to another node.
    pub(crate) fn follow_members(&mut self, cluster: &mut Cluster, world: &mut World) {
        if !std::mem::take(&mut self.is_reassigned) {
            return;
        }
        for thread in 0..self.threads.len() {
            if self.threads[thread].connection.target() == self.assignment.node(thread) {
                continue;
            }
            if self.free.contains(thread) {
                self.crash(thread, false, cluster, world);
            } else {
                self.is_reassigned = true;
            }
        }
    }

    fn replace(&mut self, thread: usize, cluster: &mut Cluster, world: &mut World) {
        let opened = self.open_thread(thread, cluster, world);
        self.retired.push_back(std::mem::replace(&mut self.threads[thread], opened).host);
        if self.retired.len() > MAX_RETIRED
            && let Some(oldest) = self.retired.pop_front()
        {
            world.remove(oldest);
        }
    }

    fn open_thread(&self, thread: usize, cluster: &mut Cluster, world: &mut World) -> Thread {
        let (host, client) = cluster.open_client(world);
        let target = self.assignment.node(thread).clone();
        Thread { host, connection: Connection::new(client, target), retry: None }
    }
}
