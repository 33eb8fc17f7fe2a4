//! The files of a node behind pipes, under either clock.
//!
//! - `node_log`: its stderr; `virtual_log`: its stderr with virtual timestamps.
//! - `assertion_file`: the reports of its assertions; `sanitizer_report`: those in its log.
//! - `regular`: opens both files, provided that they are regular files.

mod assertion_file;
mod node_log;
#[cfg_attr(not(unix), path = "node_files/no_links.rs")]
mod regular;
mod sanitizer_report;
mod virtual_log;

pub(crate) use assertion_file::{ASSERTION_FILE, ASSERTION_VARIABLE, AssertionFile};
pub use node_log::{LOSS_PREFIX, open_node_log};
pub(crate) use node_log::{LogTarget, last_error_of_log, last_lines_of_log, prepare_log};
pub use sanitizer_report::SanitizerReport;
pub use virtual_log::VirtualLog;
