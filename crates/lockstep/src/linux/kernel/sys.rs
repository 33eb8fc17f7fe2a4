//! Wrappers for system calls that nix doesn't offer in a safe form, or doesn't offer for all
//! signals.
//!
//! Every function here is safe to call with any argument: a wrong thread id or address is an error,
//! never undefined behavior, because the kernel checks both, and no function hands the kernel a
//! pointer that outlives the call.
#![expect(
    unsafe_code,
    reason = "ptrace, waitpid for all signals, and descriptors of other processes have no safe \
        wrapper"
)]

mod shared_page;
pub(crate) mod sockets;
pub(crate) mod system_v;

use std::io::{self, IoSlice, IoSliceMut};
use std::mem::MaybeUninit;
use std::os::fd::{AsRawFd, BorrowedFd, FromRawFd, OwnedFd};
use std::os::unix::net::UnixDatagram;
use std::ptr;

use nix::libc;
use nix::sys::uio::{RemoteIoVec, process_vm_readv, process_vm_writev};
use nix::unistd::Pid;
pub(crate) use shared_page::{PAGE_WORDS, SharedPage};

/// A thread's id in the kernel.
pub(crate) type Tid = libc::pid_t;

/// The thread died (another thread or a signal killed its process) before the request arrived.
///
/// The caller then waits for the thread, which reports how it ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Gone;

/// The status that `waitpid` reported for a thread.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Status {
    /// It ended; the raw status is that of `waitpid`.
    Ended { raw_status: i32 },
    /// A call matched the seccomp filter and has not been made yet.
    Trap,
    /// A call has been made, or, after a restart, is about to be.
    CallBoundary,
    /// It created a thread or a process.
    Cloned,
    /// It is running a new program.
    Executed,
    /// The thread is about to exit, for any reason, and will run no more of the program's code.
    Ending,
    /// A thread that has just been attached, or one that job control stopped.
    Paused,
    /// A signal is about to be delivered.
    Signal(i32),
    /// There is no such thread, or it is not traced by this process.
    Unknown,
}

/// How far a resumed thread may run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Until {
    /// Until the next trapped call, signal or event.
    Trap,
    /// Until it enters or leaves any system call.
    CallBoundary,
}

const OPTIONS: libc::c_int = libc::PTRACE_O_EXITKILL
    | libc::PTRACE_O_TRACESECCOMP
    | libc::PTRACE_O_TRACEEXEC
    | libc::PTRACE_O_TRACECLONE
    | libc::PTRACE_O_TRACEFORK
    | libc::PTRACE_O_TRACEVFORK
    | libc::PTRACE_O_TRACEEXIT
    | libc::PTRACE_O_TRACESYSGOOD;

/// A ptrace request added in Linux 5.3, which the `libc` crate does not define for musl.
const PTRACE_GET_SYSCALL_INFO: libc::c_long = 0x420e;

/// Makes a ptrace request. It calls the kernel directly, because glibc and musl declare `ptrace`
/// and its requests with different types.
///
/// # Safety
///
/// If the request reads or writes memory at `data`, the pointer must be valid for that access.
unsafe fn ptrace<T>(
    request: impl Into<libc::c_long>,
    tid: Tid,
    address: usize,
    data: *const T,
) -> Result<(), Gone> {
    let (request, tid) = (request.into(), libc::c_long::from(tid));
    // SAFETY: the caller guarantees that `data` is valid for the request.
    let result = unsafe { libc::syscall(libc::SYS_ptrace, request, tid, address, data) };
    if result < 0 { Err(Gone) } else { Ok(()) }
}

/// Begins to trace a process, with all its future threads and children. They die when the calling
/// thread ends.
pub(crate) fn seize(tid: Tid) -> io::Result<()> {
    // SAFETY: PTRACE_SEIZE takes the options in place of the data pointer and reads no memory of
    // ours.
    unsafe { ptrace(libc::PTRACE_SEIZE, tid, 0, ptr::without_provenance::<()>(OPTIONS as usize)) }
        .map_err(|Gone| io::Error::last_os_error())
}

/// Resumes a stopped thread, with a signal for it or 0.
pub(crate) fn resume(tid: Tid, until: Until, signal: i32) -> Result<(), Gone> {
    let request = match until {
        Until::Trap => libc::PTRACE_CONT,
        Until::CallBoundary => libc::PTRACE_SYSCALL,
    };
    // SAFETY: both requests take the signal's number in place of the data pointer and read no
    // memory of ours.
    unsafe { ptrace(request, tid, 0, ptr::without_provenance::<()>(signal as usize)) }
}

