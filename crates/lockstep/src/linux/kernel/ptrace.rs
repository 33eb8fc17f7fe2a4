//! `ptrace` and `waitpid`. The wrappers of `nix` can't represent real-time signals.
//!
//! Every function is safe to call with any argument: the kernel checks thread ids, and no pointer
//! outlives its call.
#![expect(unsafe_code, reason = "no crate has safe wrappers that support all signals")]

use std::{io, ptr};

use nix::errno::Errno;
use nix::libc;

use super::{Error, Result, Tid};
use crate::fork_lock::await_forks;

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
    /// It has just been attached, or its process has received SIGCONT.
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
    /// For one instruction, after which it stops with SIGTRAP.
    NextInstruction,
}

/// A set of signals, in which bit 0 is signal 1.
pub(crate) type Signals = u64;

/// The set that contains one signal.
pub(crate) const fn only(signal: i32) -> Signals {
    1 << (signal - 1)
}

const OPTIONS: libc::c_int = libc::PTRACE_O_EXITKILL
    | libc::PTRACE_O_TRACESECCOMP
    | libc::PTRACE_O_TRACEEXEC
    | libc::PTRACE_O_TRACECLONE
    | libc::PTRACE_O_TRACEFORK
    | libc::PTRACE_O_TRACEVFORK
    | libc::PTRACE_O_TRACEEXIT
    | libc::PTRACE_O_TRACESYSGOOD;

/// Makes a ptrace request. It calls the kernel directly, because glibc and musl declare `ptrace`
/// and its requests with different types.
///
/// # Safety
///
/// If the request reads or writes memory at `address` or `data`, they must be valid for that.
unsafe fn request<T>(
    request: impl Into<libc::c_long>,
    tid: Tid,
    address: usize,
    data: *const T,
) -> Result<()> {
    let (request, tid) = (request.into(), libc::c_long::from(tid));
    // SAFETY: the caller guarantees that the pointers are valid for the request.
    let result = unsafe { libc::syscall(libc::SYS_ptrace, request, tid, address, data) };
    Errno::result(result).map(drop).map_err(Error::of_access)
}

/// Begins to trace a process, with all its future threads and children. They die when the calling
/// thread ends.
pub(crate) fn seize(tid: Tid) -> io::Result<()> {
    // SAFETY: the request takes the options in place of the data pointer.
    unsafe { request(libc::PTRACE_SEIZE, tid, 0, ptr::without_provenance::<()>(OPTIONS as usize)) }
        .map_err(|_| io::Error::last_os_error())
}

/// Resumes a stopped thread.
pub(crate) fn resume(tid: Tid, until: Until) -> Result<()> {
    deliver(tid, until, 0)
}

/// Resumes a thread that is stopped for a signal, and delivers this one.
pub(crate) fn deliver(tid: Tid, until: Until, signal: i32) -> Result<()> {
    await_forks();
    let kind = match until {
        Until::Trap => libc::PTRACE_CONT,
        Until::CallBoundary => libc::PTRACE_SYSCALL,
        Until::NextInstruction => libc::PTRACE_SINGLESTEP,
    };
    // SAFETY: these requests take the signal's number in place of the data pointer.
    unsafe { request(kind, tid, 0, ptr::without_provenance::<()>(signal as usize)) }
}

/// Reads as much of a register set, such as `NT_PRSTATUS`, as fits.
pub(super) fn read_registers(tid: Tid, set: usize, into: &mut [u64]) -> Result<()> {
    read_register_words(tid, set, into).map(drop)
}

/// Returns the number of words that it has read.
fn read_register_words(tid: Tid, set: usize, into: &mut [u64]) -> Result<usize> {
    let mut buffer = libc::iovec { iov_base: into.as_mut_ptr().cast(), iov_len: size_of_val(into) };
    // SAFETY: the kernel writes at most the slice, and the length in `buffer`.
    unsafe { request(libc::PTRACE_GETREGSET, tid, set, &raw mut buffer) }?;
    Ok(buffer.iov_len / size_of::<u64>())
}

/// A whole register set of a stopped thread.
#[derive(Debug)]
pub(crate) struct RegisterSet {
    set: usize,
    words: Vec<u64>,
}

impl RegisterSet {
    pub(crate) fn of(tid: Tid, set: usize) -> Result<RegisterSet> {
        /// The largest set is that of the matrix registers of x86-64, with 11 KiB.
        const MAX_WORDS: usize = 2048;
        let mut words = [0; MAX_WORDS];
        let count = read_register_words(tid, set, &mut words)?;
        Ok(RegisterSet { set, words: words[..count].to_vec() })
    }

    pub(crate) fn store(&self, tid: Tid) -> Result<()> {
        write_registers(tid, self.set, &self.words)
    }
}

