//! The calls before which a thread can stall: those that change a file or send data.
//!
//! A call is identified by its name and its file. Its address would be the same for all of an
//! interpreter's writes, and another one after each build.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use nix::libc;

use crate::linux::kernel::call::Call;
use crate::linux::kernel::{arch, procfs};
use crate::linux::state::tree::Tree;
use crate::stalls::{DESCRIPTOR_CALLS, OTHER_CALLS, Point};

/// The numbers of these calls, and whether each has a descriptor.
static CALLS: LazyLock<BTreeMap<i64, bool>> = LazyLock::new(|| {
    let numbers = |names: &'static str| names.split(' ').filter_map(arch::call_number);
    let with_descriptor = numbers(DESCRIPTOR_CALLS).map(|number| (number, true));
    with_descriptor.chain(numbers(OTHER_CALLS).map(|number| (number, false))).collect()
});

/// The prefixes of the files that store nothing. A JVM writes to one at every start.
const PSEUDO_FILES: [&str; 3] = ["/proc/", "/sys/", "/dev/null"];

/// The point of a call, and whether the call is on a pseudo-file.
pub(super) fn point_of(call: &Call) -> Option<(Point, bool)> {
    const CHANGES: i32 = libc::O_CREAT | libc::O_TRUNC;
    let point = |file: &str| Some((Point::call(call.name(), file), false));
    match (*CALLS.get(&call.number())?, call.name(), call.int(0)) {
        (_, "open", _) if !call.has_flag(1, CHANGES) => None,
        (_, "openat", _) if !call.has_flag(2, CHANGES) => None,
        (false, ..) => point(""),
        (true, _, libc::STDOUT_FILENO) => point("stdout"),
        (true, _, libc::STDERR_FILENO) => point("stderr"),
        (true, _, descriptor) => {
            let path = procfs::file_path(call.tid(), descriptor).ok()?;
            match String::from_utf8_lossy(&path).rsplit_once('/') {
                Some((_, name)) => Some((
                    Point::call(call.name(), if name.is_empty() { "*" } else { name }),
                    PSEUDO_FILES.iter().any(|prefix| path.starts_with(prefix.as_bytes())),
                )),
                // Pipes and eventfds only wake other threads.
                None => point("socket").filter(|_| path.starts_with(b"socket:")),
            }
        }
    }
}

/// Whether such a call only writes to the log. The standard output of servers is a part of that.
pub(super) fn is_log(tree: &Tree, call: &Call) -> bool {
    let descriptor = Some(call.int(0)).filter(|_| CALLS.get(&call.number()) == Some(&true));
    descriptor == Some(libc::STDERR_FILENO)
        || descriptor == Some(libc::STDOUT_FILENO) && tree.program.is_launcher
}
