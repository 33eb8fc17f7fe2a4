//! A new child has copies of all descriptors of this process, until it closes them.
//!
//! These include the supervisor's copies of other programs' files, and a file is closed only when
//! no copy is left. So while such a child exists, no program is resumed and no file is polled.
//! Otherwise a run would depend on what other threads start.

use std::process::{Child, Command};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;
use std::{fs, io, thread};

static FORKING: Mutex<()> = Mutex::new(());
/// Keeps the supervising threads from contending for the lock at every system call.
static IS_FORKING: AtomicBool = AtomicBool::new(false);
/// Until this is set, a child has no such copies.
static HAS_PROGRAMS: AtomicBool = AtomicBool::new(false);

/// Must precede the creation of a supervised program's files.
#[cfg(supervisor)]
pub(crate) fn begin_program() {
    HAS_PROGRAMS.store(true, Ordering::SeqCst);
}

/// Runs `fork`, which must return only when its child has closed the inherited descriptors.
pub(crate) fn forking<T>(fork: impl FnOnce() -> T) -> T {
    // It guards nothing that a panic could leave half done.
    let _guard = FORKING.lock().unwrap_or_else(PoisonError::into_inner);
    IS_FORKING.store(true, Ordering::SeqCst);
    let child = fork();
    IS_FORKING.store(false, Ordering::SeqCst);
    child
}

/// Waits until no new child has a copy of a descriptor that this thread has closed.
#[cfg(supervisor)]
pub(crate) fn await_forks() {
    if IS_FORKING.load(Ordering::SeqCst) {
        drop(FORKING.lock());
    }
}

/// Starts an ordinary process without affecting the programs that other threads supervise. The
/// process may fork once before its exec, as the guard of a node does.
///
/// # Errors
/// Those of [`Command::spawn`].
pub fn spawn(command: &mut Command) -> io::Result<Child> {
    forking(|| {
        // This returns in the middle of the exec, which releases the files only at its end.
        let child = command.spawn()?;
        if HAS_PROGRAMS.load(Ordering::SeqCst) {
            let pid = child.id().to_string();
            let children = fs::read_to_string(format!("/proc/{pid}/task/{pid}/children"));
            await_exec(&pid);
            children.unwrap_or_default().split_whitespace().for_each(await_exec);
        }
        Ok(child)
    })
}

fn await_exec(pid: &str) {
    while may_be_in_exec(pid) {
        #[expect(clippy::disallowed_methods, reason = "only a tracer gets an event")]
        thread::sleep(Duration::from_micros(50));
    }
}

/// Whether a process is running or waiting for a disk, and has used no time in user mode.
fn may_be_in_exec(pid: &str) -> bool {
    const USER_TIME: usize = 11;
    let stat = fs::read(format!("/proc/{pid}/stat")).unwrap_or_default();
    String::from_utf8_lossy(&stat).rsplit_once(") ").is_some_and(|(_name, fields)| {
        fields.starts_with(['R', 'D']) && fields.split(' ').nth(USER_TIME) == Some("0")
    })
}