pub(super) fn write_registers(tid: Tid, set: usize, from: &[u64]) -> Result<()> {
    let base = from.as_ptr().cast_mut().cast();
    let mut buffer = libc::iovec { iov_base: base, iov_len: size_of_val(from) };
    // SAFETY: the kernel reads at most the slice, and writes only the length in `buffer`.
    unsafe { request(libc::PTRACE_SETREGSET, tid, set, &raw mut buffer) }
}

/// Writes a word at an offset in a thread's `struct user`.
#[cfg(target_arch = "x86_64")]
pub(super) fn write_user_area(tid: Tid, offset: usize, word: u64) -> Result<()> {
    // SAFETY: the request takes the word in place of the data pointer.
    unsafe {
        request(libc::PTRACE_POKEUSER, tid, offset, ptr::without_provenance::<()>(word as usize))
    }
}

/// The id of the thread that a stopped thread has just created.
pub(crate) fn new_thread(tid: Tid) -> Result<Tid> {
    let mut message: libc::c_ulong = 0;
    // SAFETY: the kernel writes one unsigned long.
    unsafe { request(libc::PTRACE_GETEVENTMSG, tid, 0, &raw mut message) }?;
    Ok(message as Tid)
}

/// The signal mask of a stopped thread.
pub(crate) fn blocked_signals(tid: Tid) -> Result<Signals> {
    let mut set = 0;
    // SAFETY: the kernel writes a set of the given size.
    unsafe { request(libc::PTRACE_GETSIGMASK, tid, size_of::<Signals>(), &raw mut set) }?;
    Ok(set)
}

pub(crate) fn block_signals(tid: Tid, set: Signals) -> Result<()> {
    // SAFETY: the kernel reads a set of the given size.
    unsafe { request(libc::PTRACE_SETSIGMASK, tid, size_of::<Signals>(), &raw const set) }
}

/// The undelivered signals of a stopped thread, and those of its process, without a late nudge.
pub(crate) fn pending_signals(tid: Tid) -> Result<[Signals; 2]> {
    let pending = |is_of_process| -> Result<Signals> {
        let queued = queued_signals(tid, is_of_process)?.into_iter();
        Ok(queued.filter(|info| !info.is_nudge()).fold(0, |set, info| set | only(info.signal)))
    };
    Ok([pending(false)?, pending(true)?])
}

/// Whether a stopped thread has an undelivered nudge.
pub(crate) fn has_pending_nudge(tid: Tid) -> Result<bool> {
    Ok(queued_signals(tid, false)?.iter().any(SignalInfo::is_nudge))
}

/// The queue of a stopped thread, or that of its process.
pub(crate) fn queued_signals(tid: Tid, is_of_process: bool) -> Result<Vec<SignalInfo>> {
    /// `struct ptrace_peeksiginfo_args`.
    #[repr(C)]
    struct Window {
        offset: u64,
        is_of_process: u32,
        count: i32,
    }
    const COUNT: usize = 4;
    let mut queue = Vec::new();
    for offset in (0..).step_by(COUNT) {
        let window = Window { offset, is_of_process: is_of_process.into(), count: COUNT as i32 };
        let mut infos = [SignalInfo::default(); COUNT];
        let address = (&raw const window) as usize;
        // SAFETY: the kernel reads the window, and writes at most `count` structures.
        unsafe { request(libc::PTRACE_PEEKSIGINFO, tid, address, &raw mut infos) }?;
        queue.extend(infos.into_iter().filter(|info| info.signal != 0));
        if infos[COUNT - 1].signal == 0 {
            break;
        }
    }
    Ok(queue)
}

/// `siginfo_t`, with the fields of signals from processes, children and timers.
#[derive(Debug, Clone, Copy, Default)]
#[repr(C)]
pub(crate) struct SignalInfo {
    pub(crate) signal: i32,
    error: i32,
    pub(crate) code: i32,
    padding: i32,
    /// The sending process, or the number of a timer.
    pub(crate) source: i32,
    /// The sender's user, or the overrun count of a timer.
    pub(crate) user_or_overrun: i32,
    /// The value of a queued signal, or the status of a child.
    pub(crate) value: u64,
    /// The CPU times of a child.
    pub(crate) times: [u64; 2],
    rest: [u64; 10],
}

const _: () = assert!(size_of::<SignalInfo>() == size_of::<libc::siginfo_t>());

impl SignalInfo {
    pub(crate) fn new(signal: i32, code: i32, source: i32, value: u64) -> SignalInfo {
        SignalInfo { signal, code, source, value, ..SignalInfo::default() }
    }

    /// The signal for which a thread is stopped.
    pub(crate) fn of(tid: Tid) -> Result<SignalInfo> {
        let mut info = SignalInfo::default();
        // SAFETY: the kernel writes one `siginfo_t`, which has the same size.
        unsafe { request(libc::PTRACE_GETSIGINFO, tid, 0, &raw mut info) }?;
        Ok(info)
    }

