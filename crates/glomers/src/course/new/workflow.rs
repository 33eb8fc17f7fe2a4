//! A project's GitHub Actions workflow.

use glomers_store::run_directory::files;

use super::source::{Repository, Revision, Source};
use super::{CLONE, Language, Project};

/// The placeholder for a repository URL that this program does not know.
pub(super) const UNKNOWN_URL: &str = "GLOMERS_URL";

pub(super) fn text(project: &Project<'_>) -> String {
    let directory = project.place.as_deref();
    let program = program(project.repository, project.source);
    let steps = match project.language {
        Language::Rust => libraries(project) + &dependencies(directory) + &program,
        _ => program,
    };
    job(directory, &format!("{steps}      - run: make test\n"))
}

/// The workflow of the `service` example, in this directory of its repository.
pub(super) fn of_service(
    repository: Option<&Repository>,
    source: Option<&Source>,
    directory: Option<&str>,
) -> String {
    let commands = [
        "sudo apt-get update && sudo apt-get install -y postgresql python3-psycopg2 python3-pytest",
        "test ! -d regressions || glomers replay regressions",
        // A canceled job signals only its shell. An interrupted sweep still writes its page.
        "exec glomers sweep",
    ];
    let steps = commands.map(|command| format!("      - run: {command}\n")).concat();
    job(directory, &(program(repository, source) + &steps + &upload_runs(directory)))
}

/// The step that keeps the pages of a failed or canceled job, and the files that `replay` and
/// `keep` read. It lists them, because the rest of the store has captured traffic.
fn upload_runs(directory: Option<&str>) -> String {
    let store = directory.map_or("store".to_owned(), |directory| format!("{directory}/store"));
    let mut patterns = vec![format!("{store}/**/*.html")];
    for file in [files::RUN, files::JOURNAL, files::FAULTS, files::PROJECT] {
        patterns.push(format!("{store}/*/*/{file}"));
    }
    // The Action follows links, and would upload their runs again.
    for link in ["current", "latest", "*/latest"] {
        patterns.push(format!("!{store}/{link}"));
    }

    let lines: String = patterns.iter().map(|it| format!("            {it}\n")).collect();
    format!(
        "      # To reproduce a failure, pass a downloaded run to `glomers replay`.\n      \
         - if: failure() || cancelled()\n        \
         uses: actions/upload-artifact@v7\n        \
         with:\n          \
         name: glomers-runs\n          \
         if-no-files-found: ignore\n          \
         path: |\n{lines}"
    )
}

/// A workflow whose only job checks out the repository, and runs `steps` in `directory`.
fn job(directory: Option<&str>, steps: &str) -> String {
    let defaults = directory
        .map(|directory| {
            format!("    defaults:\n      run:\n        working-directory: {}\n", scalar(directory))
        })
        .unwrap_or_default();
    let reminder = match steps.contains(UNKNOWN_URL) {
        true => format!("# Replace {UNKNOWN_URL} with the URL of a Glomers repository.\n"),
        false => String::new(),
    };
    format!(
        "# GitHub reads this file only in .github/workflows at the root of a repository.\n\
         {reminder}name: test\n\
         on: [push, pull_request]\n\n\
         jobs:\n  \
         test:\n    \
         runs-on: ubuntu-latest\n\
         {defaults}    steps:\n\
         \x20     - uses: actions/checkout@v5\n\
         {steps}"
    )
}

/// A YAML string, quoted if necessary: YAML would read `3` as a number.
fn scalar(text: &str) -> String {
    let is_plain = |next: char| next.is_ascii_alphanumeric() || "-_./".contains(next);
    if text.starts_with(|first: char| first.is_ascii_alphabetic()) && text.chars().all(is_plain) {
        text.to_owned()
    } else {
        format!("'{}'", text.replace('\'', "''"))
    }
}

/// If the project uses a clone, CI clones Glomers to the path where the author has a symlink.
fn libraries(project: &Project<'_>) -> String {
    if !matches!(project.source, Some(Source::Clone(_))) {
        return String::new();
    }
    let url = project.repository.map_or(UNKNOWN_URL, |repository| &repository.url);
    format!("      - run: git clone --depth 1 {url} {CLONE}\n")
}

/// The step that caches what Cargo has fetched and compiled.
fn dependencies(directory: Option<&str>) -> String {
    let prefix = directory.map(|directory| format!("{directory}/")).unwrap_or_default();
    format!(
        "      - uses: actions/cache@v5\n        \
         with:\n          \
         path: |\n            \
         ~/.cargo/registry\n            \
         ~/.cargo/git\n            \
         {prefix}target\n\
         \x20         key: cargo-${{{{ hashFiles('{prefix}Cargo.lock') }}}}\n"
    )
}

/// The steps that install `glomers`. A release is installed by its Action. Any other version is
/// compiled once and cached, even if the test fails.
fn program(repository: Option<&Repository>, source: Option<&Source>) -> String {
    let version = env!("CARGO_PKG_VERSION");
    let (package, key) = match (repository, source) {
        (Some(Repository { url, revision: Some(Revision::Tag(tag)) }), _)
            if url.starts_with(GITHUB) =>
        {
            let name = url.trim_start_matches(GITHUB).trim_end_matches(".git");
            return format!("      - uses: {name}@{tag}\n");
        }
        (Some(repository), _) => {
            let (option, key) = match &repository.revision {
                Some(Revision::Commit(hash)) => (format!(" --rev {hash}"), hash.as_str()),
                Some(Revision::Tag(tag)) => (format!(" --tag {tag}"), tag.as_str()),
                None => (String::new(), version),
            };
            (format!("--git {}{option} glomers", repository.url), key)
        }
        (None, Some(Source::Registry)) => (format!("glomers@{version}"), version),
        (None, _) => (format!("--git {UNKNOWN_URL} glomers"), version),
    };
    let cache = format!(
        "        with:\n          path: ~/.cargo/bin/glomers\n          key: glomers-{key}\n"
    );
    let is_new = "if: steps.glomers.outputs.cache-hit != 'true'\n";
    format!(
        "      - uses: actions/cache/restore@v5\n        id: glomers\n{cache}\
         \x20     - {is_new}        run: cargo install --locked {package}\n\
         \x20     - {is_new}        uses: actions/cache/save@v5\n{cache}"
    )
}

const GITHUB: &str = "https://github.com/";
