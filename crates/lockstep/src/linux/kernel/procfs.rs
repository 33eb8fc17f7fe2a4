//! What `/proc` reports about a thread, its memory and its files.

use std::ffi::OsString;
use std::fs::{self, File};
use std::ops::Range;
use std::os::fd::{AsRawFd, OwnedFd};
use std::os::unix::ffi::OsStringExt;
use std::os::unix::fs::{DirEntryExt, MetadataExt};

use nix::errno::Errno;
use nix::fcntl::readlink;
use nix::libc;
use nix::sys::stat::{FileStat, stat};

use super::ptrace::{Signals, only};
use super::{Error, Result, Tid, errno_of};

/// A line of `/proc/PID/maps`.
#[derive(Debug)]
pub(crate) struct Mapping {
    pub(crate) range: Range<u64>,
    pub(crate) is_readable: bool,
    pub(crate) is_executable: bool,
    pub(crate) is_writable: bool,
    pub(crate) is_shared: bool,
    /// The position of its start in its file.
    pub(crate) offset: u64,
    /// The device and the inode of its file.
    pub(crate) file: (u64, u64),
    /// A path, a name in brackets, or nothing.
    pub(crate) name: String,
}

pub(crate) fn mappings(tid: Tid) -> Result<Vec<Mapping>> {
    let maps = fs::read(format!("/proc/{tid}/maps"));
    let maps = maps.map_err(|error| Error::of_access(errno_of(&error)))?;
    Ok(String::from_utf8_lossy(&maps).lines().filter_map(Mapping::parse).collect())
}

impl Mapping {
    /// Parses a line such as `7f00000-7f01000 rw-s 00000000 00:01 1234   /dev/zero (deleted)`.
    pub(crate) fn parse(line: &str) -> Option<Mapping> {
        let number = |text| u64::from_str_radix(text, 16).ok();
        let mut fields = line.splitn(6, ' ');
        let (start, end) = fields.next()?.split_once('-')?;
        let (access, offset) = (fields.next()?, fields.next()?);
        let (major, minor) = fields.next()?.split_once(':')?;
        Some(Mapping {
            range: number(start)?..number(end)?,
            is_readable: access.contains('r'),
            is_executable: access.contains('x'),
            is_writable: access.contains('w'),
            is_shared: access.ends_with('s'),
            offset: number(offset)?,
            file: (number(major)? << 32 | number(minor)?, fields.next()?.parse().ok()?),
            name: fields.next().unwrap_or_default().trim_start().to_owned(),
        })
    }
}

/// The status of the file behind a thread's descriptor. This is cheaper than copying it.
pub(crate) fn file_status(tid: Tid, descriptor: i32) -> Result<FileStat> {
    stat(format!("/proc/{tid}/fd/{descriptor}").as_str()).map_err(descriptor_error)
}

/// The real path of a thread's descriptor, or of its working directory for `AT_FDCWD`.
pub(crate) fn file_path(tid: Tid, descriptor: i32) -> Result<Vec<u8>> {
    let link = match descriptor {
        libc::AT_FDCWD => format!("/proc/{tid}/cwd"),
        _ => format!("/proc/{tid}/fd/{descriptor}"),
    };
    match readlink(link.as_str()) {
        Err(Errno::ENAMETOOLONG) => long_path(&link).ok_or(Errno::ENAMETOOLONG.into()),
        target => target.map(OsString::into_vec).map_err(descriptor_error),
    }
}

/// The path of a directory that is too deep for the kernel to name. Its parents are searched.
fn long_path(link: &str) -> Option<Vec<u8>> {
    let (mut directory, mut rest) = (File::open(link).ok()?, Vec::new());
    loop {
        let link = format!("/proc/self/fd/{}", directory.as_raw_fd());
        if let Ok(start) = readlink(link.as_str()) {
            return Some([start.into_vec(), rest].concat());
        }
        let (parent, inode) = (format!("{link}/.."), directory.metadata().ok()?.ino());
        let entry = fs::read_dir(&parent).ok()?.flatten().find(|entry| entry.ino() == inode)?;
        rest = [b"/".to_vec(), entry.file_name().into_vec(), rest].concat();
        directory = File::open(parent).ok()?;
    }
}

fn descriptor_error(error: Errno) -> Error {
    if error == Errno::ENOENT { Errno::EBADF.into() } else { Error::of_access(error) }
}

/// The kernel's description of one of the supervisor's own descriptors.
pub(crate) fn describe(file: &OwnedFd) -> String {
    fs::read_to_string(format!("/proc/self/fdinfo/{}", file.as_raw_fd())).unwrap_or_default()
}

/// The value of a line `name: value`.
pub(crate) fn field<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    text.lines().find_map(|line| Some(line.strip_prefix(name)?.strip_prefix(':')?.trim()))
}

/// The flags of an open file, and `O_CLOEXEC`, in the description of a descriptor.
pub(crate) fn open_flags(text: &str) -> i32 {
    field(text, "flags").and_then(|flags| i32::from_str_radix(flags, 8).ok()).unwrap_or(0)
}

/// The process behind a pidfd.
pub(crate) fn process_of(pidfd: &OwnedFd) -> Option<Tid> {
    field(&describe(pidfd), "Pid")?.parse().ok()
}

/// The number of bytes in a line `name: 12 kB`.
pub(crate) fn size_field(text: &str, name: &str) -> Option<usize> {
    Some(field(text, name)?.strip_suffix(" kB")?.parse::<usize>().ok()? << 10)
}

