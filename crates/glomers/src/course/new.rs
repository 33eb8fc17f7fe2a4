//! `glomers new`: a directory with a node for a challenge, a Makefile, `glomers.toml` and CI.
//!
//! The node is either a solution or a skeleton whose handlers the user writes. The sources are in
//! `projects/`, where tests build and run them. The Rust solutions also appear in the book.

pub(crate) mod cluster;
mod config;
mod makefile;
mod nodes;
mod rust;
mod skeleton;
mod source;
mod workflow;

use std::path::{Path, PathBuf};
use std::{env, fs, io};

use glomers_platform::{atomic_file, system};
use glomers_workloads::challenges::Challenge;
pub(crate) use makefile::{challenge_of_project, has_build_step};
pub(crate) use nodes::is_unchanged_solution;
pub use source::{Repository, Revision, Source};

use self::makefile::Recipes;

/// The language of a project.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Language {
    /// Uses `glomers-node`.
    Rust,
    /// Uses Maelstrom's Go library.
    Go,
    /// Uses asyncio; no dependencies.
    Python,
    /// Uses Node.js; no dependencies.
    #[value(name = "javascript")]
    JavaScript,
    /// Needs Java 17 or newer; no dependencies.
    Java,
}

impl Language {
    /// The language of the project in a directory, judging by its files.
    pub(crate) fn of_directory(directory: &Path) -> Option<Self> {
        let markers = [
            ("go.mod", Self::Go),
            ("Cargo.toml", Self::Rust),
            ("Node.java", Self::Java),
            ("node.py", Self::Python),
            ("package.json", Self::JavaScript),
        ];
        let marker = markers.into_iter().find(|(file, _)| directory.join(file).is_file());
        marker.map(|(_, language)| language)
    }

    /// The language of a node, judging by its main file, or else by the files beside it.
    pub(crate) fn of_program(path: &Path) -> Option<Self> {
        match path.extension().and_then(|extension| extension.to_str()) {
            Some("py") => Some(Self::Python),
            Some("js" | "mjs" | "cjs" | "ts") => Some(Self::JavaScript),
            Some("java" | "jar") => Some(Self::Java),
            _ => Self::of_executable(path).or_else(|| Self::of_directory(path.parent()?)),
        }
    }

    /// Judges by the marks of a compiler, since an installed program is far from its sources.
    fn of_executable(path: &Path) -> Option<Self> {
        let bytes = fs::read(path).ok()?;
        let marks = [("/rustc/", Self::Rust), (" Go buildinf:", Self::Go)];
        let is_present = |mark: &str| memchr::memmem::find(&bytes, mark.as_bytes()).is_some();
        marks.into_iter().find(|(mark, _)| is_present(mark)).map(|(_, language)| language)
    }

    /// Its name for `--language`.
    pub(crate) fn name(self) -> String {
        let value = clap::ValueEnum::to_possible_value(&self).expect("no language is hidden");
        value.get_name().to_owned()
    }
}

/// A project to write.
#[derive(Debug)]
pub struct Project<'a> {
    /// Its name, which must be valid for Cargo and Go packages: see [`package_name`].
    pub name: String,
    /// The challenge that its node solves.
    pub challenge: &'a Challenge,
    /// The language of the node.
    pub language: Language,
    /// Where to get Glomers. A Rust project needs it for its libraries.
    pub source: Option<&'a Source>,
    /// Where its CI gets Glomers from. If `None`, the CI file has a placeholder for the URL.
    pub repository: Option<&'a Repository>,
    /// Its directory within the enclosing repository, unless that is the root.
    pub place: Option<String>,
}

/// Why a project can't be written.
#[derive(Debug, thiserror::Error)]
pub enum ProjectError {
    /// The directory exists and is not empty.
    #[error(
        "the directory `{}` is not empty. Name a new directory, as in `glomers new my-node`. \
         To test an existing project, run `glomers init` in it.",
        .0.display()
    )]
    Exists(PathBuf),
    /// A file can't be written.
    #[error("can't write {}: {source}", path.display())]
    Write {
        /// The file.
        path: PathBuf,
        /// The I/O error.
        source: io::Error,
    },
}

/// A file of a project.
struct File {
    path: String,
    text: String,
    is_program: bool,
}

impl File {
    fn new(path: impl Into<String>, text: impl Into<String>) -> Self {
        Self { path: path.into(), text: text.into(), is_program: false }
    }

    fn program(path: impl Into<String>, text: impl Into<String>) -> Self {
        Self { is_program: true, ..Self::new(path, text) }
    }
}

