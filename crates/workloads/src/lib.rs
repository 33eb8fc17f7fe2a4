//! The workloads: what clients ask nodes to do, and how the answers are checked.
//!
//! Each workload is a [`Definition`]. The built-in ones are in `builtin`, one per file. A program
//! registers its own with [`add`], after which they can be used by name everywhere. A plan may also
//! carry a [mod@file] that describes its workload, or a cluster file with a `test_program`.
//! [`of`] finds a plan's workload in all these cases.
//!
//! A workload is made of these parts:
//!
//! - [`schema`] declares its requests and replies ([`service_rpcs`] those of the services);
//! - [`generator`] chooses its operations;
//! - [`clients`] execute them, each against the node that [`assignment`] selects.
//!
//! [`challenges`] has the workload and the options of each challenge.
//! `glomers_workbench::workloads` shows how to write a workload.

pub mod assignment;
mod builtin;
pub mod challenge_checks;
#[expect(missing_docs, reason = "only the crates of Glomers use it")]
pub mod challenges;
pub mod clients;
pub mod file;
pub mod generator;
pub mod schema;
pub mod service_rpcs;
#[expect(missing_docs, reason = "only the crates of Glomers use it")]
pub mod test_program;
mod transactions;

use std::rc::Rc;
use std::sync::{PoisonError, RwLock};

use glomers_check::registry::{CheckOptions, Entry, Keys};
use glomers_check::{Checker, Interrupt, Mode};
use glomers_plan::settings::{Setting, SettingKind, Settings};
use glomers_plan::{HostKind, Plan};

use self::builtin::{MAELSTROMS, UNCAUGHT_ERRORS};
use self::clients::{Client, Fields, UncaughtErrors};
use self::file::FileError;
use self::generator::Generator;
use self::schema::Rpc;
pub use self::test_program::baseline;

/// The imports that a workload's source file needs.
pub mod prelude {
    pub use glomers_check::registry::{self, Keys};
    pub use glomers_check::{Name, Operation, OperationKind, Value};
    pub use glomers_node::Random;
    pub use glomers_plan::Plan;
    pub use glomers_plan::settings::{Setting, SettingKind};

    pub use super::clients::{
        Client, Completion, Connection, DEFAULT_TIMEOUT, Fields, RequestFailure, complete, fields,
    };
    pub use super::generator::{Context, EachThread, Generator, Next, OperationRequest, repeat};
    pub use super::schema::{Field, Rpc, Shape};
    pub use super::{Definition, SetUp, Workload};
}

/// The definition of a workload, from which it is built for a plan.
pub struct Definition {
    /// Its name on the command line: lower-case letters, digits and `-`. Its runs are in a
    /// directory of this name.
    pub name: &'static str,
    /// One sentence for `--help`, more for the protocol page.
    pub doc: &'static str,
    /// The requests that its clients send.
    pub rpcs: &'static [&'static Rpc],
    /// Builds it for a plan.
    pub build: fn(&Plan) -> Workload,
    /// Its options.
    pub settings: &'static [&'static Setting],
    /// Its checker. [`registry::named`](glomers_check::registry::named) finds a built-in one, and
    /// [`Entry::new`] makes your own.
    pub checker: &'static Entry,
    /// Where its operations name their key.
    pub keys: Keys,
}

impl Definition {
    /// The workload, built for a plan. In [`Mode::Compat`] its clients treat errors as Maelstrom's
    /// do.
    pub fn workload(&self, plan: &Plan, mode: Mode) -> Workload {
        let mut workload = (self.build)(plan);
        if mode == Mode::Compat && UNCAUGHT_ERRORS.contains(&self.name) {
            workload.client = Rc::new(UncaughtErrors(workload.client));
        }
        workload
    }

    /// Builds only the workload's own checker, for a run with these settings.
    pub fn build_checker(&self, settings: &Settings, mode: Mode) -> Box<dyn Checker> {
        self.build_checker_until(settings, mode, Interrupt::default())
    }

    /// Like `build_checker`, but the checker gives up once `interrupt` is raised.
    pub fn build_checker_until(
        &self,
        settings: &Settings,
        mode: Mode,
        interrupt: Interrupt,
    ) -> Box<dyn Checker> {
        let models =
            self.settings.iter().find(|setting| matches!(setting.kind, SettingKind::Models));
        let models = models.map(|setting| settings.models(setting)).unwrap_or_default();
        let options = CheckOptions::of_workload(self.keys, models, mode);
        let is_workload = self.is_maelstroms();
        let options = CheckOptions { is_workload, interrupt, ..options };
        Box::new(self.checker.build_for_run(&options))
    }

    /// Whether Maelstrom has it too, so that its verdict can differ from ours.
    pub fn is_maelstroms(&self) -> bool {
        MAELSTROMS.iter().any(|definition| definition.name == self.name)
    }
}

