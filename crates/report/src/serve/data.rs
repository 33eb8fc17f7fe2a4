//! What the run page's scripts read: the journal as columns, and single messages and operations on
//! request.
//!
//! - `/data/RUN`: the columns; `/rows/RUN`: the timeline.
//! - `/detail/RUN`: with `?message=N` a body, with `?operation=INDEX` the values of an operation,
//!   and with `?text=TEXT` or `?carried=VALUE` the messages that contain it. With `?value=JSON` or
//!   `?finding=N` it is a trail, as in the results; finding 0 is the headline of `run.json`.
//! - `/history/RUN`: one JSON array per line, of index, time, process, type, function, value and
//!   error. Values are strings of EDN; `?values=json-text` sends strings of JSON, and
//!   `?values=json` sends JSON. The header `x-journal-damage` says where a damaged journal ends.

use std::io;

use axum::extract::{Path, Query, State};
use axum::http::{HeaderName, header};
use axum::response::IntoResponse;
use glomers_diagnosis::trail::CarriedValue;
use glomers_store::run_directory::journal::{Damage, Journal, Passes};
use glomers_store::run_directory::manifest::RunFile;
use glomers_store::summary::RunSummary;
use serde::Deserialize;
use serde_json::json;
use tokio::sync::Semaphore;

use super::{Failure, Reply, StoreState, blocking};
use crate::escape::shortened;
use crate::page::columns::read_columns;
use crate::page::history::{Values, history_line};
use crate::page::rows::PageRows;
use crate::why;

/// Limits how many journals are read concurrently. Each keeps a core busy, and may take a few
/// hundred megabytes.
pub(super) static READING: Semaphore = Semaphore::const_new(2);
/// The maximum length of a body or a value in a response, in characters. The journal has the full
/// text.
const MAX_BODY: usize = 20_000;
/// The maximum number of history entries that are sent, and the approximate limit in bytes.
const MAX_ENTRIES: usize = 1_000_000;
const MAX_HISTORY: usize = 128 << 20;
/// The maximum number of messages that a search returns.
const MAX_FOUND: usize = 200_000;

/// The header that says where a journal is damaged.
const DAMAGE_HEADER: HeaderName = HeaderName::from_static("x-journal-damage");

/// The run's messages, operations and events; `page::columns` has the format.
pub(super) async fn columns(State(store): StoreState, Path(path): Path<String>) -> Reply {
    let _permit = READING.acquire().await.expect("the semaphore is never closed");
    blocking(move || {
        let bytes = read_columns(&Journal::open(&store.run(&path)?.directory)?).encode();
        Ok(([(header::CONTENT_TYPE, "application/octet-stream")], bytes).into_response())
    })
    .await
}

/// The run's timeline; `page::rows` has the format.
pub(super) async fn rows(State(store): StoreState, Path(path): Path<String>) -> Reply {
    let _permit = READING.acquire().await.expect("the semaphore is never closed");
    blocking(move || {
        let directory = store.run(&path)?.directory;
        let text = PageRows::of(&directory, &RunSummary::read(&directory)).encode_all()?;
        Ok(([(header::CONTENT_TYPE, "text/plain; charset=utf-8")], text).into_response())
    })
    .await
}

/// How the values of a history are sent.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct HistoryFormat {
    values: Values,
}

/// The history: a line for each entry, as JSON `[index, time in ns, process or null for the
/// nemesis, type, function, value, error]`. If the journal can't be read to its end, the header
/// `x-journal-damage` says why.
pub(super) async fn history(
    State(store): StoreState,
    Path(path): Path<String>,
    Query(format): Query<HistoryFormat>,
) -> Reply {
    let _permit = READING.acquire().await.expect("the semaphore is never closed");
    blocking(move || {
        let journal = Journal::open(&store.run(&path)?.directory)?;
        let (lines, damage) = journal.read(|journal| history_lines(journal, format.values));
        let damage =
            damage.map(|damage| [(DAMAGE_HEADER, damage.to_string().escape_default().to_string())]);
        Ok(([(header::CONTENT_TYPE, "text/plain; charset=utf-8")], damage, lines).into_response())
    })
    .await
}