/// Reads the registers of a stopped thread.
pub(crate) fn registers(tid: Tid) -> Result<libc::user_regs_struct, Gone> {
    let mut registers = MaybeUninit::<libc::user_regs_struct>::uninit();
    // SAFETY: the kernel writes one user_regs_struct to the pointer, which has room for it. On
    // success it has filled the whole structure.
    unsafe {
        ptrace(libc::PTRACE_GETREGS, tid, 0, registers.as_mut_ptr())?;
        Ok(registers.assume_init())
    }
}

/// Writes the registers of a stopped thread.
pub(crate) fn set_registers(tid: Tid, registers: &libc::user_regs_struct) -> Result<(), Gone> {
    // SAFETY: the kernel reads one user_regs_struct from the pointer, which is a valid reference.
    unsafe { ptrace(libc::PTRACE_SETREGS, tid, 0, registers) }
}

/// The extra value of the current stop: the id of a new thread, or the former id of one that
/// executed a program.
pub(crate) fn event_message(tid: Tid) -> Result<Tid, Gone> {
    let mut message: libc::c_ulong = 0;
    // SAFETY: the kernel writes one unsigned long to the pointer, which has room for it.
    unsafe { ptrace(libc::PTRACE_GETEVENTMSG, tid, 0, &raw mut message) }?;
    Ok(message as Tid)
}

/// Whether a stopped thread is about to make a call that matched the seccomp filter.
pub(crate) fn is_before_call(tid: Tid) -> Result<bool, Gone> {
    /// The size of a buffer for `struct ptrace_syscall_info`. Its first byte is the kind of stop,
    /// which is `SECCOMP` for a trapped call.
    const INFO_BYTES: usize = 128;
    const SECCOMP: u8 = 3;
    let mut info = [0_u8; INFO_BYTES];
    // SAFETY: the kernel writes at most as many bytes to the pointer as the other argument says,
    // and there is room for them.
    unsafe { ptrace(PTRACE_GET_SYSCALL_INFO, tid, INFO_BYTES, &raw mut info) }?;
    Ok(info[0] == SECCOMP)
}

/// The signals that a stopped thread blocks, as a set in which bit 0 is signal 1.
pub(crate) fn blocked_signals(tid: Tid) -> Result<u64, Gone> {
    let mut set = 0_u64;
    // SAFETY: the kernel writes a set of the given size to the pointer, which has room for it.
    unsafe { ptrace(libc::PTRACE_GETSIGMASK, tid, size_of_val(&set), &raw mut set) }?;
    Ok(set)
}

/// The undelivered signals of a stopped thread and those of its process, as two sets.
pub(crate) fn pending_signals(tid: Tid) -> Result<[u64; 2], Gone> {
    /// `struct ptrace_peeksiginfo_args`.
    #[repr(C)]
    struct Window {
        offset: u64,
        is_of_process: u32,
        count: i32,
    }
    const COUNT: usize = 4;
    let mut sets = [0; 2];
    for (is_of_process, set) in (0..).zip(&mut sets) {
        for offset in (0..).step_by(COUNT) {
            let window = Window { offset, is_of_process, count: COUNT as i32 };
            // A siginfo_t has 128 bytes, and begins with the number of the signal.
            let mut infos = [[0_i32; 32]; COUNT];
            // SAFETY: the kernel reads the window, and writes at most `count` siginfo_t to the
            // pointer, which has room for them.
            unsafe {
                ptrace(libc::PTRACE_PEEKSIGINFO, tid, (&raw const window) as usize, &raw mut infos)
            }?;
            for info in infos.iter().take_while(|info| info[0] != 0) {
                *set |= 1 << (info[0] - 1);
            }
            if infos[COUNT - 1][0] == 0 {
                break;
            }
        }
    }
    Ok(sets)
}

/// Sets the signal mask of a stopped thread.
pub(crate) fn block_signals(tid: Tid, set: u64) -> Result<(), Gone> {
    // SAFETY: the kernel reads a set of the given size from the pointer, which is a valid
    // reference.
    unsafe { ptrace(libc::PTRACE_SETSIGMASK, tid, size_of_val(&set), &raw const set) }
}

