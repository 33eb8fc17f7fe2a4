//! Asks Git what a project has committed. A staged change counts as committed. Without Git or a
//! repository, nothing does.

use std::collections::BTreeSet;
use std::io::{Seek, Write};
use std::path::Path;
use std::process::{Command, Stdio};

use super::paths;

/// Whether Git can tell what is committed in this folder.
pub(crate) fn is_repository(folder: &Path) -> bool {
    git(folder, &["rev-parse", "--show-toplevel"], "").is_some()
}

/// The committed text of a file of the project in `root`.
pub(super) fn committed_text(root: &Path, file: &Path) -> Option<String> {
    git(root, &["cat-file", "blob", &format!(":./{}", paths::relative(root, file))], "")
}

/// Those of the values that any committed file of the repository has, other than within a word.
pub(crate) fn committed<'a>(
    folder: &Path,
    values: impl IntoIterator<Item = &'a str>,
) -> BTreeSet<&'a str> {
    let mut values = BTreeSet::from_iter(values);
    let lines = values.iter().flat_map(|value| value.lines()).filter(|line| !line.is_empty());
    let patterns = String::from_iter(lines.flat_map(|line| [line, "\n"]));
    if patterns.is_empty() {
        return values;
    }

    // The values go through the input, since other users can see a command line.
    let search = ["grep", "--cached", "--no-color", "-IFhow", "-f", "-", "--", ":/"];
    let found = git(folder, &search, &patterns).unwrap_or_default();
    values.retain(|value| value.lines().all(|line| found.contains(line)));
    values
}

/// The output of a command that succeeds.
fn git(folder: &Path, arguments: &[&str], input: &str) -> Option<String> {
    let mut stdin = tempfile::tempfile().ok()?;
    stdin.write_all(input.as_bytes()).and_then(|()| stdin.rewind()).ok()?;
    let mut command = Command::new("git");
    command.args(arguments).current_dir(folder).stdin(stdin).stderr(Stdio::null());
    let output = command.output().ok().filter(|output| output.status.success())?;
    Some(String::from_utf8_lossy(&output.stdout).into_owned())
}