    /// Replaces the signal for which a thread is stopped.
    pub(crate) fn store(&self, tid: Tid) -> Result<()> {
        // SAFETY: the kernel reads one `siginfo_t`, which has the same size.
        unsafe { request(libc::PTRACE_SETSIGINFO, tid, 0, self) }
    }

    /// The first six words of a `siginfo_t` in a program's memory.
    pub(crate) fn from_words(words: [u64; 6]) -> SignalInfo {
        let [signal, code, source, value, times @ ..] = words;
        let (error, user_or_overrun) = ((signal >> 32) as i32, (source >> 32) as i32);
        let info = SignalInfo::new(signal as i32, code as i32, source as i32, value);
        SignalInfo { error, user_or_overrun, times, ..info }
    }

    pub(crate) fn to_words(self) -> [u64; 6] {
        let pair = |low: i32, high: i32| u64::from(low as u32) | u64::from(high as u32) << 32;
        let (signal, source) =
            (pair(self.signal, self.error), pair(self.source, self.user_or_overrun));
        [signal, pair(self.code, 0), source, self.value, self.times[0], self.times[1]]
    }

    pub(crate) fn to_bytes(self) -> Vec<u8> {
        self.to_words().into_iter().chain(self.rest).flat_map(u64::to_ne_bytes).collect()
    }

    /// Makes it report the end of a child with this status of `waitpid`.
    pub(crate) fn set_end(&mut self, raw_status: i32) {
        let (code, status) = match libc::WIFEXITED(raw_status) {
            true => (libc::CLD_EXITED, libc::WEXITSTATUS(raw_status)),
            false if libc::WCOREDUMP(raw_status) => (libc::CLD_DUMPED, libc::WTERMSIG(raw_status)),
            false => (libc::CLD_KILLED, libc::WTERMSIG(raw_status)),
        };
        (self.code, self.value) = (code, status as u64);
    }

    /// Whether it reports the end of a child.
    pub(crate) fn is_about_end(&self) -> bool {
        self.signal == libc::SIGCHLD && (libc::CLD_EXITED..=libc::CLD_DUMPED).contains(&self.code)
    }

    /// Whether it reports that a child has changed its state.
    pub(crate) fn is_about_child(&self) -> bool {
        self.signal == libc::SIGCHLD
            && (libc::CLD_EXITED..=libc::CLD_CONTINUED).contains(&self.code)
    }

    /// Whether the watchdog has sent it, to interrupt a running thread.
    pub(crate) fn is_nudge(&self) -> bool {
        self.signal == libc::SIGSTOP && self.sender() == Some(std::process::id() as Tid)
    }

    /// The process that sent it; `None` if it comes from the kernel or from a timer.
    pub(crate) fn sender(&self) -> Option<Tid> {
        let is_from_process =
            matches!(self.code, libc::SI_USER | libc::SI_TKILL | libc::SI_QUEUE | libc::SI_MESGQ);
        (is_from_process || self.is_about_child()).then_some(self.source)
    }

    /// Sends it to one thread of a process, or, with `None`, to the process. The kernel accepts
    /// only negative codes. It is not an error if the receiver is gone.
    pub(crate) fn send(&self, process: Tid, thread: Option<Tid>) {
        let (signal, info) = (self.signal, ptr::from_ref(self));
        // SAFETY: both calls read one `siginfo_t`, which has the same size.
        unsafe {
            match thread {
                Some(thread) => {
                    libc::syscall(libc::SYS_rt_tgsigqueueinfo, process, thread, signal, info)
                }
                None => libc::syscall(libc::SYS_rt_sigqueueinfo, process, signal, info),
            };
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

/// Waits for the end of a thread, resuming it wherever it stops, and returns its raw status.
pub(crate) fn wait_for_end(tid: Tid) -> i32 {
    loop {
        match wait(tid) {
            Status::Ended { raw_status } => return raw_status,
            Status::Unknown => return libc::SIGKILL,
            _ => {
                let _gone = resume(tid, Until::Trap);
            }
        }
    }
}

fn wait_with(tid: Tid, options: libc::c_int) -> Option<Status> {
    let mut raw_status = 0;
    // SAFETY: the kernel writes one int.
    match Errno::result(unsafe { libc::waitpid(tid, &raw mut raw_status, options) }) {
        Ok(found) => (found == tid).then(|| decode(raw_status)),
        Err(error) => (error != Errno::EINTR).then_some(Status::Unknown),
    }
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

/// Kills a process that has one thread, and waits for its end.
pub(crate) fn end(tid: Tid) {
    super::sys::kill(tid, libc::SIGKILL);
    wait_for_end(tid);
}
