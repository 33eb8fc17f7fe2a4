//! Finds programs and files.

use std::path::{Path, PathBuf};
use std::{env, fs};

use glomers_workbench::internal::is_executable;

/// Folders with dependencies or the results of builds.
const SKIPPED_FOLDERS: [&str; 9] = [
    "node_modules",
    "target",
    "vendor",
    "venv",
    "dist",
    "build",
    "site-packages",
    "testdata",
    "__pycache__",
];
const MAX_FILES: usize = 200_000;

/// The folders of the variable `PATH`.
pub(super) fn search_path() -> Vec<PathBuf> {
    env::split_paths(&env::var_os("PATH").unwrap_or_default()).collect()
}

pub(super) fn has_program(folder: &Path, name: &str) -> bool {
    is_executable(&folder.join(name))
}

/// The root of the repository that a project is in, or else the project itself.
pub(super) fn repository(project: &Path) -> &Path {
    project.ancestors().find(|folder| folder.join(".git").exists()).unwrap_or(project)
}

/// The folders at this relative path, in a directory and above it within the repository of a
/// project. The nearest comes first.
pub(super) fn in_ancestors(project: &Path, directory: &Path, folder: &str) -> Vec<PathBuf> {
    let top = repository(project);
    let ancestors = directory.ancestors().take_while(|it| *it == directory || it.starts_with(top));
    ancestors.map(|it| it.join(folder)).filter(|it| it.is_dir()).collect()
}

/// The existing paths that match a pattern, in alphabetical order.
pub(super) fn glob(directory: &Path, pattern: &str) -> Vec<PathBuf> {
    let mut paths = vec![directory.to_owned()];
    for part in pattern.split('/').filter(|part| !part.is_empty()) {
        if !part.contains(['*', '?']) {
            paths.iter_mut().for_each(|path| path.push(part));
            continue;
        }
        paths = paths.iter().flat_map(|path| children(path)).collect();
        paths.retain(|path| matches(part, &path.file_name().unwrap_or_default().to_string_lossy()));
    }
    paths.retain(|path| path.exists());
    paths
}

/// The entries of a folder that are not hidden, in alphabetical order.
pub(super) fn children(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    let visible = entries.filter(|entry| !entry.file_name().as_encoded_bytes().starts_with(b"."));
    let mut paths = Vec::from_iter(visible.map(|entry| entry.path()));
    paths.sort();
    paths
}

/// Adds the files below a folder. Links to folders are not followed.
pub(super) fn walk(folder: &Path, files: &mut Vec<PathBuf>) {
    for path in children(folder) {
        if files.len() == MAX_FILES {
            return;
        }
        if !path.is_dir() {
            files.push(path);
        } else if !path.is_symlink() && !is_skipped(&path) {
            walk(&path, files);
        }
    }
}

/// Whether a folder has dependencies or the results of builds.
pub(super) fn is_skipped(folder: &Path) -> bool {
    SKIPPED_FOLDERS.iter().any(|name| folder.ends_with(name)) || folder.join("pyvenv.cfg").exists()
}

/// Whether a name matches a pattern, in which `*` is any text and `?` any character.
pub(super) fn matches(pattern: &str, name: &str) -> bool {
    let mut expected = pattern.chars();
    let mut actual = name.chars();
    match (expected.next(), actual.next()) {
        (None, None) => true,
        (Some('*'), next) => {
            matches(expected.as_str(), name) || next.is_some() && matches(pattern, actual.as_str())
        }
        (Some(one), Some(other)) if one == '?' || one == other => {
            matches(expected.as_str(), actual.as_str())
        }
        _ => false,
    }
}

/// A path as the cluster file in `root` spells it.
pub(super) fn relative(root: &Path, path: &Path) -> String {
    let mut ancestors = root.ancestors().enumerate();
    let found = ancestors.find_map(|(levels, it)| Some((levels, path.strip_prefix(it).ok()?)));
    let (levels, rest) = found.unwrap_or((0, path));
    let text = format!("{}{}", "../".repeat(levels), rest.to_string_lossy());
    if text.is_empty() { ".".to_owned() } else { text }
}
