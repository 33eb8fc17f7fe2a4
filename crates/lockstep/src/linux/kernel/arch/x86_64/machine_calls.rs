//! The calls that stop a thread only if its program has a private machine.

use std::sync::LazyLock;

use nix::libc;

use super::Registers;
use crate::linux::kernel::call::MachineCall;
use crate::linux::kernel::sys::system_v::ObjectKind::{Memory, Queue, Semaphores};

const PATH: MachineCall = MachineCall::Paths(&[0]);
const PATH_AT: MachineCall = MachineCall::Paths(&[1]);
const TWO_PATHS: MachineCall = MachineCall::Paths(&[0, 1]);
const TWO_PATHS_AT: MachineCall = MachineCall::Paths(&[1, 3]);
/// The `libc` crate does not define it for every target.
const SYS_FCHMODAT2: libc::c_long = 452;

pub(crate) const MACHINE_CALLS: &[(libc::c_long, MachineCall)] = &[
    (libc::SYS_open, MachineCall::Open { path: 0 }),
    (libc::SYS_openat, MachineCall::Open { path: 1 }),
    (libc::SYS_openat2, MachineCall::Open { path: 1 }),
    (libc::SYS_creat, PATH),
    (libc::SYS_access, PATH),
    (libc::SYS_faccessat, PATH_AT),
    (libc::SYS_faccessat2, PATH_AT),
    (libc::SYS_chdir, PATH),
    (libc::SYS_mkdir, PATH),
    (libc::SYS_mkdirat, PATH_AT),
    (libc::SYS_mknod, PATH),
    (libc::SYS_mknodat, PATH_AT),
    (libc::SYS_rmdir, PATH),
    (libc::SYS_unlink, PATH),
    (libc::SYS_unlinkat, PATH_AT),
    (libc::SYS_rename, TWO_PATHS),
    (libc::SYS_renameat, TWO_PATHS_AT),
    (libc::SYS_renameat2, TWO_PATHS_AT),
    (libc::SYS_link, TWO_PATHS),
    (libc::SYS_linkat, TWO_PATHS_AT),
    (libc::SYS_symlink, TWO_PATHS),
    (libc::SYS_symlinkat, MachineCall::Paths(&[0, 2])),
    (libc::SYS_chmod, PATH),
    (libc::SYS_fchmodat, PATH_AT),
    (SYS_FCHMODAT2, PATH_AT),
    (libc::SYS_chown, PATH),
    (libc::SYS_lchown, PATH),
    (libc::SYS_fchownat, PATH_AT),
    (libc::SYS_truncate, PATH),
    (libc::SYS_utime, PATH),
    (libc::SYS_utimes, PATH),
    (libc::SYS_futimesat, PATH_AT),
    (libc::SYS_utimensat, PATH_AT),
    (libc::SYS_getxattr, PATH),
    (libc::SYS_lgetxattr, PATH),
    (libc::SYS_setxattr, PATH),
    (libc::SYS_lsetxattr, PATH),
    (libc::SYS_listxattr, PATH),
    (libc::SYS_llistxattr, PATH),
    (libc::SYS_removexattr, PATH),
    (libc::SYS_lremovexattr, PATH),
    (libc::SYS_inotify_add_watch, PATH_AT),
    (libc::SYS_execve, PATH),
    (libc::SYS_execveat, PATH_AT),
    (libc::SYS_bind, MachineCall::SocketAddress),
    (libc::SYS_connect, MachineCall::SocketAddress),
    (libc::SYS_getcwd, MachineCall::Getcwd),
    (libc::SYS_readlink, MachineCall::Readlink { path: 0 }),
    (libc::SYS_readlinkat, MachineCall::Readlink { path: 1 }),
    (libc::SYS_stat, MachineCall::Stat { path: Some(0), buffer: 1 }),
    (libc::SYS_lstat, MachineCall::Stat { path: Some(0), buffer: 1 }),
    (libc::SYS_fstat, MachineCall::Stat { path: None, buffer: 1 }),
    (libc::SYS_newfstatat, MachineCall::Stat { path: Some(1), buffer: 2 }),
    (libc::SYS_statx, MachineCall::Statx),
    (libc::SYS_statfs, MachineCall::Statfs { paths: &[0] }),
    (libc::SYS_fstatfs, MachineCall::Statfs { paths: &[] }),
    (libc::SYS_sysinfo, MachineCall::Sysinfo),
    (libc::SYS_getrusage, MachineCall::Getrusage),
    (libc::SYS_wait4, MachineCall::Wait4),
    (libc::SYS_shmget, MachineCall::GetObject { kind: Memory, flags: 2 }),
    (libc::SYS_shmat, MachineCall::UseObject { kind: Memory, command: None }),
    (libc::SYS_shmctl, MachineCall::UseObject { kind: Memory, command: Some(1) }),
    (libc::SYS_semget, MachineCall::GetObject { kind: Semaphores, flags: 2 }),
    (libc::SYS_semop, MachineCall::UseObject { kind: Semaphores, command: None }),
    (libc::SYS_semtimedop, MachineCall::UseObject { kind: Semaphores, command: None }),
    (libc::SYS_semctl, MachineCall::UseObject { kind: Semaphores, command: Some(2) }),
    (libc::SYS_msgget, MachineCall::GetObject { kind: Queue, flags: 1 }),
    (libc::SYS_msgsnd, MachineCall::UseObject { kind: Queue, command: None }),
    (libc::SYS_msgrcv, MachineCall::UseObject { kind: Queue, command: None }),
    (libc::SYS_msgctl, MachineCall::UseObject { kind: Queue, command: Some(1) }),
];

/// The call with this number, if a private machine changes it.
pub(crate) fn machine_call(number: i64) -> Option<MachineCall> {
    static TABLE: LazyLock<Vec<Option<MachineCall>>> = LazyLock::new(|| {
        let mut table = vec![None; 512];
        for &(number, call) in MACHINE_CALLS {
            table[number as usize] = Some(call);
        }
        table
    });
    *TABLE.get(usize::try_from(number).ok()?)?
}

impl Registers {
    /// Whether the thread's call may modify a file, or return a descriptor that can.
    pub(crate) fn may_modify_files(&self, call: MachineCall) -> bool {
        const LOOKUPS: [libc::c_long; 6] = [
            libc::SYS_access,
            libc::SYS_faccessat,
            libc::SYS_faccessat2,
            libc::SYS_chdir,
            libc::SYS_execve,
            libc::SYS_execveat,
        ];
        const WRITING: i32 = libc::O_ACCMODE | libc::O_CREAT | libc::O_TRUNC;
        match call {
            // The flags of `openat2` are in memory.
            MachineCall::Open { path } => {
                self.call_number() == libc::SYS_openat2
                    || self.argument(path + 1) as i32 & WRITING != 0
            }
            MachineCall::Paths(_) => !LOOKUPS.contains(&self.call_number()),
            _ => false,
        }
    }
}
