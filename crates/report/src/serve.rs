//! `glomers serve`: the runs of a store, as pages.
//!
//! Every request reads the run directories again, so a running or interrupted run is shown with
//! what it has recorded. Only the index uses cached data, for runs that have ended. Node output is
//! untrusted: pages escape it and load only their own style and scripts, and files are never sent
//! with a type that a browser would run.
//!
//! In reading order:
//!
//! - `index` lists the runs; `pages` shows directories and text files; `download` sends raw files
//!   and archives.
//! - `compare` shows two runs side by side, and `delete` removes one.
//! - `run` sends the page of a run, `script` its scripts, and `data` the journal as columns for
//!   those scripts. The page itself is in `page`.
//! - `site` is the playground, which has a server of its own.
//! - `live` notifies the page of a running test when there is more data.

mod compare;
mod data;
mod delete;
mod download;
mod file_type;
mod index;
mod live;
mod pages;
mod run;
mod script;
mod site;

use std::net::{IpAddr, SocketAddr};
use std::path::Path;
use std::sync::Arc;

use askama::Template;
use axum::Router;
use axum::extract::{Request, State};
use axum::http::uri::Authority;
use axum::http::{HeaderValue, StatusCode, header};
use axum::middleware::{self, Next};
use axum::response::{Html, IntoResponse, Response};
use axum::routing::get;
use glomers_platform::signals;
use glomers_store::{Refusal, Store};
use tokio::net::TcpListener;

/// Why no pages are served.
#[derive(Debug, thiserror::Error)]
pub enum ServeError {
    /// There is no such store.
    #[error("can't open the store {path}: {source}. Use --store to specify the directory of runs.")]
    Store {
        /// The directory.
        path: std::path::PathBuf,
        /// The I/O error.
        source: std::io::Error,
    },
    /// The address is in use, or does not belong to this machine.
    #[error(
        "can't listen on {address}: {source}. If another server uses the port, choose one with \
         --port."
    )]
    Listen {
        /// The address.
        address: SocketAddr,
        /// The I/O error.
        source: std::io::Error,
    },
    /// The program was built without the playground.
    #[error(
        "this build of Glomers does not include the playground. To build it, run `make playground` \
         in a clone of the repository."
    )]
    NoPlayground,
    /// The server could not start or continue.
    #[error("the server stopped: {0}")]
    Server(#[source] std::io::Error),
}

/// Serves the runs of a store until the process is interrupted. `ready` gets the address once the
/// server answers; with port 0 the system chooses the port. If `store` is a run, this serves the
/// store around it, or else only that run.
///
/// Requests must name this server by an address, by `localhost`, or by one of `allowed_hosts`.
/// Otherwise a web page could reach the store by pointing its own host name at this machine (DNS
/// rebinding).
///
/// # Errors
///
/// When the store cannot be read, or the address cannot be listened on.
pub fn serve(
    store: &Path,
    address: SocketAddr,
    allowed_hosts: Vec<String>,
    ready: impl FnOnce(SocketAddr),
) -> Result<(), ServeError> {
    let store = Store::open_around(store)
        .map_err(|source| ServeError::Store { path: store.to_owned(), source })?;
    listen(router(store, allowed_hosts), address, ready)
}

/// Serves the playground, the workbench as a web page, until the process is interrupted. The
/// parameters are those of [`serve`].
///
/// # Errors
///
/// If this program has no playground, or the address cannot be listened on.
pub fn playground(
    address: SocketAddr,
    allowed_hosts: Vec<String>,
    ready: impl FnOnce(SocketAddr),
) -> Result<(), ServeError> {
    let site = site::Site::find().ok_or(ServeError::NoPlayground)?;
    listen(site::router(site, allowed_hosts), address, ready)
}

/// Whether [`playground`] has files to serve.
pub fn has_playground() -> bool {
    site::Site::find().is_some()
}

fn listen(
    router: Router,
    address: SocketAddr,
    ready: impl FnOnce(SocketAddr),
) -> Result<(), ServeError> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .map_err(ServeError::Server)?;
    runtime.block_on(async {
        let listener = TcpListener::bind(address)
            .await
            .map_err(|source| ServeError::Listen { address, source })?;
        ready(listener.local_addr().map_err(ServeError::Server)?);
        let interrupted = async {
            // If the signal can't be handled, its default action ends the process.
            if !signals::is_interrupt_heeded() || tokio::signal::ctrl_c().await.is_err() {
                std::future::pending::<()>().await;
            }
        };
        tokio::select! {
            biased;
            // Requests in progress are cut off: Ctrl-C must not wait for a download.
            () = interrupted => Ok(()),
            result = axum::serve(listener, router).into_future() => {
                result.map_err(ServeError::Server)
            }
        }
    })
}

/// The router of all pages.
pub fn router(store: Store, allowed_hosts: Vec<String>) -> Router {
    let allowed_hosts: Arc<[String]> = allowed_hosts.into();
    Router::new()
        .route("/", get(index::page))
        .route("/style.css", get(pages::style))
        .route("/icon.svg", get(pages::icon))
        .route("/runs/{*path}", get(run::page))
        .route("/sweeps/{*path}", get(run::sweep))
        .route("/files", get(pages::top_directory))
        .route("/files/", get(pages::top_directory))
        .route("/files/{*path}", get(download::file))
        .route("/text/{*path}", get(pages::text))
        .route("/zip/{*path}", get(download::archive))
        .route("/data/{*path}", get(data::columns))
        .route("/detail/{*path}", get(data::detail))
        .route("/history/{*path}", get(data::history))
        .route("/rows/{*path}", get(data::rows))
        .route("/report/{*path}", get(run::download))
        .route("/live/{*path}", get(live::events))
        .route("/compare", get(compare::page))
        .route("/delete/{*path}", get(delete::ask).post(delete::run))
        .route("/scripts/{name}", get(script::module))
        .fallback(|| async { Failure::Missing })
        .layer(middleware::from_fn(move |request, next| {
            require_host(Arc::clone(&allowed_hosts), request, next)
        }))
        .layer(middleware::from_fn(harden))
        .with_state(Arc::new(store))
}

