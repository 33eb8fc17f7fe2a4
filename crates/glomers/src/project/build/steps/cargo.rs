//! Compiles the tests of Rust with `cargo test --no-run`. Build scripts and macros run meanwhile,
//! so the dependencies are fetched first, and the compilation has no network.
//!
//! - `words`: the arguments of `cargo test`, by their recipients;
//! - `messages`: what Cargo reports in JSON;
//! - `variables`: what Cargo would add to the environment of a test.

mod messages;
mod variables;
mod words;

use std::io;
use std::path::Path;
use std::process::Command;

use self::messages::{Artifact, Compilation, Metadata};
use self::variables::Environment;
use self::words::Words;
use super::offline;
use super::suites::{self, Suite, output_of};

const OFFLINE_ADVICE: &str = "Build scripts and macros can't use the network here. If one \
    downloads a file, run `cargo test --no-run` once yourself. For SQLx, run `cargo sqlx prepare`.";

/// `words` are those of the keys `tests` and `args`.
pub(super) fn build(words: &[String]) -> io::Result<()> {
    let words = Words::parse(words);
    // This also fetches the dependencies of other platforms, which the compilation doesn't need.
    let _ = cargo(&["fetch"]).args(words.common_options()).status()?;

    offline::deny_sockets()?;
    let mut command = cargo(&["metadata", "--no-deps", "--format-version=1"]);
    let metadata = serde_json::from_str(&output_of(command.args(words.common_options()))?)?;
    let compilation = compile(&words, &metadata)?;
    let environment = Environment::new(&words, &metadata, &compilation)?;

    let mut suites = Vec::<Suite>::new();
    for (artifact, program) in compilation.tests() {
        let mut name = suite_name(&metadata, artifact, program);
        // A library and a program may have the same name.
        while suites.iter().any(|suite| suite.name == name) {
            name.push('+');
        }
        let (cases, selection) = words.selection(&artifact.target);
        suites.push(Suite {
            name,
            directory: artifact.directory().to_owned(),
            variables: environment.of(artifact, program),
            program: program.to_owned(),
            arguments: words.test_arguments.clone(),
            cases,
            selection,
        });
    }
    suites::write(&suites)
}

fn cargo(arguments: &[&str]) -> Command {
    let mut command = Command::new("cargo");
    // A wrapper such as sccache would need its server, which runs the macros with its own network.
    command.args(arguments).env("RUSTC_WRAPPER", "");
    command
}

fn compile(words: &Words, metadata: &Metadata) -> io::Result<Compilation> {
    let mut command = cargo(&["test", "--no-run", "--message-format=json-render-diagnostics"]);
    command.args(words.options()).env("CARGO_NET_OFFLINE", "true");
    // SQLx prefers a database to its prepared queries.
    if [Path::new("."), &metadata.workspace_root].iter().any(|it| it.join(".sqlx").is_dir()) {
        command.env("SQLX_OFFLINE", "true");
    }
    match output_of(&mut command) {
        Ok(messages) => Ok(Compilation::parse(&messages)),
        Err(error) => Err(io::Error::other(format!("{error} {OFFLINE_ADVICE}"))),
    }
}

/// `bank/api`, for the program `api-HASH` of the package `bank`.
fn suite_name(metadata: &Metadata, artifact: &Artifact, program: &Path) -> String {
    let package = metadata.package(artifact).map_or("", |package| &package.name);
    let file = program.file_name().unwrap_or_default().to_string_lossy();
    format!("{package}/{}", file.rsplit_once('-').map_or(&*file, |(name, _)| name))
}
