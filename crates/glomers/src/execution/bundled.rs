//! The bundled nodes, built into this program. They run as separate processes, or in-process under
//! virtual time. `no_bundled.rs` replaces this module in a build without them.

use std::cell::RefCell;
use std::ffi::OsString;
use std::io::Write;
use std::path::Path;
use std::process::ExitCode;
use std::sync::OnceLock;

use glomers_node::sans_io::Report;
use glomers_node::{CoreOptions, LineCore, Node, NodeCore, Router, Time, log_to};
use glomers_protocol::NodeId;
use glomers_workbench::run::cluster::StartStepped;
use glomers_world::{ExitStatus, Limits, Rest, SpawnError, SteppedProgram, VirtualLog};
use tracing::{Dispatch, dispatcher};

use crate::platform::system;
use crate::store::run_directory::manifest::NodeProgram;

/// The command of `glomers` that runs a bundled node.
pub(crate) const COMMAND: &str = "node";

/// A constructor of a node's core.
type Make = Box<dyn FnOnce(CoreOptions) -> NodeCore>;

/// A bundled node: its name, and a function that builds it from its arguments.
type Bundled = (&'static str, fn(Vec<OsString>) -> Result<Make, String>);

pub(crate) const NODES: [Bundled; 10] = [
    ("echo", |_| made_by(echo::EchoServer::router)),
    ("unique-ids", |_| made_by(unique_ids::UniqueIdServer::router)),
    ("broadcast", |arguments| {
        let settings =
            broadcast::Settings::from_arguments(arguments).map_err(|error| error.to_string())?;
        made_by(move |node| broadcast::BroadcastServer::router(node, settings))
    }),
    ("g-set", |_| made_by(g_set::GSetServer::router)),
    ("pn-counter", |_| made_by(pn_counter::PnCounterServer::router)),
    ("g-counter", |_| made_by(g_counter::GCounterServer::router)),
    ("kafka", |_| made_by(kafka::Broker::router)),
    ("lin-kv", |_| made_by(lin_kv::LinKvServer::router)),
    ("txn-list-append", |_| made_by(txn_list_append::ListServer::router)),
    ("txn-rw-register", |_| made_by(txn_rw_register::TransactionServer::router)),
];

fn made_by<S: 'static>(router: impl FnOnce(Node) -> Router<S> + 'static) -> Result<Make, String> {
    Ok(Box::new(move |options| NodeCore::new(options, router)))
}

/// Runs a bundled node on stdin and stdout. Returns `None` if no node has that name.
pub(crate) fn run(name: &str, arguments: Vec<OsString>) -> Option<ExitCode> {
    let (_, make) = NODES.iter().find(|(node, _)| *node == name)?;
    Some(match make(arguments) {
        #[cfg(unix)]
        Ok(make) => glomers_node::run_core(make),
        // Without processes, no peer is connected to stdin and stdout.
        #[cfg(not(unix))]
        Ok(_) => ExitCode::FAILURE,
        Err(error) => {
            // If stderr is closed, there is nowhere to report the error.
            let _ = writeln!(std::io::stderr(), "{name}: {error}");
            ExitCode::from(BAD_ARGUMENTS)
        }
    })
}

const BAD_ARGUMENTS: u8 = 254;

/// Returns a function that starts the nodes of a virtual-time run inside this process, or `None` if
/// `program` is not a bundled node. Their logs go into the directory `logs`.
pub(crate) fn start(program: &NodeProgram, logs: &Path) -> Option<StartStepped> {
    let (command, arguments) = program.arguments.split_first()?;
    let (name, arguments) = arguments.split_first()?;
    let (name, make) = NODES.iter().find(|(node, _)| command == COMMAND && name == node)?;
    let is_own = system::this_program().is_ok_and(|own| {
        own == program.program || system::canonical(&own).is_ok_and(|own| own == program.program)
    });
    let (arguments, logs) = (arguments.to_vec(), logs.to_owned());
    is_own.then_some(Box::new(move |node: &NodeId, options, first_msg_id| {
        let path = logs.join(format!("{node}.log"));
        let log = VirtualLog::open(path.clone(), Limits::default())
            .map_err(|source| SpawnError::LogFile { node: node.clone(), log_file: path, source })?;
        let core = make(arguments.iter().map(OsString::from).collect()).map(|make| {
            let mut core = make(options);
            core.set_first_msg_id(first_msg_id);
            LineCore::new(core)
        });
        let core = core.map_err(|error| format!("{name}: {error}\n"));
        Ok(Box::new(InProcess { core, log, started_at: None }))
    }))
}

/// A bundled node that the world steps. It reads and prints as its process would.
struct InProcess {
    /// The node, or the error about its arguments.
    core: Result<LineCore, String>,
    log: VirtualLog,
    /// The time of the first step, which is zero on the node's clock.
    started_at: Option<Time>,
}

impl SteppedProgram for InProcess {
    fn step(&mut self, now: Time, input: &[u8], stdout: &mut Vec<u8>) -> Rest {
        let started_at = *self.started_at.get_or_insert(now);
        let core = match &mut self.core {
            Ok(core) => core,
            Err(error) => {
                let log_end = self.log.write(now, error.as_bytes());
                let exit = Some(ExitStatus::Exited(BAD_ARGUMENTS.into()));
                return Rest { exit, violations: log_end.into_iter().collect(), ..Rest::default() };
            }
        };
        let own_now = Time::ZERO + now.since(started_at);
        let logged = logged(|| {
            if input.is_empty() {
                core.tick(own_now);
            }
            // The world writes whole lines.
            for line in input.split_inclusive(|byte| *byte == b'\n') {
                core.step_line(own_now, line);
            }
        });
        stdout.append(core.printed());
        Rest {
            deadline: core.deadline().map(|deadline| started_at + deadline.since(Time::ZERO)),
            violations: self.log.write(now, &logged).into_iter().collect(),
            ..Rest::default()
        }
    }

    fn take_reports(&mut self) -> Vec<Report> {
        self.core.as_mut().map(LineCore::take_reports).unwrap_or_default()
    }

    fn kill(&mut self) -> std::io::Result<()> {
        Ok(())
    }

    fn stderr_tail(&self) -> Vec<String> {
        self.log.last_lines()
    }

    fn last_error(&self) -> Vec<String> {
        self.log.last_error()
    }
}

impl std::fmt::Debug for InProcess {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter
            .debug_struct("InProcess")
            .field("started_at", &self.started_at)
            .finish_non_exhaustive()
    }
}

thread_local! {
    /// What the node that is being stepped has logged.
    static LOGGED: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
}

/// Runs `work` and returns what it logged.
fn logged(work: impl FnOnce()) -> Vec<u8> {
    static LOG: OnceLock<Dispatch> = OnceLock::new();
    let log = LOG.get_or_init(|| log_to(|| Lines));
    dispatcher::with_default(log, work);
    LOGGED.take()
}

/// Writes to [`LOGGED`].
struct Lines;

impl Write for Lines {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        LOGGED.with_borrow_mut(|logged| logged.extend_from_slice(bytes));
        Ok(bytes.len())
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}
