//! Starts a program so that it is supervised from its first instruction: fork, attach, filter,
//! exec.
//!
//! ```text
//! supervisor                          child
//! fork ------------------------------> own session, standard streams, all else closed
//! waits for the report <------------- reports that it is ready
//! PTRACE_SEIZE                        waits for a byte
//! sends the byte -------------------> directory, signals, personality, filter, exec
//! waits for the exec stop
//! ```
//!
//! The child is attached before it calls exec, so the new program always dies with the supervisor.
//! If the supervisor dies before it attaches, the child reads end-of-file instead of the byte, and
//! exits.
#![expect(unsafe_code, reason = "fork, and what runs between fork and exec, are unsafe by nature")]

use std::ffi::{CString, OsStr};
use std::io::{self, Read, Write};
use std::os::fd::{AsRawFd, OwnedFd, RawFd};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::{env, ptr};

use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::libc;
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use nix::unistd::pipe2;
use rustix::thread::{
    CapabilitySet, capabilities, remove_capability_from_bounding_set, set_capabilities,
};
use seccompiler::BpfProgram;

use crate::error::StartError;
use crate::fork_lock::{begin_program, forking};
use crate::linux::kernel::ptrace::{self, Status, Until};
use crate::linux::kernel::{Error, Tid, arch, sys};
use crate::program::Program;

/// The capacity of the stdout and stderr pipes.
const OUTPUT_PIPE_BYTES: i32 = 256 << 10;

/// The soft limit on descriptors of a program with a simulated network. It must not inherit this
/// process's limit, which has been raised: some programs loop over all possible descriptors.
const NETWORKED_DESCRIPTORS: u64 = 4096;

/// The capabilities with which root can change the machine. The usual calls that need them are
/// refused and named; without the capabilities, the rare ones fail too.
const MACHINE_CAPABILITIES: CapabilitySet = CapabilitySet::SYS_TIME
    .union(CapabilitySet::SYS_ADMIN)
    .union(CapabilitySet::SYS_BOOT)
    .union(CapabilitySet::SYS_MODULE)
    .union(CapabilitySet::SYS_RAWIO)
    .union(CapabilitySet::SYS_PACCT)
    .union(CapabilitySet::SYS_TTY_CONFIG)
    .union(CapabilitySet::SYSLOG)
    .union(CapabilitySet::NET_ADMIN)
    .union(CapabilitySet::WAKE_ALARM)
    .union(CapabilitySet::BPF);

/// A program that has been loaded and has not run yet: its one thread is in the exec stop.
pub(crate) struct Launched {
    pub(crate) tid: Tid,
    pub(crate) pidfd: OwnedFd,
    /// Whether its descriptors may be copied.
    pub(crate) is_open: bool,
    pub(crate) stdin: OwnedFd,
    pub(crate) stdout: OwnedFd,
    pub(crate) stderr: OwnedFd,
}

/// Raises this process's limit on open files, and returns the original one. Each connection and
/// each dirty file takes a descriptor, so parallel runs soon exceed the usual 1024.
pub(crate) fn raise_descriptor_limit() -> Option<u64> {
    static ORIGINAL: OnceLock<u64> = OnceLock::new();
    let (soft, hard) = getrlimit(Resource::RLIMIT_NOFILE).ok()?;
    let original = *ORIGINAL.get_or_init(|| soft);
    let _result = setrlimit(Resource::RLIMIT_NOFILE, hard, hard);
    Some(original)
}

