//! The errors of commands, and the exit status of each.

use std::path::PathBuf;

use glomers_plan::document::Mistake;
use glomers_plan::settings::SettingError;
use glomers_report::check::OpenError;
use glomers_report::export::ExportError;
use glomers_report::serve::ServeError;
use glomers_run::{PlanError, RunError};
use glomers_search::executor::ExecuteError;
use glomers_store::run_directory::archive::ArchiveError;
use glomers_store::sweep_file::SweepFileError;
use glomers_world::SpawnError;

use super::exit::ExitStatus;
use crate::course::new::ProjectError;
use crate::execution::TestError;

/// Why a command failed.
#[derive(Debug, thiserror::Error)]
pub enum CliError {
    /// An argument that is not UTF-8.
    #[error(
        "the argument {argument:?} is not valid UTF-8. If it is a path, rename the file, or use a \
         relative path that avoids the invalid part."
    )]
    NotText {
        /// The argument, with its bad bytes replaced.
        argument: String,
    },
    /// An option with a typographic dash.
    #[error(
        "{argument:?} starts with a typographic dash, which often comes from copying a web page. \
         Did you mean {meant}? If it is an argument for the node, put it after `--`."
    )]
    WrongDash {
        /// The argument as given.
        argument: String,
        /// The option that it resembles.
        meant: String,
    },
    /// A program that can't be run.
    #[error("can't run {}: {problem}. {advice}", path.display())]
    Program {
        /// The problem with it.
        problem: String,
        /// The path that `--bin` names.
        path: PathBuf,
        /// How to fix it.
        advice: String,
    },
    /// Options that contradict each other.
    #[error("{0}")]
    Arguments(String),
    /// The configuration is wrong.
    #[error(transparent)]
    Config(#[from] ConfigError),
    /// The plan is invalid.
    #[error(transparent)]
    Plan(#[from] PlanError),
    /// A test could not be run.
    #[error(transparent)]
    Test(#[from] TestError),
    /// A search was interrupted, or could not start a thread.
    #[error(transparent)]
    Search(ExecuteError),
    /// A history can't be opened.
    #[error(transparent)]
    History(#[from] OpenError),
    /// The system can't start a thread.
    #[error("can't start a thread for the check: {0}")]
    Thread(#[source] std::io::Error),
    /// The JUnit report can't be generated.
    #[error("can't generate the JUnit report: {0}")]
    Junit(#[from] std::fmt::Error),
    /// The JUnit report can't be written.
    #[error("can't write the JUnit report to {}: {source}. Check that the directory is writable \
        and the disk is not full.", path.display())]
    JunitFile {
        /// The path of the report.
        path: PathBuf,
        /// The I/O error.
        source: std::io::Error,
    },
    /// A file of a sweep's results can't be read or written.
    #[error(transparent)]
    SweepFile(#[from] SweepFileError),
    /// The manual pages can't be written.
    #[error("can't write the manual pages to {}: {source}", directory.display())]
    Man {
        /// The target directory.
        directory: PathBuf,
        /// The I/O error.
        source: std::io::Error,
    },
    /// Stdout can't be written.
    #[error(transparent)]
    Output(#[from] OutputError),
    /// A zip file is not an archive of runs.
    #[error(transparent)]
    Archive(#[from] ArchiveError),
    /// A run could not be exported.
    #[error(transparent)]
    Export(#[from] ExportError),
    /// A project could not be written.
    #[error(transparent)]
    Project(#[from] ProjectError),
    /// The store could not be served.
    #[error(transparent)]
    Serve(#[from] ServeError),
}

impl From<SettingError> for CliError {
    fn from(error: SettingError) -> Self {
        Self::Plan(error.into())
    }
}

impl From<ExecuteError> for CliError {
    fn from(error: ExecuteError) -> Self {
        match error {
            ExecuteError::Run(error) => Self::Test(TestError::Run(error)),
            error => Self::Search(error),
        }
    }
}

impl CliError {
    /// Whether a program could not be started under virtual time.
    pub(super) fn is_about_virtual_time(&self) -> bool {
        matches!(self, Self::Test(TestError::Run(RunError::Spawn(SpawnError::Lockstep { .. }))))
    }

    pub(super) fn status(&self) -> ExitStatus {
        match self {
            Self::NotText { .. }
            | Self::WrongDash { .. }
            | Self::Program { .. }
            | Self::Arguments(_)
            | Self::Config(_)
            | Self::Plan(_)
            | Self::Archive(_)
            | Self::Project(ProjectError::Exists(_))
            | Self::Export(ExportError::Run { .. })
            | Self::History(_)
            | Self::Test(TestError::Run(RunError::Plan(_))) => ExitStatus::BadArguments,
            // The user named a program that can't be run.
            Self::Test(TestError::Run(RunError::Spawn(error))) if error.is_about_program() => {
                ExitStatus::BadArguments
            }
            #[cfg(unix)]
            Self::Serve(ServeError::Store { .. }) => ExitStatus::BadArguments,
            Self::SweepFile(error) if !error.is_of_system() => ExitStatus::BadArguments,
            Self::Test(_)
            | Self::SweepFile(_)
            | Self::Project(ProjectError::Write { .. })
            | Self::Serve(_)
            | Self::Export(ExportError::Write(_))
            | Self::Junit(_)
            | Self::JunitFile { .. }
            | Self::Man { .. }
            | Self::Search(_)
            | Self::Thread(_)
            | Self::Output(_) => ExitStatus::Internal,
        }
    }
}

/// Why `glomers.toml` can't be used.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    /// The file is invalid.
    #[error(transparent)]
    File(#[from] FileError),
    /// There is no such profile, or no file.
    #[error("{0}")]
    Profile(String),
}

/// An error in `glomers.toml`: its location, and what was expected there.
#[derive(Debug, thiserror::Error)]
#[error("{}, {mistake}", path.display())]
pub struct FileError {
    pub(super) path: PathBuf,
    pub(super) mistake: Mistake,
}

/// Stdout can't be written.
#[derive(Debug, thiserror::Error)]
#[error("can't write to stdout: {0}.")]
pub struct OutputError(#[source] pub(super) std::io::Error);
