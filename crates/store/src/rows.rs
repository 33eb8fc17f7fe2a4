//! `rows.json` in a store: the rows of the latest sweep, for `glomers accept`.

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::{fs, io};

use glomers_platform::atomic_file;
use glomers_search::sweep::rows::CaseRow;
use serde::{Deserialize, Serialize};

pub(crate) const FILE: &str = "rows.json";

#[derive(Debug, Serialize, Deserialize)]
pub struct LatestRows {
    /// The cluster file that was swept.
    pub cluster: PathBuf,
    pub rows: Vec<CaseRow>,
    #[serde(default)]
    seeds: Range<u64>,
    /// The sweep of which this one has repeated only a part, as a look at one of its seeds does.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    wider: Option<Box<Self>>,
}

impl LatestRows {
    pub fn new(cluster: PathBuf, seeds: Range<u64>, rows: Vec<CaseRow>) -> Self {
        Self { cluster, rows, seeds, wider: None }
    }

    pub fn read(store: &Path) -> io::Result<Self> {
        Ok(serde_json::from_slice(&fs::read(store.join(FILE))?)?)
    }

    /// Without rows, it only replaces an earlier file.
    pub fn write(mut self, store: &Path) -> io::Result<()> {
        let path = store.join(FILE);
        if self.rows.is_empty() && !path.exists() {
            return Ok(());
        }
        if let Ok(mut previous) = Self::read(store) {
            let widest = previous.wider.take();
            let mut earlier = [Box::new(previous)].into_iter().chain(widest);
            self.wider = earlier.find(|earlier| self.is_part_of(earlier));
        }
        fs::create_dir_all(store)?;
        atomic_file::store(&path, serde_json::to_string(&self)?)
    }

    /// Removes the file, for a report whose rows can't be accepted.
    pub fn forget(store: &Path) -> io::Result<()> {
        match fs::remove_file(store.join(FILE)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            removed => removed,
        }
    }

    fn is_part_of(&self, other: &Self) -> bool {
        let path = |rows: &Self| fs::canonicalize(&rows.cluster).ok();
        let is_within = other.seeds.start <= self.seeds.start && self.seeds.end <= other.seeds.end;
        path(self) == path(other) && self.seeds != other.seeds && is_within
    }

    /// The rows of the wider sweep that have seeds outside this one, with their numbers there.
    pub fn earlier_rows(&self) -> impl Iterator<Item = (usize, &CaseRow)> {
        let rows = (1..).zip(self.wider.iter().flat_map(|wider| &wider.rows));
        rows.filter(|(_, row)| !row.seeds.iter().all(|seed| self.seeds.contains(seed)))
    }
}
