//! Sends the page of a run, for viewing or as a single file.

use askama::Template;
use axum::extract::{Path, Query, State};
use axum::http::header;
use axum::response::{Html, IntoResponse, Redirect};
use glomers_store::Store;
use glomers_store::related::Related;

use super::{Failure, PAGE_POLICY, Reply, SCRIPT_POLICY, Sharing, StoreState, blocking, html};
use crate::page::address::encoded;
use crate::page::one_file::ReportError;
use crate::page::{RunPage, one_file};
use crate::sweep_page::SweepPage;

/// One run. A link to a run, such as `latest`, redirects to it.
pub(super) async fn page(State(store): StoreState, Path(path): Path<String>) -> Reply {
    blocking(move || {
        let run = store.run(path.trim_end_matches('/'))?;
        if run.relative != path {
            let address = format!("/runs/{}", encoded(&run.relative));
            return Ok(Redirect::temporary(&address).into_response());
        }
        let mut page = RunPage::read(&run.relative, &run.directory);
        page.earlier = earlier(&store, &run.relative);
        let policy = if page.has_journal { SCRIPT_POLICY } else { PAGE_POLICY };
        Ok(([(header::CONTENT_SECURITY_POLICY, policy)], Html(page.render()?)).into_response())
    })
    .await
}

/// The sweep that stored a run.
pub(super) async fn sweep(State(store): StoreState, Path(path): Path<String>) -> Reply {
    blocking(move || {
        let run = store.run(&path)?;
        let sweep = Related::read(&run.directory).sweep.ok_or(Failure::Missing)?;
        let workload = run.relative.split('/').next().unwrap_or_default();
        let runs = format!("/runs/{}/", encoded(workload));
        html(&SweepPage { sweep: &sweep, around_run: [&runs, ""], inlined: None })
    })
    .await
}

/// The previous run of the same workload.
fn earlier(store: &Store, relative: &str) -> Option<String> {
    let (workload, _) = relative.split_once('/')?;
    let runs = store.runs().into_iter().map(|run| run.relative);
    let mut later = runs.skip_while(|other| other != relative).skip(1);
    later.find(|other| other.split('/').next() == Some(workload)).map(|other| encoded(&other))
}

/// The single-file page of a run, as a download.
pub(super) async fn download(
    State(store): StoreState,
    Path(path): Path<String>,
    Query(sharing): Query<Sharing>,
) -> Reply {
    let _permit = super::data::READING.acquire().await.expect("the semaphore is never closed");
    blocking(move || {
        let directory = store.run(&path)?.directory;
        let page =
            one_file::page_with(&directory, sharing.payloads).map_err(|error| match error {
                ReportError::Read(error) => Failure::Io(error),
                ReportError::Page(error) => Failure::Page(error),
            })?;
        let headers = [
            (header::CONTENT_TYPE, "text/html; charset=utf-8"),
            // Send it as an attachment, so that nothing a run recorded can run a script with this
            // server's origin.
            (header::CONTENT_DISPOSITION, "attachment; filename=\"report.html\""),
        ];
        Ok((headers, page).into_response())
    })
    .await
}
