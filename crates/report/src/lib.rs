//! Presents a stored run.
//!
//! - [`why`]: the trails of a run's findings;
//! - `page`: the interactive page of a run, which [`serve`] serves and `report.html` embeds;
//! - `relations`: the links between the pages of related runs;
//! - `sweep_page`: the page of a sweep;
//! - [`pictures`]: the plots and diagrams that Maelstrom also writes;
//! - [`junit`]: verdicts for CI servers;
//! - [`escape`]: untrusted text in HTML and XML;
//! - [`check`]: the checkers on an existing history;
//! - [`export`]: a run in the formats of other tools.

#![expect(missing_docs, reason = "only the crates of Glomers use it")]

pub mod check;
pub mod escape;
pub mod export;
pub mod junit;
pub mod page;
pub mod pictures;
pub mod relations;
#[cfg_attr(not(unix), path = "no_serve.rs")]
pub mod serve;
mod sweep_page;
pub mod why;
