//! Detects files that nodes keep outside their directories. Each run gives a node a new, empty
//! directory, but a log under `$HOME` survives into the next run. The nodes then return values that
//! no operation of that run wrote.

use std::fs::{self, Metadata};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use glomers_check::txn::Anomaly;
use glomers_check::{Finding, FindingKind};
use glomers_protocol::text;
use glomers_verdict::Conclusion;

/// How many files a remark names.
const MAX_NAMED: usize = 3;
/// Linux's open flags: the mask of the access mode, and the mode for read-only.
const ACCESS_MODE: i64 = 0o3;
const READ_ONLY: i64 = 0;
/// The kinds of finding that data from an earlier run can cause.
const FOREIGN_DATA: [FindingKind; 9] = [
    FindingKind::Unexpected,
    FindingKind::UnsentRead,
    FindingKind::Anomaly(Anomaly::UNWRITTEN_READ),
    FindingKind::Anomaly(Anomaly::FUTURE_READ),
    FindingKind::Duplicate,
    FindingKind::Anomaly(Anomaly::DUPLICATE_ELEMENTS),
    FindingKind::WrongEcho,
    FindingKind::WrongRead,
    FindingKind::NotLinearizable,
];

/// The files outside `scratch` that nodes have open for writing and that are older than `scratch`.
/// An earlier run may have written them. Empty if the system does not list the open files of
/// processes.
pub(crate) fn find(scratch: &Path) -> Vec<PathBuf> {
    let Ok(began) = fs::metadata(scratch).and_then(|scratch| scratch.created()) else {
        return Vec::new();
    };
    let processes = fs::read_dir("/proc").into_iter().flatten().flatten().map(|entry| entry.path());
    // A node runs in its own directory.
    let nodes = processes.filter(|process| {
        fs::read_link(process.join("cwd")).is_ok_and(|directory| directory.starts_with(scratch))
    });
    let mut files: Vec<PathBuf> = nodes.flat_map(|node| written_by(&node)).collect();
    // Nodes inherit the files that a shell has opened for the workbench.
    let inherited = written_by(Path::new("/proc/self"));
    files.retain(|file| {
        !file.starts_with(scratch) && !inherited.contains(file) && is_older(file, began)
    });
    files.sort();
    files.dedup();
    files
}

/// The files that a process has open for writing, by its directory in `/proc`.
fn written_by(process: &Path) -> Vec<PathBuf> {
    let is_written = |descriptor: &str| {
        let info = fs::read_to_string(process.join("fdinfo").join(descriptor)).unwrap_or_default();
        let flags = info.lines().find_map(|line| line.strip_prefix("flags:")).unwrap_or_default();
        i64::from_str_radix(flags.trim(), 8).unwrap_or_default() & ACCESS_MODE != READ_ONLY
    };
    let descriptors = fs::read_dir(process.join("fd")).into_iter().flatten().flatten();
    descriptors
        .filter(|descriptor| descriptor.file_name().to_str().is_some_and(is_written))
        .filter_map(|descriptor| fs::read_link(descriptor.path()).ok())
        .collect()
}

fn is_older(file: &Path, began: SystemTime) -> bool {
    let is_old =
        |file: &Metadata| file.is_file() && file.created().is_ok_and(|created| created < began);
    fs::symlink_metadata(file).is_ok_and(|file| is_old(&file))
}

/// A remark that names such files, if nodes returned data that this run does not account for and
/// the diagnosis found no other cause. An old file alone proves nothing: it may be a debug log.
pub(crate) fn remark(files: &[PathBuf], conclusion: &Conclusion) -> Option<String> {
    let is_of_foreign_data =
        |finding: &Finding| finding.kind().is_some_and(|kind| FOREIGN_DATA.contains(&kind));
    let has_cause = conclusion.trail.as_ref().is_some_and(|trail| trail.cause().is_some());
    if files.is_empty() || has_cause || !conclusion.all_findings().any(is_of_foreign_data) {
        return None;
    }
    let files = text::list(files.iter().map(|file| file.display()), MAX_NAMED);
    Some(format!(
        "The nodes write to {files}, which existed before this run and may hold data from an \
         earlier one. Keep a node's files in GLOMERS_DATA_DIR, which is empty at the start of each \
         run."
    ))
}

#[cfg(test)]
mod tests {
    use std::fs::File;
    use std::process::{Command, Stdio};

    use super::*;

    #[test]
    fn only_a_log_from_an_earlier_run_is_found() {
        let home = tempfile::tempdir().expect("a temporary directory");
        let old = home.path().join("old.log");
        File::create(&old).expect("the file can be written");
        let created = |path: &Path| fs::metadata(path).and_then(|file| file.created()).ok();
        let has_times = created(&old).is_some();
        // A file system's clock may not advance for several milliseconds.
        let scratch =
            std::iter::repeat_with(|| tempfile::tempdir().expect("a temporary directory"));
        let scratch = scratch
            .into_iter()
            .find(|scratch| !has_times || created(scratch.path()) > created(&old));
        let scratch = scratch.expect("the clock advances");
        let script = "exec 3>>\"$HOME/old.log\" 4>\"$HOME/new.log\" 5>own 6<\"$HOME/old.log\"; \
            echo; read line";
        let mut node = Command::new("/bin/sh");
        node.args(["-c", script]).env("HOME", home.path()).current_dir(scratch.path());
        let mut node =
            node.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("there is a shell");
        let mut ready = [0];
        std::io::Read::read_exact(node.stdout.as_mut().expect("a pipe"), &mut ready)
            .expect("the shell is ready");
        let found = find(scratch.path());
        drop(node.stdin.take());
        node.wait().expect("the shell exits");
        if has_times && cfg!(target_os = "linux") {
            assert_eq!(found, [old]);
        }
    }
}