pub(crate) fn launch(program: &Program, filter: BpfProgram) -> Result<Launched, StartError> {
    let file = find(program)?;
    begin_program();
    let (stdin_read, stdin) = pipe()?;
    let (stdout, stdout_write) = pipe()?;
    let (stderr, stderr_write) = pipe()?;
    // Orphans of the program become children of this process instead of init, which may be slow to
    // reap them. If this call fails, they are just reaped later.
    let _result = nix::sys::prctl::set_child_subreaper(true);
    for descriptor in [&stdin, &stdout, &stderr] {
        fcntl(descriptor, FcntlArg::F_SETFL(OFlag::O_NONBLOCK)).map_err(io::Error::from)?;
    }
    // With larger pipes, the program rarely blocks in the middle of a step. This may fail, because
    // the size is limited for unprivileged users.
    for descriptor in [&stdout, &stderr] {
        let _result = fcntl(descriptor, FcntlArg::F_SETPIPE_SZ(OUTPUT_PIPE_BYTES));
    }
    let (mut ours, theirs) = UnixStream::pair()?;

    let prepared = Prepared {
        file: c_string(file.as_os_str())?,
        arguments: Strings::new(
            std::iter::once(program.path.as_os_str())
                .chain(super::java::option_for(&file).map(OsStr::new))
                .chain(program.arguments.iter().map(AsRef::as_ref)),
        )?,
        shell_arguments: Strings::new(
            [OsStr::from_bytes(SHELL.to_bytes()), file.as_os_str()]
                .into_iter()
                .chain(program.arguments.iter().map(AsRef::as_ref)),
        )?,
        environment: Strings::new(environment(program).iter().map(AsRef::as_ref))?,
        directory: program
            .directory
            .as_deref()
            .map(|directory| c_string(directory.as_os_str()))
            .transpose()?,
        filter,
        streams: [stdin_read.as_raw_fd(), stdout_write.as_raw_fd(), stderr_write.as_raw_fd()],
        theirs: theirs.as_raw_fd(),
        // A CPU mask has no bit for a higher number.
        cpu: program.cpu.filter(|&cpu| cpu < libc::CPU_SETSIZE as usize),
        has_virtual_counter: program.has_virtual_counter,
        is_private: program.machine.is_some(),
        descriptor_limit: program
            .network
            .as_ref()
            .map(|_| NETWORKED_DESCRIPTORS)
            .or_else(raise_descriptor_limit),
    };
    let tid = forking(|| fork(&prepared, &mut ours, theirs))?;
    if let Err(error) = ptrace::seize(tid) {
        // The child reads end-of-file and ends; if it does not, SIGKILL ends it.
        drop(ours);
        sys::kill(tid, libc::SIGKILL);
        ptrace::wait(tid);
        return Err(StartError::Forbidden { request: "ptrace", error });
    }
    match start_attached(tid, &mut ours, &file) {
        Ok((pidfd, is_open)) => Ok(Launched { tid, pidfd, is_open, stdin, stdout, stderr }),
        Err(error) => {
            ptrace::end(tid);
            Err(error)
        }
    }
}

/// Creates the child, and waits until it has closed the descriptors of this process.
fn fork(prepared: &Prepared, ours: &mut UnixStream, theirs: UnixStream) -> io::Result<Tid> {
    // SAFETY: the child calls only `become_program`, which is async-signal-safe (see there) and
    // never returns, so no lock that another thread held at the fork is ever taken, and no
    // destructor of this process runs twice.
    let tid = match unsafe { libc::fork() } {
        -1 => return Err(io::Error::last_os_error()),
        0 => unsafe { become_program(prepared) },
        tid => tid,
    };
    drop(theirs);
    match read_report(ours) {
        Ok((READY, _)) => Ok(tid),
        Ok((_, error)) | Err(error) => {
            sys::kill(tid, libc::SIGKILL);
            ptrace::wait(tid);
            Err(error)
        }
    }
}

/// Runs the attached child up to its exec stop, and finds out whether the system permits what
/// supervision needs.
fn start_attached(
    tid: Tid,
    ours: &mut UnixStream,
    file: &Path,
) -> Result<(OwnedFd, bool), StartError> {
    let pidfd = sys::open_pidfd(tid)
        .map_err(|error| StartError::Forbidden { request: "pidfd_open", error })?;
    let is_open = match sys::duplicate_from(&pidfd, 0) {
        Ok(_) => true,
        Err(Error::NotPermitted) => false,
        Err(error) => {
            return Err(StartError::Forbidden { request: "pidfd_getfd", error: error.into() });
        }
    };
    ours.write_all(&[0])?;
    loop {
        let signal = match ptrace::wait(tid) {
            Status::Executed => return Ok((pidfd, is_open)),
            Status::Ended { .. } | Status::Unknown => break,
            Status::Signal(signal) => signal,
            _ => 0,
        };
        // If it was killed meanwhile, the next wait reports that.
        let _gone = ptrace::deliver(tid, Until::Trap, signal);
    }
    // It ended before it ran anything: the step that failed and the error number are in the socket.
    let (step, error) = read_report(ours)?;
    Err(match step {
        STEP_FILTER => StartError::Forbidden { request: "seccomp", error },
        STEP_DIRECTORY => StartError::Directory { error },
        STEP_EXEC => StartError::Exec { path: file.to_owned(), error },
        _ => StartError::Io(error),
    })
}

