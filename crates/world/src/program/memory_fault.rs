//! Recognizes a program that has died of an invalid access to memory. Many runtimes catch the
//! signal, or check the access beforehand, and then exit or abort as if on purpose.

use super::exit::ExitReport;
use super::logged_error::without_virtual_time;

/// SIGBUS and SIGSEGV on Linux. A shell reports a signal as this much more.
const SIGNALS: [i32; 2] = [7, 11];
const SHELL_OFFSET: i32 = 128;

/// Runtimes begin a line in these ways only as they end the program.
const FATAL_REPORTS: [&str; 15] = [
    // Go
    "panic: runtime error: ",
    "[signal SIG",
    "unexpected fault address",
    "SIGSEGV: ",
    "fatal error: stack overflow",
    "fatal error: concurrent map",
    // The JVM
    "#  SIGSEGV",
    "#  SIGBUS",
    // Rust
    "fatal runtime error: stack overflow",
    // The C library
    "double free or corruption",
    "free(): ",
    "malloc(): ",
    "munmap_chunk(): ",
    "*** stack smashing detected",
    "*** buffer overflow detected",
];
/// A program may log these and go on, so they count only in the error that has ended it.
const FATAL_ERRORS: [&str; 5] = [
    "NullPointerException",
    "IndexOutOfBoundsException",
    "NullReferenceException",
    "index out of bounds",
    "AddressSanitizer",
];

/// Whether a signal or the program's runtime has reported a memory fault.
pub fn is_memory_fault(exit: &ExitReport) -> bool {
    let signal = exit.status.signal().or(exit.status.code().map(|code| code - SHELL_OFFSET));
    let mut lines = exit.stderr_tail.iter().map(|line| without_virtual_time(line).trim_start());
    let is_reported = lines.any(|line| FATAL_REPORTS.iter().any(|it| line.starts_with(it)))
        || exit.fatal_line().is_some_and(|line| FATAL_ERRORS.iter().any(|it| line.contains(it)));
    signal.is_some_and(|signal| SIGNALS.contains(&signal)) || is_reported && !exit.status.success()
}

#[cfg(test)]
mod tests {
    use glomers_node::Time;

    use super::*;
    use crate::ids::HostIndex;
    use crate::program::exit::{ExitStatus, stderr_tail};

    #[test]
    fn a_report_of_the_runtime_counts_and_a_deliberate_exit_does_not() {
        use ExitStatus::Exited;
        const NIL: &str = "runtime error: invalid memory address or nil pointer dereference";
        let killed = |signal| ExitStatus::Killed { signal, name: None };
        let stack = "\n\ngoroutine 1 [running]:\nmain.main()\n\tmain.go:7".repeat(20);
        let java = |error| format!("Exception in thread \"main\" {error}\n\tat A.main(A.java:3)");
        for (status, log, expected) in [
            (Exited(2), format!("panic: {NIL}{stack}"), true),
            (Exited(2), format!("panic: write wal: no space left on device{stack}"), false),
            (Exited(1), format!("http: panic serving 10.0.0.1:80: {NIL}\ncan't sync"), false),
            (Exited(1), java("java.lang.NullPointerException"), true),
            (Exited(0), java("java.lang.NullPointerException"), false),
            (Exited(1), java("java.io.IOException: Input/output error"), false),
            (Exited(101), "thread 'main' panicked at a.rs:1:5:\nindex out of bounds".into(), true),
            (killed(6), "[1.5] free(): double free detected in tcache 2".into(), true),
            (killed(6), "PANIC: could not fsync file".into(), false),
            (killed(11), String::new(), true),
            (Exited(139), String::new(), true),
        ] {
            let exit = ExitReport {
                node: "n0".into(),
                host: HostIndex(0),
                time: Time::ZERO,
                status,
                stdout_tail: Vec::new(),
                stderr_tail: stderr_tail(log.as_bytes()),
            };
            assert_eq!(is_memory_fault(&exit), expected, "{status}: {log}");
        }
    }
}
