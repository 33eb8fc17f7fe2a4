//! Finds the sectors that a program has changed through a shared mapping.
//!
//! A store to memory makes no system call, and without privileges Linux offers no portable way to
//! see it beforehand. So a file with a writable mapping has a copy on the real disk, with which the
//! range of each sync is compared.

use std::fs::{self, File};
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::path::Path;

use crate::linux::kernel::copying::{Copyable, Refusal, Saved, Saver, wrapped};
use crate::linux::models::handle::{copy_data, data_in, read_padded};

/// The content of a mapped file when it was last examined.
#[derive(Debug)]
pub(super) struct Shadow(File);

impl Copyable for Shadow {
    fn save(&self, saver: &mut Saver) -> Result<Saved<Self>, Refusal> {
        Ok(wrapped(self.0.save(saver)?, Shadow))
    }
}

impl Shadow {
    pub(super) fn new(file: &File, scratch: &Path) -> io::Result<Shadow> {
        let path = scratch.join("shadow");
        let copy = File::create_new(&path)?;
        fs::remove_file(path)?;
        copy_data(file, &copy)?;
        Ok(Shadow(copy))
    }

    /// Calls `changed` with the offset and the previous content of each unit that has changed in a
    /// range, which begins at a unit.
    pub(super) fn update(
        &self,
        file: &File,
        range: &Range<u64>,
        unit_bytes: u64,
        mut changed: impl FnMut(u64, &[u8]),
    ) -> io::Result<()> {
        for chunk in data_in(&[file, &self.0], range)? {
            let chunk =
                chunk.start - chunk.start % unit_bytes..chunk.end.next_multiple_of(unit_bytes);
            let (new, old) = (read_padded(file, &chunk)?, read_padded(&self.0, &chunk)?);
            if new == old {
                continue;
            }
            let units = new.chunks(unit_bytes as usize).zip(old.chunks(unit_bytes as usize));
            for ((new, old), offset) in units.zip(chunk.clone().step_by(unit_bytes as usize)) {
                if new != old {
                    changed(offset, old);
                }
            }
            self.0.write_all_at(&new, chunk.start)?;
        }
        Ok(())
    }

    pub(super) fn truncate(&self, length: u64) -> io::Result<()> {
        self.0.set_len(length)
    }
}
