//! The status line at the bottom of a terminal. Every command has one: a bar if the total is known,
//! text if it is not, and the command's name once it has been silent for [`SILENCE`]. Without a
//! terminal there is no status line.

use std::fmt;
use std::io::{self, IsTerminal};
use std::os::fd::AsFd;
use std::os::unix::fs::FileTypeExt;
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::sync::{Mutex, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use glomers_platform::clock::Stopwatch;
use indicatif::{HumanDuration, ProgressBar, ProgressDrawTarget, ProgressState, ProgressStyle};

/// How long a command may work without showing a status line.
const SILENCE: Duration = Duration::from_secs(1);

/// How often the line is animated while nothing is reported.
const TICK: Duration = Duration::from_millis(250);

/// The line that is on the screen.
static SHOWN: Mutex<Option<ProgressBar>> = Mutex::new(None);

/// Prints above the status line. All terminal output must go through this, or a copy of the line
/// stays behind.
pub(crate) fn above<R>(print: impl FnOnce() -> R) -> R {
    let shown = SHOWN.lock().unwrap_or_else(PoisonError::into_inner).clone();
    match shown {
        Some(bar) => bar.suspend(print),
        None => print(),
    }
}

/// A line that is not on the screen yet.
fn line(name: String, length: Option<u64>, counts: &str) -> ProgressBar {
    let drawn = if length.is_some() { "{bar:12}" } else { "{elapsed}" };
    let template = format!("{{spinner}} {{prefix}} {drawn} {counts}{{wide_msg}}");
    let style = ProgressStyle::with_template(&template).expect("the templates are fixed");
    let bar = ProgressBar::with_draw_target(length, ProgressDrawTarget::stderr());
    bar.with_style(style.progress_chars("━╸─").with_key("pace", pace)).with_prefix(name)
}

/// Writes the rate and the remaining time, once they are known.
fn pace(state: &ProgressState, text: &mut dyn fmt::Write) {
    if state.pos() > 0 {
        let _ = write!(text, ", {:.1}/s, {:#} left", state.per_sec(), HumanDuration(state.eta()));
    }
}

/// Replaces the line that is on the screen.
fn replace_shown(bar: Option<ProgressBar>) {
    let former = std::mem::replace(&mut *SHOWN.lock().unwrap_or_else(PoisonError::into_inner), bar);
    if let Some(former) = former {
        former.finish_and_clear();
    }
}

/// A status line, removed from the screen when it is dropped. Only one is shown at a time.
pub(crate) struct Bar(Option<ProgressBar>);

impl Bar {
    /// A bar of this length, or the elapsed time if `length` is `None`. `counts` is shown before
    /// the message. It is an indicatif template, with the extra key `{pace}`.
    pub(crate) fn new(name: impl Into<String>, length: Option<u64>, counts: &str) -> Self {
        if !io::stderr().is_terminal() {
            return Self::hidden();
        }
        let bar = line(name.into(), length, counts);
        replace_shown(Some(bar.clone()));
        bar.enable_steady_tick(TICK);
        Self(Some(bar))
    }

    /// A bar that shows nothing.
    pub(crate) fn hidden() -> Self {
        Self(None)
    }

    pub(crate) fn is_shown(&self) -> bool {
        self.0.is_some()
    }

    pub(crate) fn show(&self, position: u64, message: impl Into<String>) {
        if let Some(bar) = &self.0 {
            bar.set_position(position);
            bar.set_message(message.into());
        }
    }

    /// Whether another bar has replaced this one.
    fn is_replaced(&self) -> bool {
        self.0.as_ref().is_some_and(ProgressBar::is_finished)
    }
}

impl Drop for Bar {
    fn drop(&mut self) {
        if self.0.is_some() && !self.is_replaced() {
            replace_shown(None);
        }
    }
}

/// Shows a command's name and elapsed time whenever the command has shown nothing else for
/// [`SILENCE`]. Stops when it is dropped.
pub(crate) struct SignOfLife {
    /// Dropped to end the thread.
    stop: Option<Sender<()>>,
    thread: Option<JoinHandle<()>>,
}

impl SignOfLife {
    /// For a non-interactive command. Shows nothing if stdout is piped, since the other program may
    /// be using the terminal.
    pub(crate) fn of(command: &str) -> Self {
        if !io::stderr().is_terminal() || is_piped(&io::stdout()) {
            return Self { stop: None, thread: None };
        }
        let (stop, is_over) = mpsc::channel();
        let (name, stopwatch) = (format!("{command}: running for"), Stopwatch::start());
        // If the thread can't be started, only the sign of life is lost.
        let thread = thread::Builder::new().name("sign of life".to_owned()).spawn(move || {
            let mut own: Option<Bar> = None;
            while is_over.recv_timeout(SILENCE) == Err(RecvTimeoutError::Timeout) {
                own = own.filter(|bar| !bar.is_replaced());
                let mut shown = SHOWN.lock().unwrap_or_else(PoisonError::into_inner);
                if shown.is_none() {
                    let bar = line(name.clone(), None, "").with_elapsed(stopwatch.elapsed());
                    *shown = Some(bar.clone());
                    bar.enable_steady_tick(TICK);
                    own = Some(Bar(Some(bar)));
                }
            }
        });
        Self { stop: Some(stop), thread: thread.ok() }
    }
}

impl Drop for SignOfLife {
    fn drop(&mut self) {
        drop(self.stop.take());
        if let Some(thread) = self.thread.take() {
            let _ = thread.join();
        }
    }
}

fn is_piped(stream: &impl AsFd) -> bool {
    let file = stream.as_fd().try_clone_to_owned().map(std::fs::File::from);
    file.and_then(|file| file.metadata()).is_ok_and(|metadata| metadata.file_type().is_fifo())
}
