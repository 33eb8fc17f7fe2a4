//! Errors, worded for the person who started the program.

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
        "programs run under virtual time on x86-64 Linux only, and this is {os} on {architecture}; \
         run it in real time, or on an x86-64 machine with Linux (in a container there, too)"
    )]
    Unsupported {
        /// The operating system.
        os: &'static str,
        /// The processor.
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
        /// How it was refused.
        error: io::Error,
    },
    /// There is no program of this name in `PATH`.
    #[error(
        "there is no program `{}` in PATH; give its path, as in `./{}`",
        path.display(),
        path.display()
    )]
    NotFound {
        /// The name.
        path: PathBuf,
    },
    /// The kernel cannot run the file.
    #[error("{} cannot be run: {error}{}", path.display(), exec_advice(error))]
    Exec {
        /// The file.
        path: PathBuf,
        /// The kernel's error.
        error: io::Error,
    },
    /// The program's directory cannot be entered.
    #[error("the directory of the program cannot be entered: {error}")]
    Directory {
        /// The kernel's error.
        error: io::Error,
    },
    /// A path, argument or variable contains a zero byte, which the kernel would treat as its end.
    #[error("{string:?} holds a zero byte, which no argument, path or variable can")]
    NulByte {
        /// The string.
        string: String,
    },
    /// The program is not 64-bit.
    #[error(
        "{} is a 32-bit program; build it for 64 bits to run it under virtual time",
        path.display()
    )]
    Not64Bit {
        /// The file.
        path: PathBuf,
    },
    /// The host of this WebAssembly module runs the programs, and can't run this one.
    #[error(
        "{} is no program that this page can run: it runs JavaScript and Python",
        path.display()
    )]
    NotHosted {
        /// The file.
        path: PathBuf,
    },
    /// This process is out of descriptors, memory or processes.
    #[error("the program cannot be started: {0}")]
    Io(#[from] io::Error),
}

/// A step could not finish. The program is stopped where it is; it can be stepped again, or killed.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum StepError {
    /// The program exceeded its [budget](crate::Program::budget) of CPU time per virtual second.
    #[error(
        "the program used {:.1} s of CPU time in one second of virtual time; {thread} was \
         {activity}",
        cpu_time.as_secs_f64()
    )]
    OverBudget {
        /// The thread that ran last, with its name and id.
        thread: String,
        /// What it was doing: `computing`, or which call it kept making.
        activity: String,
        /// How long the program has computed in this step.
        cpu_time: Duration,
    },
    /// The program uses little CPU time, but does not become idle.
    #[error(
        "{thread} has not come to rest for {} s, in which the program had {:.1} s of CPU time: \
         the machine is overloaded, or the program waits for a disk that does not answer",
        elapsed.as_secs(),
        cpu_time.as_secs_f64()
    )]
    Restless {
        /// The thread that ran last, with its name and id.
        thread: String,
        /// How long the program has computed in this step.
        cpu_time: Duration,
        /// How long the step has taken in real time.
        elapsed: Duration,
    },
    /// The [interrupt](crate::Program::interrupt) was set before the program became idle.
    #[error("the step was interrupted")]
    Interrupted,
    /// An interpreted program has used up its budget.
    #[error("it has been computing without waiting for anything until its budget was used up")]
    Endless,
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
    #[error("the program cannot be supervised any longer: {0}")]
    Io(#[from] io::Error),
}

fn advice(request: &str, error: &io::Error) -> String {
    if error.raw_os_error() == Some(38) {
        return "it needs Linux 5.11 or newer, and WSL 2 rather than 1".to_owned();
    }
    let yama = std::fs::read_to_string("/proc/sys/kernel/yama/ptrace_scope").unwrap_or_default();
    match yama.trim() {
        "3" => "kernel.yama.ptrace_scope is 3, which only a restart with another value changes"
            .to_owned(),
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
        Some(8) => "; it is neither a program for this machine nor a script that begins with `#!`",
        _ => "",
    }
}
