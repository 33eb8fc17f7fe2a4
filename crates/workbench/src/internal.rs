//! Items for the `glomers` program. Any version may change them.

pub use crate::run::account::Account;
pub use crate::run::nemeses::script::length::fit_time_limit;
pub use crate::search::sweep::races::has_threads;
pub use crate::verdict::decision::{Outcome, decide};
pub use crate::verdict::effects::Untested;
pub use crate::verdict::facts::{Check, End, Facts, Part, Policy};
pub use crate::verdict::results::{Entry, render};
