//! Deletes a run: the confirmation page, and the handler of its form.

use askama::Template;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, header};
use axum::response::{IntoResponse, Redirect};
use glomers_store::{DeleteError, RunPath, Store};

use super::{Failure, Reply, StoreState, blocking, html};
use crate::page::address::encoded;

#[derive(Template)]
#[template(path = "delete.html")]
struct Question {
    name: String,
    address: String,
}

fn find(store: &Store, path: &str) -> Result<RunPath, Failure> {
    // Only a listed run is deleted, and only by its own name, never through a link.
    store.runs().into_iter().find(|run| run.relative == path).ok_or(Failure::Missing)
}

/// Asks for confirmation.
pub(super) async fn ask(State(store): StoreState, Path(path): Path<String>) -> Reply {
    blocking(move || {
        let run = find(&store, &path)?;
        html(&Question { address: encoded(&run.relative), name: run.relative })
    })
    .await
}

/// Deletes a run that has ended, if one of our own pages asks for it.
pub(super) async fn run(
    State(store): StoreState,
    Path(path): Path<String>,
    headers: HeaderMap,
) -> Reply {
    if !is_same_origin(&headers) {
        return Err(Failure::Foreign);
    }
    blocking(move || {
        let run = find(&store, &path)?;
        store.delete(&run).map_err(|error| match error {
            DeleteError::UnderWay => Failure::UnderWay,
            DeleteError::Link => Failure::Outside,
            DeleteError::Io(error) => Failure::Undeleted(error),
        })?;
        Ok(Redirect::to("/").into_response())
    })
    .await
}

/// Whether a page of this server sent the request. Browsers send the origin of every form that they
/// post. Requests from another page on this machine, or without an origin, are refused.
fn is_same_origin(headers: &HeaderMap) -> bool {
    let text = |name| headers.get(name).and_then(|value| value.to_str().ok());
    let (Some(origin), Some(host)) = (text(header::ORIGIN), text(header::HOST)) else {
        return false;
    };
    let site = headers.get("sec-fetch-site").map(|site| site == "same-origin");
    origin.strip_prefix("http://").or_else(|| origin.strip_prefix("https://")) == Some(host)
        && site != Some(false)
}
