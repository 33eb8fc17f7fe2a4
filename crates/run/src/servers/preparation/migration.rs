//! Runs the test's command `migrate` beside the stores, and stops them cleanly.

use std::path::PathBuf;
use std::sync::atomic::{AtomicUsize, Ordering};

use glomers_launcher::TERMINATE;
use glomers_node::Time;
use glomers_node::sans_io::CrashLoss;
use glomers_plan::ClusterFile;
use glomers_plan::cluster_file::TEST;
use glomers_plan::cluster_file::definition::MIGRATE;
use glomers_text::span::Span;
use glomers_world::exec_filter::ExecFilter;
use glomers_world::{
    Deviation, ExitReport, HostIndex, LoggedError, ProcessSpec, TcpOptions, World,
};

use super::{PrepareError, TIMEOUT};
use crate::ending::RunError;
use crate::obstacles::Obstacles;
use crate::servers::exit::Exit;
use crate::servers::logs::quote_end;
use crate::servers::{Progress, Readiness, Servers};

struct Migration<'a> {
    servers: Servers,
    world: World,
    obstacles: Obstacles,
    launcher: &'a ProcessSpec,
    signal: &'static AtomicUsize,
    /// The hosts that have started, each with its role and its directory.
    started: Vec<(HostIndex, usize, PathBuf)>,
}

/// Returns the index of each role that has taken part, with the directory that has its files.
pub(super) fn run(
    file: &ClusterFile,
    world: World,
    launcher: &ProcessSpec,
    signal: &'static AtomicUsize,
) -> Result<Vec<(usize, PathBuf)>, PrepareError> {
    let mut migration = Migration::new(file, world, launcher, signal)?;
    migration.start_stores()?;
    migration.migrate()?;
    migration.stop()?;
    Ok(migration.started.into_iter().map(|(_, role, directory)| (role, directory)).collect())
}

/// See [`observe`](super::observe).
pub(super) fn observe(
    file: &ClusterFile,
    world: World,
    launcher: &ProcessSpec,
    signal: &'static AtomicUsize,
    filter: ExecFilter,
) -> Result<String, PrepareError> {
    let mut migration = Migration::new(file, world, launcher, signal)?;
    migration.start_stores()?;
    migration.world.surroundings().exec_filter = Some(filter);
    migration.execute()?;
    Ok(migration.describe_end())
}

impl<'a> Migration<'a> {
    fn new(
        file: &ClusterFile,
        mut world: World,
        launcher: &'a ProcessSpec,
        signal: &'static AtomicUsize,
    ) -> Result<Self, RunError> {
        let nodes = file.nodes().unwrap_or_default();
        let servers = Servers::new(file, &nodes, &mut world)?;
        servers.enable_tcp(TcpOptions::new(servers.hosts.clone()), &mut world);
        let obstacles = Obstacles::watch(&servers.hosts, &mut world);
        Ok(Self { servers, world, obstacles, launcher, signal, started: Vec::new() })
    }

    fn start_stores(&mut self) -> Result<(), PrepareError> {
        let mut readiness = Readiness::of_stores(&self.servers);
        loop {
            match readiness.check(&self.servers, &self.world) {
                Progress::Start(hosts) => _ = self.start(hosts.start)?,
                Progress::Waiting(until) => self.turn_without_exit(until)?,
                Progress::SetUp(_) => unreachable!("the parser refuses such a store"),
                Progress::Failed { reason, .. } => return Err(PrepareError::Failed(reason)),
                Progress::Ready => return Ok(()),
            }
        }
    }

    fn migrate(&mut self) -> Result<(), PrepareError> {
        if self.execute()? {
            return Ok(());
        }
        // A summary often follows the error itself.
        let error = LoggedError::last_in(self.log().join("\n").as_bytes());
        let error = error.map_or(".".to_owned(), |error| format!(": {}", error.summary));
        let end = self.describe_end();
        Err(PrepareError::Failed(format!("the command `migrate` failed{error}{end}")))
    }

    /// Returns whether the command has succeeded.
    fn execute(&mut self) -> Result<bool, PrepareError> {
        let host = self.start(self.servers.hosts.len() - 1)?;
        self.servers.start_task(&mut self.world, host, MIGRATE);

        // The launcher enforces the test's timeout.
        while self.world.is_alive(host) {
            if let Some(result) = self.servers.task_result(&TEST.into(), MIGRATE) {
                self.world.kill(host);
                return Ok(result.is_ok());
            }
            self.turn_without_exit(Time::MAX)?;
        }
        Ok(false)
    }

    fn log(&self) -> Vec<String> {
        self.servers.logs.lines(&TEST.into(), MIGRATE)
    }

    /// The command's obstacles, the end of its output, and the limits that have killed a program.
    fn describe_end(&mut self) -> String {
        let causes = self.obstacles.explain(&mut self.world);
        let limits =
            self.world.model_limits().iter().filter(|it| it.deviation == Deviation::Killed);
        let notes: String = limits.map(|limit| format!("\n{limit}")).collect();
        format!("{causes}{}{notes}", quote_end(&self.log()))
    }

    /// After a clean stop, no run has to begin with a recovery.
    fn stop(&mut self) -> Result<(), PrepareError> {
        let deadline = self.world.now() + TIMEOUT;
        for (host, ..) in self.started.clone() {
            if self.world.is_alive(host) {
                self.servers.start_task(&mut self.world, host, TERMINATE);
            }
            while self.world.is_alive(host) {
                if self.world.now() >= deadline {
                    return Err(PrepareError::Failed(format!(
                        "after `migrate`, {} did not stop within {} of SIGTERM",
                        self.world.id(host),
                        Span(TIMEOUT)
                    )));
                }
                self.turn(deadline)?;
            }
        }
        Ok(())
    }

    fn start(&mut self, index: usize) -> Result<HostIndex, RunError> {
        let name = self.servers.hosts[index].clone();
        let mut launcher = self.launcher.clone();
        launcher.directory.as_mut_os_string().push(format!("-{MIGRATE}-{index}"));
        launcher.log_file.as_mut_os_string().push(format!("-{index}"));
        let directory = launcher.directory.clone();

        let spec = self.servers.prepare_host(index, launcher)?;
        let host = self.world.add_machine(name, &spec, CrashLoss::Nothing)?;
        self.started.push((host, self.servers.definition.role_index(index), directory));
        Ok(host)
    }

    fn turn_without_exit(&mut self, until: Time) -> Result<(), PrepareError> {
        let Some(mut exit) = self.turn(until)? else { return Ok(()) };
        self.servers.attribute(&mut exit);
        Err(PrepareError::Failed(format!("{:#}", Exit::of(&exit))))
    }

    fn turn(&mut self, until: Time) -> Result<Option<ExitReport>, PrepareError> {
        let exit = self.world.turn(until).map_err(RunError::from)?.exits.pop();
        if self.signal.load(Ordering::Relaxed) != 0 {
            return Err(PrepareError::Interrupted);
        }
        Ok(exit)
    }
}