/// The default content security policy: a page may load our own style and pictures, and no scripts.
/// The page of a run with a journal has [`SCRIPT_POLICY`] instead.
const PAGE_POLICY: &str = "default-src 'none'; style-src 'self'; img-src 'self'; form-action \
    'self'; base-uri 'none'; frame-ancestors 'none'";

/// The policy of a run's page: it may also load our own scripts, which fetch only from this server.
/// A run's files can't be loaded as scripts, since none is sent with a script's content type.
const SCRIPT_POLICY: &str = "default-src 'none'; script-src 'self'; connect-src 'self'; style-src \
    'self'; img-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'; \
    require-trusted-types-for 'script'";

/// Refuses requests with a foreign host name.
async fn require_host(allowed_hosts: Arc<[String]>, request: Request, next: Next) -> Response {
    let host = request.headers().get(header::HOST).and_then(|host| host.to_str().ok());
    let host = host.or_else(|| request.uri().authority().map(Authority::as_str));
    match host {
        Some(host) if is_own_name(host, &allowed_hosts) => next.run(request).await,
        _ => Failure::Host(host.unwrap_or_default().to_owned()).into_response(),
    }
}

/// Whether a Host header, with or without a port, is an address, `localhost`, or one of the names
/// that are allowed.
fn is_own_name(host: &str, allowed_hosts: &[String]) -> bool {
    let name = match host.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
        Some((address, _)) => address,
        None => host.rsplit_once(':').map_or(host, |(name, _)| name),
    };
    name.parse::<IpAddr>().is_ok()
        || name.eq_ignore_ascii_case("localhost")
        || allowed_hosts.iter().any(|allowed| name.eq_ignore_ascii_case(allowed))
}

/// Adds headers that keep browsers from running scripts, guessing types, or leaking addresses.
async fn harden(request: Request, next: Next) -> Response {
    let mut response = next.run(request).await;
    let headers = response.headers_mut();
    headers.entry(header::CONTENT_SECURITY_POLICY).or_insert(HeaderValue::from_static(PAGE_POLICY));
    headers.insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    headers.insert(header::REFERRER_POLICY, HeaderValue::from_static("no-referrer"));
    // The content of an address can change at any moment, so browsers must not cache it.
    headers.insert(header::CACHE_CONTROL, HeaderValue::from_static("no-cache"));
    response
}

/// The query of a download.
#[derive(Debug, Clone, Copy, Default, serde::Deserialize)]
#[serde(default)]
struct Sharing {
    /// Whether to include the content of the traffic, which may hold passwords.
    payloads: bool,
}

/// The state that every handler gets.
type StoreState = State<Arc<Store>>;

/// The result of a handler.
type Reply = Result<Response, Failure>;

/// Why a request fails.
#[derive(Debug, thiserror::Error)]
enum Failure {
    #[error("There is no such page or file.")]
    Missing,
    #[error("This path is outside the store, so it is not shown.")]
    Outside,
    #[error(
        "This server does not accept the host name {0:?}. Start it with --allow-host NAME to \
         allow a name."
    )]
    Host(String),
    #[error("Other archives are being packed. Try again in a moment.")]
    Busy,
    #[error("A run can only be deleted from this server's confirmation page.")]
    Foreign,
    #[error("The run is in progress. Stop it before you delete it.")]
    UnderWay,
    #[error("The run is not deleted: {0}.")]
    Undeleted(std::io::Error),
    #[error("The file {what}: {0}.",
        what = if is_refused(.0) { "is not shown" } else { "could not be read" })]
    Io(#[from] std::io::Error),
    #[error("The page could not be generated: {0}.")]
    Page(#[from] askama::Error),
}

/// Whether a file was refused because it is a link or not a regular file.
fn is_refused(error: &std::io::Error) -> bool {
    error.kind() == std::io::ErrorKind::InvalidInput
}

impl From<Refusal> for Failure {
    fn from(refusal: Refusal) -> Self {
        match refusal {
            Refusal::Missing => Self::Missing,
            Refusal::Outside => Self::Outside,
        }
    }
}

impl IntoResponse for Failure {
    fn into_response(self) -> Response {
        let status = match &self {
            Self::Missing => StatusCode::NOT_FOUND,
            Self::Outside | Self::Foreign => StatusCode::FORBIDDEN,
            Self::Host(_) => StatusCode::MISDIRECTED_REQUEST,
            Self::Busy => StatusCode::SERVICE_UNAVAILABLE,
            Self::UnderWay => StatusCode::CONFLICT,
            Self::Io(error) | Self::Undeleted(error) if is_refused(error) => StatusCode::FORBIDDEN,
            Self::Io(_) | Self::Undeleted(_) | Self::Page(_) => StatusCode::INTERNAL_SERVER_ERROR,
        };
        let sentence = self.to_string();
        match pages::message(&sentence) {
            Ok(page) => (status, Html(page)).into_response(),
            Err(_) => (status, sentence).into_response(),
        }
    }
}

fn html(page: &impl Template) -> Reply {
    Ok(Html(page.render()?).into_response())
}

/// Runs code that reads files on a thread where it does not block other requests.
async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, Failure> + Send + 'static,
) -> Result<T, Failure> {
    tokio::task::spawn_blocking(work).await.map_err(std::io::Error::other)?
}

#[cfg(test)]
mod tests;