/// Takes a message with one descriptor from a socket.
pub(crate) fn receive_descriptor(socket: &UnixDatagram) -> io::Result<OwnedFd> {
    let mut byte = 0_u8;
    let mut part = libc::iovec { iov_base: (&raw mut byte).cast(), iov_len: 1 };
    // A header of two words, and the descriptor.
    let mut control = [0_u64; 3];
    // SAFETY: every field of msghdr is a number or a pointer, for which zero is valid. The kernel
    // writes only to the buffers set below, which outlive the call, and no more than fits. A
    // received descriptor has no other owner.
    unsafe {
        let mut message = MaybeUninit::<libc::msghdr>::zeroed().assume_init();
        (message.msg_iov, message.msg_iovlen) = (&raw mut part, 1);
        message.msg_control = control.as_mut_ptr().cast();
        message.msg_controllen = size_of_val(&control) as _;
        if libc::recvmsg(socket.as_raw_fd(), &raw mut message, libc::MSG_CMSG_CLOEXEC) < 0 {
            return Err(io::Error::last_os_error());
        }
        let header = control[1];
        if message.msg_controllen == 0 || header >> 32 != libc::SCM_RIGHTS as u64 {
            return Err(io::ErrorKind::InvalidData.into());
        }
        Ok(OwnedFd::from_raw_fd(control[2] as u32 as i32))
    }
}

/// Information about the signal that a thread is stopped for, such as its sender.
#[derive(Clone, Copy)]
pub(crate) struct SignalInfo(libc::siginfo_t);

impl SignalInfo {
    pub(crate) fn of(tid: Tid) -> Result<SignalInfo, Gone> {
        let mut info = MaybeUninit::<libc::siginfo_t>::zeroed();
        // SAFETY: the kernel writes one siginfo_t to the pointer, which has room for it. Every
        // field that it leaves out is a number, for which zero is a value.
        unsafe {
            ptrace(libc::PTRACE_GETSIGINFO, tid, 0, info.as_mut_ptr())?;
            Ok(SignalInfo(info.assume_init()))
        }
    }

    /// The process that sent it; `None` if it comes from the kernel or from a timer.
    pub(crate) fn sender(&self) -> Option<Tid> {
        let is_from_child = self.0.si_signo == libc::SIGCHLD && self.0.si_code > 0;
        let is_from_process =
            matches!(self.0.si_code, libc::SI_USER | libc::SI_TKILL | libc::SI_QUEUE);
        // SAFETY: si_pid is read from a structure whose every byte is initialized, and is
        // meaningful for these codes.
        (is_from_child || is_from_process).then(|| unsafe { self.0.si_pid() })
    }

    /// Changes the sender, and stores it in the thread that is stopped for this signal.
    pub(crate) fn set_sender(&mut self, tid: Tid, sender: Tid) -> Result<(), Gone> {
        self.set_word(4, sender);
        // SAFETY: the kernel reads one siginfo_t from the pointer, which is a valid reference.
        unsafe { ptrace(libc::PTRACE_SETSIGINFO, tid, 0, &raw const self.0) }
    }

    /// The signal information of a POSIX timer: its id, its overrun count and its owner's value.
    pub(crate) fn of_timer(signal: i32, timer: i32, overrun: i32, value: u64) -> SignalInfo {
        // SAFETY: every field of siginfo_t is a number, for which zero is a value.
        let mut info =
            SignalInfo(unsafe { MaybeUninit::<libc::siginfo_t>::zeroed().assume_init() });
        info.0.si_signo = signal;
        info.0.si_code = libc::SI_TIMER;
        info.set_word(4, timer);
        info.set_word(5, overrun);
        info.set_word(6, value as i32);
        info.set_word(7, (value >> 32) as i32);
        info
    }

    /// Sends it to one thread of a process, or, with `None`, to the process.
    pub(crate) fn send(&self, process: Tid, thread: Option<Tid>) {
        let signal = self.0.si_signo;
        let info = ptr::from_ref(&self.0);
        // SAFETY: both calls read one siginfo_t from the pointer, which is a valid reference. It is
        // not an error if the receiver is gone.
        unsafe {
            match thread {
                Some(thread) => {
                    libc::syscall(libc::SYS_rt_tgsigqueueinfo, process, thread, signal, info)
                }
                None => libc::syscall(libc::SYS_rt_sigqueueinfo, process, signal, info),
            };
        }
    }

    /// Sets the 32-bit word with this index: the union of fields begins at word 4 on 64-bit Linux.
    fn set_word(&mut self, index: usize, value: i32) {
        assert!(index < size_of::<libc::siginfo_t>() / 4, "siginfo_t has no word {index}");
        // SAFETY: the structure is made of numbers alone, is aligned for i32, and the index lies
        // inside it.
        unsafe {
            *ptr::from_mut(&mut self.0).cast::<i32>().add(index) = value;
        }
    }
}

