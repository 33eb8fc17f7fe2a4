//! The CI file of a project.

use std::fs;

use glomers::challenges;
use glomers::new::{Language, Project, Repository, Revision, Source, WORKFLOW};

use crate::support::Sandbox;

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

/// An Action ignores the job's working directory, so its path starts at the repository's root.
#[test]
fn ci_of_a_service_uploads_only_its_pages() {
    let sandbox = Sandbox::new();
    fs::create_dir(sandbox.path().join(".git")).expect("writable");
    sandbox.glomers("new wallet --cluster service").expect_code(0);
    let text = fs::read_to_string(sandbox.path().join(".github/workflows/wallet.yml"));
    let text = text.expect("it has a CI file");
    assert!(text.ends_with("path: 'wallet/store/**/*.html'\n"), "{text}");
}
