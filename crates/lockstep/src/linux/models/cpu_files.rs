//! Replacements for the files that describe the machine's CPUs.

use std::fmt::Write as _;
use std::fs::File;
use std::io::{self, Write as _};
use std::os::fd::AsRawFd;

use nix::sys::memfd::{MFdFlags, memfd_create};

/// The files that list the CPUs. The C library reads the first.
const LISTS: [&[u8]; 2] = [b"/sys/devices/system/cpu/online", b"/sys/devices/system/cpu/possible"];
/// Statistics for each CPU. Node.js counts the CPUs here.
const TIMES: &[u8] = b"/proc/stat";

/// Created when the program first opens one of the files.
#[derive(Debug, Default)]
pub(crate) struct CpuFiles(Option<Files>);

#[derive(Debug)]
struct Files {
    list: File,
    times: File,
}

impl CpuFiles {
    /// The null-terminated path of the replacement for a file, if it has one.
    pub(crate) fn replacement_for(&mut self, path: &[u8], cpu_count: usize) -> Option<String> {
        let is_list = LISTS.contains(&path);
        if !is_list && path != TIMES {
            return None;
        }
        if self.0.is_none() {
            self.0 = Files::new(cpu_count).ok();
        }
        let files = self.0.as_ref()?;
        let file = if is_list { &files.list } else { &files.times };
        Some(format!("/proc/{}/fd/{}\0", std::process::id(), file.as_raw_fd()))
    }
}

impl Files {
    fn new(cpu_count: usize) -> io::Result<Files> {
        let file = |text: &str| -> io::Result<File> {
            let mut file = File::from(memfd_create("cpus", MFdFlags::MFD_CLOEXEC)?);
            file.write_all(text.as_bytes())?;
            Ok(file)
        };
        Ok(Files { list: file(&list(cpu_count))?, times: file(&times(cpu_count))? })
    }
}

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
