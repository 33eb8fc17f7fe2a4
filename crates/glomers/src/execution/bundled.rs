//! The bundled nodes, built into this program. They run as separate processes, or in-process under
//! virtual time. `no_bundled.rs` replaces this module in a build without them.

use std::ffi::OsString;
use std::io::Write;
use std::path::Path;
use std::process::ExitCode;

use glomers_node::sans_io::{CoreOptions, LineCore, NodeCore};
use glomers_node::{Node, Router};
use glomers_platform::system;
use glomers_protocol::NodeId;
use glomers_run::cluster::StartStepped;
use glomers_store::run_directory::manifest::NodeProgram;
use glomers_world::{BAD_ARGUMENTS, InProcess, Limits, SpawnError, VirtualLog};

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
        Ok(make) => glomers_node::sans_io::run_core(make),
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

/// Returns a function that starts the nodes of a virtual-time run inside this process, or `None` if
/// `program` is not a bundled node. Their logs go into the directory `logs`.
pub(crate) fn start(program: &NodeProgram, logs: &Path) -> Option<StartStepped> {
    let (command, arguments) = program.arguments.split_first()?;
    let (name, arguments) = arguments.split_first()?;
    let (name, make) =
        NODES.iter().find(|(node, _)| command == NodeProgram::BUILT_IN && name == node)?;
    let resolved = |path: &Path| system::canonical(path).unwrap_or_else(|_| path.to_owned());
    let is_own =
        system::this_program().is_ok_and(|own| resolved(&own) == resolved(&program.program));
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
        Ok(Box::new(InProcess::new(core, log)))
    }))
}