/// Waits until a traced thread stops or ends.
pub(crate) fn wait(tid: Tid) -> Status {
    loop {
        if let Some(status) = wait_with(tid, libc::__WALL) {
            return status;
        }
    }
}

/// The pending status of a traced thread, if any.
pub(crate) fn try_wait(tid: Tid) -> Option<Status> {
    wait_with(tid, libc::__WALL | libc::WNOHANG)
}

fn wait_with(tid: Tid, options: libc::c_int) -> Option<Status> {
    let mut raw_status = 0;
    // SAFETY: the kernel writes one int to the pointer, which has room for it.
    let result = unsafe { libc::waitpid(tid, &raw mut raw_status, options) };
    if result < 0 {
        let is_interrupted = io::Error::last_os_error().kind() == io::ErrorKind::Interrupted;
        return (!is_interrupted).then_some(Status::Unknown);
    }
    (result == tid).then(|| decode(raw_status))
}

fn decode(raw_status: i32) -> Status {
    if !libc::WIFSTOPPED(raw_status) {
        return Status::Ended { raw_status };
    }
    let signal = libc::WSTOPSIG(raw_status);
    match raw_status >> 16 {
        libc::PTRACE_EVENT_SECCOMP => Status::Trap,
        libc::PTRACE_EVENT_EXEC => Status::Executed,
        libc::PTRACE_EVENT_CLONE | libc::PTRACE_EVENT_FORK | libc::PTRACE_EVENT_VFORK => {
            Status::Cloned
        }
        libc::PTRACE_EVENT_STOP => Status::Paused,
        libc::PTRACE_EVENT_EXIT => Status::Ending,
        _ if signal == libc::SIGTRAP | 0x80 => Status::CallBoundary,
        _ => Status::Signal(signal),
    }
}

/// Reads memory of another process. A partial read is an error.
pub(crate) fn read_memory(tid: Tid, address: u64, into: &mut [u8]) -> Result<(), Fault> {
    let length = into.len();
    let remote = [RemoteIoVec { base: address as usize, len: length }];
    match process_vm_readv(Pid::from_raw(tid), &mut [IoSliceMut::new(into)], &remote) {
        Ok(count) if count == length => Ok(()),
        _ => Err(Fault),
    }
}

/// Writes memory of another process. Memory that the process itself may not write is left
/// unchanged.
pub(crate) fn write_memory(tid: Tid, address: u64, from: &[u8]) -> Result<(), Fault> {
    let remote = [RemoteIoVec { base: address as usize, len: from.len() }];
    match process_vm_writev(Pid::from_raw(tid), &[IoSlice::new(from)], &remote) {
        Ok(count) if count == from.len() => Ok(()),
        _ => Err(Fault),
    }
}

/// The address is not mapped, or the process is gone. Corresponds to `EFAULT`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Fault;

/// A descriptor for a process, which keeps referring to it even if its id is reused.
pub(crate) fn open_pidfd(process: Tid) -> io::Result<OwnedFd> {
    // SAFETY: pidfd_open takes two numbers and returns a new descriptor or -1.
    let descriptor = unsafe { libc::syscall(libc::SYS_pidfd_open, process, 0) };
    if descriptor < 0 {
        return Err(io::Error::last_os_error());
    }
    // SAFETY: the call succeeded, so this is an open descriptor that has no other owner.
    Ok(unsafe { OwnedFd::from_raw_fd(descriptor as i32) })
}

/// Duplicates a descriptor of another process: the same open file, until the copy is dropped.
pub(crate) fn duplicate_from(pidfd: BorrowedFd<'_>, descriptor: i32) -> io::Result<OwnedFd> {
    // SAFETY: pidfd_getfd takes three numbers and returns a new descriptor or -1.
    let copy = unsafe { libc::syscall(libc::SYS_pidfd_getfd, pidfd.as_raw_fd(), descriptor, 0) };
    if copy < 0 {
        return Err(io::Error::last_os_error());
    }
    // SAFETY: the call succeeded, so this is an open descriptor that has no other owner.
    Ok(unsafe { OwnedFd::from_raw_fd(copy as i32) })
}

