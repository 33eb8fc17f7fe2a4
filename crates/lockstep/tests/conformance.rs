//! The kernel is the oracle: the programs in `programs/conformance` print the same on Linux and
//! under virtual time. `harness.h` there has the rules for writing a case.
//!
//! `case` compares the runs of one case, and `environment` sets their privileges. The cases are
//! those of `families`, and the random ones of `sequences`.

/// Defines one test per environment, which calls `$check` with the built `$program`.
macro_rules! test_in_each_environment {
    ($program:ident, $check:path) => {
        #[test]
        fn as_the_current_user() {
            crate::conformance::Environment::Current.run(&$program, $check);
        }

        #[test]
        #[ignore = "needs root"]
        fn as_an_ordinary_user() {
            crate::conformance::Environment::OrdinaryUser.run(&$program, $check);
        }

        #[test]
        #[ignore = "needs root"]
        fn as_root_in_a_container() {
            crate::conformance::Environment::Container.run(&$program, $check);
        }
    };
}

mod case;
mod differences;
mod environment;
mod families;
mod sequences;

use std::path::PathBuf;

use self::environment::Environment;
use crate::support::{compile, source};

/// Compiles files of `programs/conformance` with the harness.
fn build(name: &str, files: &[String]) -> PathBuf {
    let paths: Vec<_> = files.iter().map(|file| source("conformance").join(file)).collect();
    let paths = paths.iter().map(|path| path.to_str().expect("the path is text"));
    // Optimizing would take longer than the cases run.
    let options: Vec<_> = paths.chain(["-O0"]).collect();
    compile("conformance/harness.c", &format!("conformance-{name}"), &options)
}
