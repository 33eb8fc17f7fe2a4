//! The CI file of a project.

use std::fs;
use std::path::{Path, PathBuf};

use glomers::course::new::{Language, Project, Repository, Revision, Source, WORKFLOW};
use glomers_workloads::challenges;
use regex::Regex;

use crate::support::Sandbox;
use crate::test_cases::{API, bank, sweep};

/// GitHub reads workflows at the root of a repository only.
#[test]
fn a_project_within_a_repository_has_its_ci_file_at_the_root() {
    let sandbox = Sandbox::new();
    fs::create_dir(sandbox.path().join(".git")).expect("writable");
    let new = || {
        let ended = sandbox.glomers("new challenges/3c --language python");
        ended.expect_code(0);
        ended.stderr
    };
    let workflow = ".github/workflows/challenges-3c.yml";
    let said = new();
    assert!(said.contains(workflow), "{said}");
    let text = fs::read_to_string(sandbox.path().join(workflow)).expect("it is there");
    assert!(text.contains("working-directory: challenges/3c\n"), "{text}");
    let project = sandbox.path().join("challenges/3c");
    assert!(!project.join(".github").exists());
    // An existing workflow is not overwritten.
    fs::remove_dir_all(&project).expect("it is ours");
    fs::write(sandbox.path().join(workflow), "mine").expect("writable");
    let said = new();
    assert!(said.contains("can't be written") && project.join(WORKFLOW).is_file(), "{said}");
    assert_eq!(fs::read_to_string(sandbox.path().join(workflow)).expect("readable"), "mine");
}

/// The CI file of a project that gets Glomers from a repository.
fn workflow(language: Language, url: &str, revision: Revision, place: Option<&str>) -> String {
    let scratch = tempfile::tempdir().expect("a scratch directory");
    let source = Source::Git(Repository { url: url.to_owned(), revision: Some(revision) });
    let project = Project {
        name: "mine".to_owned(),
        challenge: &challenges::ALL[0],
        language,
        source: Some(&source),
        repository: source.public_repository(),
        place: place.map(str::to_owned),
    };
    project.write(scratch.path()).expect("an empty directory");
    fs::read_to_string(scratch.path().join(WORKFLOW)).expect("it has a CI file")
}

#[test]
fn ci_installs_a_release_by_its_action_and_compiles_a_commit_once() {
    let tag = Revision::Tag("v0.1.0".to_owned());
    let text = workflow(Language::Go, "https://github.com/owner/glomers.git", tag, None);
    assert!(
        text.contains("- uses: owner/glomers@v0.1.0\n") && !text.contains("cargo install"),
        "{text}"
    );
    let commit = Revision::Commit("0123abc".to_owned());
    let text = workflow(Language::Go, "https://example.com/glomers", commit, None);
    let install =
        "cargo install --locked --git https://example.com/glomers --rev 0123abc glomers\n";
    assert!(text.contains(install), "{text}");
    assert_eq!(text.matches("key: glomers-0123abc\n").count(), 2, "{text}");
}

#[test]
fn ci_of_a_rust_project_installs_glomers_and_caches_its_build() {
    let commit = Revision::Commit("0123abc".to_owned());
    let text =
        workflow(Language::Rust, "https://example.com/glomers", commit, Some("challenges/mine"));
    assert!(text.contains("--rev 0123abc glomers\n"), "{text}");
    assert!(text.contains("working-directory: challenges/mine\n"), "{text}");
    assert!(text.contains("\n            challenges/mine/target\n"), "{text}");
}

/// The lines of `path` in the workflow of a service in the directory `wallet`.
fn uploaded_patterns() -> Vec<String> {
    let sandbox = Sandbox::new();
    fs::create_dir(sandbox.path().join(".git")).expect("writable");
    sandbox.glomers("new wallet --cluster service").expect_code(0);
    let text = fs::read_to_string(sandbox.path().join(".github/workflows/wallet.yml"));
    let text = text.expect("it has a CI file");
    let (_, step) = text.split_once("- if: failure() || cancelled()\n").expect("it uploads");
    let (_, patterns) = step.split_once("path: |\n").expect("it lists files");
    patterns.lines().map(|line| line.trim().to_owned()).collect()
}

/// Whether `upload-artifact` selects a file. The last pattern that matches the file or a folder
/// above it decides.
fn is_uploaded(path: &str, patterns: &[String]) -> bool {
    let matches = |pattern: &&String| {
        let glob = regex::escape(pattern.trim_start_matches('!'));
        let glob = glob.replace(r"\*\*/", "(.+/)?").replace(r"\*", "[^/]*");
        Regex::new(&format!("^{glob}(/|$)")).expect("it is a pattern").is_match(path)
    };
    patterns.iter().rfind(matches).is_some_and(|pattern| !pattern.starts_with('!'))
}

/// The files below a path. Like the Action, it follows links.
fn files_below(path: &Path) -> Vec<PathBuf> {
    match fs::read_dir(path) {
        Ok(entries) => entries.flatten().flat_map(|entry| files_below(&entry.path())).collect(),
        Err(_) => vec![path.to_owned()],
    }
}

#[test]
#[ignore = "takes long"]
fn ci_of_a_service_uploads_what_a_replay_needs_and_no_traffic() {
    let Some(ci) = bank("retries-resets", "deposit", API) else { return };
    sweep(&ci, 1, "").expect_code(1);
    let run = ci.run_directory().canonicalize().expect("it is stored");
    let run = Path::new("download/test").join(run.file_name().expect("it has a name"));

    // An Action ignores the job's working directory, so its paths start at the repository's root.
    let (laptop, patterns) = (Sandbox::new(), uploaded_patterns());
    for file in files_below(&ci.store()) {
        let name = file.strip_prefix(ci.store()).expect("it is in the store").display();
        if is_uploaded(&format!("wallet/store/{name}"), &patterns) {
            laptop.write(&format!("download/{name}"), fs::read(&file).expect("readable"));
        }
    }
    let download = files_below(&laptop.path().join("download"));
    let copies = |name: &str| download.iter().filter(|file| file.ends_with(name)).count();
    assert_eq!(["report.html", "sweep.html", "run.json"].map(copies), [1; 3], "{download:?}");
    assert_eq!(["run.payloads", "api.log"].map(copies), [0; 2], "{download:?}");

    for file in ["bank", "bank.toml"] {
        fs::rename(ci.path().join(file), laptop.path().join(file)).expect("it is ours");
    }
    drop(ci);
    let run = run.display();
    laptop.glomers(format!("replay {run}")).expect_code(1).expect_noted(&["was the same run"]);
    laptop.glomers(format!("keep {run}")).expect_code(0).expect_said(&["one per run"]);
    laptop.glomers("replay regressions").expect_code(1);
}
