//! Terminal settings that a run changes, and restores however it ends: reading single key presses,
//! and the terminal's own progress indicator.

use std::io::{self, IsTerminal, PipeReader, PipeWriter, Write};
pub use std::os::fd::AsFd as Stream;
use std::os::fd::BorrowedFd;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};
use std::thread::{self, JoinHandle};

use anstyle_progress::TermProgress;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sys::signal::{SigSet, Signal};
use nix::sys::termios::{LocalFlags, SetArg, Termios, tcgetattr, tcsetattr};
use nix::unistd::{getpgrp, read, tcgetpgrp};

/// The terminal's settings from before keys were read.
static SAVED: Mutex<Option<Termios>> = Mutex::new(None);
/// Whether the terminal shows its progress indicator.
static SHOWS_PROGRESS: AtomicBool = AtomicBool::new(false);

/// The width of the terminal behind this stream, in characters. `None` if it is not a terminal.
pub fn columns(stream: &impl Stream) -> Option<usize> {
    terminal_size::terminal_size_of(stream)
        .map(|(terminal_size::Width(columns), _)| usize::from(columns))
}

/// Sets the terminal's own progress indicator, such as in its tab (OSC 9;4).
pub fn show_progress(percent: u8) {
    if anstyle_progress::supports_term_progress(io::stderr().is_terminal()) {
        SHOWS_PROGRESS.store(true, Ordering::Relaxed);
        let _ = write!(io::stderr(), "{}", TermProgress::start().percent(percent.min(100)));
    }
}

/// Restores the terminal.
pub fn restore() {
    if SHOWS_PROGRESS.swap(false, Ordering::Relaxed) {
        let _ = write!(io::stderr(), "{}", TermProgress::remove());
    }
    let saved = SAVED.lock().unwrap_or_else(PoisonError::into_inner).take();
    if let Some(saved) = saved
        && is_foreground(io::stdin().as_fd())
    {
        let _ = tcsetattr(io::stdin(), SetArg::TCSANOW, &saved);
    }
}

/// Whether this process is in the terminal's foreground. A background process is stopped when it
/// reads or changes the terminal.
fn is_foreground(terminal: BorrowedFd<'_>) -> bool {
    tcgetpgrp(terminal).is_ok_and(|group| group == getpgrp())
}

/// Reads keys until it is dropped, and calls back for each `t`.
pub struct Keys {
    /// Closed to end the thread.
    stop: Option<PipeWriter>,
    thread: Option<JoinHandle<()>>,
}

impl Keys {
    /// Begins to read, if stdin and stderr are a terminal in whose foreground this process runs.
    pub fn read(on_t: fn()) -> Option<Self> {
        let stdin = io::stdin();
        if !stdin.is_terminal() || !io::stderr().is_terminal() || !is_foreground(stdin.as_fd()) {
            return None;
        }
        let saved = tcgetattr(&stdin).ok()?;
        let mut by_key = saved.clone();
        // Ctrl-C and Ctrl-Z still send signals.
        by_key.local_flags.remove(LocalFlags::ICANON | LocalFlags::ECHO);
        let (is_over, stop) = io::pipe().ok()?;
        *SAVED.lock().unwrap_or_else(PoisonError::into_inner) = Some(saved);
        tcsetattr(&stdin, SetArg::TCSANOW, &by_key).ok()?;
        let thread = thread::Builder::new()
            .name("keys".to_owned())
            .spawn(move || follow(&is_over, on_t))
            .ok()?;
        Some(Self { stop: Some(stop), thread: Some(thread) })
    }
}

impl Drop for Keys {
    fn drop(&mut self) {
        drop(self.stop.take());
        if let Some(thread) = self.thread.take() {
            let _ = thread.join();
        }
        restore();
    }
}

fn follow(is_over: &PipeReader, on_t: fn()) {
    // With SIGTTIN blocked, a read in the background fails instead of stopping the whole run.
    let mut from_background = SigSet::empty();
    from_background.add(Signal::SIGTTIN);
    if from_background.thread_block().is_err() {
        return;
    }
    let terminal = io::stdin();
    let mut is_readable = true;
    loop {
        let mut descriptors = vec![PollFd::new(is_over.as_fd(), PollFlags::POLLIN)];
        if is_readable {
            descriptors.push(PollFd::new(terminal.as_fd(), PollFlags::POLLIN));
        }
        let timeout = if is_readable { PollTimeout::NONE } else { PollTimeout::from(500_u16) };
        let _ = poll(&mut descriptors, timeout);
        if descriptors[0].any().unwrap_or(true) {
            return;
        }
        let is_pressed = descriptors.get(1).and_then(PollFd::any).unwrap_or(false);
        drop(descriptors);
        if !is_pressed {
            is_readable = true;
            continue;
        }
        let mut keys = [0; 64];
        match read(&terminal, &mut keys) {
            Ok(0) => return,
            Ok(count) if keys[..count].iter().any(|key| key.eq_ignore_ascii_case(&b't')) => on_t(),
            Ok(_) => {}
            Err(_) => is_readable = false,
        }
    }
}
