//! Tells a run from any other directory. A path from the user may lead anywhere, such as to the
//! home directory, so nothing is listed, served or deleted without this evidence.

use std::fs;
use std::path::Path;

use jiff::fmt::strtime;

use super::files;
use super::manifest::RunFile;

/// Whether a directory is a run of Glomers, Maelstrom or Jepsen, however that run has ended.
/// It costs one `stat` call if the run has a journal.
pub(crate) fn is_run(directory: &Path) -> bool {
    let has = |name| fs::symlink_metadata(directory.join(name)).is_ok();
    if has(files::JOURNAL) || has(files::HISTORY_EDN) && has(files::RESULTS_EDN) {
        return true;
    }

    // Other tools have a `run.json` too.
    if RunFile::read_json(directory).is_ok_and(|run| run["plan"]["workload"].is_string()) {
        return true;
    }

    // A run that ended early has only a part of its files, or none.
    has_time_as_name(directory)
        && ([files::LOG, files::HISTORY_EDN, files::RESULTS_EDN].into_iter().any(has)
            || has_no_files(directory))
}

/// Whether the last part of a path is what a store calls a run.
pub(crate) fn has_time_as_name(path: &Path) -> bool {
    path.file_name().and_then(|name| name.to_str()).is_some_and(begins_with_time)
}

/// Jepsen's names end with a time zone, and those of Glomers with `Z`.
pub(crate) fn begins_with_time(name: &str) -> bool {
    strtime::BrokenDownTime::parse_prefix("%Y%m%dT%H%M%S", name).is_ok()
}

/// Whether it is as [`create`](super::RunDirectory::create) leaves it.
fn has_no_files(directory: &Path) -> bool {
    let Ok(entries) = fs::read_dir(directory) else { return false };
    entries.flatten().all(|entry| entry.file_name() == files::NODE_LOGS)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_run_is_known_by_its_files() {
        const TIME: &str = "20261101T000000.000Z";
        const PLAN: &str = r#"{"plan": {"workload": "echo"}}"#;
        const OTHER: &str = r#"{"status": "finished", "plan": "basic"}"#;
        let cases: [(&str, &[&str], &str, bool); 10] = [
            ("renamed", &["run.journal"], "", true),
            ("renamed", &["run.json"], PLAN, true),
            ("renamed", &["history.edn", "results.edn"], "", true),
            ("20230101T120000.000-0500", &["jepsen.log"], "", true),
            (TIME, &[], "", true),
            ("empty", &[], "", false),
            ("project", &["history.edn", "jepsen.log"], "", false),
            ("experiment", &["run.json"], OTHER, false),
            (TIME, &["run.json"], OTHER, false),
            (TIME, &["backup.tar"], "", false),
        ];
        for (name, files, content, expected) in cases {
            let scratch = tempfile::tempdir().expect("a scratch directory");
            let directory = scratch.path().join(name);
            fs::create_dir(&directory).expect("writable");
            for file in files {
                fs::write(directory.join(file), content).expect("writable");
            }
            assert_eq!(is_run(&directory), expected, "{name} with {files:?}");
        }
    }
}
