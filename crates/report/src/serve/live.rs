//! Server-sent events that notify the page of a running test when there is more to read, and when
//! the run has ended.

use std::convert::Infallible;
use std::path::PathBuf;
use std::time::Duration;

use axum::extract::{Path, State};
use axum::response::sse::{Event, Sse};
use futures::{Stream, stream};
use glomers_store::run_directory::{files, is_under_way, reading};

use super::{Failure, StoreState};

/// How often the journal is polled.
const INTERVAL: Duration = Duration::from_secs(1);

/// `grown` with the journal's length in bytes whenever it has become longer, then `ended`.
pub(super) async fn events(
    State(store): StoreState,
    Path(path): Path<String>,
) -> Result<Sse<impl Stream<Item = Result<Event, Infallible>>>, Failure> {
    let directory = store.run(&path)?.directory;
    Ok(Sse::new(stream::unfold(Some((directory, 0)), next)))
}

/// The next event, and the state for the one after it.
async fn next(
    state: Option<(PathBuf, u64)>,
) -> Option<(Result<Event, Infallible>, Option<(PathBuf, u64)>)> {
    let (directory, known) = state?;
    loop {
        if !is_under_way(&directory) {
            // A browser ignores an event without data.
            return Some((Ok(Event::default().event("ended").data("ended")), None));
        }
        let length =
            reading::open_regular(&directory.join(files::JOURNAL)).and_then(|file| file.metadata());
        let length = length.map_or(0, |metadata| metadata.len());
        if length > known {
            let event = Event::default().event("grown").data(length.to_string());
            return Some((Ok(event), Some((directory, length))));
        }
        tokio::time::sleep(INTERVAL).await;
    }
}