/// The step that the child has reached, and its error.
fn read_report(ours: &mut UnixStream) -> io::Result<(u8, io::Error)> {
    let mut report = [0; 5];
    ours.read_exact(&mut report)?;
    let [step, error @ ..] = report;
    Ok((step, io::Error::from_raw_os_error(i32::from_ne_bytes(error))))
}

const STEP_SET_UP: u8 = 0;
const STEP_DIRECTORY: u8 = 1;
const STEP_FILTER: u8 = 2;
const STEP_EXEC: u8 = 3;
/// The only report that is not a failure.
const READY: u8 = 4;

/// The shell that runs a file which the kernel can't execute.
const SHELL: &std::ffi::CStr = c"/bin/sh";

/// The child's end of the socket, once everything else is closed.
const SOCKET: RawFd = 3;

/// Everything that the child needs. It is prepared before the fork, because the child must not
/// allocate.
struct Prepared {
    file: CString,
    arguments: Strings,
    /// The arguments of the shell that runs the file if the kernel can't.
    shell_arguments: Strings,
    environment: Strings,
    directory: Option<CString>,
    filter: BpfProgram,
    streams: [RawFd; 3],
    theirs: RawFd,
    cpu: Option<usize>,
    has_virtual_counter: bool,
    is_private: bool,
    descriptor_limit: Option<u64>,
}

/// Runs in the child between fork and exec.
///
/// # Safety
///
/// To be called in a child just forked. Everything here is a bare system call on memory that
/// `Prepared` owns: nothing allocates, takes a lock, or panics. `seccompiler::apply_filter` makes
/// two system calls.
unsafe fn become_program(prepared: &Prepared) -> ! {
    // SAFETY (of every call below): the pointers point into `prepared`, which the child has its own
    // copy of, and lists of strings end with a null pointer.
    unsafe {
        libc::setsid();
        // The pipes' descriptors are above 2 (see `pipe`), so none of these overwrites another.
        for (target, &stream) in prepared.streams.iter().enumerate() {
            if libc::dup2(stream, target as i32) < 0 {
                fail(prepared, STEP_SET_UP);
            }
        }
        // Close all other descriptors of the supervisor, especially the other ends of these pipes.
        if libc::dup2(prepared.theirs, SOCKET) < 0
            || libc::syscall(libc::SYS_close_range, SOCKET + 1, u32::MAX, 0) < 0
        {
            fail(prepared, STEP_SET_UP);
        }
        libc::fcntl(SOCKET, libc::F_SETFD, libc::FD_CLOEXEC);
        let report = [READY, 0, 0, 0, 0];
        libc::write(SOCKET, report.as_ptr().cast(), report.len());
        let mut byte = 0_u8;
        if libc::read(SOCKET, (&raw mut byte).cast(), 1) != 1 {
            libc::_exit(127);
        }
        // From here on the supervisor is attached, and sees every failure.
        if let Some(directory) = &prepared.directory
            && libc::chdir(directory.as_ptr()) < 0
        {
            fail(prepared, STEP_DIRECTORY);
        }
        // The program must not inherit this process's ignored or blocked signals; Rust's runtime
        // ignores SIGPIPE.
        for signal in 1..=64 {
            libc::signal(signal, libc::SIG_DFL);
        }
        let mut no_signals = std::mem::zeroed::<libc::sigset_t>();
        libc::sigemptyset(&raw mut no_signals);
        libc::sigprocmask(libc::SIG_SETMASK, &raw const no_signals, ptr::null_mut());
        // Turn off address randomization. If this is forbidden, the addresses are fixed after the
        // program has been loaded.
        libc::personality(libc::ADDR_NO_RANDOMIZE as libc::c_ulong);
        if let Some(cpu) = prepared.cpu {
            let mut set = std::mem::zeroed::<libc::cpu_set_t>();
            libc::CPU_SET(cpu, &mut set);
            // A failure only makes the program slower.
            libc::sched_setaffinity(0, size_of::<libc::cpu_set_t>(), &raw const set);
        }
        if let Some(limit) = prepared.descriptor_limit
            && let Ok((_, hard_limit)) = getrlimit(Resource::RLIMIT_NOFILE)
        {
            let _result = setrlimit(Resource::RLIMIT_NOFILE, limit.min(hard_limit), hard_limit);
        }
        if prepared.is_private {
            libc::umask(0o022);
        }
        // An exec that would give root its capabilities back turns randomization on again.
        for capability in MACHINE_CAPABILITIES {
            let _only_root_may = remove_capability_from_bounding_set(capability);
        }
        // The filter forbids new privileges, so an exec can't regain these.
        let restricted = capabilities(None).and_then(|mut sets| {
            for set in [&mut sets.effective, &mut sets.permitted, &mut sets.inheritable] {
                set.remove(MACHINE_CAPABILITIES);
            }
            set_capabilities(None, sets)
        });
        if restricted.is_err() {
            fail(prepared, STEP_SET_UP);
        }
        // From here on the supervisor must emulate the time-stamp counter.
        if prepared.has_virtual_counter && !arch::trap_counter_reads() {
            fail(prepared, STEP_SET_UP);
        }
        if seccompiler::apply_filter(&prepared.filter).is_err() {
            fail(prepared, STEP_FILTER);
        }
        libc::execve(
            prepared.file.as_ptr(),
            prepared.arguments.as_ptr(),
            prepared.environment.as_ptr(),
        );
        if *libc::__errno_location() == libc::ENOEXEC {
            // Run a script without a `#!` line in the shell, as `execvp` does.
            libc::execve(
                SHELL.as_ptr(),
                prepared.shell_arguments.as_ptr(),
                prepared.environment.as_ptr(),
            );
        }
        fail(prepared, STEP_EXEC)
    }
}

