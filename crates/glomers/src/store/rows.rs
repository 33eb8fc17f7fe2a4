//! `rows.json` in a store: the failed cases of the latest sweep, for `glomers accept`.

use std::path::{Path, PathBuf};
use std::{fs, io};

use glomers_workbench::internal::CaseRow;
use serde::{Deserialize, Serialize};

use crate::platform::atomic_file;

const FILE: &str = "rows.json";

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct LatestRows {
    /// The cluster file that was swept.
    pub(crate) cluster: PathBuf,
    pub(crate) rows: Vec<CaseRow>,
}

impl LatestRows {
    pub(crate) fn read(store: &Path) -> io::Result<Self> {
        Ok(serde_json::from_slice(&fs::read(store.join(FILE))?)?)
    }

    /// Without rows, it only replaces an earlier file.
    pub(crate) fn write(&self, store: &Path) -> io::Result<()> {
        let path = store.join(FILE);
        if self.rows.is_empty() && !path.exists() {
            return Ok(());
        }
        fs::create_dir_all(store)?;
        atomic_file::store(&path, serde_json::to_string(self)?)
    }
}
