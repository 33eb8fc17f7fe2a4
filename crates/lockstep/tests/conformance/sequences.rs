//! Random sequences of calls, which `programs/conformance/sequences` generates from a seed.

use std::env;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use super::build;
use super::case::{Case, Setup, Trial};
use super::environment::Environment;

/// How many sequences to try, instead of [`DEFAULT_CASES`].
const CASES: &str = "GLOMERS_CASES";
/// The seed of the first sequence, 0 by default. Later ones use consecutive seeds.
const FIRST_CASE: &str = "GLOMERS_FIRST_CASE";
const DEFAULT_CASES: u64 = 12;

static PROGRAM: LazyLock<PathBuf> = LazyLock::new(|| {
    let parts = ["main", "descriptors", "processes", "files"];
    build("sequences", &parts.map(|part| format!("sequences/{part}.c")))
});

test_in_each_environment!(PROGRAM, check_sequences);

fn check_sequences(program: &'static Path, _: Environment) {
    let first = number(FIRST_CASE).unwrap_or(0);
    for seed in first..first + number(CASES).unwrap_or(DEFAULT_CASES) {
        let arguments = vec!["run".to_owned(), seed.to_string()];
        let case = Case { program, arguments, difference: None, prints_output: false };
        let setup = Setup::ALL[seed as usize % Setup::ALL.len()];
        if let Err(failure) = case.check(vec![Trial { setup, seed, is_repeated: true }]) {
            panic!(
                "sequence {seed} fails {failure}{FIRST_CASE}={seed} {CASES}=1 tries this sequence \
                 again."
            );
        }
    }
}

fn number(variable: &str) -> Option<u64> {
    let text = env::var(variable).ok()?;
    let number = text.replace('_', "").parse();
    Some(number.unwrap_or_else(|_| panic!("{variable} is {text:?}, which is not a number")))
}
