//! What only Glomers' own crates need. Any version may change it.

pub mod data_files;
pub mod folders;
pub mod losses;
pub mod plain_path;
pub mod stalls;
pub mod used_files;