fn history_lines(journal: &Passes<'_>, values: Values) -> String {
    let mut lines = String::new();
    for operation in journal.operations().take(MAX_ENTRIES) {
        if lines.len() > MAX_HISTORY {
            break;
        }
        lines.push_str(&history_line(&operation, values));
    }
    lines
}

/// What to look up in the journal. A request sets one of the fields.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Wanted {
    /// A message, by its number.
    message: Option<u64>,
    /// An operation, by the index of its first entry.
    operation: Option<u64>,
    /// Messages, by a text in their bodies.
    text: Option<String>,
    /// Messages that carry a value anywhere in their bodies, as JSON or as plain text.
    carried: Option<String>,
    /// The trail of a finding, by its number from 0.
    finding: Option<usize>,
    /// The trail of a value, given as JSON or as plain text.
    value: Option<String>,
}

/// The body of a message, the values of an operation, the numbers of the messages with a text, or a
/// trail.
pub(super) async fn detail(
    State(store): StoreState,
    Path(path): Path<String>,
    Query(wanted): Query<Wanted>,
) -> Reply {
    let _permit = READING.acquire().await.expect("the semaphore is never closed");
    blocking(move || {
        let directory = store.run(&path)?.directory;
        let journal = Journal::open(&directory)?;
        let found = match wanted {
            Wanted { finding: Some(number), .. } => {
                let run = RunFile::read(&directory)?;
                let finding = run.all_findings().nth(number).ok_or(Failure::Missing)?;
                why::finding(&directory, finding)?.map(|trail| json!(trail))
            }
            Wanted { value: Some(text), .. } => {
                Some(json!(why::value(&directory, &why::parse_value(&text))?))
            }
            Wanted { message: Some(number), .. } => {
                found_in(journal.read(|journal| message(journal, number)))?
            }
            Wanted { operation: Some(index), .. } => {
                found_in(journal.read(|journal| operation(journal, index)))?
            }
            Wanted { text: Some(text), .. } => Some(search(&journal, |body| body.contains(&text))),
            Wanted { carried: Some(text), .. } => {
                let carried = CarriedValue::new(&why::parse_value(&text));
                Some(search(&journal, |body| carried.is_in(body)))
            }
            Wanted { .. } => None,
        };
        let text = found.ok_or(Failure::Missing)?.to_string();
        Ok(([(header::CONTENT_TYPE, "application/json")], text).into_response())
    })
    .await
}

/// Returns what was found. Finding nothing in a damaged journal is an error, since the item may be
/// in the unreadable part.
fn found_in<T>((found, damage): (Option<T>, Option<Damage>)) -> io::Result<Option<T>> {
    match (found, damage) {
        (None, Some(damage)) => Err(io::Error::new(io::ErrorKind::InvalidData, damage)),
        (found, _) => Ok(found),
    }
}

fn message(journal: &Passes<'_>, number: u64) -> Option<serde_json::Value> {
    let message =
        glomers_trace::messages(journal.records()).find(|message| message.number == number)?;
    let claimed_src = message.claimed_src.as_ref().map(|name| shortened(name.as_str(), MAX_BODY));
    Some(json!({ "body": shortened(&message.body, MAX_BODY), "claimed_src": claimed_src }))
}

fn operation(journal: &Passes<'_>, index: u64) -> Option<serde_json::Value> {
    let mut operations = journal.operations();
    let invoked = operations.find(|operation| operation.index == index)?;
    let completed = operations.find(|operation| operation.process == invoked.process);
    let shown = |value: &glomers_check::Value| shortened(&value.to_json(), MAX_BODY);
    Some(json!({
        "value": shown(&invoked.value),
        "result": completed.as_ref().map(|operation| shown(&operation.value)),
        "error": completed.and_then(|operation| operation.error.as_ref().map(shown)),
    }))
}

fn search(journal: &Journal, passes: impl Fn(&str) -> bool) -> serde_json::Value {
    let (mut numbers, damage) = journal.read(|journal| {
        let found =
            glomers_trace::messages(journal.records()).filter(|message| passes(&message.body));
        found.map(|message| message.number).take(MAX_FOUND + 1).collect::<Vec<u64>>()
    });
    let has_more = numbers.len() > MAX_FOUND;
    numbers.truncate(MAX_FOUND);
    json!({
        "messages": numbers,
        "has_more": has_more,
        "trouble": damage.map(|damage| damage.to_string()),
    })
}
