//! Material for learners.
//!
//! - [`challenges`]: the official commands, with their tasks, hints and targets;
//! - [`new`]: starter projects in five languages;
//! - [`explain`] and [`doc`]: pages generated from the registries; `book` has all pages.

pub(crate) mod book;
pub mod challenges;
pub mod doc;
pub mod explain;
pub mod new;
