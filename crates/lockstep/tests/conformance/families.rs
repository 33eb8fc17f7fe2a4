//! The cases that are written out, in one program per family of calls.
//!
//! `GLOMERS_ONLY` selects the cases whose names contain its value, and prints their output:
//!
//! ```sh
//! GLOMERS_ONLY=requeue cargo test -p glomers-lockstep futexes::as_the_current_user -- --nocapture
//! ```
//!
//! `GLOMERS_ONE_SETUP=1` tries only the setup that traps the most calls, to save an emulator time.

use std::env;
use std::path::Path;
use std::process::Command;

use super::case::{Case, Setup, Trial};
use super::differences::report_of;
use super::environment::Environment;
use crate::support::output_of;

macro_rules! families {
    ($($family:ident),* $(,)?) => {$(
        mod $family {
            use std::path::PathBuf;
            use std::sync::LazyLock;

            static PROGRAM: LazyLock<PathBuf> = LazyLock::new(|| {
                let family = stringify!($family);
                crate::conformance::build(family, &[format!("{family}.c")])
            });

            test_in_each_environment!(PROGRAM, super::check_family);
        }
    )*};
}

families! {
    waits, epoll, interruptions,
    futexes, mutexes,
    signals, children, stops, undisturbed,
    timers, timerfds,
    transfers, ownership, ipc,
    file_times, listings, paths,
    aio, durable_writes,
    privileges, processors,
}

fn check_family(program: &'static Path, environment: Environment) {
    let listing = output_of(&mut Command::new(program)).expect("it starts").stdout;
    let listing = String::from_utf8(listing).expect("it is text");
    assert!(!listing.is_empty(), "{} lists no cases", program.display());
    let only = env::var("GLOMERS_ONLY").ok();
    let mut failures = Vec::new();
    for line in listing.lines() {
        let (name, needs) = line.split_once(' ').expect("a line has a case and what it needs");
        if only.as_ref().is_some_and(|only| !name.contains(only)) {
            continue;
        }
        let (arguments, difference) = (vec![name.to_owned()], report_of(name, environment));
        let case = Case { program, arguments, difference, prints_output: only.is_some() };
        let suits = |trial: &Trial| trial.setup.has_machine || needs != "machine";
        if let Err(failure) = case.check(trials(environment).filter(suits).collect()) {
            failures.push(format!("case {name} fails {failure}"));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

/// Each setup, with a seed that no other setup or environment uses. Repeating every third trial
/// covers each setup and each environment.
fn trials(environment: Environment) -> impl Iterator<Item = Trial> {
    let seeds = environment as u64 * Setup::ALL.len() as u64..;
    let skipped = env::var_os("GLOMERS_ONE_SETUP").map_or(0, |_| Setup::ALL.len() - 1);
    seeds.zip(Setup::ALL).skip(skipped).map(|(seed, setup)| Trial {
        setup,
        seed,
        is_repeated: seed % 3 == 0,
    })
}
