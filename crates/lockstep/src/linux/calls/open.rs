//! Opening files. Some that describe the machine are hidden, and others are replaced by a file in
//! memory whose content is the same in every run.

use std::fs::{self, File};
use std::os::unix::fs::FileExt;

use nix::errno::Errno;
use nix::libc;

use super::bytecode;
use super::edits::announce;
use super::lookup::{self, PathArgument};
use super::paths::{self, AT, PATH};
use crate::linux::kernel::arch::Sysno;
use crate::linux::kernel::call::failure;
use crate::linux::kernel::{Error, Id, Result, errno_of, procfs};
use crate::linux::models::cpu_files;
use crate::linux::models::disk::{Edit, WHOLE_FILE};
use crate::linux::models::machine::inodes::Volume;
use crate::linux::models::machine::paths::{
    Confinement, Intent, Lookup, PROCESSES, Resolved, as_path, below, shown,
};
use crate::linux::models::machine::statistics;
use crate::linux::models::rng::{Rng, Stream};
use crate::linux::net::host_files;
use crate::linux::state::data_files::{check_change, expect_read};
use crate::linux::state::request::{Action, Finish, Outcome, Request};
use crate::linux::state::spinning::count_query;
use crate::linux::state::syncs::track;
use crate::linux::state::tree::Tree;
use crate::outcome::Notice;

/// The directory of the control groups, and the files in it that contain CPU limits. The runtimes
/// of Go, Java, Rust and others would size their thread pools by those.
const CONTROL_GROUPS: &[u8] = b"/sys/fs/cgroup/";
const CPU_LIMITS: [&[u8]; 5] =
    [b"cpu.max", b"cpu.weight", b"cpu.cfs_quota_us", b"cpu.cfs_period_us", b"cpu.shares"];
/// The prefix of the directory with the statistics of all Java programs, which each one scans.
const JAVA_PERF_DATA: &[u8] = b"/tmp/hsperfdata_";
/// A write below these paths changes the real machine.
const SETTINGS: [&[u8]; 3] = [b"/proc/sys", b"/proc/sysrq-trigger", b"/sys"];
/// In place of the flags in `Finish::number`: the call has created a replacement.
const REPLACED: u64 = u64::MAX;

pub(super) fn creat(tree: &mut Tree, request: &mut Request) -> Outcome {
    open(tree, request, PATH, libc::O_CREAT | libc::O_WRONLY | libc::O_TRUNC)
}

pub(super) fn openat2(tree: &mut Tree, request: &mut Request) -> Outcome {
    let flags = request.memory.u64(request.argument(2))?;
    open(tree, request, AT, flags as i32)
}

