//! A check with a progress bar on a terminal. Ctrl-C interrupts it.

use std::path::Path;
use std::sync::atomic::Ordering;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::Duration;

use glomers_check::formats::LayoutOptions;
use glomers_check::formats::otlp::Mapping;
use glomers_platform::signals;
use glomers_protocol::text;
use glomers_report::check;
use glomers_report::check::{Answer, Question, Watch};

use crate::cli::error::CliError;
use crate::cli::terminal::bar::Bar;

/// How often the bar is drawn and signals are checked.
const INTERVAL: Duration = Duration::from_millis(100);

/// How long an interrupted check may take to return its verdict.
const GRACE_PERIOD: Duration = Duration::from_secs(1);

/// How long a verdict waits for the search for a weaker model that accepts the history.
const WEAKER_MODEL_TIMEOUT: Duration = Duration::from_secs(3);

/// The stack size of the checking thread in bytes, the same as a main thread's.
const STACK: usize = 8 << 20;

/// How much of the file's name is shown beside the bar, in characters.
const NAME_CHARS: usize = 24;

/// The number of steps of the bar.
const BAR_STEPS: u64 = 1_000;

/// How a watched check ended.
pub(crate) struct Ended {
    pub(crate) answer: Answer,
    /// The number of the signal that ended it.
    pub(crate) signal: Option<u8>,
}

/// Checks a history on a second thread, while this one shows the progress. A signal or the time
/// limit ends the check. If `trace` is given, the file is read as a
/// trace with that mapping.
pub(crate) fn check(
    path: &Path,
    trace: Option<&Mapping>,
    layout: &LayoutOptions,
    question: &Question,
    time_limit: Option<Duration>,
) -> Result<Ended, CliError> {
    let signal = signals::watch();
    let watch = Watch::default();
    let (sender, receiver) = mpsc::sync_channel(1);
    let worker = {
        let (path, question, watch) = (path.to_owned(), question.clone(), watch.clone());
        let (trace, layout) = (trace.cloned(), layout.clone());
        let work = move || {
            // Sending fails if the caller has stopped waiting, and then the answer is not needed.
            let send = |answer| drop(sender.send(answer));
            match check::check_at(&path, trace.as_ref(), &layout, &question, &watch) {
                Ok(checked) => {
                    send(Ok(checked.answer.clone()));
                    if let Some(answer) = checked.with_weaker_model(&question, &watch) {
                        send(Ok(answer));
                    }
                }
                Err(error) => send(Err(error)),
            }
        };
        thread::Builder::new().stack_size(STACK).spawn(work).map_err(CliError::Thread)?
    };
    // Created only if the check takes long enough for the bar to be seen.
    let mut bar: Option<Bar> = None;
    let (mut elapsed, mut interrupted_at) = (Duration::ZERO, None);
    loop {
        let left =
            time_limit.map(|limit| limit.saturating_sub(elapsed)).filter(|left| !left.is_zero());
        let step = left.unwrap_or(INTERVAL).min(INTERVAL);
        let received = receiver.recv_timeout(step);
        let number = u8::try_from(signal.load(Ordering::Relaxed)).ok().filter(|&number| number > 0);
        match received {
            Ok(first) => {
                let left = time_limit.unwrap_or(Duration::MAX).saturating_sub(elapsed);
                let answer = receiver.recv_timeout(left.min(WEAKER_MODEL_TIMEOUT)).unwrap_or(first);
                watch.interrupt().raise();
                return Ok(Ended { answer: answer?, signal: number });
            }
            Err(RecvTimeoutError::Disconnected) => match worker.join() {
                Err(panic) => std::panic::resume_unwind(panic),
                Ok(()) => unreachable!("a worker that returns has sent its answer"),
            },
            Err(RecvTimeoutError::Timeout) => {}
        }
        elapsed += step;
        let share = watch.share_read().unwrap_or(0.0);
        let bar = bar.get_or_insert_with(|| Bar::new(short_name(path), Some(BAR_STEPS), ""));
        bar.show((share * BAR_STEPS as f64) as u64, message(share, watch.operations()));
        if number.is_some() || time_limit.is_some_and(|limit| elapsed >= limit) {
            watch.interrupt().raise();
            // The worker may be in code that does not poll the interrupt. It is abandoned, and ends
            // with the program.
            if elapsed >= *interrupted_at.get_or_insert(elapsed) + GRACE_PERIOD {
                let reason = format!(
                    "The check was interrupted after {} entries were read.",
                    watch.operations()
                );
                return Ok(Ended { answer: check::undecided(path, &reason, None), signal: number });
            }
        }
    }
}

fn short_name(path: &Path) -> String {
    let name = path.file_name().unwrap_or(path.as_os_str()).to_string_lossy();
    text::excerpt(name.as_bytes(), NAME_CHARS)
}

fn message(share: f64, entries: u64) -> String {
    let entries = text::count(entries, "entry");
    let checking = if share >= 1.0 { ", checking" } else { "" };
    format!("{entries} read{checking} (Ctrl-C to stop)")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_bar_shows_whether_the_check_is_still_reading() {
        assert_eq!(message(0.1, 1), "1 entry read (Ctrl-C to stop)");
        assert_eq!(message(0.4, 12), "12 entries read (Ctrl-C to stop)");
        assert_eq!(message(1.0, 30), "30 entries read, checking (Ctrl-C to stop)");
    }
}
