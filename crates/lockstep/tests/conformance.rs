//! The kernel is the oracle: each case of `programs/conformance` prints the same on Linux and under
//! virtual time. `harness.h` there has the rules for writing a case.
//!
//! Each family of calls has one test per [`Environment`]. A test runs each case on the kernel, and
//! then twice in each [`Setup`]. The seed differs between setups and between environments.
//!
//! `GLOMERS_ONLY` selects the cases whose names contain its value, and prints their output:
//!
//! ```sh
//! GLOMERS_ONLY=requeue cargo test -p glomers-lockstep conformance::futexes -- --nocapture
//! ```

mod case;
mod environment;

use std::env;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

use self::case::{Case, Setup};
use self::environment::Environment;
use crate::support::{compile, source};

macro_rules! families {
    ($($family:ident),* $(,)?) => {$(
        mod $family {
            use super::{Environment, LazyLock, PathBuf, build, check_family};

            static PROGRAM: LazyLock<PathBuf> = LazyLock::new(|| build(stringify!($family)));

            #[test]
            fn as_the_current_user() {
                Environment::Current.run(&PROGRAM, check_family);
            }

            #[test]
            fn as_an_ordinary_user() {
                Environment::OrdinaryUser.run(&PROGRAM, check_family);
            }

            #[test]
            fn as_root_in_a_container() {
                Environment::Container.run(&PROGRAM, check_family);
            }
        }
    )*};
}

families! {
    waits, epoll, interruptions,
    futexes, mutexes,
    signals, children, stops,
    timers, timerfds,
    transfers, ownership, ipc,
    file_times, listings, paths,
}

fn build(family: &str) -> PathBuf {
    let harness = source("conformance/harness.c");
    let options = ["-O0", harness.to_str().expect("the path is text")];
    compile(&format!("conformance/{family}.c"), &format!("conformance-{family}"), &options)
}

fn check_family(program: &Path, environment: Environment) {
    let listing = Command::new(program).output().expect("it starts").stdout;
    let listing = String::from_utf8(listing).expect("it is text");
    assert!(!listing.is_empty(), "{} lists no cases", program.display());
    let only = env::var("GLOMERS_ONLY").ok();
    let first_seed = environment as u64 * Setup::ALL.len() as u64;
    let mut failures = Vec::new();
    for line in listing.lines() {
        let (name, needs) = line.split_once(' ').expect("a line has a case and what it needs");
        if only.as_ref().is_some_and(|only| !name.contains(only)) {
            continue;
        }
        let setups = Setup::ALL.into_iter().filter(|setup| setup.has_machine || needs != "machine");
        let case = Case { program, arguments: &[name], prints_output: only.is_some() };
        if let Err(failure) = case.check(setups.zip(first_seed..)) {
            failures.push(format!("case {name} fails {failure}"));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}