/// Reaps a process that has ended, if this process is its parent. Returns whether it is gone.
pub(crate) fn reap(pidfd: BorrowedFd<'_>) -> bool {
    // SAFETY: waitid accepts a null result pointer, and then takes only numbers; the same holds for
    // pidfd_send_signal.
    unsafe {
        let options = libc::WEXITED | libc::WNOHANG | libc::__WALL;
        libc::waitid(libc::P_PIDFD, pidfd.as_raw_fd() as libc::id_t, ptr::null_mut(), options);
        libc::syscall(
            libc::SYS_pidfd_send_signal,
            pidfd.as_raw_fd(),
            0,
            ptr::null::<libc::siginfo_t>(),
            0,
        ) < 0
    }
}

/// Whether a descriptor of ours and one of another process are the same open file.
pub(crate) fn is_same_file(ours: BorrowedFd<'_>, process: Tid, theirs: i32) -> bool {
    const KCMP_FILE: libc::c_int = 0;
    let own_pid = std::process::id() as Tid;
    // SAFETY: kcmp takes five numbers and touches no memory.
    let result = unsafe {
        libc::syscall(libc::SYS_kcmp, own_pid, process, KCMP_FILE, ours.as_raw_fd(), theirs)
    };
    if result < 0 && io::Error::last_os_error().raw_os_error() == Some(libc::EPERM) {
        // In a container without the capability, settle for a file of the same kind.
        let name = |path: String| std::fs::read_link(path).ok();
        let own_name = name(format!("/proc/self/fd/{}", ours.as_raw_fd()));
        return own_name.is_some() && own_name == name(format!("/proc/{process}/fd/{theirs}"));
    }
    result == 0
}

/// A socket's receive timeout; `None` if it waits forever.
pub(crate) fn receive_timeout_ns(socket: &OwnedFd) -> Option<u64> {
    let mut timeout = libc::timeval { tv_sec: 0, tv_usec: 0 };
    let mut length = size_of::<libc::timeval>() as libc::socklen_t;
    // SAFETY: the kernel writes at most `length` bytes to the first pointer, which has room for
    // them. On failure it stays 0.
    unsafe {
        let pointer = (&raw mut timeout).cast();
        libc::getsockopt(
            socket.as_raw_fd(),
            libc::SOL_SOCKET,
            libc::SO_RCVTIMEO,
            pointer,
            &raw mut length,
        );
    }
    let ns = timeout.tv_sec as u64 * 1_000_000_000 + timeout.tv_usec as u64 * 1000;
    (ns > 0).then_some(ns)
}

/// Turns a TCP option on or off. Returns false for a socket of another kind.
pub(crate) fn set_tcp_option(socket: &OwnedFd, option: i32, is_on: bool) -> bool {
    let value = libc::c_int::from(is_on);
    let (pointer, length) = ((&raw const value).cast(), size_of_val(&value) as libc::socklen_t);
    // SAFETY: the kernel reads at most one int from the pointer, which is valid for that.
    unsafe { libc::setsockopt(socket.as_raw_fd(), libc::IPPROTO_TCP, option, pointer, length) == 0 }
}

/// The number of unread bytes in a pipe, from either end.
pub(crate) fn unread_bytes(pipe: &OwnedFd) -> usize {
    let mut count: libc::c_int = 0;
    // SAFETY: the kernel writes one int to the pointer, which has room for it. On failure it
    // stays 0.
    unsafe {
        libc::ioctl(pipe.as_raw_fd(), libc::FIONREAD, &raw mut count);
    }
    usize::try_from(count).unwrap_or(0)
}

/// Sends a signal to a process. It is not an error if the process is gone.
pub(crate) fn kill(process: Tid, signal: i32) {
    // SAFETY: kill takes two numbers.
    unsafe {
        libc::kill(process, signal);
    }
}

/// Sends a signal to a thread of a process. It is not an error if the thread is gone.
pub(crate) fn kill_thread(process: Tid, thread: Tid, signal: i32) {
    // SAFETY: tgkill takes three numbers.
    unsafe {
        libc::syscall(libc::SYS_tgkill, process, thread, signal);
    }
}

/// A `prctl` that takes one number. It makes one system call and nothing else, so it may be used
/// between fork and exec.
pub(crate) fn prctl(operation: libc::c_int, argument: libc::c_ulong) -> io::Result<()> {
    // SAFETY: the operations used with this function take a number, not a pointer.
    let result = unsafe { libc::prctl(operation, argument, 0, 0, 0) };
    if result < 0 { Err(io::Error::last_os_error()) } else { Ok(()) }
}
