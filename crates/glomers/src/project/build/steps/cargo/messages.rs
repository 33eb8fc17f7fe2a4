//! What Cargo [reports in JSON](https://doc.rust-lang.org/cargo/reference/external-tools.html).

use std::path::{Path, PathBuf};

use serde::Deserialize;

/// The kinds of target that are not a library.
const PROGRAM_KINDS: [&str; 4] = ["bin", "test", "bench", "example"];

/// The output of `cargo metadata`.
#[derive(Deserialize)]
pub(super) struct Metadata {
    pub(super) workspace_root: PathBuf,
    packages: Vec<Package>,
}

#[derive(Deserialize)]
pub(super) struct Package {
    manifest_path: PathBuf,
    pub(super) name: String,
    pub(super) version: String,
    pub(super) authors: Vec<String>,
    #[serde(flatten)]
    pub(super) other_fields: serde_json::Value,
}

/// The messages of a build.
#[derive(Default)]
pub(super) struct Compilation {
    pub(super) artifacts: Vec<Artifact>,
    pub(super) build_scripts: Vec<BuildScript>,
}

#[derive(Deserialize)]
#[serde(tag = "reason", rename_all = "kebab-case")]
enum Message {
    CompilerArtifact(Artifact),
    BuildScriptExecuted(BuildScript),
}

#[derive(Deserialize)]
pub(super) struct Artifact {
    pub(super) package_id: String,
    pub(super) manifest_path: PathBuf,
    pub(super) target: Target,
    pub(super) profile: Profile,
    pub(super) executable: Option<PathBuf>,
}

#[derive(Deserialize)]
pub(super) struct Target {
    pub(super) kind: Vec<String>,
    pub(super) name: String,
}

#[derive(Deserialize)]
pub(super) struct Profile {
    pub(super) test: bool,
}

#[derive(Deserialize)]
pub(super) struct BuildScript {
    pub(super) package_id: String,
    pub(super) linked_paths: Vec<String>,
    pub(super) env: Vec<(String, String)>,
    pub(super) out_dir: String,
}

impl Metadata {
    /// `None` for a package outside the workspace.
    pub(super) fn package(&self, artifact: &Artifact) -> Option<&Package> {
        self.packages.iter().find(|package| package.manifest_path == artifact.manifest_path)
    }
}

impl Compilation {
    /// Ignores other messages, and whatever a macro prints.
    pub(super) fn parse(output: &str) -> Self {
        let mut compilation = Self::default();
        for message in output.lines().flat_map(serde_json::from_str) {
            match message {
                Message::CompilerArtifact(artifact) => compilation.artifacts.push(artifact),
                Message::BuildScriptExecuted(script) => compilation.build_scripts.push(script),
            }
        }
        // The messages arrive in an order that differs from build to build.
        compilation.artifacts.sort_by_key(|it| {
            (it.manifest_path.clone(), it.target.program_kind(), it.target.name.clone())
        });
        compilation.build_scripts.sort_by_key(|script| script.out_dir.clone());
        compilation
    }

    /// The test programs, with their paths.
    pub(super) fn tests(&self) -> impl Iterator<Item = (&Artifact, &Path)> {
        let tests = self.artifacts.iter().filter(|artifact| artifact.profile.test);
        tests.filter_map(|artifact| Some((artifact, artifact.executable.as_deref()?)))
    }
}

impl Artifact {
    /// The directory of its package.
    pub(super) fn directory(&self) -> &Path {
        self.manifest_path.parent().unwrap_or(&self.manifest_path)
    }
}

impl Target {
    /// The option of `cargo test` that selects it.
    pub(super) fn option(&self) -> String {
        match self.program_kind() {
            Some(index) => format!("--{}={}", PROGRAM_KINDS[index], self.name),
            None => "--lib".to_owned(),
        }
    }

    /// An index into [`PROGRAM_KINDS`].
    fn program_kind(&self) -> Option<usize> {
        PROGRAM_KINDS.iter().position(|kind| self.kind == [*kind])
    }
}
