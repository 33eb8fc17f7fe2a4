//! A world of machines that run `peer.c`.

use std::cell::RefCell;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::rc::Rc;
use std::sync::LazyLock;
use std::time::Duration;

use glomers_lockstep::fork_lock;
use glomers_node::sans_io::CrashLoss;
use glomers_node::{NodeId, Time};
use glomers_world::{
    ConnectionEvent, ExitReport, HostIndex, HostSpec, Journal, Latency, Links, Partition,
    ProcessSpec, RuleId, TcpOptions, TurnOutcome, World, WorldOptions,
};
use tempfile::TempDir;

use crate::cluster::simulated;

/// The latency of every link.
pub(super) const LATENCY_MS: u64 = 10;

static PEER: LazyLock<(TempDir, PathBuf)> = LazyLock::new(|| {
    let directory = tempfile::tempdir().expect("a temporary directory can be made");
    let program = directory.path().join("peer");
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/tcp/peer.c");
    let compiler =
        fork_lock::spawn(Command::new("cc").args(["-g", "-o"]).arg(&program).arg(source));
    let status = compiler.and_then(|mut compiler| compiler.wait());
    assert!(status.expect("these tests need a C compiler: install `cc`").success());
    (directory, program)
});

/// Times are in whole milliseconds.
pub(super) struct Machines {
    pub(super) world: World,
    pub(super) exits: Vec<ExitReport>,
    lines: Rc<RefCell<Vec<(u64, NodeId, String)>>>,
    events: Rc<RefCell<Vec<(u64, ConnectionEvent)>>>,
    directory: TempDir,
}

impl Machines {
    /// A world for `n0` and `n1` that never splits a write.
    pub(super) fn new() -> Self {
        Self::with(1, false)
    }

    pub(super) fn with(seed: u64, splits_data: bool) -> Self {
        let latency = Latency::constant_ms(LATENCY_MS as f64);
        let options = WorldOptions { latency, ..simulated(seed) };
        let mut world = World::new(options, Journal::in_memory());
        let mut tcp = TcpOptions::new(vec!["n0".into(), "n1".into()]);
        tcp.splits_data = splits_data;
        world.enable_tcp(tcp);
        let (lines, events) = (Rc::<RefCell<Vec<_>>>::default(), Rc::<RefCell<Vec<_>>>::default());
        let (logged, seen) = (Rc::clone(&lines), Rc::clone(&events));
        world.watch_logs(move |line| {
            logged.borrow_mut().push((ms(line.time), line.node.clone(), line.text.to_owned()));
        });
        world.watch_connections(move |now, _, event| seen.borrow_mut().push((ms(now), *event)));
        let directory = tempfile::tempdir().expect("a temporary directory can be made");
        Self { world, exits: Vec::new(), lines, events, directory }
    }

    pub(super) fn spec(&self, host: &str, commands: &str) -> HostSpec {
        HostSpec::new(ProcessSpec {
            program: PEER.1.clone(),
            arguments: commands.split_whitespace().map(str::to_owned).collect(),
            directory: self.directory.path().join(host),
            log_file: self.directory.path().join(format!("{host}.log")),
        })
    }

    pub(super) fn start(&mut self, node: &str, commands: &str) -> HostIndex {
        self.start_with(node, commands, CrashLoss::Nothing)
    }

    pub(super) fn start_with(&mut self, node: &str, commands: &str, loss: CrashLoss) -> HostIndex {
        let spec = self.spec(node, commands);
        self.world.add_machine(node.into(), &spec, loss).expect("the peer starts")
    }

    /// Connects `n1` to `n0`, and runs until 100 ms. Each then continues with its commands.
    pub(super) fn connect(&mut self, acceptor: &str, initiator: &str) -> [HostIndex; 2] {
        self.connect_with(acceptor, initiator, CrashLoss::Nothing)
    }

    pub(super) fn connect_with(
        &mut self,
        acceptor: &str,
        initiator: &str,
        loss: CrashLoss,
    ) -> [HostIndex; 2] {
        let hosts = [
            self.start_with("n0", &format!("listen 80 accept {acceptor}"), loss),
            self.start_with("n1", &format!("connect n0 80 {initiator}"), loss),
        ];
        self.run_until(100);
        hosts
    }

    pub(super) fn partition(&mut self) -> RuleId {
        self.world.install_rule(Partition::between(&[vec!["n0".into()], vec!["n1".into()]]))
    }

    pub(super) fn run_until(&mut self, ms: u64) {
        loop {
            let until = Time::ZERO + Duration::from_millis(ms);
            let turn = self.world.turn(until).expect("the journal is in memory");
            self.exits.extend(turn.exits);
            if turn.outcome == TurnOutcome::Reached {
                return;
            }
        }
    }

    /// The result of each execution of a command, with its time.
    pub(super) fn results(&self, host: &str, command: &str) -> Vec<(u64, String)> {
        let (lines, prefix) = (self.lines.borrow(), format!("{command}: "));
        let own = lines.iter().filter(|(_, node, _)| node.as_str() == host);
        own.filter_map(|(ms, _, text)| Some((*ms, text.strip_prefix(&prefix)?.to_owned())))
            .collect()
    }

    #[track_caller]
    pub(super) fn assert_results(&self, host: &str, command: &str, expected: &[(u64, &str)]) {
        let results = self.results(host, command);
        let results: Vec<_> = results.iter().map(|(ms, text)| (*ms, text.as_str())).collect();
        assert_eq!(results, expected, "{:#?}\n{:#?}", self.lines.borrow(), self.events.borrow());
    }

    pub(super) fn events(&self) -> Vec<(u64, ConnectionEvent)> {
        self.events.borrow().clone()
    }

    /// The bytes that were sent so far.
    pub(super) fn sent_bytes(&self) -> u32 {
        let size = |(_, event)| match event {
            ConnectionEvent::Sent { bytes, .. } => bytes,
            _ => 0,
        };
        self.events().into_iter().map(size).sum()
    }
}

/// The link from `n1` to `n0`.
pub(super) fn to_acceptor() -> Links {
    Links::directed([("n1".into(), "n0".into())])
}

fn ms(time: Time) -> u64 {
    time.as_ns() / 1_000_000
}
