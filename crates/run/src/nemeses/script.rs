//! Executes a [fault script](glomers_plan::script), and reconstructs one from a history.

mod events;
mod history;
mod run;

pub(super) use events::Event;
pub use history::of_history;
pub(crate) use history::recorded_statements;
pub(super) use run::{Request, ScriptRun};
