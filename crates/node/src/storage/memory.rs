//! Files in memory, which track their unsynced writes.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};

use super::{CrashLoss, Files, StorageError};
use crate::Random;

#[derive(Debug, Default)]
pub(super) struct Memory {
    /// The contents that a read returns.
    current: BTreeMap<String, Vec<u8>>,
    /// The contents at the last sync.
    durable: BTreeMap<String, Vec<u8>>,
    /// The writes since the last sync, by file.
    unsynced: BTreeMap<String, Vec<Write>>,
    /// An injected failure: the number of calls that still succeed, and the error after that.
    failure: Option<(u64, ErrorKind)>,
    are_syncs_failing: bool,
    sync_count: u64,
}

#[derive(Debug)]
enum Write {
    Append(Vec<u8>),
    Replace(Vec<u8>),
}

impl Files for Memory {
    fn location(&self) -> String {
        "memory".to_owned()
    }

    fn read(&mut self, name: &str) -> io::Result<Option<Vec<u8>>> {
        self.check()?;
        Ok(self.current.get(name).cloned())
    }

    fn append(&mut self, name: &str, bytes: &[u8]) -> io::Result<()> {
        self.write(name, Write::Append(bytes.to_vec()))
    }

    fn replace(&mut self, name: &str, bytes: &[u8]) -> io::Result<()> {
        self.write(name, Write::Replace(bytes.to_vec()))
    }

    fn sync(&mut self) -> Result<(), StorageError> {
        self.sync_count += 1;
        let result = match self.are_syncs_failing {
            true => Err(io::Error::other("input/output error")),
            false => self.check(),
        };
        result.map_err(|source| StorageError::new("sync", "all files", source))?;
        self.make_durable();
        Ok(())
    }

    fn has_synced(&self) -> bool {
        !self.durable.is_empty()
    }

    fn sync_count(&self) -> u64 {
        self.sync_count
    }

    fn fail_syncs(&mut self, is_failing: bool) {
        self.are_syncs_failing = is_failing;
    }

    fn fail_after(&mut self, calls: u64, kind: ErrorKind) {
        self.failure = Some((calls, kind));
    }

    /// The data that survives a crash is durable afterwards, because the machine restarts from it.
    fn crash(&mut self, loss: CrashLoss, random: &mut Random) {
        match loss {
            CrashLoss::Nothing => self.make_durable(),
            CrashLoss::Unsynced => self.unsynced.clear(),
            CrashLoss::Torn => {
                for (name, mut writes) in std::mem::take(&mut self.unsynced) {
                    writes.truncate(random.below(writes.len() as u64 + 1) as usize);
                    // A replacement is atomic, but an append may be partial.
                    if let Some(Write::Append(bytes)) = writes.last_mut() {
                        bytes.truncate(random.below(bytes.len() as u64 + 1) as usize);
                    }
                    if writes.is_empty() {
                        continue;
                    }
                    let file = self.durable.entry(name).or_default();
                    writes.into_iter().for_each(|write| write.apply(file));
                }
            }
            CrashLoss::Everything => *self = Self::default(),
        }
        self.current.clone_from(&self.durable);
    }
}

impl Memory {
    /// Counts a call, and returns the injected failure once it is due.
    fn check(&mut self) -> io::Result<()> {
        match &mut self.failure {
            Some((0, kind)) => Err((*kind).into()),
            Some((calls, _)) => {
                *calls -= 1;
                Ok(())
            }
            None => Ok(()),
        }
    }

    fn make_durable(&mut self) {
        for (name, writes) in std::mem::take(&mut self.unsynced) {
            let file = self.durable.entry(name).or_default();
            writes.into_iter().for_each(|write| write.apply(file));
        }
    }

    fn write(&mut self, name: &str, write: Write) -> io::Result<()> {
        self.check()?;
        let file = self.current.entry(name.to_owned()).or_default();
        match &write {
            Write::Append(bytes) => file.extend_from_slice(bytes),
            Write::Replace(bytes) => file.clone_from(bytes),
        }
        self.unsynced.entry(name.to_owned()).or_default().push(write);
        Ok(())
    }
}

impl Write {
    fn apply(self, file: &mut Vec<u8>) {
        match self {
            Self::Append(bytes) => file.extend_from_slice(&bytes),
            Self::Replace(bytes) => *file = bytes,
        }
    }
}
