//! Without a supervisor, a cache keeps nothing.

use std::path::PathBuf;

pub(super) struct Store;

impl Store {
    pub(super) fn new(_shelf: PathBuf, _limit_bytes: usize) -> Store {
        Store
    }

    pub(super) fn end_run(&mut self) -> bool {
        false
    }
}