/// A workload that is built for a plan.
pub struct Workload {
    /// The operations; the runner issues them at the plan's rate until the time limit.
    pub generator: Box<dyn Generator>,
    /// The final operations, once every fault is healed and the nodes have had time to recover. The
    /// plan's rate does not apply to them.
    pub final_generator: Option<Box<dyn Generator>>,
    /// The request that every node gets after it has answered init.
    pub set_up: Option<SetUp>,
    /// The client that executes the operations.
    pub client: Rc<dyn Client>,
}

impl Workload {
    /// A workload without a final phase and without a set-up.
    pub fn new(generator: impl Generator + 'static, client: impl Client + 'static) -> Self {
        Self {
            generator: Box::new(generator),
            final_generator: None,
            set_up: None,
            client: Rc::new(client),
        }
    }

    /// Adds a final phase.
    #[must_use]
    pub fn ending_with(mut self, generator: impl Generator + 'static) -> Self {
        self.final_generator = Some(Box::new(generator));
        self
    }
}

/// A request that every node must answer before the first operation, and again after each restart.
#[derive(Debug, Clone)]
pub struct SetUp {
    /// What kind of request.
    pub rpc: &'static Rpc,
    /// Its body's own fields.
    pub payload: Fields,
}

/// The workloads that this program has added.
static ADDED: RwLock<Vec<&'static Definition>> = RwLock::new(Vec::new());

/// Registers a workload under its name. Adding it again has no effect.
///
/// # Panics
/// If another workload has that name, or if the name is not valid for a directory.
pub fn add(workload: &'static Definition) {
    assert!(is_name(workload.name), "{:?} is not a valid workload name: use {NAME}", workload.name);
    let mut added = ADDED.write().unwrap_or_else(PoisonError::into_inner);
    match MAELSTROMS.iter().chain(added.iter().copied()).find(|other| other.name == workload.name) {
        // A constant may have several addresses, so compare contents.
        Some(other) => assert!(
            (other.doc, other.checker.name) == (workload.doc, workload.checker.name),
            "there are two workloads named {:?}",
            workload.name
        ),
        None => added.push(workload),
    }
}

/// The characters allowed in a workload's name.
const NAME: &str = "lower-case letters, digits and `-`";

fn is_name(name: &str) -> bool {
    let is_plain = |character: char| character.is_ascii_lowercase() || character.is_ascii_digit();
    name.starts_with(is_plain) && name.chars().all(|next| is_plain(next) || next == '-')
}

/// Every workload: the built-in ones, and those that this program has added.
pub fn all() -> impl Iterator<Item = &'static Definition> {
    let added = ADDED.read().unwrap_or_else(PoisonError::into_inner).clone();
    MAELSTROMS.iter().chain(added)
}

/// The names of all workloads.
pub fn names() -> impl Iterator<Item = &'static str> {
    all().map(|definition| definition.name)
}

/// The workload of that name.
pub fn find(name: &str) -> Option<&'static Definition> {
    all().find(|definition| definition.name == name)
}

/// The workload of a plan: the one in its file, if it has a file, or else the one that it names.
///
/// # Errors
/// [`WorkloadError`]. `CheckedPlan::new` refuses such a plan.
pub fn of(plan: &Plan) -> Result<&'static Definition, WorkloadError> {
    if plan.host_kind() == HostKind::ServersWithTest {
        return Ok(&test_program::DEFINITION);
    }
    let Some(file) = &plan.workload_file else {
        let known = || names().collect::<Vec<_>>().join(", ");
        return find(&plan.workload)
            .ok_or_else(|| WorkloadError::Unknown { name: plan.workload.clone(), known: known() });
    };
    let described = file::read(file.text())?;
    // The run's directory is named after the workload, so a plan from elsewhere must not call it
    // `../..`.
    if described.name != plan.workload {
        return Err(WorkloadError::Misnamed {
            name: plan.workload.clone(),
            described: described.name,
        });
    }
    Ok(described)
}

/// Why a plan has no workload.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum WorkloadError {
    /// The name is unknown.
    #[error("there is no workload {name:?}. Choose one of {known}.")]
    Unknown {
        /// The name.
        name: String,
        /// The known names.
        known: String,
    },
    /// The workload file is invalid.
    #[error("workload file, {0}")]
    File(#[from] FileError),
    /// The plan and its file have different names for it.
    #[error("the workload is named {name:?}, but its file describes {described:?}")]
    Misnamed {
        /// The name in the plan.
        name: String,
        /// The name in the file.
        described: &'static str,
    },
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_workload_has_a_checker_that_takes_its_keys() {
        for workload in MAELSTROMS {
            assert!(
                workload.checker.takes_keys || workload.keys == Keys::None,
                "{}",
                workload.name
            );
        }
    }
}
