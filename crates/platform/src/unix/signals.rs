//! Signal handling. The first Ctrl-C or SIGTERM requests an orderly shutdown, and the second ends
//! the process at once. SIGUSR1 requests the status.
//!
//! A signal that was ignored when the program started stays ignored, here and in the nodes:
//! `nohup glomers sweep …` outlives its terminal.

use std::mem::MaybeUninit;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use std::{io, ptr, thread};

use glomers_run::cancel::Cancel;
use glomers_world::World;
use nix::libc;
use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM, SIGUSR1};
use signal_hook::iterator::Signals;
use signal_hook::{SigId, flag, low_level};

use crate::clock::Stopwatch;
use crate::tty;

const SIGNALS: [i32; 3] = [SIGINT, SIGTERM, SIGHUP];

/// The signals that request the status. On systems with SIGINFO, Ctrl-T sends it.
const STATUS_SIGNALS: &[i32] = &[
    SIGUSR1,
    #[cfg(any(
        target_os = "macos",
        target_os = "freebsd",
        target_os = "netbsd",
        target_os = "openbsd"
    ))]
    signal_hook::consts::SIGINFO,
];

/// Signals closer together than this count as one: `timeout` and some CI servers send each signal
/// to the process and to its group.
const SAME_SIGNAL: Duration = Duration::from_millis(250);

static SIGNAL: OnceLock<Arc<AtomicUsize>> = OnceLock::new();
static STATUS: OnceLock<Arc<AtomicBool>> = OnceLock::new();

/// The signals to handle: those that were not ignored when the program started. An ignored signal
/// never gets a handler, so the answer does not change.
fn not_ignored(signals: &[i32]) -> Vec<i32> {
    signals.iter().copied().filter(|signal| !is_ignored(*signal)).collect()
}

#[expect(unsafe_code, reason = "nix can only read a signal's action by replacing it")]
fn is_ignored(signal: i32) -> bool {
    let mut action = MaybeUninit::<libc::sigaction>::zeroed();
    // SAFETY: with a null action, `sigaction` changes nothing and only writes to `action`, for
    // which all zeros are a valid value.
    unsafe {
        libc::sigaction(signal, ptr::null(), action.as_mut_ptr()) == 0
            && action.assume_init().sa_sigaction == libc::SIG_IGN
    }
}

/// Whether Ctrl-C should end the program.
pub fn is_interrupt_heeded() -> bool {
    !is_ignored(SIGINT)
}

/// Starts to watch for signals, once per process. Returns an atomic that is 0 until the first
/// signal, and then holds its number. It is never reset, so a signal between two runs ends the next
/// run before it begins.
///
/// On a second signal the process exits at once with 128 plus the signal's number; the nodes die
/// with it.
pub fn watch() -> &'static AtomicUsize {
    SIGNAL.get_or_init(|| {
        let number = Arc::new(AtomicUsize::new(0));
        for signal in not_ignored(&SIGNALS) {
            flag::register_usize(signal, Arc::clone(&number), signal as usize)
                .expect("these three signals can be caught");
        }
        let status = STATUS.get_or_init(Arc::default);
        for signal in not_ignored(STATUS_SIGNALS) {
            flag::register(signal, Arc::clone(status)).expect("this signal can be caught");
        }
        // If the system is out of files or threads, the second signal is missed, and checkers are
        // not interrupted.
        if let Ok(signals) = Signals::new(not_ignored(&SIGNALS)) {
            let _ =
                thread::Builder::new().name("signals".to_owned()).spawn(move || handle(signals));
        }
        number
    })
}

/// Starts to watch for signals, and returns the token that the first one cancels.
pub fn cancel() -> &'static Cancel {
    static CANCEL: OnceLock<Cancel> = OnceLock::new();
    CANCEL.get_or_init(|| Cancel::on_signal(watch()))
}

/// Whether the status was requested since the last call.
pub fn is_status_wanted() -> bool {
    STATUS.get().is_some_and(|status| {
        status.load(Ordering::Relaxed) && status.swap(false, Ordering::Relaxed)
    })
}

/// Requests the status, as SIGUSR1 does.
pub fn ask_for_status() {
    // The signal also wakes an idle run. Before a run has started to watch, it would end the
    // process.
    if STATUS.get().is_some() {
        let _ = low_level::raise(SIGUSR1);
    }
}

/// Cancels all searches on the first signal, and exits the process on the second distinct one.
fn handle(mut signals: Signals) {
    let mut first = None;
    for signal in signals.forever() {
        cancel().cancel();
        if first.get_or_insert_with(Stopwatch::start).elapsed() >= SAME_SIGNAL {
            tty::restore();
            low_level::exit(128 + signal);
        }
    }
}

/// Makes signals wake the world, until this is dropped. Otherwise a signal just before a wait would
/// be noticed only after it.
pub struct Wake(Vec<SigId>);

impl Wake {
    /// Call [`watch`] first, so that the signal's number is known when the wait ends.
    pub fn on_signal(world: &mut World) -> io::Result<Self> {
        let handle = world.wake_handle()?;
        let mut wake = Self(Vec::new());
        for signal in [not_ignored(&SIGNALS), not_ignored(STATUS_SIGNALS)].concat() {
            wake.0.push(low_level::pipe::register(signal, handle.to_descriptor()?)?);
        }
        Ok(wake)
    }
}

impl Drop for Wake {
    fn drop(&mut self) {
        for id in self.0.drain(..) {
            low_level::unregister(id);
        }
    }
}
