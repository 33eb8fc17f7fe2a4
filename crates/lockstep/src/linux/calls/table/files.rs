//! Paths, directories, the status of files, and syncs.

use nix::errno::Errno;

use super::row::Class::{self, Exact, Harmless, Modeled};
use super::row::Refusal::Unsupported;
use super::row::{Row, When, absent, limit, row, untrapped};
use crate::linux::calls::lookup::PathArgument;
use crate::linux::calls::paths::{AT, PATH, at, path};
use crate::linux::calls::{directories, old_listing, open, paths, privileges, status, syncs};

const DESCRIPTOR: PathArgument = PathArgument { directory: Some(0), path: None };

const OPENED: Class = Modeled(
    "Files that describe the machine have constant contents. Writing to a setting of the kernel \
     is a limit.",
);
const CHANGED: Class = Modeled("A change has a virtual time, and is durable after a sync.");
const STATUS: Class = Modeled(
    "The program's own files have virtual times and inode numbers. On a cluster's host, the \
     project's files have virtual times.",
);
const SPACE: Class = Modeled("Every disk has the same size and free space.");
const LISTED: Class = Modeled("The order of the entries is derived from the seed.");
const SYNCED: Class = Modeled("The machine has one simulated disk, with its latency and faults.");
const WRITE_BACK: Class = Modeled("It returns at once. As on Linux, it makes nothing durable.");

/// A call that changes a part of the files with these paths.
macro_rules! change {
    ($names:literal, $paths:expr, $part:ident, $finisher:expr) => {
        row($names, CHANGED, |t, r| paths::change(t, r, &$paths, paths::Part::$part))
            .then($finisher)
            .when(When::OnDisk)
    };
}

#[rustfmt::skip]
pub(super) const ROWS: &[Row] = &[
    row("open", OPENED, |t, r| open::open(t, r, PATH, r.int(1))).then(open::opened),
    row("openat", OPENED, |t, r| open::open(t, r, AT, r.int(2))).then(open::opened),
    row("openat2", OPENED, open::openat2).then(open::opened),
    row("creat", OPENED, open::creat).then(open::opened),
    row("fsync fdatasync", SYNCED, syncs::sync_file),
    row("sync", SYNCED, syncs::sync_all),
    row("syncfs", SYNCED, syncs::sync_file_system),
    row("sync_file_range", WRITE_BACK, syncs::sync_range),
    row("getdents64", LISTED, directories::list).interruptible().when(When::OnMachine),
    row("getdents", LISTED, old_listing::list).interruptible().when(When::OnMachine).uncounted(),
    row("getcwd", Exact, paths::getcwd).when(When::OnMachine),
    row("readlink", Exact, |t, r| paths::readlink(t, r, PATH)).then(paths::read_link)
        .when(When::OnMachine),
    row("readlinkat", Exact, |t, r| paths::readlink(t, r, AT)).then(paths::read_link)
        .when(When::OnMachine),
    row("access chdir getxattr lgetxattr listxattr llistxattr", Exact,
        |t, r| paths::look_up(t, r, PATH)).when(When::OnMachine),
    row("faccessat faccessat2", Exact, |t, r| paths::look_up(t, r, AT)).when(When::OnMachine),
    row("getxattrat listxattrat", Exact, |t, r| paths::look_up(t, r, AT)).when(When::OnMachine)
        .uncounted(),
    row("inotify_add_watch", Exact, |t, r| paths::look_up(t, r, path(1))).when(When::OnMachine),
    untrapped("fchdir umask fgetxattr flistxattr inotify_init inotify_init1 inotify_rm_watch",
        Exact),
    row("stat lstat", STATUS, |t, r| status::stat(t, r, PATH, 1)).then(status::fix_stat)
        .when(When::OnMachine),
    row("fstat", STATUS, |t, r| status::stat(t, r, DESCRIPTOR, 1)).then(status::fix_stat)
        .when(When::OnMachine),
    row("newfstatat", STATUS, |t, r| status::stat(t, r, AT, 2)).then(status::fix_stat)
        .when(When::OnMachine),
    row("statx", STATUS, |t, r| status::stat(t, r, AT, 4)).then(status::fix_statx)
        .when(When::OnMachine),
    row("statfs", SPACE, |t, r| status::statfs(t, r, PATH)).then(status::fix_statfs)
        .when(When::OnMachine),
    row("fstatfs", SPACE, |t, r| status::statfs(t, r, DESCRIPTOR)).then(status::fix_statfs)
        .when(When::OnMachine),
    change!("mkdir mknod", [PATH], Name, paths::created),
    change!("mkdirat mknodat", [AT], Name, paths::created),
    row("rmdir unlink", CHANGED, |t, r| paths::unlink(t, r, PATH)).then(paths::renamed)
        .when(When::OnDisk),
    row("unlinkat", CHANGED, |t, r| paths::unlink(t, r, AT)).then(paths::renamed)
        .when(When::OnDisk),
    change!("rename", [PATH, path(1)], Name, paths::renamed),
    change!("renameat renameat2", [AT, at(2, 3)], Name, paths::renamed),
    change!("truncate", [PATH], Length, paths::truncated),
    change!("setxattr lsetxattr removexattr lremovexattr", [PATH], Attribute, paths::changed),
    change!("fsetxattr fremovexattr", [DESCRIPTOR], Attribute, paths::changed),
    change!("setxattrat removexattrat", [AT], Attribute, paths::changed),
    change!("chmod", [PATH], Status, paths::changed),
    change!("fchmodat fchmodat2", [AT], Status, paths::changed),
    change!("fchmod", [DESCRIPTOR], Status, paths::changed),
    change!("chown lchown", [PATH], Status, privileges::changed_owner),
    change!("fchownat", [AT], Status, privileges::changed_owner),
    change!("fchown", [DESCRIPTOR], Status, privileges::changed_owner),
    change!("utime utimes", [PATH], Status, |t, r, f| paths::set_times(t, r, f, 1)),
    change!("futimesat utimensat", [AT], Status, |t, r, f| paths::set_times(t, r, f, 2)),
    row("link", CHANGED, |t, r| paths::link(t, r, PATH, path(1))).then(paths::renamed)
        .when(When::OnDisk),
    row("linkat", CHANGED, |t, r| paths::link(t, r, AT, at(2, 3))).then(paths::renamed)
        .when(When::OnDisk),
    row("symlink", CHANGED, |t, r| paths::symlink(t, r, path(1))).then(paths::created)
        .when(When::OnDisk),
    row("symlinkat", CHANGED, |t, r| paths::symlink(t, r, at(1, 2))).then(paths::created)
        .when(When::OnDisk),
    untrapped("sysfs statmount listmount",
        Harmless("They describe the real file systems, as `/proc/mounts` does.")),
    // These would bypass the translation of paths.
    absent("name_to_handle_at open_by_handle_at", "Kernels and file systems may lack handles.")
        .uncounted(),
    absent("file_getattr file_setattr open_tree_attr", "Linux 6.14 lacks them.").uncounted(),
    absent("quotactl quotactl_fd", "A kernel may be built without quotas.").uncounted(),
    // Its events would have the real machine's paths and ids.
    limit("fanotify_init fanotify_mark", Unsupported(Errno::EPERM)).uncounted(),
];
