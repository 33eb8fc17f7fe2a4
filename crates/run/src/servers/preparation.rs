//! Runs the `prepare` commands of a cluster file, and then its `migration`.
//!
//! They run under virtual time with a fixed seed. Otherwise their files would contain the time of
//! day and random ids, and a run could not be replayed by a later command.

mod migration;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;
use std::{fs, io};

use glomers_launcher::ServerCommand;
use glomers_node::Time;
use glomers_node::sans_io::CrashLoss;
use glomers_plan::cluster_file::definition::MIGRATE;
use glomers_plan::cluster_file::image::Image;
use glomers_plan::document::Mistake;
use glomers_plan::{ClusterFile, Date, Plan};
use glomers_protocol::NodeId;
use glomers_text::span::Span;
use glomers_world::exec_filter::ExecFilter;
use glomers_world::folders::{Checkout, Folders};
use glomers_world::{
    ClockKind, Deviation, Journal, MachineModel, ProcessSpec, TcpOptions, World, WorldOptions,
};

use super::exit::{self, Exit};
use super::logs::{Logs, quote_end};
use super::{command, folders};
use crate::ending::RunError;

/// How much virtual time a command may take.
const TIMEOUT: Duration = Duration::from_secs(600);
/// How much CPU time it may use per virtual second. Computing takes no virtual time, so this may be
/// all that it gets.
const CPU_LIMIT: Duration = Duration::from_secs(300);