/// Writes files into a new or empty directory.
fn write_all(directory: &Path, files: impl IntoIterator<Item = File>) -> Result<(), ProjectError> {
    let is_content =
        |entry: io::Result<fs::DirEntry>| entry.is_ok_and(|entry| entry.file_name() != ".git");
    if fs::read_dir(directory).is_ok_and(|mut entries| entries.any(is_content)) {
        return Err(ProjectError::Exists(directory.to_owned()));
    }
    for file in files {
        let path = directory.join(&file.path);
        let written = fs::create_dir_all(path.parent().unwrap_or(directory))
            .and_then(|()| atomic_file::write(&path, &file.text))
            .and_then(|()| match file.is_program {
                true => system::make_executable(&path),
                false => Ok(()),
            });
        written.map_err(|source| ProjectError::Write { path, source })?;
    }
    Ok(())
}

impl Project<'_> {
    /// Writes the project, with a solution to the challenge, into a new or empty directory.
    ///
    /// # Errors
    /// If the directory is not empty or can't be written, or if the challenge has no solution in
    /// the project's language.
    pub fn write(&self, directory: &Path) -> Result<(), ProjectError> {
        let node = nodes::for_workload(self.challenge.workload());
        let solution = node.solution(self.language).ok_or_else(|| ProjectError::Write {
            path: directory.join(self.node_file()),
            source: io::Error::new(io::ErrorKind::Unsupported, "this language has no solution"),
        })?;
        self.write_files(directory, Some(solution))
    }

    /// Writes the project with a skeleton, which has a stub handler for each request. Its test
    /// fails until the handlers are written.
    ///
    /// # Errors
    /// If the directory is not empty, or can't be written.
    pub fn write_unsolved(&self, directory: &Path) -> Result<(), ProjectError> {
        self.write_files(directory, None)
    }

    /// The path of the file with the node's handlers, relative to the project's directory.
    pub fn node_file(&self) -> String {
        node_file(self.challenge, self.language)
    }

    fn write_files(&self, directory: &Path, solution: Option<String>) -> Result<(), ProjectError> {
        write_all(directory, self.files(solution))?;
        if let (Language::Rust, Some(Source::Clone(clone))) = (self.language, self.source) {
            let link = directory.join(CLONE);
            system::link(clone, &link)
                .map_err(|source| ProjectError::Write { path: link, source })?;
        }
        Ok(())
    }

    /// The project's files, with a skeleton if there is no `solution`.
    fn files(&self, solution: Option<String>) -> Vec<File> {
        let is_solved = solution.is_some();
        let node = nodes::for_workload(self.challenge.workload());
        let text = solution.unwrap_or_else(|| skeleton::text(self.challenge, node, self.language));
        let main = File::new(node.file(self.language), text);
        let (mut files, recipes) = match self.language {
            Language::Rust => rust::files(self, node, main, is_solved),
            Language::Go => go(&self.name, main),
            Language::Python => {
                script(main, "node.py", include_str!("../../projects/python/node.py"))
            }
            Language::JavaScript => {
                script(main, "node.js", include_str!("../../projects/javascript/node.js"))
            }
            Language::Java => java(main),
        };
        if self.language == Language::JavaScript {
            let package = include_str!("../../projects/javascript/package.json");
            files.push(File::new("package.json", package));
        }
        if self.language == Language::Go && skeleton::needs_storage(self.challenge) {
            let storage = include_str!("../../projects/skeletons/storage.go");
            files.push(File::new("storage.go", storage));
        }
        let has_arguments = is_solved && self.language != Language::Rust;
        let arguments = if has_arguments { solution_arguments(self.challenge) } else { Vec::new() };
        files.push(File::new("Makefile", makefile::text(self, &recipes, &arguments)));
        let target = env::var("CARGO_TARGET_DIR").unwrap_or_else(|_| "target".to_owned());
        let program = recipes.program.replace(rust::TARGET, &target);
        files.push(File::new(config::NAME, config::text(self.challenge, &program, &arguments)));
        files.push(File::new(WORKFLOW, workflow::text(self)));
        files.push(File::new(
            ".gitignore",
            format!("/store\n/build\n/target\n__pycache__\n/{CLONE}\n"),
        ));
        files
    }

    /// If GitHub can't run the project's CI as written: a file to edit, and the text in it to
    /// replace with the URL of a repository that GitHub can reach.
    pub fn unreachable(&self) -> Option<(&'static str, &str)> {
        self.placeholders().into_iter().next()
    }

    /// Every file and text that [`Project::unreachable`] applies to.
    pub(crate) fn placeholders(&self) -> Vec<(&'static str, &str)> {
        let workflow = (WORKFLOW, workflow::UNKNOWN_URL);
        match (self.language, self.source) {
            _ if self.repository.is_some() => Vec::new(),
            (_, Some(Source::Registry)) => Vec::new(),
            (Language::Rust, Some(Source::Git(local))) => {
                vec![("Cargo.toml", &local.url), workflow]
            }
            _ => vec![workflow],
        }
    }
}

