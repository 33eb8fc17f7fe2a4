//! Replacements for the files that describe the machine's CPUs.

use std::fmt::Write as _;

/// The files that list the CPUs. The C library reads the first.
const LISTS: [&[u8]; 2] = [b"/sys/devices/system/cpu/online", b"/sys/devices/system/cpu/possible"];
/// Statistics for each CPU. Node.js counts the CPUs here.
const TIMES: &[u8] = b"/proc/stat";

/// The content that replaces a file, if it has a replacement.
pub(crate) fn content(path: &[u8], cpu_count: usize) -> Option<String> {
    match path {
        TIMES => Some(times(cpu_count)),
        _ => LISTS.contains(&path).then(|| list(cpu_count)),
    }
}

fn list(cpu_count: usize) -> String {
    format!("0-{}\n", cpu_count - 1)
}

/// All counters are zero.
fn times(cpu_count: usize) -> String {
    let times = " 0 0 0 0 0 0 0 0 0 0\n";
    let mut all_times = format!("cpu {times}");
    for cpu in 0..cpu_count {
        let _infallible = write!(all_times, "cpu{cpu}{times}");
    }
    all_times + "ctxt 0\nbtime 0\nprocesses 1\n"
}
