//! Finds programs and files.

use std::path::{Path, PathBuf};
use std::{env, fs};

use globset::{GlobBuilder, GlobMatcher};
use ignore::WalkBuilder;

/// The folders in which package managers keep other people's code. Some projects commit them.
const DEPENDENCY_FOLDERS: [&str; 3] = ["node_modules", "site-packages", "vendor"];
const MAX_FILES: usize = 200_000;

/// The folders of the variable `PATH`.
pub(super) fn search_path() -> Vec<PathBuf> {
    env::split_paths(&env::var_os("PATH").unwrap_or_default()).collect()
}

pub(super) fn has_program(folder: &Path, name: &str) -> bool {
    which::which(folder.join(name)).is_ok()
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

/// The existing paths that match a [pattern](matcher), in alphabetical order. No wildcard matches a
/// hidden name.
pub(super) fn glob(directory: &Path, pattern: &str) -> Vec<PathBuf> {
    let parts = Vec::from_iter(pattern.split('/').filter(|part| !matches!(*part, "" | ".")));
    let whole = directory.join(parts.join("/"));
    if whole.exists() {
        return vec![whole];
    }

    let is_plain = |part: &&&str| !part.contains(['*', '?', '[', '{']);
    let (plain, wild) = parts.split_at(parts.iter().take_while(is_plain).count());
    let start = directory.join(plain.join("/"));
    let Some(matcher) = matcher(&wild.join("/")) else { return Vec::new() };
    let mut walk = WalkBuilder::new(&start);
    walk.standard_filters(false).hidden(true).follow_links(true).sort_by_file_name(Ord::cmp);
    walk.min_depth(Some(1)).max_depth((!wild.contains(&"**")).then_some(wild.len()));
    let paths = walk.build().flatten().map(ignore::DirEntry::into_path);
    paths.filter(|path| path.strip_prefix(&start).is_ok_and(|it| matcher.is_match(it))).collect()
}

/// The entries of a folder that are not hidden, in alphabetical order.
pub(super) fn children(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    let visible = entries.filter(|entry| !entry.file_name().as_encoded_bytes().starts_with(b"."));
    let mut paths = Vec::from_iter(visible.map(|entry| entry.path()));
    paths.sort();
    paths
}

/// The project's own files below a folder, in alphabetical order: those that are not hidden,
/// ignored by Git, or part of a dependency. Links to folders are not followed.
pub(super) fn own_files(folder: &Path) -> Vec<PathBuf> {
    // A web page has neither Git nor dependencies, and the matcher would enlarge its download.
    if cfg!(target_family = "wasm") {
        let below = |path: PathBuf| if path.is_dir() { own_files(&path) } else { vec![path] };
        return children(folder).into_iter().flat_map(below).collect();
    }
    let is_in_repository = repository(folder).join(".git").exists();
    let mut walk = WalkBuilder::new(folder);
    walk.parents(is_in_repository).require_git(is_in_repository).git_global(false).ignore(false);
    walk.filter_entry(|entry| !is_foreign(entry.path())).sort_by_file_name(Ord::cmp);
    let paths = walk.build().flatten().map(ignore::DirEntry::into_path);
    paths.filter(|path| !path.is_dir()).take(MAX_FILES).collect()
}

/// Whether a folder has dependencies, or declares itself a cache, as Cargo's `target` does.
pub(super) fn is_foreign(folder: &Path) -> bool {
    let name = folder.file_name().unwrap_or_default().to_string_lossy();
    // Go keeps each module in a folder with its version, and conda has no `pyvenv.cfg`.
    DEPENDENCY_FOLDERS.contains(&&*name)
        || name.contains("@v")
        || name.starts_with("python3.")
        || ["pyvenv.cfg", "CACHEDIR.TAG"].iter().any(|mark| folder.join(mark).exists())
}

/// A pattern with the wildcards of a shell, and `**` for any folders. `None` if it is malformed.
pub(super) fn matcher(pattern: &str) -> Option<GlobMatcher> {
    let glob = GlobBuilder::new(pattern).literal_separator(true).empty_alternates(true).build();
    Some(glob.ok()?.compile_matcher())
}

/// Whether a name matches a [pattern](matcher).
pub(super) fn matches(pattern: &str, name: &str) -> bool {
    matcher(pattern).is_some_and(|matcher| matcher.is_match(name))
}

/// A path as the cluster file in `root` spells it.
pub(super) fn relative(root: &Path, path: &Path) -> String {
    let mut ancestors = root.ancestors().enumerate();
    let found = ancestors.find_map(|(levels, it)| Some((levels, path.strip_prefix(it).ok()?)));
    let (levels, rest) = found.unwrap_or((0, path));
    let text = format!("{}{}", "../".repeat(levels), rest.to_string_lossy());
    if text.is_empty() { ".".to_owned() } else { text }
}
