//! The errors of starting and stepping a program.

use std::io;
use std::path::PathBuf;
use std::time::Duration;

use thiserror::Error;

/// A program cannot be started.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum StartError {
    /// Supervision is not implemented for this system.
    #[error(
        "virtual time requires Linux on x86-64 or arm64, but this is {os} on {architecture}; run \
         the program in real time, or on such a machine or container"
    )]
    Unsupported {
        /// The operating system.
        os: &'static str,
        /// The CPU architecture.
        architecture: &'static str,
    },
    /// The system supports supervision, but does not permit it.
    #[error(
        "this system does not permit {request}, which virtual time needs ({error}); {}",
        advice(request, error)
    )]
    Forbidden {
        /// The system call that was refused.
        request: &'static str,
        /// The error that the call returned.
        error: io::Error,
    },
    /// There is no program of this name in `PATH`.
    #[error(
        "program `{}` was not found in PATH; specify its path, as in `./{}`",
        path.display(),
        path.display()
    )]
    NotFound {
        /// The program's name.
        path: PathBuf,
    },
    /// The kernel cannot run the file.
    #[error("{} cannot be run: {error}{}", path.display(), exec_advice(error))]
    Exec {
        /// The program's path.
        path: PathBuf,
        /// The kernel's error.
        error: io::Error,
    },
    /// The program's directory cannot be entered.
    #[error("cannot enter the program's working directory: {error}")]
    Directory {
        /// The kernel's error.
        error: io::Error,
    },
    /// A path, argument or variable contains a zero byte, which the kernel would treat as its end.
    #[error(
        "{string:?} contains a NUL byte, which is not allowed in an argument, path or variable"
    )]
    NulByte {
        /// The offending string.
        string: String,
    },
    /// The program is not 64-bit.
    #[error(
        "{} is a 32-bit program; build it for 64 bits to run it under virtual time",
        path.display()
    )]
    Not64Bit {
        /// The program's path.
        path: PathBuf,
    },
    /// The host of this WebAssembly module runs the programs, and can't run this one.
    #[error(
        "this page cannot run {}: it supports only JavaScript and Python",
        path.display()
    )]
    NotHosted {
        /// The program's path.
        path: PathBuf,
    },
    /// The program's first files can't be written.
    #[error(transparent)]
    Files {
        /// The system's error.
        error: io::Error,
    },
    /// This process is out of descriptors, memory or processes.
    #[error("the program cannot be started: {0}")]
    Io(#[from] io::Error),
}

/// A step could not finish. The program remains stopped, and can be stepped again or killed.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum StepError {
    /// The program exceeded its [budget](crate::Program::budget) of CPU time.
    #[error(
        "the program used {:.1} s of CPU time in one second of virtual time; {thread} was \
         {activity}",
        cpu_time.as_secs_f64()
    )]
    OverBudget {
        /// The thread that ran last, with its name and id.
        thread: String,
        /// What the thread was doing, such as `computing` or `making system calls`.
        activity: String,
        /// The CPU time that the program used without progress. It differs from run to run.
        cpu_time: Duration,
    },
    /// The step stalled: it took minutes of real time, although the program stayed within its
    /// budget. This points to an overloaded machine, not to a bug in the program.
    #[error(
        "{thread} has not become idle after {} s, although the program used only {:.1} s of CPU \
         time; the machine may be overloaded, or a disk may not be responding",
        elapsed.as_secs(),
        cpu_time.as_secs_f64()
    )]
    Restless {
        /// The thread that ran last, with its name and id.
        thread: String,
        /// The CPU time that the program used without progress. It differs from run to run.
        cpu_time: Duration,
        /// How long the step has taken in real time.
        elapsed: Duration,
    },
    /// The [interrupt](crate::Program::interrupt) was set before the program became idle.
    #[error("the step was interrupted")]
    Interrupted,
    /// A program that a web page runs has exceeded its budget.
    #[error("the program exceeded its computation budget without ever waiting")]
    Endless,
    /// A thread is in a loop that is proven never to end: it keeps returning to the same state, and
    /// nothing else in the program can run again.
    #[error("{thread} is in an endless loop")]
    #[non_exhaustive]
    EndlessLoop {
        /// The thread, with its name and id.
        thread: String,
    },
    /// The kernel denies access to a process's memory, as it does when root lacks the capability
    /// `CAP_SYS_PTRACE` and the process changes its user. The program can only be killed.
    #[error(
        "virtual time may not access {process}, which has changed its user; in a container, add \
         `--cap-add=SYS_PTRACE`, or run as an ordinary user with `--user`"
    )]
    #[non_exhaustive]
    NotPermitted {
        /// The process, with its id.
        process: String,
    },
    /// The program exceeded its output limit in one step.
    #[error("the program printed more than {limit} bytes without waiting for anything")]
    OutputLimit {
        /// The limit, in bytes.
        limit: usize,
    },
    /// The program executed another program that is not 64-bit.
    #[error(
        "{process} executed a 32-bit program; build it for 64 bits to run it under virtual time"
    )]
    Not64Bit {
        /// The process, with its id.
        process: String,
    },
    /// The operating system refused something that it permitted when the program was started.
    #[error("supervising the program failed: {0}")]
    Io(#[from] io::Error),
}

fn advice(request: &str, error: &io::Error) -> String {
    if error.raw_os_error() == Some(38) {
        return "use Linux 5.11 or newer, and on Windows, WSL 2; a container must have the \
                architecture of its host"
            .to_owned();
    }
    let yama = std::fs::read_to_string("/proc/sys/kernel/yama/ptrace_scope").unwrap_or_default();
    match yama.trim() {
        "3" => "kernel.yama.ptrace_scope is 3: configure it as 1, and reboot".to_owned(),
        "2" => {
            "kernel.yama.ptrace_scope is 2: set it to 1 with `sysctl kernel.yama.ptrace_scope=1`"
                .to_owned()
        }
        _ if request == "ptrace" => {
            "in a container, start it with `--security-opt seccomp=unconfined`; under a debugger \
             or strace, run without it"
                .to_owned()
        }
        _ => "in a container, start it with `--security-opt seccomp=unconfined`".to_owned(),
    }
}

fn exec_advice(error: &io::Error) -> &'static str {
    match error.raw_os_error() {
        // ENOENT, EACCES, ENOEXEC.
        Some(2) => "; check the path, and that the interpreter in its first line exists",
        Some(13) => "; is it marked as executable?",
        Some(8) => "; it is neither a program for this machine nor a script that starts with `#!`",
        _ => "",
    }
}
