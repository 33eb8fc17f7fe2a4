//! The phases of a run before its first operation.

use std::ops::Range;

use glomers_node::Time;
use glomers_plan::Kind;
use glomers_wire::decoder::Decoder;
use glomers_world::neighbors::Neighbors;

use super::{Runner, Stop};
use crate::cluster::{INIT_TIMEOUT, SnapshotReader};
use crate::ending::Ending;
use crate::event::Event;
use crate::nemeses::{Nemesis, stalling};
use crate::obstacles::Obstacles;
use crate::preparation::why_not_ready;
use crate::requests::RequestLog;
use crate::servers::exit::Exit;
use crate::servers::{Progress, Readiness};
use crate::test_host::TestHost;

impl Runner<'_> {
    /// Starts every node, and waits until each has answered init.
    pub(super) fn start_nodes(&mut self) -> Result<(), Stop> {
        self.world.add_services_with(self.plan.has_stalest_reads);
        self.world.set_machine_model(self.plan.machine_model());
        let surroundings = self.world.surroundings();
        surroundings.checkout = self.plan.cluster.as_ref().map(|it| it.checkout(self.plan.date));
        surroundings.neighbors = Some(Neighbors::default());
        surroundings.seed_offset = self.plan.test_rules.intervention.reseeding.into();
        surroundings.keeps_seed_of_test = self.plan.test_rules.intervention.keeps_seed_of_test;
        self.world.set_stalling(stalling(self.plan));
        if let Some(date) = self.plan.date {
            self.world.set_date(date.unix_time());
        }
        self.cluster.configure(self.plan, &mut self.world)?;
        self.startup_decoder = Decoder::follow(&mut self.world);
        match self.plan.cluster {
            Some(_) => {
                let may_have_faults =
                    !self.plan.nemesis.is_empty() || !self.plan.faults().is_empty();
                if !may_have_faults {
                    let hosts = &self.cluster.servers().hosts;
                    self.obstacles = Some(Obstacles::watch(hosts, &mut self.world));
                }
                self.start_servers().map_err(|stop| self.with_obstacles(stop))?;
            }
            None => self.launch(0..self.plan.nodes.len())?,
        }
        for index in self.cluster.initialized() {
            self.cluster.send_init(&mut self.world, index);
        }
        self.await_answers()
    }

    /// Sends every node the workload's setup, if it has one. Then the first operation may start.
    pub(super) fn set_up_nodes(&mut self) -> Result<(), Stop> {
        if self.cluster.set_up(&mut self.world) {
            self.await_answers()?;
        }
        self.origin = self.world.now();
        self.world.set_origin(self.origin);
        self.cluster.end_startup(&self.world);
        if let Some(order) = self.order.take() {
            self.world.set_delivery_order(order);
        }
        self.observer.event(&Event::Ready { after: self.origin });
        self.test = TestHost::watch(self.plan, self.obstacles.take(), &mut self.world);
        let decoder = std::mem::take(&mut self.startup_decoder).take();
        self.requests =
            self.test.is_some().then(|| RequestLog::start(&mut self.world, &decoder, self.plan));
        self.snapshots =
            self.test.is_some().then(|| SnapshotReader::start(self.plan, &mut self.world));
        self.log_syncs();
        self.clients.open(&mut self.cluster, &mut self.world);
        self.nemesis = Nemesis::new(self.plan, &mut self.world, self.cluster.node_kind(), &decoder);
        Ok(())
    }

    /// Starts the hosts with these indices. That of a test follows the nodes.
    fn launch(&mut self, hosts: Range<usize>) -> Result<(), Stop> {
        for index in hosts {
            if let Some(node) = self.plan.nodes.get(index) {
                self.observer.event(&Event::Launching { node });
            }
            self.cluster.launch(&mut self.world, index)?;
        }
        Ok(())
    }

    /// Starts the roles of a cluster file, and then its clients.
    fn start_servers(&mut self) -> Result<(), Stop> {
        let mut readiness = Readiness::new(self.cluster.servers());
        loop {
            match readiness.check(self.cluster.servers(), &self.world) {
                Progress::Start(hosts) => self.launch(hosts)?,
                Progress::SetUp(node) => self.cluster.request_setup(&mut self.world, node),
                Progress::Waiting(until) => self.turn(until)?,
                Progress::Ready => break,
                Progress::Failed { node, reason, hint } => {
                    self.observer.event(&Event::StartFailed { hint });
                    return Err(Stop::Early(Ending::NotStarted { node, reason }));
                }
            }
            self.observer.turn(&self.world, Time::ZERO);
            if let Some(ending) = self.early_ending().or_else(|| self.exit_at_start()) {
                return Err(Stop::Early(ending));
            }
        }
        Ok(self.cluster.launch_clients(&mut self.world)?)
    }

    fn with_obstacles(&mut self, mut stop: Stop) -> Stop {
        if let Stop::Early(Ending::NotStarted { reason, .. }) = &mut stop
            && let Some(obstacles) = &self.obstacles
        {
            *reason += &obstacles.explain(&mut self.world);
        }
        stop
    }

    /// The ending, if a host has exited before the first operation.
    fn exit_at_start(&mut self) -> Option<Ending> {
        let exit = self.exits.first()?;
        let reason = match self.cluster.kind_of(&exit.node) {
            Some(Kind::Server { .. } | Kind::Client { .. } | Kind::Test) => {
                let exit = Exit::of(exit);
                self.observer.event(&Event::StartFailed { hint: exit.hint_in(self.plan) });
                format!("{exit:#}")
            }
            Some(Kind::Node) | None => exit.to_string(),
        };
        Some(Ending::NotStarted { node: exit.node.clone(), reason })
    }

    /// Waits until every node has replied to init or to the setup request.
    fn await_answers(&mut self) -> Result<(), Stop> {
        let not_started = |node, reason| Stop::Early(Ending::NotStarted { node, reason });
        let (mut ready, expected) = (0, self.cluster.initialized().len());
        loop {
            if let Some(ending) = self.early_ending() {
                return Err(Stop::Early(ending));
            }
            while let Some((node, preparation)) = self.cluster.preparation(&mut self.world) {
                if preparation.is_timeout() {
                    self.kill_if_spinning(&node);
                }
                if let Some(ending) = self.exceeded.take() {
                    return Err(Stop::Early(ending));
                }
                match why_not_ready(&node, &preparation, &self.cluster, &mut self.world) {
                    Some(reason) => return Err(not_started(node, reason)),
                    None => ready += 1,
                }
            }
            if let Some(ending) = self.exit_at_start() {
                return Err(Stop::Early(ending));
            }
            if ready == expected {
                return Ok(());
            }
            self.observer.turn(&self.world, Time::ZERO);
            // Every request has its own, shorter timeout.
            self.turn(self.world.now() + 2 * INIT_TIMEOUT)?;
        }
    }
}