/// A set of signals in a line `name: value`.
pub(crate) fn signal_field(text: &str, name: &str) -> Option<Signals> {
    Signals::from_str_radix(field(text, name)?, 16).ok()
}

pub(crate) fn status(process: Tid, thread: Tid) -> String {
    let status = fs::read(format!("/proc/{process}/task/{thread}/status")).unwrap_or_default();
    String::from_utf8_lossy(&status).into_owned()
}

/// The signals that run no handler in a thread, and do not end it.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Dispositions {
    /// It ignores these, explicitly or by default.
    pub(crate) ignored: Signals,
    /// These stop its process.
    pub(crate) stopping: Signals,
}

pub(crate) const STOP_SIGNALS: Signals =
    only(libc::SIGSTOP) | only(libc::SIGTSTP) | only(libc::SIGTTIN) | only(libc::SIGTTOU);

pub(crate) fn dispositions(thread: Tid) -> Dispositions {
    let harmless = [libc::SIGCHLD, libc::SIGCONT, libc::SIGURG, libc::SIGWINCH];
    let status = status(thread, thread);
    let [ignored, caught] = ["SigIgn", "SigCgt"].map(|it| signal_field(&status, it).unwrap_or(0));
    Dispositions {
        ignored: ignored | harmless.into_iter().map(only).sum::<Signals>() & !caught,
        stopping: STOP_SIGNALS & !ignored & !caught,
    }
}

/// The real user id of a process.
pub(crate) fn user(process: Tid) -> Option<u32> {
    field(&status(process, process), "Uid")?.split('\t').next()?.parse().ok()
}

pub(crate) fn effective_user(thread: Tid) -> Option<u32> {
    field(&status(thread, thread), "Uid")?.split('\t').nth(1)?.parse().ok()
}

/// The name of a thread's program, if its mode asks for a user or group that the thread lacks. Root
/// lacks nothing.
pub(crate) fn withheld_privileges(thread: Tid) -> Option<OsString> {
    const SETS_GROUP: u32 = libc::S_ISGID | libc::S_IXGRP;
    let link = format!("/proc/{thread}/exe");
    let file = stat(link.as_str()).ok()?;
    let effective = |name| field(&status(thread, thread), name)?.split('\t').nth(1)?.parse().ok();
    let is_withheld = file.st_mode & libc::S_ISUID != 0 && effective("Uid") != Some(file.st_uid)
        || file.st_mode & SETS_GROUP == SETS_GROUP && effective("Gid") != Some(file.st_gid);
    let is_needed = is_withheld && effective("Uid") != Some(0);
    Some(is_needed.then(|| fs::read_link(link))?.ok()?.file_name()?.to_owned())
}

pub(crate) fn parent(process: Tid) -> Option<Tid> {
    field(&status(process, process), "PPid")?.parse().ok()
}

/// The undelivered signals of a thread and its process. This is slow, but works for a thread that
/// is not stopped. `None` if it is gone.
pub(crate) fn pending_signals(process: Tid, thread: Tid) -> Option<Signals> {
    let status = status(process, thread);
    Some(signal_field(&status, "SigPnd")? | signal_field(&status, "ShdPnd")?)
}

/// The undelivered signals that a thread does not block.
pub(crate) fn deliverable_signals(process: Tid, thread: Tid) -> Signals {
    let status = status(process, thread);
    let [own, of_process, blocked] =
        ["SigPnd", "ShdPnd", "SigBlk"].map(|name| signal_field(&status, name).unwrap_or(0));
    (own | of_process) & !blocked
}

/// The name of a thread, which programs set or inherit.
pub(crate) fn thread_name(process: Tid, thread: Tid) -> String {
    let name = fs::read(format!("/proc/{process}/task/{thread}/comm")).unwrap_or_default();
    String::from_utf8_lossy(&name).trim_end().to_owned()
}

/// Whether a thread sleeps in the kernel where a signal could wake it.
pub(crate) fn is_asleep(process: Tid, thread: Tid) -> bool {
    state(process, thread) == Some(b'S')
}

/// Whether a thread is in a stop, or sleeps in the kernel.
pub(crate) fn is_stopped_or_asleep(process: Tid, thread: Tid) -> bool {
    matches!(state(process, thread), Some(b't' | b'S'))
}

/// Whether a thread has ended and waits to be reaped.
pub(crate) fn is_zombie(process: Tid, thread: Tid) -> bool {
    matches!(state(process, thread), Some(b'Z' | b'X') | None)
}

/// The letter of a thread's state; `None` when it is gone.
fn state(process: Tid, thread: Tid) -> Option<u8> {
    let stat = fs::read(format!("/proc/{process}/task/{thread}/stat")).ok()?;
    // The name, in parentheses, may contain any character.
    let end_of_name = stat.iter().rposition(|&byte| byte == b')')?;
    stat.get(end_of_name + 2).copied()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_name_of_a_mapping_may_contain_spaces() {
        let mapping =
            Mapping::parse("1000-3000 rw-s 0000a000 08:01 77     /a b (deleted)").unwrap();
        assert_eq!((mapping.range, mapping.offset), (0x1000..0x3000, 0xa000));
        assert_eq!((mapping.file, &*mapping.name), ((8 << 32 | 1, 77), "/a b (deleted)"));
        assert!(mapping.is_shared && !mapping.is_executable);
        assert_eq!(Mapping::parse("1000-3000 r-xp 00000000 00:00 0 ").unwrap().name, "");
    }
}
