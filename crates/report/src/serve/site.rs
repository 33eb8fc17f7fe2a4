//! The playground: the workbench as a web page. An installed program has its files built in. A
//! program in a clone uses the output of `make playground`.

use std::borrow::Cow;
use std::path::{Path as FilePath, PathBuf};
use std::sync::Arc;
use std::{env, fs};

use axum::extract::{Path, State};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use axum::{Router, middleware};

use super::require_host;

/// The files that the program was built with, by name: none unless `GLOMERS_PLAYGROUND` named their
/// directory.
const OWN: &[(&str, &[u8])] = include!(concat!(env!("OUT_DIR"), "/playground.rs"));

/// The page that a browser asks for first.
const FIRST: &str = "index.html";
/// The page that identifies a directory as the playground's.
const MARK: &str = "cell.html";

/// Where the files are.
#[derive(Debug, Clone)]
pub(super) enum Site {
    /// In this program.
    Own,
    /// In this directory.
    Directory(PathBuf),
}

impl Site {
    /// The built-in files, or else those that `make playground` has put next to or above this
    /// program.
    pub(super) fn find() -> Option<Self> {
        if !OWN.is_empty() {
            return Some(Self::Own);
        }
        let program = env::current_exe().ok()?;
        let mut directories =
            program.ancestors().skip(1).map(|directory| directory.join("playground"));
        directories.find(|directory| directory.join(MARK).is_file()).map(Self::Directory)
    }

    fn read(&self, name: &str) -> Option<Cow<'static, [u8]>> {
        match self {
            Self::Own => {
                OWN.iter().find(|(own, _)| *own == name).map(|(_, bytes)| Cow::Borrowed(*bytes))
            }
            // All files are in one flat directory, so refuse anything but a plain name.
            Self::Directory(directory) => {
                let is_name = FilePath::new(name).file_name().is_some_and(|file| file == name);
                let read = is_name.then(|| fs::read(directory.join(name)));
                read?.ok().map(Cow::Owned)
            }
        }
    }
}

/// The router of the playground. Its pages declare their own content security policy.
pub(super) fn router(site: Site, allowed_hosts: Vec<String>) -> Router {
    let allowed_hosts: Arc<[String]> = allowed_hosts.into();
    Router::new()
        .route("/", get(|State(site): State<Arc<Site>>| async move { file(&site, FIRST) }))
        .route(
            "/{name}",
            get(|State(site): State<Arc<Site>>, Path(name): Path<String>| async move {
                file(&site, &name)
            }),
        )
        .layer(middleware::from_fn(move |request, next| {
            require_host(Arc::clone(&allowed_hosts), request, next)
        }))
        .with_state(Arc::new(site))
}

fn file(site: &Site, name: &str) -> Response {
    let Some(bytes) = site.read(name) else { return StatusCode::NOT_FOUND.into_response() };
    let headers = [
        (header::CONTENT_TYPE, content_type(name)),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        // Another version may be served at the same address.
        (header::CACHE_CONTROL, "no-cache"),
    ];
    (headers, bytes.into_owned()).into_response()
}

fn content_type(name: &str) -> &'static str {
    match name.rsplit_once('.').map(|(_, extension)| extension) {
        Some("html") => "text/html; charset=utf-8",
        Some("js") => "text/javascript; charset=utf-8",
        Some("css") => "text/css; charset=utf-8",
        Some("json") => "application/json",
        Some("svg") => "image/svg+xml",
        Some("txt") => "text/plain; charset=utf-8",
        Some("wasm") => "application/wasm",
        _ => "application/octet-stream",
    }
}

#[cfg(test)]
mod tests {
    use axum::body::{Body, to_bytes};
    use axum::http::Request;
    use tower::ServiceExt;

    use super::*;

    async fn ask(directory: &FilePath, host: &str, path: &str) -> (StatusCode, String, String) {
        let site = Site::Directory(directory.to_owned());
        let request =
            Request::get(path).header("host", host).body(Body::empty()).expect("a request");
        let answer = router(site, Vec::new()).oneshot(request).await.expect("an answer");
        let kind = answer
            .headers()
            .get(header::CONTENT_TYPE)
            .map(|kind| kind.to_str().expect("text").to_owned());
        let status = answer.status();
        let body = to_bytes(answer.into_body(), usize::MAX).await.expect("a body");
        (status, kind.unwrap_or_default(), String::from_utf8_lossy(&body).into_owned())
    }

    #[tokio::test]
    async fn the_files_of_the_site_are_sent_and_no_others() {
        let scratch = tempfile::tempdir().expect("a scratch directory");
        let site = scratch.path().join("playground");
        fs::create_dir(&site).expect("writable");
        for (path, text) in [
            (site.join(FIRST), "the page"),
            (site.join("page-1.js"), "1"),
            (scratch.path().join("secret"), "no"),
        ] {
            fs::write(path, text).expect("writable");
        }
        let (status, kind, text) = ask(&site, "localhost:8080", "/").await;
        assert_eq!(
            (status, &*kind, &*text),
            (StatusCode::OK, "text/html; charset=utf-8", "the page")
        );
        let (status, kind, _) = ask(&site, "127.0.0.1", "/page-1.js").await;
        assert_eq!((status, &*kind), (StatusCode::OK, "text/javascript; charset=utf-8"));
        for path in ["/../secret", "/..%2Fsecret", "/..", "/%2Fetc%2Fpasswd", "/missing"] {
            assert_eq!(ask(&site, "localhost", path).await.0, StatusCode::NOT_FOUND, "{path}");
        }
        assert_eq!(ask(&site, "example.com", "/").await.0, StatusCode::MISDIRECTED_REQUEST);
    }
}