pub(super) fn open(
    tree: &mut Tree,
    request: &mut Request,
    argument: PathArgument,
    mut flags: i32,
) -> Outcome {
    // In musl, `O_ACCMODE` includes `O_PATH`.
    let access = flags & (libc::O_WRONLY | libc::O_RDWR);
    let is_writing = access != libc::O_RDONLY || flags & (libc::O_CREAT | libc::O_TRUNC) != 0;
    let named = argument.read(request)?;
    let found = locate(tree, request, argument, &named, flags, is_writing)?;
    let path = found.as_ref().map_or(&named, |found| &found.visible);
    let machine = tree.machine.as_ref();
    let is_own =
        machine.zip(found.as_ref()).is_some_and(|(it, found)| it.paths.is_own(&found.real));
    if is_hidden(path, tree.machine.is_some()) {
        return Err(Errno::ENOENT.into());
    }
    if is_writing && SETTINGS.iter().any(|setting| below(path, setting).is_some()) {
        if flags & libc::O_CREAT == 0 && !as_path(path).exists() {
            return Err(Errno::ENOENT.into());
        }
        let name = format!("`{}` (to write {})", request.name(), shown(path));
        tree.notice(Notice::RefusedCall { name });
        return Err(Errno::EACCES.into());
    }
    if let Some(found) = &found
        && access != libc::O_WRONLY
        && flags & (libc::O_PATH | libc::O_TRUNC) == 0
    {
        found.record_read();
    }
    if !is_writing && let Some(pause) = count_query(tree, request, path) {
        return Ok(pause);
    }
    let mut content = None;
    if !is_writing && flags & libc::O_DIRECTORY == 0 {
        content = if is_own { None } else { replacement(tree, request.id, path)? };
        if let (None, Some(found)) = (&content, &found) {
            content = bytecode::provide(tree, request, found)?;
        }
    }
    if let Some(content) = content {
        let close_on_exec = if flags & libc::O_CLOEXEC == 0 { 0 } else { libc::MFD_CLOEXEC };
        let name = request.borrow(&[0])?;
        request.replace(Sysno::memfd_create, &[name, close_on_exec.into()]);
        return Ok(Action::ExecuteAndFinish(Finish { number: REPLACED, bytes: vec![content] }));
    }
    if let (Some(machine), Some(found)) = (&tree.machine, &found)
        && is_writing
        && machine.is_append_only(&found.real)
        && let (Some(index), "open" | "openat") = (argument.path, request.name())
    {
        flags = flags & !libc::O_TRUNC | libc::O_APPEND;
        request.replace_argument(index + 1, flags as u64);
    }
    if let Some(found) = found.as_ref().filter(|_| flags & (libc::O_CREAT | libc::O_TRUNC) != 0) {
        check_change(tree, &found.real)?;
    }
    tree.storage.has_synchronous_files |= flags & libc::O_DSYNC != 0;
    if flags & (libc::O_CREAT | libc::O_TRUNC) != 0 && tree.storage.is_tracked() {
        let real = paths::real_path(request, argument, found.as_ref())?;
        if !as_path(&real).exists() {
            track(tree, |disk| disk.before_naming(&[as_path(&real)]));
        } else if flags & libc::O_TRUNC != 0
            && !(flags & libc::O_NOFOLLOW != 0 && as_path(&real).is_symlink())
        {
            announce(tree, as_path(&real), Edit::Resize(WHOLE_FILE));
        }
    }
    if let Some(found) = found.as_ref().filter(|_| is_own && access != libc::O_WRONLY) {
        expect_read(tree, as_path(&found.real), !is_writing);
    }
    let mut finish = Finish { number: flags as u32 as u64, bytes: Vec::new() };
    if let (Some(machine), Some(found)) = (&mut tree.machine, found) {
        machine.may_have_own_descriptors |= is_own || below(&found.real, PROCESSES).is_some();
        match access {
            _ if flags & libc::O_TRUNC != 0 => machine.outside.discard(&found.visible),
            // An exclusive creation reads whether the file exists.
            _ if flags & libc::O_EXCL != 0 => machine.outside.read(&found.visible),
            libc::O_RDONLY => machine.outside.read(&found.visible),
            libc::O_RDWR => machine.outside.may_read(&found.visible, &found.real),
            _ => {}
        }
        if flags & libc::O_CREAT != 0 && !as_path(&found.real).exists() {
            finish.bytes.push(found.real);
        }
    }
    let needs_finish = is_writing && tree.machine.is_some();
    Ok(if needs_finish { Action::ExecuteAndFinish(finish) } else { Action::Execute })
}

/// Gives the kernel the real path of the file.
fn locate(
    tree: &mut Tree,
    request: &mut Request,
    argument: PathArgument,
    named: &[u8],
    flags: i32,
    is_writing: bool,
) -> Result<Option<Resolved>> {
    let is_exclusive = flags & (libc::O_CREAT | libc::O_EXCL) == libc::O_CREAT | libc::O_EXCL;
    let how = request.is(Sysno::openat2).then(|| request.memory.words(request.argument(2)));
    let [_, mode, rules] = how.transpose()?.unwrap_or_default();
    let mut lookup = Lookup {
        intent: Intent::Read,
        follows: flags & libc::O_NOFOLLOW == 0 && !is_exclusive,
        forbids_links: rules & libc::RESOLVE_NO_SYMLINKS != 0,
        confinement: match rules & (libc::RESOLVE_BENEATH | libc::RESOLVE_IN_ROOT) {
            0 => Confinement::None,
            libc::RESOLVE_BENEATH => Confinement::Beneath,
            libc::RESOLVE_IN_ROOT => Confinement::InRoot,
            _ => return Err(Errno::EINVAL.into()),
        },
    };
    let directory = argument.descriptor(request);
    if is_writing {
        let is_reading = flags & libc::O_EXCL != 0 || flags & (libc::O_WRONLY | libc::O_TRUNC) == 0;
        lookup.intent = if is_reading { Intent::Change } else { Intent::Write };
    }
    let found = lookup::resolve(tree, request, directory, named, lookup)?;
    lookup::redirect(request, argument, found.as_ref())?;
    // The rules have been applied to the path that the program sees.
    if rules != 0 && found.as_ref().is_some_and(|it| it.is_moved) {
        let how = [flags as u32 as u64, mode, 0].map(u64::to_ne_bytes);
        request.replace_data(2, how.as_flattened())?;
        request.replace_argument(3, size_of_val(&how) as u64);
    }
    Ok(found)
}

