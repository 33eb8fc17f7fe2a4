use std::os::unix::fs::symlink;

use crate::retention::{Reason, Retention, prune};
use crate::summary::State;
use crate::*;

#[test]
fn no_path_leads_out_of_the_store() {
    let outside = tempfile::tempdir().unwrap();
    fs::write(outside.path().join("secret"), "secret").unwrap();
    let root = outside.path().join("store");
    fs::create_dir_all(root.join("echo/1")).unwrap();
    fs::write(root.join("echo/1").join(files::JOURNAL), "").unwrap();
    symlink(outside.path().join("secret"), root.join("echo/1/link")).unwrap();
    symlink(outside.path(), root.join("up")).unwrap();
    symlink("echo/1", root.join("latest")).unwrap();
    let store = Store::open(&root).unwrap();
    for path in ["../secret", "echo/../../secret", "/etc/passwd", "echo/1/link", "up/secret", "up"]
    {
        assert_eq!(store.resolve(path), Err(Refusal::Outside), "{path}");
    }
    for path in ["echo/2", "echo/1/nul\0", ""] {
        assert_ne!(store.resolve(path), Err(Refusal::Outside), "{path}");
    }
    assert_eq!(store.resolve("latest").unwrap(), root.canonicalize().unwrap().join("echo/1"));
}

#[test]
fn runs_are_listed_newest_first_whatever_their_workload() {
    let root = tempfile::tempdir().unwrap();
    for run in [
        "echo/20261101T000000",
        "lin-kv/20261103T000000",
        "echo/20261102T000000",
        ".trash/20261104T000000",
    ] {
        fs::create_dir_all(root.path().join(run)).unwrap();
    }
    symlink("echo/20261101T000000", root.path().join("latest")).unwrap();
    let runs = Store::open(root.path()).unwrap().runs();
    let names: Vec<&str> = runs.iter().map(|run| run.relative.as_str()).collect();
    assert_eq!(names, ["lin-kv/20261103T000000", "echo/20261102T000000", "echo/20261101T000000"]);
}

/// A store with an empty run for each of these names, each with an unlocked log.
fn store_with(runs: &[&str]) -> (tempfile::TempDir, Store) {
    let root = tempfile::tempdir().unwrap();
    for run in runs {
        let directory = root.path().join(run);
        fs::create_dir_all(&directory).unwrap();
        fs::write(directory.join(files::LOG), "").unwrap();
    }
    let store = Store::open(root.path()).unwrap();
    (root, store)
}

fn names(runs: impl IntoIterator<Item = RunPath>) -> Vec<String> {
    runs.into_iter().map(|run| run.relative).collect()
}

const RUNS: [&str; 3] =
    ["lin-kv/20261103T000000.000Z", "echo/20261102T000000.000Z", "echo/20261101T000000.000Z"];

#[test]
fn links_lead_to_the_newest_run_that_is_left() {
    let (root, store) = store_with(&RUNS);
    let link = |name: &str| fs::read_link(root.path().join(name)).ok();
    symlink(RUNS[0], root.path().join("latest")).unwrap();
    symlink(RUNS[0], root.path().join("current")).unwrap();
    symlink("20261103T000000.000Z", root.path().join("lin-kv/latest")).unwrap();
    symlink("20261102T000000.000Z", root.path().join("echo/latest")).unwrap();
    store.delete(&store.runs()[0]).unwrap();
    assert_eq!(link("latest").as_deref(), Some(Path::new(RUNS[1])));
    assert_eq!(link("current").as_deref(), Some(Path::new(RUNS[1])));
    assert_eq!(link("lin-kv/latest"), None, "no run of lin-kv is left");
    assert_eq!(link("echo/latest").as_deref(), Some(Path::new("20261102T000000.000Z")));
    store.delete(&store.runs()[0]).unwrap();
    assert_eq!(link("echo/latest").as_deref(), Some(Path::new("20261101T000000.000Z")));
    store.delete(&store.runs()[0]).unwrap();
    assert_eq!([link("latest"), link("current"), link("echo/latest")], [None, None, None]);
}

