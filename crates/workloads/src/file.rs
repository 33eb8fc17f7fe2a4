//! Workload files: operations, their messages and the checker that judges them, in TOML.
//!
//! ```
//! use glomers_workloads::file;
//!
//! let workload = file::read(r#"
//!     name = "queue"
//!     checker = "queue"
//!
//!     [operations.enqueue]
//!     request = { type = "enqueue", element = "$value" }
//!     ok = { type = "enqueue_ok" }
//!
//!     [operations.dequeue]
//!     request = { type = "dequeue" }
//!     ok = [{ type = "dequeue_ok", element = "$value" }, { type = "empty" }]
//! "#)?;
//! assert_eq!((workload.name, workload.rpcs.len()), ("queue", 2));
//!
//! let error = file::read("name = \"queue\"\nchecker = \"queu\"").err().expect("a typo");
//! assert!(
//!     error
//!         .to_string()
//!         .contains("line 2, column 11: there is no checker \"queu\". Did you mean `queue`?")
//! );
//! # Ok::<(), file::FileError>(())
//! ```
//!
//! In a message, a string that begins with a dollar sign is a variable. In a request it is replaced
//! by its value; in a reply it marks the value that the checker gets. [`reference()`] lists all
//! keys, the operations of each checker, and their variables.

mod client;
#[expect(missing_docs, reason = "only the crates of Glomers use it")]
pub mod functions;
mod keys;
mod parse;
mod pattern;
mod reference;
mod traffic;

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use glomers_check::{OperationKind, Value};
use glomers_plan::document::Mistake;
use glomers_plan::{Plan, WorkloadFile};
use glomers_text::joined;

use self::client::FileClient;
use self::functions::Function;
use self::pattern::Entries;
pub use self::reference::reference;
use self::traffic::Traffic;
use crate::clients::{Fields, fields};
use crate::generator::repeat;
use crate::schema::{Reply, Rpc};
use crate::{Definition, SetUp, Workload};

/// What a file describes.
struct FileWorkload {
    definition: Definition,
    operations: Vec<FileOperation>,
    set_up: Option<FileSetUp>,
    timeout: Duration,
}

/// An operation and its messages.
struct FileOperation {
    function: &'static Function,
    rpc: &'static Rpc,
    /// The fields of the request.
    request: Entries,
    /// The replies other than errors, and what each means.
    replies: Vec<Reply>,
    meanings: Vec<(OperationKind, Entries)>,
    /// What errors mean, by their code. All others mean what the protocol says.
    errors: BTreeMap<u64, OperationKind>,
    has_key: bool,
    weight: u64,
    values: Vec<Value>,
    last: FinalPhase,
}

/// Whether and how clients invoke an operation in the final phase.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum FinalPhase {
    Nothing,
    /// Each client invokes it once.
    Once,
    /// Each client repeats it until there is nothing left.
    Drain,
}

/// The request that every node gets before the first operation.
struct FileSetUp {
    rpc: &'static Rpc,
    request: Entries,
}

/// All errors in the text of a workload.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{}", joined(.mistakes, "\n"))]
pub struct FileError {
    /// In the order of the text; at least one.
    pub mistakes: Vec<Mistake>,
}

/// Parses a workload. The result is cached by text, and stays in memory until the program ends.
///
/// # Errors
/// [`FileError`], with all errors in the text.
pub fn read(text: &str) -> Result<&'static Definition, FileError> {
    Ok(&find(text)?.definition)
}

/// A plan for the workload that a text describes, with the defaults of [`Plan::new`].
///
/// # Errors
/// As [`read`].
pub fn plan(text: &str, seed: u64) -> Result<Plan, FileError> {
    let workload_file = Some(WorkloadFile::new(text));
    Ok(Plan { workload_file, ..Plan::new(read(text)?.name, seed) })
}

fn find(text: &str) -> Result<&'static FileWorkload, FileError> {
    static READ: Mutex<BTreeMap<String, &'static FileWorkload>> = Mutex::new(BTreeMap::new());
    let mut read = READ.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(workload) = read.get(text) {
        return Ok(workload);
    }
    let workload = keep(parse::read(text).map_err(|mistakes| FileError { mistakes })?);
    read.insert(text.to_owned(), workload);
    Ok(workload)
}

/// Keeps a value until the program ends.
fn keep<T>(value: T) -> &'static T {
    Box::leak(Box::new(value))
}

/// The workload of a plan that has a file.
fn build(plan: &Plan) -> Workload {
    let file = plan.workload_file.as_ref().and_then(|file| find(file.text()).ok());
    let workload =
        file.unwrap_or_else(|| panic!("{} is built for the plan that has its file", plan.workload));
    let mut traffic = Traffic::new(workload, plan);
    let generator = repeat(move |random| traffic.generate(random));
    let mut built = Workload::new(generator, FileClient(workload));
    built.final_generator = traffic::final_operations(workload);
    built.set_up = workload.set_up.as_ref().map(|set_up| {
        let nodes = Value::Vector(plan.nodes.iter().map(Value::string).collect());
        SetUp { rpc: set_up.rpc, payload: payload(&set_up.request, &[("nodes", nodes)]) }
    });
    built
}

/// The fields of a request with these variables.
fn payload(request: &Entries, variables: &[(&'static str, Value)]) -> Fields {
    let values: Vec<(&'static str, Value)> =
        request.iter().map(|(name, pattern)| (*name, pattern.fill(variables))).collect();
    fields(values.iter().map(|(name, value)| (*name, value)))
}