pub(super) fn opened(tree: &mut Tree, request: &mut Request, finish: &Finish) -> Outcome {
    if request.result() == failure(Errno::ENOSPC) {
        tree.notice(Notice::HostDiskFull);
    }
    let Ok(descriptor @ 0..) = i32::try_from(request.result()) else {
        return request.as_executed();
    };
    let (number, mut bytes) = (finish.number, finish.bytes.clone());
    if number == REPLACED {
        let file = File::from(tree.tasks.copy(request, descriptor)?);
        file.write_all_at(&bytes.concat(), 0)
            .map_err(|error| Error::Supervisor(errno_of(&error)))?;
        return request.as_executed();
    }
    let (flags, now_ns) = (number as i32, tree.clock.unix_time_ns());
    if tree.machine.is_some() {
        let status = procfs::file_status(request.tid(), descriptor)?;
        let key = (status.st_dev, status.st_ino);
        if let Some(path) = bytes.pop() {
            let volume = paths::modify_parent(tree, &path);
            tree.private_machine().inodes.create(key, volume, now_ns);
        } else if flags & libc::O_TMPFILE == libc::O_TMPFILE {
            let parent = paths::parent_of(&procfs::file_path(request.tid(), descriptor)?);
            let inodes = &mut tree.private_machine().inodes;
            let volume = parent.and_then(|it| inodes.get(it)).map_or(Volume::Disk, |it| it.volume);
            inodes.create(key, Some(volume), now_ns);
        } else if flags & libc::O_TRUNC != 0 {
            let inodes = &mut tree.private_machine().inodes;
            inodes.modify(key, now_ns);
            inodes.truncate(key, 0);
        }
    }
    request.as_executed()
}

fn is_hidden(path: &[u8], is_private: bool) -> bool {
    let name = path.rsplit(|&byte| byte == b'/').next().unwrap_or_default();
    path.starts_with(CONTROL_GROUPS) && (is_private || CPU_LIMITS.contains(&name))
        || path.starts_with(JAVA_PERF_DATA)
}

/// The content that replaces a file, if it has a replacement.
fn replacement(tree: &mut Tree, id: Id, path: &[u8]) -> nix::Result<Option<Vec<u8>>> {
    let in_proc = below(path, PROCESSES).unwrap_or_default();
    if let Some(stack) = &mut tree.net
        && let [.., b"net", name] = in_proc.split(|&byte| byte == b'/').collect::<Vec<_>>()[..]
        && let Some(table) = stack.table(name)?
    {
        return Ok(Some(table.into_bytes()));
    }
    if let Some(content) = tree.machine.as_ref().and_then(|it| it.paths.provided(path)) {
        return Ok(Some(content.to_vec()));
    }
    let about_hosts = tree.program.network.as_ref().and_then(|it| host_files::content(it, path));
    Ok(about_hosts.or_else(|| {
        let about_cpus = cpu_files::content(path, tree.program.cpu_count);
        about_cpus.or_else(|| statistics_file(tree, id, path)).map(String::into_bytes)
    }))
}

fn statistics_file(tree: &mut Tree, id: Id, path: &[u8]) -> Option<String> {
    tree.machine.as_ref()?;
    let name = str::from_utf8(path.strip_prefix(b"/proc/")?).ok()?;
    let mut bytes = [0; 16];
    match name {
        "sys/kernel/random/uuid" => tree.rng.fill(&mut bytes),
        "sys/kernel/random/boot_id" => Rng::new(tree.program.seed, Stream::Ids).fill(&mut bytes),
        _ => {
            let uptime_s = tree.clock.monotonic_ns() / 1_000_000_000;
            return statistics::of_machine(name, uptime_s)
                .or_else(|| process_statistics(tree, id, name));
        }
    }
    Some(statistics::uuid(bytes))
}

/// `path` is relative to `/proc`.
fn process_statistics(tree: &Tree, id: Id, path: &str) -> Option<String> {
    let (directory, name) = path.split_once('/')?;
    if name.starts_with("net/") {
        return statistics::of_machine(name, 0);
    }
    let (directory, name) = match name.strip_prefix("task/") {
        Some(rest) => rest.split_once('/')?,
        None => (directory, name),
    };
    let subject = match directory {
        "self" => tree.tasks.thread(id).process,
        "thread-self" => id,
        // A path that is relative to a descriptor has the kernel's id.
        number => tree.tasks.id_of(number.parse().ok()?) as Id,
    };
    let tid = tree.tasks.threads.get(&subject)?.tid;
    let real = || fs::read_to_string(format!("/proc/{tid}/{name}")).ok();
    statistics::of_process(name, real, |tid| tree.tasks.relative_of(subject, tid) as Id)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_cpu_limits_of_control_groups_are_hidden_on_the_real_machine() {
        for limit in ["/sys/fs/cgroup/cpu.max", "/sys/fs/cgroup/cpu,cpuacct/1/cpu.cfs_quota_us"] {
            assert!(is_hidden(limit.as_bytes(), false), "{limit}");
        }
        for other in ["/sys/fs/cgroup/memory.max", "/sys/fs/cgroup/", "cpu.max", "/data/cpu.max"] {
            assert!(!is_hidden(other.as_bytes(), false), "{other}");
        }
    }
}
