//! A project's Makefile. In every language, `make test` builds the node and runs the challenge.

use std::fs;
use std::path::Path;

use glomers_workbench::regressions::FOLDER;

use super::{Language, Project, solution_arguments};
use crate::course::challenges::{self, Challenge};

/// The start of the line that selects the challenge.
const CHALLENGE: &str = "CHALLENGE ?= ";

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
    challenges::find(value.split_whitespace().next()?)
}

pub(super) fn text(project: &Project<'_>, recipes: &Recipes, is_solved: bool) -> String {
    let challenge = project.challenge;
    let Challenge { number, title, .. } = challenge;
    let mut node = format!("--bin {}", recipes.program);
    let arguments = solution_arguments(challenge);
    if is_solved && !arguments.is_empty() && project.language != Language::Rust {
        node = format!("{node} -- {}", arguments.join(" "));
    }
    let (needs, build) = match &recipes.build {
        Some(command) => (" build", format!("\nbuild:\n\t{command}\n")),
        None => ("", String::new()),
    };
    let (usage, phony, extra) = match project.language {
        Language::Go => {
            ("#   make race   run it in real time with Go's race detector\n", " race", RACE)
        }
        Language::Rust => {
            ("#   cargo test  run the in-process simulations in src/main.rs\n", "", "")
        }
        _ => ("", "", ""),
    };
    let moving_on =
        match challenge.next_in_course().filter(|next| next.workload() == challenge.workload()) {
            Some(Challenge { number, .. }) => format!(
                "# To move on with the same node, edit this line or run `make test \
             CHALLENGE={number}`.\n"
            ),
            None => String::new(),
        };
    format!(
        "# Challenge {number}: {title}\n\
         #   make test   run the challenge in virtual time, with a fixed seed\n\
         #   make run    run it in real time, with a random seed\n\
         {usage}\n\
         {moving_on}{CHALLENGE}{number}\n\
         GLOMERS ?= glomers\n\n\
         # Lets glomers print paths relative to your shell's directory.\n\
         export GLOMERS_SHELL_DIR := $(PWD)\n\
         # Virtual time needs x86-64 Linux. Elsewhere, `make test` runs in real time.\n\
         VIRTUAL := $(if $(filter Linux-x86_64,$(shell uname -sm | tr ' ' -)),--virtual)\n\
         # The regression tests that `glomers keep` has saved.\n\
         KEPT := $(if $(VIRTUAL),$(wildcard {FOLDER}/*.txt))\n\n\
         .PHONY: run test{phony}{needs}\n\n\
         run:{needs}\n\
         \t@$(GLOMERS) challenge $(CHALLENGE) {node}\n\n\
         test:{needs}\n\
         \t@$(if $(KEPT),$(GLOMERS) replay {FOLDER} {node})\n\
         \t@$(GLOMERS) challenge $(CHALLENGE) $(VIRTUAL) --seed 1 {node}\n\
         {extra}{build}"
    )
}

/// The first data race terminates the node, so that the run fails.
const RACE: &str = "
race: export GOFLAGS += -race
race: export GORACE = halt_on_error=1
race: run
";
