//! The privileges with which both the program and its supervisor run.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::panic::resume_unwind;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use crate::requirements::skip;
use crate::support::{
    become_ordinary_user, enter_container, is_root, named_like_the_test, ran_in_own_process,
};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Environment {
    /// The user who runs the tests.
    Current,
    /// A user without privileges.
    OrdinaryUser,
    /// Root in a default Docker container: with its filter, and without `CAP_SYS_PTRACE`.
    Container,
}

impl Environment {
    /// Builds `program`, and calls `test` with it in this environment. Skips the calling test if
    /// the environment can't be made.
    pub(super) fn run(
        self,
        program: &'static LazyLock<PathBuf>,
        test: fn(&'static Path, Environment),
    ) {
        match self {
            Environment::OrdinaryUser if !is_root() => {
                return skip("only root can change its user");
            }
            Environment::Container if !is_root() => return skip("the tests do not run as root"),
            // A change of user affects all threads.
            Environment::OrdinaryUser if ran_in_own_process() => return,
            _ => {}
        }
        // Another user may be unable to read the source.
        let program = LazyLock::force(program);
        // A thread can't leave a container, so the test gets a thread of its own.
        let thread = named_like_the_test().spawn(move || match self.enter(program) {
            Ok(()) => test(program, self),
            Err(reason) => skip(&reason),
        });
        thread.expect("it starts").join().unwrap_or_else(|panic| resume_unwind(panic));
    }

    fn enter(self, program: &Path) -> Result<(), String> {
        match self {
            Environment::Current => {}
            Environment::Container => enter_container(false),
            Environment::OrdinaryUser => {
                for path in program.ancestors().take(2) {
                    fs::set_permissions(path, Permissions::from_mode(0o755)).expect("it is ours");
                }
                become_ordinary_user()
                    .map_err(|error| format!("can't change the user: {error}"))?;
                tempfile::tempdir().map_err(|error| {
                    format!("an ordinary user can't use the temporary directory: {error}")
                })?;
            }
        }
        Ok(())
    }
}
