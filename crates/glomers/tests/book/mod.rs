//! Checks the links, listings and commands of the book and the READMEs.

mod commands;
mod excerpt;
mod levels;
mod pages;
#[path = "../../../../tests/shown.rs"]
mod shown;
mod tasks;

use std::fs;
use std::path::{Path, PathBuf};

use glomers_check::txn::{Anomaly, Model};
use glomers_search::sweep::strategies::{STRATEGIES, Strategy};
use pages::Page;

use crate::support::has_virtual_time;
use crate::support::requirements::is_installed;

fn root() -> &'static Path {
    Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../.."))
}

/// The files of a directory with that extension.
fn files(directory: &Path, extension: &str) -> Vec<PathBuf> {
    let entries = fs::read_dir(directory).expect("a directory is readable");
    let paths = entries.map(|entry| entry.expect("a directory is readable").path());
    let mut paths: Vec<PathBuf> =
        paths.filter(|path| path.extension().is_some_and(|other| other == extension)).collect();
    paths.sort();
    paths
}

/// Every page for people: the book, and the READMEs of the repository and its crates.
fn all_pages() -> Vec<Page> {
    let mut paths = files(&root().join("docs/src"), "md");
    let crates = fs::read_dir(root().join("crates")).expect("the crates are there");
    paths.extend(crates.flat_map(|directory| files(&directory.expect("readable").path(), "md")));
    paths.extend(files(root(), "md"));
    let folders = [
        "bench",
        "crates/check/tests",
        "crates/glomers/tests",
        "crates/lockstep/tests",
        "nodes/first-steps",
        "nodes/mutants",
        "packaging",
    ];
    paths.extend(folders.map(|folder| root().join(folder).join("README.md")));
    paths.iter().map(|path| Page::read(path)).collect()
}

#[test]
fn every_link_leads_somewhere() {
    let pages = all_pages();
    let mut dead = Vec::new();
    let mut count = 0;
    for page in &pages {
        for link in page.links().filter(|link| !link.contains("://")) {
            count += 1;
            let (file, heading) = link.split_once('#').unwrap_or((link, ""));
            let target =
                if file.is_empty() { page.path.clone() } else { page.directory().join(file) };
            let leads =
                target.exists() && (heading.is_empty() || Page::read(&target).has_heading(heading));
            if !leads {
                dead.push(format!("{}: {link}", page.path.display()));
            }
        }
    }
    assert!(count > 50, "only {count} links were found");
    assert!(dead.is_empty(), "dead links:\n{}", dead.join("\n"));
}

#[test]
fn every_chapter_is_in_the_contents() {
    let contents = Page::read(&root().join("docs/src/SUMMARY.md"));
    let chapters: Vec<&str> = contents.links().collect();
    for path in files(&root().join("docs/src"), "md") {
        let name = path.file_name().expect("a file has a name").to_string_lossy();
        assert!(name == "SUMMARY.md" || chapters.contains(&&*name), "{name} is not in SUMMARY.md");
    }
}

#[test]
fn every_command_of_a_guide_is_in_a_block_that_is_run() {
    let book = root().join("docs/src");
    let contents = fs::read_to_string(book.join("SUMMARY.md")).expect("the page is there");
    let (_, guides) = contents.split_once("\n# Learn\n").expect("the book has guides");
    let (guides, _) = guides.split_once("\n# Reference\n").expect("a reference follows them");
    let lines = guides.lines();
    let names: Vec<&str> =
        lines.filter_map(|line| line.split_once("](")?.1.strip_suffix(')')).collect();
    assert!(names.len() > 10, "only {} guides were found", names.len());
    let mut found = Vec::new();
    for name in names {
        let page = Page::read(&book.join(name));
        for line in commands::outside_console_blocks(&page) {
            found.push(format!("{name}: {line}"));
        }
    }
    assert!(found.is_empty(), "move these commands to `console` blocks:\n{}", found.join("\n"));
}

/// Other tests compile and run the files. Those of `first-steps` compare the reports.
#[test]
fn every_listing_is_as_in_its_file() {
    let reports = root().join("nodes/first-steps/tests/chapters.rs");
    let reports = fs::read_to_string(reports).expect("the tests of the first steps are there");
    for page in all_pages() {
        assert!(
            !page.needs_mdbook(),
            "{} has `{{{{#`, which only mdBook resolves",
            page.path.display()
        );
        for name in page.shown().filter(|name| !tasks::is_mark(name)) {
            if let Some(report) = name.strip_prefix("report ") {
                assert!(
                    reports.contains(&format!("\"{report}\"")),
                    "no test has the report {report}"
                );
            } else {
                shown::assert_shown(&page.path, name, &excerpt::find(root(), name));
            }
        }
    }
}

