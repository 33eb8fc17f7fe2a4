//! Lets the caller see which programs a process tree starts, and skip some of them.

use std::collections::BTreeMap;
use std::fmt;
use std::panic::RefUnwindSafe;
use std::path::PathBuf;
use std::sync::Arc;

/// An existing program that a process is about to execute. Invalid UTF-8 is replaced.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Exec {
    /// Its path, as the process has named it.
    pub program: PathBuf,
    /// Its arguments, without its own name.
    pub arguments: Vec<String>,
    /// Its environment.
    pub variables: BTreeMap<String, String>,
    /// Its working directory.
    pub directory: PathBuf,
}

/// What becomes of an [`Exec`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Disposition {
    /// The program runs.
    Run,
    /// The process exits with status 0 instead.
    Skip,
}

/// Decides about each [`Exec`] on a private machine.
#[derive(Clone)]
pub struct ExecFilter(Arc<dyn Fn(Exec) -> Disposition + Send + Sync + RefUnwindSafe>);

impl ExecFilter {
    /// The function is called while the whole process tree is stopped.
    pub fn new(
        decide: impl Fn(Exec) -> Disposition + Send + Sync + RefUnwindSafe + 'static,
    ) -> Self {
        Self(Arc::new(decide))
    }

    /// Calls its function.
    pub fn decide(&self, exec: Exec) -> Disposition {
        (self.0)(exec)
    }
}

impl fmt::Debug for ExecFilter {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("ExecFilter").finish_non_exhaustive()
    }
}
