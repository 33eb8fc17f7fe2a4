//! Untrusted input: what nodes wrote into a run, and requests from other sites.

use super::*;

#[tokio::test]
async fn node_output_is_escaped_on_every_page() {
    let root = store();
    for path in [
        "/runs/lin-kv/20261102T000000",
        "/text/echo/20261101T000000/node-logs/n0.log",
        "/text/lin-kv/20261102T000000/evil.html",
    ] {
        let answer = get(root.path(), path).await;
        let page = answer.text();
        assert_eq!(answer.status, StatusCode::OK);
        assert!(page.contains("&lt;script&gt;alert(1)"), "{path} does not show it");
        assert!(
            !page.contains("<script") && !page.contains(['\u{1b}', '\u{202e}']),
            "{path} lets it through"
        );
    }
}

#[tokio::test]
async fn no_answer_lets_a_script_run() {
    let root = store();
    for path in [
        "/",
        "/runs/echo/20261101T000000",
        "/files/echo/20261101T000000/timeline.html",
        "/files/",
        "/none",
    ] {
        let answer = get(root.path(), path).await;
        let policy = answer.header("content-security-policy");
        assert!(
            policy.starts_with("default-src 'none'") && !policy.contains("script-src"),
            "{path}: {policy}"
        );
        assert_eq!(answer.header("x-content-type-options"), "nosniff");
    }
}

#[tokio::test]
async fn files_are_sent_with_safe_content_types() {
    let root = store();
    for (path, expected) in [
        ("lin-kv/20261102T000000/evil.html", "text/plain; charset=utf-8"),
        ("echo/20261101T000000/timeline.html", "text/html; charset=utf-8"),
        ("echo/20261101T000000/latency-raw.svg", "image/svg+xml"),
        ("echo/20261101T000000/node-logs/n0.log", "text/plain; charset=utf-8"),
    ] {
        let answer = get(root.path(), &format!("/files/{path}")).await;
        assert_eq!(answer.header("content-type"), expected, "{path}");
        assert_eq!(answer.body, std::fs::read(root.path().join(path)).unwrap());
    }
}

#[tokio::test]
async fn no_path_leads_out_of_the_store() {
    let root = store();
    for page in ["files", "text", "zip", "runs"] {
        for path in [
            "echo/../../etc/passwd",
            "%2e%2e/%2e%2e/etc/passwd",
            "..%2f..%2fetc%2fpasswd",
            "%2fetc%2fpasswd",
            "echo/20261101T000000/etc/passwd",
            "echo/20261101T000000/etc",
        ] {
            let answer = get(root.path(), &format!("/{page}/{path}")).await;
            assert_eq!(answer.status, StatusCode::FORBIDDEN, "/{page}/{path}");
            assert!(!answer.text().contains("root:"));
        }
        assert_eq!(
            get(root.path(), &format!("/{page}/nothing")).await.status,
            StatusCode::NOT_FOUND
        );
    }
}

#[tokio::test]
async fn a_folder_that_is_not_a_run_is_on_no_page() {
    let root = store();
    for folder in ["Documents/notes", "echo/notes"] {
        std::fs::create_dir_all(root.path().join(folder)).unwrap();
        std::fs::write(root.path().join(folder).join("list.txt"), "private").unwrap();
        for page in ["files", "zip", "runs", "rows", "live", "report", "delete"] {
            let status = get(root.path(), &format!("/{page}/{folder}")).await.status;
            assert_eq!(status, StatusCode::NOT_FOUND, "/{page}/{folder}");
        }
        let status = get(root.path(), &format!("/text/{folder}/list.txt")).await.status;
        assert_eq!(status, StatusCode::NOT_FOUND);
    }
    for path in ["/", "/files", "/files/echo", "/zip/echo.zip"] {
        let answer = get(root.path(), path).await;
        let text = String::from_utf8_lossy(&answer.body);
        assert!(text.contains("echo") && !text.contains("notes"), "{path}");
        assert!(!text.contains("Documents"), "{path}");
    }
}