#[test]
fn links_and_running_tests_are_never_deleted() {
    let (root, store) = store_with(&RUNS);
    let outside = tempfile::tempdir().unwrap();
    fs::create_dir(outside.path().join("20261101T000000.000Z")).unwrap();
    symlink(outside.path(), root.path().join("away")).unwrap();
    symlink(outside.path(), root.path().join("echo/20261104T000000.000Z")).unwrap();
    for relative in ["away/20261101T000000.000Z", "echo/20261104T000000.000Z"] {
        let run = RunPath { relative: relative.to_owned(), directory: store.root().join(relative) };
        assert!(matches!(store.delete(&run), Err(DeleteError::Link)), "{relative}");
    }
    assert!(outside.path().join("20261101T000000.000Z").is_dir());
    // A run whose workbench holds its log, and one that has none yet.
    let running = store.runs().remove(0);
    let log = fs::File::open(running.directory.join(files::LOG)).unwrap();
    let lock = nix::fcntl::Flock::lock(log, nix::fcntl::FlockArg::LockExclusiveNonblock).unwrap();
    assert!(matches!(store.delete(&running), Err(DeleteError::UnderWay)));
    let everything = Retention { max_runs: Some(0), ..Retention::default() };
    let expired = everything.expired(&store, clock::time_of_day(), None);
    assert_eq!(names(expired.into_iter().map(|expired| expired.run)), RUNS[1..]);
    drop(lock);
    fs::remove_file(running.directory.join(files::LOG)).unwrap();
    assert!(matches!(store.delete(&running), Err(DeleteError::UnderWay)));
    assert_eq!(names(store.runs()), RUNS);
}

#[test]
fn retention_keeps_the_newest_runs_and_those_of_this_command() {
    let (root, store) = store_with(&RUNS);
    fs::write(store.runs()[1].directory.join("large"), vec![1; 100 << 10]).unwrap();
    fs::create_dir_all(root.path().join("notes/by hand")).unwrap();
    let now: Timestamp = "2026-11-03T12:00:00Z".parse().unwrap();
    let expired = |retention: Retention, kept_from: Option<Timestamp>| {
        let expired = retention.expired(&store, now, kept_from);
        expired
            .into_iter()
            .map(|expired| (expired.run.relative, expired.reason))
            .collect::<Vec<_>>()
    };
    let hours = |hours: u64| Some(Duration::from_secs(3600 * hours));
    let [_, middle, oldest] = RUNS.map(str::to_owned);
    let none = Retention::default();
    assert_eq!(expired(none, None), []);
    assert_eq!(
        expired(Retention { max_age: hours(48), ..none }, None),
        [(oldest.clone(), Reason::Age)]
    );
    assert_eq!(
        expired(Retention { max_runs: Some(2), ..none }, None),
        [(oldest.clone(), Reason::Count)]
    );
    // The second does not fit, and the small one before it goes too.
    let by_size = Retention { max_size_bytes: Some(50 << 10), ..none };
    let both = [(middle.clone(), Reason::Size), (oldest.clone(), Reason::Size)];
    assert_eq!(expired(by_size, None), both);
    let kept_from = run_directory::start_of(&RUNS[0][7..]);
    let all_but_kept = [(middle, Reason::Count), (oldest, Reason::Count)];
    assert_eq!(expired(Retention { max_runs: Some(0), ..none }, kept_from), all_but_kept);

    let pruned = prune(&store, Retention { max_runs: Some(1), ..none }.expired(&store, now, None));
    assert_eq!((pruned.deleted.len(), pruned.failed.len()), (2, 0));
    assert_eq!(names(store.runs()), RUNS[..1]);
    assert!(root.path().join("notes/by hand").exists());
    assert!(!root.path().join("echo/.deleted-20261101T000000.000Z").exists());
}

#[test]
fn only_runs_are_listed_resolved_and_deleted() {
    let (root, store) = store_with(&RUNS[..1]);
    let others = [
        "rows.json",
        "notes/by hand/list.txt",
        "notes/.deleted-drafts/list.txt",
        "backups/20200101T000000.000Z/dump.sql",
        "lin-kv/notes.txt",
    ];
    for other in others.map(|other| root.path().join(other)) {
        fs::create_dir_all(other.parent().unwrap()).unwrap();
        fs::write(other, "private").unwrap();
    }
    symlink("../../notes", root.path().join(RUNS[0]).join("link")).unwrap();
    symlink("unmounted", root.path().join("current")).unwrap();
    assert_eq!(names(store.runs()), RUNS[..1]);
    for path in others.into_iter().chain(["notes", &format!("{}/link", RUNS[0])]) {
        assert_eq!(store.resolve(path), Err(Refusal::Missing), "{path}");
    }

    // A run was unpacked among other files.
    fs::write(root.path().join("notes/by hand").join(files::JOURNAL), "").unwrap();
    for relative in ["backups/20200101T000000.000Z", "notes/by hand"] {
        let run = RunPath { relative: relative.to_owned(), directory: store.root().join(relative) };
        assert!(matches!(store.delete(&run), Err(DeleteError::Io(_))), "{relative}");
    }
    let everything = Retention { max_runs: Some(0), ..Retention::default() };
    let pruned = prune(&store, everything.expired(&store, clock::time_of_day(), None));
    assert_eq!((pruned.deleted.len(), pruned.failed.len()), (1, 0));
    assert!(others.iter().all(|other| root.path().join(other).exists()));
    assert!(root.path().join("current").is_symlink());
}