#[test]
fn every_task_is_as_the_program_prints_it() {
    tasks::check(&root().join("docs/src/challenges.md"));
}

#[test]
fn every_listing_of_the_strategies_is_as_in_their_table() {
    const HEAD: &str = "| strategy | what it does | what it needs |\n|---|---|---|\n";
    let path = root().join("docs/src/sweeps.md");
    let page = fs::read_to_string(&path).expect("the page is there");
    let (before, rest) = page.split_once(HEAD).expect("the page has the table");
    let (shown, after) = rest.split_once("\n\n").expect("the table ends");
    let row = |Strategy { name, does, needs, .. }: &_| format!("| `{name}` | {does} | {needs} |");
    let rows = Vec::from_iter(STRATEGIES.iter().map(row)).join("\n");
    if std::env::var_os("GLOMERS_UPDATE_DOCS").is_some() {
        fs::write(path, format!("{before}{HEAD}{rows}\n\n{after}")).expect("writable");
    } else {
        assert_eq!(shown, rows, "run this test with GLOMERS_UPDATE_DOCS=1 to rewrite it");
    }
}

/// The names that reports print are on the page about them.
#[test]
fn every_anomaly_is_explained() {
    let page = fs::read_to_string(root().join("docs/src/consistency-models.md"))
        .expect("the page is there");
    let strict = Model::STRICT_SERIALIZABLE;
    let missing: Vec<&str> = Model::prohibited([strict])
        .iter()
        .map(Anomaly::name)
        .filter(|name| {
            let base = name.trim_end_matches("-process").trim_end_matches("-realtime");
            ![*name, base].iter().any(|name| page.contains(&format!("`{name}`")))
        })
        .collect();
    assert!(
        missing.is_empty(),
        "docs/src/consistency-models.md does not explain {}",
        missing.join(", ")
    );
}

#[test]
#[ignore = "full: needs Go and Python"]
fn every_command_does_what_the_page_says() {
    if !has_virtual_time()
        || !is_installed("python3", "--version")
        || !is_installed("go", "version")
    {
        return;
    }
    let mut pages = all_pages();
    commands::assert_exceptions_are_used(&pages);
    pages.retain(|page| !needs_etcd(page) && !needs_postgresql(page) && !needs_redis(page));
    let count = commands::check(&pages);
    assert!(count > 10, "only {count} commands were run");
}

#[test]
#[ignore = "full: needs etcd and Python"]
fn every_command_on_real_servers_does_what_the_page_says() {
    if has_virtual_time()
        && is_installed("python3", "--version")
        && is_installed("etcd", "--version")
    {
        let pages: Vec<Page> = all_pages().into_iter().filter(needs_etcd).collect();
        assert!(commands::check(&pages) > 3);
    }
}

#[test]
#[ignore = "full: needs PostgreSQL and Python"]
fn every_command_on_the_wallet_does_what_the_page_says() {
    if has_virtual_time()
        && is_installed("python3", "-cimport psycopg2, pytest")
        && is_installed("initdb", "--version")
    {
        let pages: Vec<Page> = all_pages().into_iter().filter(needs_postgresql).collect();
        assert!(commands::check(&pages) > 10);
    }
}

#[test]
#[ignore = "full: needs Redis and Python"]
fn every_command_on_the_backup_does_what_the_page_says() {
    if has_virtual_time()
        && is_installed("python3", "--version")
        && is_installed("redis-server", "--version")
    {
        let pages: Vec<Page> = all_pages().into_iter().filter(needs_redis).collect();
        assert!(commands::check(&pages) > 3);
    }
}

fn needs_postgresql(page: &Page) -> bool {
    let names = ["own-service.md", "your-project.md", "logs.md", "accepting.md"];
    names.iter().any(|name| page.path.ends_with(name))
}

fn needs_redis(page: &Page) -> bool {
    page.path.ends_with("operator-commands.md")
}

fn needs_etcd(page: &Page) -> bool {
    page.path.ends_with("real-servers.md")
}