#[tokio::test]
async fn a_foreign_host_name_is_refused() {
    let root = store();
    let status = async |host: Option<&str>| {
        let mut request = Request::get("/");
        if let Some(host) = host {
            request = request.header("host", host);
        }
        let request = request.body(Body::empty()).unwrap();
        let router = router(Store::open(root.path()).unwrap(), vec!["build-box".to_owned()]);
        router.oneshot(request).await.unwrap().status()
    };
    for own in [
        "127.0.0.1",
        "127.0.0.1:8080",
        "localhost:1",
        "LOCALHOST",
        "[::1]:8080",
        "192.168.1.7",
        "build-box:80",
    ] {
        assert_eq!(status(Some(own)).await, StatusCode::OK, "{own}");
    }
    for foreign in [
        "evil.example",
        "evil.example:8080",
        "localhost.evil.example",
        "",
        "127.0.0.1.evil.example",
    ] {
        assert_eq!(status(Some(foreign)).await, StatusCode::MISDIRECTED_REQUEST, "{foreign}");
    }
    assert_eq!(status(None).await, StatusCode::MISDIRECTED_REQUEST);
}

#[tokio::test]
async fn pipes_and_symbolic_links_are_refused() {
    let root = store();
    let run = root.path().join("echo/20261105T000000");
    std::fs::create_dir_all(&run).unwrap();
    let pipe =
        |name: &str| nix::unistd::mkfifo(&run.join(name), nix::sys::stat::Mode::S_IRWXU).unwrap();
    pipe("run.json");
    pipe("jepsen.log");
    std::os::unix::fs::symlink("/etc/passwd", run.join("results.edn")).unwrap();
    std::os::unix::fs::symlink("/etc", run.join("node-logs")).unwrap();
    assert!(get(root.path(), "/").await.text().contains("20261105T000000"));
    let page = get(root.path(), "/runs/echo/20261105T000000").await.text();
    assert!(page.contains("link, which is not followed"), "{page}");
    assert!(!page.contains("passwd"), "{page}");
    for path in ["/files/echo/20261105T000000/run.json", "/text/echo/20261105T000000/run.json"] {
        let answer = get(root.path(), path).await;
        assert!(!answer.status.is_success(), "{path}: {}", answer.status);
    }
    assert!(get(root.path(), "/zip/echo/20261105T000000.zip").await.status.is_success());
}

#[tokio::test]
async fn a_run_is_deleted_only_by_our_own_page_and_only_when_it_has_ended() {
    let root = store();
    let run = "echo/20261101T000000";
    let directory = root.path().join(run);
    let page = get(root.path(), &format!("/delete/{run}")).await.text();
    assert!(page.contains("can&#39;t be undone") || page.contains("can't be undone"), "{page}");
    assert!(directory.exists(), "asking deletes nothing");
    let delete = async |path: &str, origin: Option<&str>, site: Option<&str>| {
        let mut request = Request::post(format!("/delete/{path}")).header("host", "127.0.0.1:8080");
        for (name, value) in [("origin", origin), ("sec-fetch-site", site)] {
            if let Some(value) = value {
                request = request.header(name, value);
            }
        }
        let request = request.body(Body::empty()).unwrap();
        router(Store::open(root.path()).unwrap(), Vec::new())
            .oneshot(request)
            .await
            .unwrap()
            .status()
    };
    let ours = Some("http://127.0.0.1:8080");
    for (origin, site) in [
        (None, None),
        (Some("null"), None),
        (Some("http://evil.example"), None),
        (Some("http://127.0.0.1:9090"), None),
        (ours, Some("cross-site")),
    ] {
        assert_eq!(delete(run, origin, site).await, StatusCode::FORBIDDEN, "{origin:?}");
    }
    std::os::unix::fs::symlink(run, root.path().join("latest")).unwrap();
    for other in ["latest", "echo", "echo/../echo/20261101T000000", "echo/missing"] {
        assert_eq!(delete(other, ours, None).await, StatusCode::NOT_FOUND, "{other}");
    }
    assert!(directory.exists());
    let log = std::fs::File::create(directory.join("jepsen.log")).unwrap();
    let lock = Flock::lock(log, FlockArg::LockExclusive).unwrap();
    assert_eq!(delete(run, ours, Some("same-origin")).await, StatusCode::CONFLICT);
    drop(lock);
    assert_eq!(delete(run, ours, Some("same-origin")).await, StatusCode::SEE_OTHER);
    assert!(!directory.exists() && root.path().join("echo").exists());
}