#[test]
fn a_run_opens_with_its_neighbors_only_in_a_store() {
    let (root, _) = store_with(&RUNS);
    let alone = Store::open_around(&root.path().join(RUNS[1])).unwrap();
    assert_eq!(names(alone.runs()), [RUNS[1]]);
    for other in [RUNS[0], RUNS[2], "lin-kv"] {
        assert_eq!(alone.resolve(other), Err(Refusal::Missing), "{other}");
    }
    symlink(RUNS[1], root.path().join("latest")).unwrap();
    assert_eq!(names(Store::open_around(&root.path().join("latest")).unwrap().runs()), RUNS);
}

#[test]
fn a_run_that_another_process_has_pruned_is_not_an_error() {
    let (_root, store) = store_with(&RUNS);
    let retention = Retention { max_runs: Some(1), ..Retention::default() };
    let expired = retention.expired(&store, clock::time_of_day(), None);
    store.delete(&expired[0].run).unwrap();
    let pruned = prune(&store, expired);
    assert_eq!((pruned.deleted.len(), pruned.failed.len()), (1, 0));
}

#[test]
fn a_cached_overview_is_never_stale() {
    let (root, store) = store_with(&RUNS);
    let directory = store.runs()[0].directory.clone();
    let write = |name: &str, text: &str| {
        // Write atomically, as runs do.
        fs::write(directory.join("new"), text).unwrap();
        fs::rename(directory.join("new"), directory.join(name)).unwrap();
    };
    let state = |store: &Store| store.overview(&store.runs()[0]).state;
    write("run.json", r#"{"status":"running"}"#);
    assert_eq!(state(&store), State::Killed);
    write("results.edn", "{:valid? true}");
    assert_eq!(state(&store), State::Finished(glomers_check::Validity::Valid));
    write("results.edn", "{:valid? nil }");
    assert_eq!(state(&store), State::Finished(glomers_check::Validity::Unknown));
    write("run.json", r#"{"status":"finished","sentence":"Told."}"#);
    assert_eq!(store.overview(&store.runs()[0]).sentence, "Told.");
    fs::remove_file(directory.join("results.edn")).unwrap();
    assert_eq!(state(&store), State::Interrupted);
    drop(root);
}

#[test]
fn overviews_are_kept_for_the_next_process() {
    let names: Vec<String> =
        (0..60).map(|run| format!("echo/20261101T0000{run:02}.000Z")).collect();
    let (root, store) = store_with(&names.iter().map(String::as_str).collect::<Vec<_>>());
    for run in store.runs() {
        fs::write(run.directory.join("run.json"), r#"{"status":"finished","sentence":"Read."}"#)
            .unwrap();
        fs::write(run.directory.join("results.edn"), "{:valid? true}").unwrap();
    }
    let read =
        |store: &Store| store.runs().iter().map(|run| store.overview(run)).collect::<Vec<_>>();
    let first = read(&store);
    store.keep_overviews();
    let file = root.path().join(".overviews.json");
    let kept = fs::read_to_string(&file).unwrap();
    assert_eq!(read(&Store::open(root.path()).unwrap()), first);
    // The cached overview is shown as long as the run's files are unchanged.
    fs::write(&file, kept.replace("Read.", "Kept.")).unwrap();
    assert!(
        read(&Store::open(root.path()).unwrap())
            .iter()
            .all(|overview| overview.sentence == "Kept.")
    );
    for damaged in
        ["", "[]", &kept[..kept.len() / 2], &kept.replace("version\":\"", "version\":\"9")]
    {
        fs::write(&file, damaged).unwrap();
        assert_eq!(read(&Store::open(root.path()).unwrap()), first);
    }
}