/// Reports which step failed and with what error, and ends the child.
fn fail(prepared: &Prepared, step: u8) -> ! {
    // SAFETY: errno is this thread's; write reads five bytes of a local array; _exit runs no
    // destructors.
    unsafe {
        let error = (*libc::__errno_location()).to_ne_bytes();
        let report = [step, error[0], error[1], error[2], error[3]];
        // The socket has one of two descriptors, depending on the step.
        if libc::write(SOCKET, report.as_ptr().cast(), report.len()) < 0 {
            libc::write(prepared.theirs, report.as_ptr().cast(), report.len());
        }
        libc::_exit(127)
    }
}

/// Strings for exec, with the null-terminated array of pointers that the kernel expects.
struct Strings {
    pointers: Vec<*const libc::c_char>,
    /// Owns the strings that `pointers` refers to.
    _strings: Vec<CString>,
}

impl Strings {
    fn new<'a>(strings: impl Iterator<Item = &'a OsStr>) -> Result<Strings, StartError> {
        let strings = strings.map(c_string).collect::<Result<Vec<_>, _>>()?;
        // The bytes of a CString stay where they are when the vector that holds it moves.
        let pointers = strings.iter().map(|string| string.as_ptr()).chain([ptr::null()]).collect();
        Ok(Strings { pointers, _strings: strings })
    }

    fn as_ptr(&self) -> *const *const libc::c_char {
        self.pointers.as_ptr()
    }
}

fn c_string(string: &OsStr) -> Result<CString, StartError> {
    CString::new(string.as_bytes())
        .map_err(|_| StartError::NulByte { string: string.to_string_lossy().into_owned() })
}

/// A pipe whose ends are not inherited, and are not the standard streams even if this process has
/// closed its own.
fn pipe() -> Result<(OwnedFd, OwnedFd), StartError> {
    let (read, write) = pipe2(OFlag::O_CLOEXEC).map_err(io::Error::from)?;
    Ok((above_standard(read)?, above_standard(write)?))
}

fn above_standard(descriptor: OwnedFd) -> Result<OwnedFd, StartError> {
    if descriptor.as_raw_fd() > 2 {
        return Ok(descriptor);
    }
    Ok(rustix::io::fcntl_dupfd_cloexec(&descriptor, 3).map_err(io::Error::from)?)
}

/// The environment as `NAME=value`, sorted, so that its order does not depend on who started this
/// process.
fn environment(program: &Program) -> Vec<std::ffi::OsString> {
    let mut variables = if program.inherits_environment {
        env::vars_os().collect::<std::collections::BTreeMap<_, _>>()
    } else {
        Default::default()
    };
    if program.has_go_event_loop {
        variables.insert("GOMAXPROCS".into(), "1".into());
    }
    variables.extend(program.environment.iter().cloned());
    variables
        .into_iter()
        .map(|(mut name, value)| {
            name.push("=");
            name.push(value);
            name
        })
        .collect()
}

/// The file to run. A path with a slash is relative to the current directory; a bare name is looked
/// up in `PATH`.
fn find(program: &Program) -> Result<PathBuf, StartError> {
    let path = &program.path;
    if path.as_os_str().as_bytes().contains(&b'/') {
        return std::path::absolute(path).map_err(StartError::Io);
    }
    which::which(path).map_err(|_| StartError::NotFound { path: path.clone() })
}
