//! `[project]` in `glomers.toml`: the program and the challenge, for commands that name none.

use glomers_workloads::challenges::Challenge;

use crate::cli::args::sources::{Entry, Source, Sources};
use crate::cli::args::words::add_official_options;

#[derive(Default)]
pub(super) struct Project {
    pub(super) challenge: Option<&'static Challenge>,
    /// `bin` and `arguments`, which apply only together.
    pub(super) program: Vec<Entry>,
}

impl Project {
    /// Adds whatever no other source has set. Returns what was added, in words.
    pub(super) fn add_to(&self, sources: &mut Sources) -> Vec<String> {
        let has_any = |sources: &Sources, names: &[&str]| names.iter().any(|it| sources.has(it));
        let is_challenge = sources.command_name() == "challenge";
        let mut added = Vec::new();
        if let Some(challenge) = self.challenge
            && !has_any(sources, &["number", "workload", "workload-file", "cluster"])
        {
            // Without one of these, `glomers challenge` lists the user's progress.
            let of_one_challenge = ["explain", "hint", "seed", "time-limit", "virtual"];
            if !is_challenge {
                add_official_options(sources, challenge);
            } else if of_one_challenge.iter().any(|name| sources.is_typed(name)) {
                sources.add_below(vec![Entry::new(Source::File, "number", &[challenge.number])]);
            } else {
                return added;
            }
            added.push(format!("challenge {}", challenge.number));
        }
        // `all` and `--nodes` ask for the bundled solutions.
        let needs_program = !is_challenge
            || sources.value("number").is_some_and(|number| number != "all")
                && !has_any(sources, &["explain", "hint", "nodes"]);
        if needs_program && !has_any(sources, &["bin", "cluster"]) {
            sources.add_below(self.program.clone());
            added.extend(sources.value("bin").map(str::to_owned));
        }
        added
    }
}
