//! A project's Makefile. In every language, `make test` builds the node and runs the challenge.

use std::fs;
use std::path::Path;

use glomers_search::regressions::FOLDER;
use glomers_workloads::challenges::{self, Challenge};

use super::config::{self, SEED};
use super::{Language, Project};

/// The start of the line that selects the challenge.
const CHALLENGE: &str = "CHALLENGE ?= ";
/// The start of that line's value. The project's first challenge follows, in case the file is gone.
const CONFIGURED: &str = "$(or $(CONFIGURED),";

/// How a project's node is built.
pub(super) struct Recipes {
    /// The executable that Glomers runs.
    pub(super) program: String,
    /// The build command, if the language needs one.
    pub(super) build: Option<String>,
}

/// The challenge that `make test` runs in a directory, if `glomers new` created its Makefile.
pub(crate) fn challenge_of_project(directory: &Path) -> Option<&'static Challenge> {
    let makefile = fs::read_to_string(directory.join("Makefile")).ok()?;
    let value = makefile.lines().find_map(|line| line.strip_prefix(CHALLENGE))?;
    match value.strip_prefix(CONFIGURED) {
        Some(rest) => {
            challenges::find(config::challenge(directory).as_deref().or(rest.split(')').next())?)
        }
        None => challenges::find(value.split_whitespace().next()?),
    }
}

/// Whether a directory is a project whose program is written by `make build`.
pub(crate) fn has_build_step(directory: &Path) -> bool {
    let makefile = fs::read_to_string(directory.join("Makefile")).unwrap_or_default();
    makefile.contains(CHALLENGE) && makefile.contains("\nbuild:")
}

pub(super) fn text(project: &Project<'_>, recipes: &Recipes, arguments: &[String]) -> String {
    let Challenge { number, title, .. } = project.challenge;
    let mut node = format!("--bin {}", recipes.program);
    if !arguments.is_empty() {
        node = format!("{node} -- {}", arguments.join(" "));
    }
    let (needs, build) = match &recipes.build {
        Some(command) => (" build", format!("\nbuild:\n\t{command}\n")),
        None => ("", String::new()),
    };
    let (usage, phony, extra) = match project.language {
        Language::Go => (
            "#   make race   look for data races with Go's race detector\n",
            " race",
            format!("{RACE} {node}\n"),
        ),
        Language::Rust => {
            ("#   cargo test  run the in-process simulations in src/main.rs\n", "", String::new())
        }
        _ => ("", "", String::new()),
    };
    format!(
        "# Challenge {number}: {title}\n\
         #   make test   run the challenge in virtual time, with seed {SEED}\n\
         #   make run    run only its official test, in real time, with a random seed\n\
         {usage}\
         # Add SEED=2 for another seed, or CHALLENGE=NUMBER to override glomers.toml.\n\n\
         CONFIGURED := $(shell {READ_CHALLENGE})\n\
         {CHALLENGE}{CONFIGURED}{number})\n\
         GLOMERS ?= glomers\n\n\
         # Lets glomers print paths relative to your shell's directory.\n\
         export GLOMERS_SHELL_DIR := $(value PWD)\n\
         # Virtual time needs 64-bit Linux. Elsewhere, `make test` runs in real time.\n\
         SYSTEM := $(shell uname -sm | tr ' ' -)\n\
         VIRTUAL := $(if $(filter Linux-x86_64 Linux-aarch64,$(SYSTEM)),--virtual)\n\
         CLOCK := $(or $(VIRTUAL),--no-virtual)\n\
         # The regression tests that `glomers keep` has saved.\n\
         KEPT := $(if $(VIRTUAL),$(wildcard {FOLDER}/*.txt))\n\n\
         .PHONY: run test{phony}{needs}\n\n\
         run:{needs}\n\
         \t@$(GLOMERS) test $(CHALLENGE)$(if $(SEED), --seed $(SEED)) {node}\n\n\
         test:{needs}\n\
         \t@$(if $(KEPT),$(GLOMERS) replay {FOLDER} {node})\n\
         \t@$(GLOMERS) challenge $(CHALLENGE) $(CLOCK) --seed $(or $(SEED),{SEED}) {node}\n\
         {extra}{build}"
    )
}

/// Prints the challenge of `glomers.toml`.
const READ_CHALLENGE: &str =
    r"sed -n 's/^ *challenge *=[^0-9]*\([[:alnum:]]*\).*/\1/p' glomers.toml 2>/dev/null";

/// The detector sees only races between handlers that overlap, and an official test may have one
/// client. The first data race terminates the node.
const RACE: &str = "
race: export GOFLAGS += -race
race: export GORACE = halt_on_error=1
race: build
\t@$(GLOMERS) test $(CHALLENGE) --concurrency 8n --rate 1000 --time-limit 3$(if $(SEED), --seed $(SEED))";
