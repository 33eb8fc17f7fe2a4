//! Runs a plan up to a virtual time, and copies the files of its hosts.

use std::path::Path;
use std::time::Duration;
use std::{fs, io};

use glomers_check::{Mode, Operation};
use glomers_node::Time;
use glomers_platform::scratch::Scratch;
use glomers_platform::{signals, system};
use glomers_run::servers::folders::VOLUMES;
use glomers_run::{CheckedPlan, Ending, Event, Observer, RunError, Runner};
use glomers_store::run_directory::manifest::NodeProgram;
use glomers_store::run_directory::timeline;
use glomers_world::folders::{ROOT, TMP};
use glomers_world::{ClockKind, Journal, World, temporary_files};

use super::virtual_run;

/// A run that has stopped. Its programs are frozen, so their files are those of one instant.
pub(crate) struct Snapshot {
    pub(crate) ending: Ending,
    /// The time since the first operation could start.
    pub(crate) elapsed: Duration,
    /// Dropping it kills the programs, and flushes their logs.
    world: World,
    origin: Time,
    files: Scratch,
    logs: Scratch,
}

impl Snapshot {
    /// Runs `plan` until this time after its first operation could start, or else to its end.
    pub(crate) fn take(
        plan: &CheckedPlan,
        program: &NodeProgram,
        mode: Mode,
        until: Option<Duration>,
    ) -> Result<Self, RunError> {
        let files = virtual_run::scratch_directory(plan)?;
        let logs = virtual_run::scratch_directory(plan)?;
        let hosting = virtual_run::hosting(program, plan, files.path(), logs.path())?;
        let mut world = World::new(plan.world_options(ClockKind::Virtual), Journal::hash_only());
        world.set_interrupt(signals::watch());
        let mut origin = Origin(None);
        let runner = Runner::of(plan, mode, world, hosting, &mut origin, signals::watch());
        let ended = runner.stop_at(until).run()?;
        let elapsed = origin.0.map(|origin| ended.world.now().since(origin)).unwrap_or_default();
        Ok(Self {
            ending: ended.ending,
            elapsed,
            world: ended.world,
            origin: origin.0.unwrap_or_default(),
            files,
            logs,
        })
    }

    /// Copies each host's directory to `target/HOST`, its own files in other folders to
    /// `target/HOST.root`, its log to `target/HOST.log`, and the volumes beside them.
    /// Returns the names of the hosts.
    pub(crate) fn save(self, target: &Path) -> io::Result<Vec<String>> {
        let mut hosts = Vec::new();
        for log in fs::read_dir(self.logs.path())? {
            let host = log?.path().file_stem().unwrap_or_default().display().to_string();
            let node = host.as_str().into();
            let disks =
                (0..).map(|disk| virtual_run::node_directory(self.files.path(), &node, disk));
            if let Some(latest) = disks.take_while(|disk| disk.exists()).last() {
                copy(&latest, &target.join(&host))?;
                let (own, root) = (temporary_files(&latest), target.join(format!("{host}.{ROOT}")));
                copy_unless_empty(&own.join(ROOT), &root)?;
                copy_unless_empty(&own.join(TMP), &root.join(TMP))?;
                hosts.push(host);
            }
        }
        copy_unless_empty(&self.files.path().join(VOLUMES), &target.join(VOLUMES))?;
        drop(self.world);
        for host in &hosts {
            timeline::restamp(&self.logs.path().join(format!("{host}.log")), self.origin)?;
        }
        copy_entries(self.logs.path(), target)?;
        hosts.sort();
        Ok(hosts)
    }
}

fn copy_unless_empty(source: &Path, target: &Path) -> io::Result<()> {
    let has_entries = fs::read_dir(source).is_ok_and(|mut entries| entries.next().is_some());
    if !has_entries || source.is_symlink() || target.is_symlink() {
        return Ok(());
    }
    fs::create_dir_all(target).and_then(|()| copy_entries(source, target))
}

/// Copies a file, a link or a directory with its permissions. Sockets and pipes are skipped.
fn copy(source: &Path, target: &Path) -> io::Result<()> {
    let metadata = fs::symlink_metadata(source)?;
    if metadata.is_dir() {
        fs::create_dir(target)?;
        copy_entries(source, target)?;
        fs::set_permissions(target, metadata.permissions())?;
    } else if metadata.is_symlink() {
        system::link(&fs::read_link(source)?, target)?;
    } else if metadata.is_file() {
        fs::copy(source, target)?;
    }
    Ok(())
}

fn copy_entries(source: &Path, target: &Path) -> io::Result<()> {
    fs::read_dir(source)?.try_for_each(|entry| {
        entry.and_then(|entry| copy(&entry.path(), &target.join(entry.file_name())))
    })
}

/// Records when the first operation could start.
struct Origin(Option<Time>);

impl Observer for Origin {
    fn event(&mut self, event: &Event<'_>) {
        if let Event::Ready { after } = event {
            self.0 = Some(*after);
        }
    }

    fn operation(&mut self, _: Operation) {}

    fn turn(&mut self, _: &World, _: Time) {}
}