/// Why a cluster's files could not be prepared.
#[derive(Debug, thiserror::Error)]
pub enum PrepareError {
    /// The cluster file is invalid.
    #[error(transparent)]
    File(#[from] Mistake),
    /// A command failed. The text has the end of its log, escaped for a terminal.
    #[error("{0}")]
    Failed(String),
    /// The signal arrived.
    #[error("interrupted")]
    Interrupted,
    /// The launcher could not be run.
    #[error(transparent)]
    Run(#[from] RunError),
}

/// Runs the `prepare` commands of a file in the new directory of `launcher`, and attaches the
/// result to `file`. Every node of every run starts with a copy of its role's files. `on_start` is
/// called with the name of each server whose command starts, and with `migrate` before the test's
/// migration. A nonzero `signal` interrupts it.
///
/// Returns a warning for each reason why the files may differ next time, such as a socket outside
/// the run.
///
/// # Errors
/// If a command fails, or does not end within ten virtual minutes.
pub fn prepare_for(
    plan: &Plan,
    file: &mut ClusterFile,
    launcher: &ProcessSpec,
    signal: &'static AtomicUsize,
    on_start: &mut dyn FnMut(&str),
) -> Result<Vec<String>, PrepareError> {
    let times = &Times { date: plan.date, checkout: file.checkout(plan.date) };
    let (shared, warnings) = create_images(times, file, launcher, signal, on_start)?;
    let definition = Arc::clone(file.require_definition()?);
    if definition.roles.iter().any(|role| role.tasks.contains_key(MIGRATE)) {
        on_start(MIGRATE);
        let world = new_world(definition.machine, times, signal);
        let directories = migration::run(file, world, launcher, signal)?;
        let images = file.images.as_mut().and_then(Arc::get_mut).expect("the migration has ended");
        for (role, directory) in directories {
            let updated = images[role].update(&directory, definition.machine);
            updated.map_err(|it| not_copied("the files that `migrate` created", &it))?;
        }
        for (image, volume) in images[definition.roles.len()..].iter_mut().zip(volumes(&shared)) {
            let updated = image.update(volume, MachineModel::Private);
            updated.map_err(|it| not_copied("the files of `volumes`", &it))?;
        }
    }
    Ok(warnings)
}

/// Runs the command `migrate` beside new stores, only to show `filter` the programs that it starts.
/// Returns the obstacles that it has met and the end of its output, each after a line break.
///
/// # Errors
/// If a store can't be prepared or started. The command itself may fail.
pub fn observe(
    plan: &Plan,
    mut file: ClusterFile,
    launcher: &ProcessSpec,
    signal: &'static AtomicUsize,
    filter: ExecFilter,
) -> Result<String, PrepareError> {
    let times = Times { date: plan.date, checkout: file.checkout(plan.date) };
    create_images(&times, &mut file, launcher, signal, &mut |_| {})?;
    let world = new_world(file.machine_model(), &times, signal);
    migration::observe(&file, world, launcher, signal, filter)
}

/// The times that the commands see on the clock, and on the project's files.
struct Times {
    date: Option<Date>,
    checkout: Checkout,
}

/// Runs the commands `prepare`. Returns the folders that the hosts share, and the warnings.
fn create_images(
    times: &Times,
    file: &mut ClusterFile,
    launcher: &ProcessSpec,
    signal: &'static AtomicUsize,
    on_start: &mut dyn FnMut(&str),
) -> Result<(Folders, Vec<String>), PrepareError> {
    let (mut images, mut warnings) = (Vec::new(), Vec::new());
    let definition = Arc::clone(file.require_definition()?);
    let shared = folders::of(file, &definition, &launcher.directory, &[], None)?;
    folders::create_volumes(&shared, &[])
        .map_err(|it| not_copied("the files of `volumes`", &it))?;
    for (index, role) in definition.roles.iter().enumerate() {
        let mut launcher = launcher.clone();
        if index > 0 {
            launcher.directory.as_mut_os_string().push(format!("-{index}"));
        }
        let commands = command::preparations(file, &definition, role)?;
        let folders = folders::of(file, &definition, &launcher.directory, &commands, None)?;
        copy_init_files(file, &role.init, &launcher.directory)?;
        for command in &commands {
            on_start(&command.name);
            warnings.extend(run(command, &folders, definition.machine, times, &launcher, signal)?);
        }
        let image = if commands.is_empty() {
            Ok(Image::default())
        } else {
            Image::read(&launcher.directory, definition.machine)
        };
        images.push(image.map_err(|it| not_copied("the files that `prepare` created", &it))?);
    }
    for real in volumes(&shared) {
        let image = Image::read(real, MachineModel::Private);
        images.push(image.map_err(|it| not_copied("the files of `volumes`", &it))?);
    }
    file.images = Some(images.into());
    Ok((shared, warnings))
}

/// The real path of each volume.
fn volumes(shared: &Folders) -> impl Iterator<Item = &PathBuf> {
    shared.system.iter().flat_map(|system| &system.volumes).map(|(_, real)| real)
}

fn not_copied(what: &str, error: &io::Error) -> PrepareError {
    PrepareError::Failed(format!("can't copy {what}: {error}"))
}

/// An unprivileged server may be unable to read the project, so it gets numbered copies.
fn copy_init_files(file: &ClusterFile, names: &[String], host: &Path) -> Result<(), PrepareError> {
    let folder = host.join("init");
    for (index, name) in names.iter().enumerate() {
        let path = file.directory().join(name);
        let copy =
            folder.join(format!("{index:05}-{}", path.file_name().unwrap_or_default().display()));
        fs::create_dir_all(&folder)
            .and_then(|()| fs::copy(&path, copy))
            .map_err(|error| PrepareError::Failed(format!("can't copy {name:?}: {error}")))?;
    }
    Ok(())
}

fn new_world(machine: MachineModel, times: &Times, signal: &'static AtomicUsize) -> World {
    let mut options = WorldOptions::new(ClockKind::Virtual, 0);
    options.limits.cpu_time = CPU_LIMIT;
    let mut world = World::new(options, Journal::hash_only());

    world.surroundings().checkout = Some(times.checkout.clone());

    world.set_interrupt(signal);
    world.set_machine_model(machine);
    world.set_date(times.date.unwrap_or_default().unix_time());
    world
}

fn run(
    command: &ServerCommand,
    folders: &Folders,
    machine: MachineModel,
    times: &Times,
    launcher: &ProcessSpec,
    signal: &'static AtomicUsize,
) -> Result<Vec<String>, PrepareError> {
    let mut world = new_world(machine, times, signal);
    let node = NodeId::from("prepare");
    super::require_own_directory(&node, launcher).map_err(RunError::from)?;
    if command.is_unprivileged {
        fs::create_dir_all(&launcher.directory)
            .and_then(|()| folders::give_away(&launcher.directory))
            .map_err(|error| PrepareError::Failed(error.to_string()))?;
    }
    world.enable_tcp(TcpOptions::new(vec![node.clone()]));
    let logs = Logs::of(&mut world);
    logs.clear(&node);
    let mut spec = command::launch(launcher.clone(), std::slice::from_ref(command));
    spec.folders = folders.clone();
    let host =
        world.add_machine(node.clone(), &spec, CrashLoss::Nothing).map_err(RunError::from)?;
    let deadline = Time::ZERO + TIMEOUT;
    let (outcome, hint) = loop {
        let exit = world.turn(deadline).map_err(RunError::from)?.exits.pop();
        if signal.load(Ordering::Relaxed) != 0 {
            return Err(PrepareError::Interrupted);
        }
        match exit {
            Some(exit) if exit.status.success() => {
                let limits = world.model_limits().iter();
                let unrepeatable = limits.filter(|it| it.deviation.affects_repeatability());
                return Ok(unrepeatable.map(ToString::to_string).collect());
            }
            Some(mut exit) => {
                exit::attribute(&mut exit, &logs);
                break (exit.status.to_string(), Exit::of(&exit).hint());
            }
            // The limit's note, which follows the log, has the reason.
            None if world.model_limits().iter().any(|it| it.deviation == Deviation::Killed) => {
                break ("could not be run under virtual time".to_owned(), None);
            }
            None if !world.is_alive(host) => {
                break ("was killed, because it kept running without waiting".to_owned(), None);
            }
            None if world.now() >= deadline => {
                break (format!("did not end within {} of virtual time", Span(TIMEOUT)), None);
            }
            None => {}
        }
    };
    let notes: String = world.notes().iter().map(|note| format!("\n{note}")).collect();
    Err(PrepareError::Failed(format!(
        "the `prepare` command of server `{}` {outcome}.{}{notes}{}",
        command.name,
        quote_end(&logs.lines(&node, &command.name)),
        exit::start_hint(hint, machine).map(|hint| format!("\nhint: {hint}")).unwrap_or_default()
    )))
}
