//! Material for learners.
//!
//! - [`new`]: starter projects in five languages;
//! - [`explain`] and [`doc`]: pages generated from the registries; `book` has all pages.

pub(crate) mod book;
pub mod doc;
pub mod explain;
pub mod new;
