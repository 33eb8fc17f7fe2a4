//! What only Glomers' own crates need. Any version may change it.

mod in_process;

pub use glomers_lockstep::internal::{plain_path, stalls, used_files};

pub use self::in_process::{BAD_ARGUMENTS, InProcess};
pub use crate::node_files::SanitizerReport;
