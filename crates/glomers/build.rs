//! Records where the sources of this program come from, so that `glomers new` can create projects
//! that depend on the same sources. `src/course/new/source.rs` reads the value: `registry`,
//! `URL?rev=COMMIT`, `URL?tag=NAME`, or empty if unknown. `GLOMERS_SOURCE` overrides it.
//!
//! It also collects the pages of the book for `src/course/book.rs`, so that an installed program
//! has them.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rerun-if-env-changed=GLOMERS_SOURCE");
    let package = PathBuf::from(env::var_os("CARGO_MANIFEST_DIR").expect("cargo sets it"));
    let source = env::var("GLOMERS_SOURCE").ok().or_else(|| source(&package)).unwrap_or_default();
    println!("cargo::rustc-env=GLOMERS_SOURCE={source}");
    collect_book(&package.join("../../docs/src"));
    collect_redirects(&package.join("../../docs/book.toml"));
}

/// Writes the pages as a Rust expression: a list of names and texts. A package from the registry
/// comes without the book.
fn collect_book(directory: &Path) {
    if directory.exists() {
        println!("cargo::rerun-if-changed={}", directory.display());
    }
    // The playground serves the book separately.
    let is_page = env::var("CARGO_CFG_TARGET_FAMILY").is_ok_and(|family| family == "wasm");
    let entries = fs::read_dir(directory).into_iter().flatten().flatten().filter(|_| !is_page);
    let files = entries.map(|entry| entry.path());
    let mut pages: Vec<(String, String)> = files
        .filter(|path| path.extension().is_some_and(|extension| extension == "md"))
        .filter_map(|path| {
            Some((path.file_stem()?.to_str()?.to_owned(), fs::read_to_string(&path).ok()?))
        })
        .collect();
    pages.sort();
    let out = PathBuf::from(env::var_os("OUT_DIR").expect("cargo sets it"));
    fs::write(out.join("book.rs"), format!("&{pages:?}"))
        .expect("cargo's own directory is writable");
}

/// Writes the book's redirects, lines such as `"/go.html" = "writing-nodes.html#go"`, as a Rust
/// expression: a list of names and targets.
fn collect_redirects(path: &Path) {
    // Cargo would rerun this script in every build if it had to watch a missing file.
    if path.exists() {
        println!("cargo::rerun-if-changed={}", path.display());
    }
    let text = fs::read_to_string(path).unwrap_or_default().replace(".html", "").replace('"', "");
    let redirects: Vec<(&str, &str)> =
        text.lines().filter_map(|line| line.strip_prefix('/')?.split_once(" = ")).collect();
    let out = PathBuf::from(env::var_os("OUT_DIR").expect("cargo sets it"));
    fs::write(out.join("redirects.rs"), format!("&{redirects:?}"))
        .expect("cargo's own directory is writable");
}

fn source(package: &Path) -> Option<String> {
    // Cargo adds this file to the packages that it publishes.
    if package.join("Cargo.toml.orig").is_file() {
        return Some("registry".to_owned());
    }
    let root = package.ancestors().nth(2)?;
    // Without this, git would use any repository that happens to enclose the sources.
    if !root.join(".git").exists() {
        return None;
    }
    let git = |arguments: &[&str]| {
        let output = Command::new("git").arg("-C").arg(root).args(arguments).output().ok()?;
        let text = String::from_utf8(output.stdout).ok()?.trim().to_owned();
        (output.status.success() && !text.is_empty()).then_some(text)
    };
    let head = git(&["rev-parse", "HEAD"])?;
    let Some(origin) = git(&["config", "remote.origin.url"]) else {
        return Some(format!("{}?rev={head}", url(&root.to_string_lossy(), root)));
    };
    let origin = url(&original(&origin).unwrap_or(origin), root);
    if let Some(tag) = git(&["describe", "--tags", "--exact-match", "HEAD"]) {
        return Some(format!("{origin}?tag={tag}"));
    }
    // On a branch, use the latest commit that has been pushed.
    let pushed = git(&["merge-base", "HEAD", "@{upstream}"]).unwrap_or(head);
    Some(format!("{origin}?rev={pushed}"))
}

/// Cargo and uv check sources out of a bare repository of their own, `git/db/NAME`, whose
/// `FETCH_HEAD` records the original URL.
fn original(origin: &str) -> Option<String> {
    let database = Path::new(origin.strip_prefix("file://").unwrap_or(origin));
    if database.parent()?.file_name()? != "db" {
        return None;
    }
    let fetched = fs::read_to_string(database.join("FETCH_HEAD")).ok()?;
    fetched.lines().next()?.split_whitespace().last().map(str::to_owned)
}

/// Converts a git address to a URL that Cargo accepts, and strips HTTP credentials.
fn url(origin: &str, root: &Path) -> String {
    if let Some((scheme, rest)) = origin.split_once("://") {
        let (host, path) = rest.split_once('/').unwrap_or((rest, ""));
        let host =
            if scheme.starts_with("http") { host.rsplit('@').next().unwrap_or(host) } else { host };
        return format!("{scheme}://{host}/{path}");
    }
    match origin.split_once(':') {
        // As in `git@example.com:owner/repository.git`.
        Some((host, path)) if !host.contains('/') => {
            format!("ssh://{host}/{}", path.trim_start_matches('/'))
        }
        _ => format!("file://{}", root.join(origin).display()),
    }
}
