//! Sends the scripts of the run page.

use axum::extract::Path;
use axum::http::header;
use axum::response::IntoResponse;

use super::{Failure, Reply};
use crate::page::scripts::MODULES;

/// One of the modules.
pub(super) async fn module(Path(name): Path<String>) -> Reply {
    let (_, text) = MODULES.iter().find(|(module, _)| *module == name).ok_or(Failure::Missing)?;
    Ok(([(header::CONTENT_TYPE, "text/javascript; charset=utf-8")], *text).into_response())
}
