//! What the log records about each call. Any other call has only its name and its result.

use crate::linux::calls::buffers::Layout::{self, Addressed, Buffer, Message, Vector};

pub(super) struct Signature {
    pub(super) arguments: &'static [Argument],
    pub(super) output: Output,
}

/// An argument. Each number is its position in the call.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Argument {
    /// It is always the first argument.
    Descriptor,
    Int(usize),
    Size(usize),
    Path(usize),
    /// A `timespec`.
    Time(usize),
    Data(Layout),
}

/// What a successful call returns. Each number is the position of a buffer.
#[derive(Clone, Copy)]
pub(super) enum Output {
    Number,
    Data(Layout),
    Link(usize),
    Stat(usize),
    Statx(usize),
}

impl Signature {
    pub(super) fn of(name: &str) -> Signature {
        Signature { arguments: arguments(name), output: output(name) }
    }
}

fn arguments(name: &str) -> &'static [Argument] {
    use Argument::{Data, Descriptor, Int, Path, Size, Time};
    match name {
        "read" | "recvfrom" => &[Descriptor, Size(2)],
        "pread64" => &[Descriptor, Size(2), Size(3)],
        "write" | "sendto" => &[Descriptor, Data(Buffer)],
        "writev" | "pwritev" | "pwritev2" => &[Descriptor, Data(Vector)],
        "pwrite64" => &[Descriptor, Data(Buffer), Size(3)],
        "sendmsg" => &[Descriptor, Data(Message)],
        "readv" | "preadv" | "preadv2" | "recvmsg" | "fstat" | "fsync" | "fdatasync"
        | "getdents64" | "accept" | "accept4" | "bind" | "connect" => &[Descriptor],
        "ftruncate" => &[Descriptor, Size(1)],
        "fcntl" | "flock" | "ioctl" => &[Descriptor, Int(1)],
        "open" | "creat" | "stat" | "lstat" | "access" | "readlink" | "chdir" | "mkdir"
        | "rmdir" | "unlink" | "execve" => &[Path(0)],
        "openat" | "openat2" | "newfstatat" | "fstatat" | "statx" | "faccessat" | "faccessat2"
        | "readlinkat" | "mkdirat" | "unlinkat" => &[Descriptor, Path(1)],
        "rename" => &[Path(0), Path(1)],
        "renameat" | "renameat2" => &[Path(1), Path(3)],
        "nanosleep" => &[Time(0)],
        "clock_nanosleep" | "ppoll" => &[Time(2)],
        "pselect6" => &[Time(4)],
        "poll" => &[Int(2)],
        "epoll_wait" | "epoll_pwait" => &[Int(0), Int(3)],
        "futex" => &[Int(1)],
        "getrandom" => &[Size(1)],
        "kill" => &[Int(0), Int(1)],
        "tgkill" => &[Int(0), Int(1), Int(2)],
        "exit" | "exit_group" | "wait4" => &[Int(0)],
        _ => &[],
    }
}

fn output(name: &str) -> Output {
    match name {
        "read" | "pread64" => Output::Data(Buffer),
        "readv" | "preadv" | "preadv2" => Output::Data(Vector),
        "recvfrom" => Output::Data(Addressed),
        "recvmsg" => Output::Data(Message),
        "readlink" => Output::Link(1),
        "readlinkat" => Output::Link(2),
        "stat" | "lstat" | "fstat" => Output::Stat(1),
        "newfstatat" | "fstatat" => Output::Stat(2),
        "statx" => Output::Statx(4),
        _ => Output::Number,
    }
}
