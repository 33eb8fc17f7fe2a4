//! Presents a stored run.
//!
//! - [`why`]: the trails of a run's findings;
//! - `page`: the interactive page of a run, which [`serve`] serves and `report.html` embeds;
//! - `relations`: the links between the pages of related runs;
//! - `sweep_page`: the page of a sweep;
//! - [`pictures`]: the plots and diagrams that Maelstrom also writes;
//! - [`junit`]: verdicts for CI servers;
//! - [`escape`]: untrusted text in HTML and XML.

pub mod escape;
pub mod junit;
pub(crate) mod page;
pub mod pictures;
pub(crate) mod relations;
#[cfg_attr(not(unix), path = "report/no_serve.rs")]
pub mod serve;
mod sweep_page;
pub mod why;
