//! Logging to stderr, since stdout is reserved for the protocol.

use std::{env, io};

use tracing::Dispatch;
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;

/// Sends `tracing` output to stderr. [`run`](crate::run) calls this first.
///
/// The filter is read from `GLOMERS_LOG` or else `RUST_LOG`, and defaults to `info`. It is a level,
/// or comma-separated `target=level` pairs. At `debug`, every received and sent line is logged.
/// Does nothing if the program already has a subscriber. A closed stderr is not an error.
pub fn init_logging() {
    let (filter, mistake) = filter();
    // With `log_internal_errors`, the layer would report failed writes with `eprintln!`, which
    // panics if stderr is closed.
    let lines = tracing_subscriber::fmt::layer().with_writer(io::stderr).log_internal_errors(false);
    let is_ours = tracing_subscriber::registry().with(lines).with(filter).try_init().is_ok();
    if let Some(mistake) = mistake
        && is_ours
    {
        tracing::warn!("{mistake}");
    }
}

/// A logger with the same filter that writes to `writer`, without timestamps. For nodes that share
/// a process.
pub fn log_to<W: io::Write + 'static>(writer: fn() -> W) -> Dispatch {
    let lines = tracing_subscriber::fmt::layer()
        .with_writer(writer)
        .log_internal_errors(false)
        .without_time();
    Dispatch::new(tracing_subscriber::registry().with(lines).with(filter().0))
}

/// The log filter from the environment, and a warning if it can't be parsed.
fn filter() -> (Targets, Option<String>) {
    let directives = env::var("GLOMERS_LOG").or_else(|_| env::var("RUST_LOG")).unwrap_or_default();
    if directives.trim().is_empty() {
        return (info(), None);
    }
    match directives.parse::<Targets>() {
        Ok(filter) => (filter, None),
        Err(error) => {
            let mistake =
                format!("invalid log filter {directives:?}, using `info` instead: {error}");
            (info(), Some(mistake))
        }
    }
}

fn info() -> Targets {
    Targets::new().with_default(LevelFilter::INFO)
}