/// The path of the file with the handlers in a project for this challenge, relative to the
/// project's directory.
pub(crate) fn node_file(challenge: &Challenge, language: Language) -> String {
    nodes::for_workload(challenge.workload()).file(language)
}

/// Whether `glomers new` has a solution to this challenge in this language.
pub(crate) fn has_solution(challenge: &Challenge, language: Language) -> bool {
    nodes::for_workload(challenge.workload()).solution(language).is_some()
}

/// The arguments of a challenge's solution. Rust has them as constants instead.
pub(crate) fn solution_arguments(challenge: &Challenge) -> Vec<String> {
    let interval = (challenge.workload() == "broadcast").then(|| interval_ms(challenge));
    interval.iter().map(u32::to_string).collect()
}

/// The batching interval of the broadcast node. 3e needs few messages, and the other challenges
/// need low latency.
fn interval_ms(challenge: &Challenge) -> u32 {
    if challenge.number == "3e" { 1000 } else { 50 }
}

/// The path of the CI file, relative to the project's directory.
pub const WORKFLOW: &str = ".github/workflows/test.yml";

/// Derives a valid package name from a directory name: `3c` becomes `node-3c`.
pub fn package_name(directory: &str) -> String {
    /// Cargo adds hashes and extensions to the name, and the result must be a valid file name.
    const MAX_LENGTH: usize = 64;
    // Cargo reserves these names for directories next to the programs that it builds, and a package
    // can't have the name and version of one of its dependencies.
    let is_reserved = |name: &str| {
        ["build", "deps", "examples", "incremental"].contains(&name) || name.starts_with("glomers-")
    };
    let is_part = |next: char| next.is_ascii_alphanumeric() || next == '_';
    let name = directory.replace(|next| !is_part(next), "-");
    let name = name[..name.len().min(MAX_LENGTH)].trim_matches('-');
    match name.chars().next() {
        None => "node".to_owned(),
        Some(first) if first.is_ascii_alphabetic() && !is_reserved(name) => name.to_owned(),
        Some(_) => format!("node-{name}"),
    }
}

/// Where a project finds its clone of Glomers: a symlink on the author's machine, a checkout in CI.
const CLONE: &str = ".glomers";

fn script(main: File, library: &'static str, library_text: &'static str) -> (Vec<File>, Recipes) {
    let program = format!("./{}", main.path);
    let files = vec![File { is_program: true, ..main }, File::new(library, library_text)];
    (files, Recipes { program, build: None })
}

fn go(name: &str, main: File) -> (Vec<File>, Recipes) {
    // Go reserves names such as `go`, `log` and `aux`, but none with a hyphen.
    let name = if name.contains('-') { name.to_owned() } else { format!("{name}-node") };
    let module = include_str!("../../projects/go/go.mod").replace("glomers-project", &name);
    let files = vec![
        main,
        File::new("glomers.go", include_str!("../../projects/go/broadcast/glomers.go")),
        File::new("go.mod", module),
        File::new("go.sum", include_str!("../../projects/go/go.sum")),
    ];
    let build = Some("go build -o build/node .".to_owned());
    (files, Recipes { program: "build/node".to_owned(), build })
}

fn java(main: File) -> (Vec<File>, Recipes) {
    let class = main.path.trim_end_matches(".java");
    let script = format!(
        "#!/bin/sh\n# Glomers runs an executable, so this script starts the class.\n\
         [ -d \"$(dirname \"$0\")/build\" ] || {{ echo 'Run `make build` first.' >&2; exit 1; }}\n\
         exec java -XX:+UseSerialGC -cp \"$(dirname \"$0\")/build\" {class} \"$@\"\n"
    );
    let files = vec![
        main,
        File::new("Node.java", include_str!("../../projects/java/Node.java")),
        File::new("Json.java", include_str!("../../projects/java/Json.java")),
        File::program("node.sh", script),
    ];
    let build = Some("javac -d build *.java".to_owned());
    (files, Recipes { program: "./node.sh".to_owned(), build })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_program_reveals_its_language_outside_a_project() {
        let scratch = tempfile::tempdir().expect("a scratch directory");
        for (name, content, language) in [
            ("echo.mjs", &b""[..], Some(Language::JavaScript)),
            ("maelstrom-echo", b"\x7fELF\xff Go buildinf:", Some(Language::Go)),
            ("echo.rb", b"", None),
        ] {
            let path = scratch.path().join(name);
            fs::write(&path, content).expect("writable");
            assert_eq!(Language::of_program(&path), language, "{name}");
        }
    }
}
