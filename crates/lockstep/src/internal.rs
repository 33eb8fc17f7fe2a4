//! What only Glomers' own crates need. Any version may change it.

pub mod call_log;
pub mod data_files;
pub mod exec_filter;
pub mod folders;
#[cfg(unix)]
pub mod fork_lock;
pub mod frames;
pub mod host;
pub mod losses;
pub mod neighbors;
pub mod plain_path;
pub mod stalls;
pub mod used_files;
