//! Where a project gets Glomers from. By default, that is where this program came from.

use std::env;
use std::path::{Path, PathBuf};

use glomers_platform::system;

/// Where to get the libraries and the program.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Source {
    /// A clone on this machine.
    Clone(PathBuf),
    /// A git repository.
    Git(Repository),
    /// Cargo's registry, at the version of this program.
    Registry,
}

/// A git repository and a revision.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Repository {
    /// Its URL.
    pub url: String,
    /// The commit or tag. `None` selects the latest commit.
    pub revision: Option<Revision>,
}

/// A commit of a repository.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Revision {
    /// By its hash.
    Commit(String),
    /// By a release's tag.
    Tag(String),
}

impl Source {
    /// The origin of this program's sources, as recorded by the build script.
    pub fn recorded() -> Option<Self> {
        Self::parse(env!("GLOMERS_SOURCE"))
    }

    /// The clone of Glomers that contains this program, such as in its `target/debug`. Falls back
    /// to the recorded source, and then to the build directory if it still exists.
    pub fn of_this_program() -> Option<Self> {
        let program = env::current_exe().ok();
        let around =
            program.as_deref().and_then(|program| program.ancestors().skip(1).find(is_clone));
        let built = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).filter(is_clone);
        let clone = |directory: &Path| Self::Clone(directory.to_owned());
        around.map(clone).or_else(Self::recorded).or_else(|| built.map(clone))
    }

    /// Parses the directory of a clone or the URL of a repository.
    pub fn named(text: &str) -> Option<Self> {
        if text.contains("://") {
            return Some(Self::Git(Repository { url: text.to_owned(), revision: None }));
        }
        // The project may be anywhere, so the path must be absolute.
        system::canonical(Path::new(text))
            .ok()
            .filter(|directory| is_clone(&directory.as_path()))
            .map(Self::Clone)
    }

    fn parse(text: &str) -> Option<Self> {
        if text == "registry" {
            return Some(Self::Registry);
        }
        let (url, revision) = text.rsplit_once('?')?;
        let revision = match revision.split_once('=')? {
            ("tag", name) => Revision::Tag(name.to_owned()),
            (_, hash) => Revision::Commit(hash.to_owned()),
        };
        Some(Self::Git(Repository { url: url.to_owned(), revision: Some(revision) }))
    }

    /// The repository, if other machines can reach it.
    pub fn public_repository(&self) -> Option<&Repository> {
        match self {
            Self::Git(repository) if !repository.url.starts_with("file:") => Some(repository),
            _ => None,
        }
    }
}

fn is_clone(directory: &&Path) -> bool {
    directory.join("crates/node/Cargo.toml").is_file()
}
