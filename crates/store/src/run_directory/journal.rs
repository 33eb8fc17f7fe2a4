//! Reads the journal of a run. It may be damaged, or end in the middle of a frame if the run was
//! killed. The caller gets the readable part together with a description of the damage.

use std::cell::{Cell, RefCell};
use std::fs::File;
use std::io::{self, BufReader, Seek};
use std::path::Path;

use glomers_check::Operation;
use glomers_node::Time;
use glomers_run::operation_record::{self, RecordError};
use glomers_trace::{Event, EventKind};
use glomers_world::journal::{JournalReader, Record};

use super::{files, reading};

/// The journal of a run.
#[derive(Debug)]
pub struct Journal {
    file: File,
}

impl Journal {
    /// Opens the journal in the directory of a run.
    ///
    /// # Errors
    /// If the journal is missing or is not a regular file.
    pub fn open(directory: &Path) -> io::Result<Self> {
        Ok(Self { file: reading::open_regular(&directory.join(files::JOURNAL))? })
    }

    /// Opens a journal by the name of its file, which may be a link.
    ///
    /// # Errors
    /// When the file can't be opened.
    pub fn open_file(path: &Path) -> io::Result<Self> {
        Ok(Self { file: File::open(path)? })
    }

    /// Calls `read` on the journal. Returns its result, and the damage if `read` reached any.
    pub fn read<T>(&self, read: impl FnOnce(&Passes<'_>) -> T) -> (T, Option<Damage>) {
        let passes = Passes { file: &self.file, last: Cell::new(None), damage: RefCell::default() };
        let made = read(&passes);
        (made, passes.damage.into_inner())
    }

    /// Iterates over the operations. An error is the last item.
    pub fn into_operations(self) -> impl Iterator<Item = Result<Operation, RecordError>> {
        operation_record::operations(JournalReader::new(BufReader::new(self.file)))
    }
}

/// Like [`Journal::read`], but for two journals at once.
pub fn read_both<T>(
    [left, right]: [&Journal; 2],
    read: impl FnOnce(&Passes<'_>, &Passes<'_>) -> T,
) -> (T, [Option<Damage>; 2]) {
    let ((made, of_right), of_left) = left.read(|left| right.read(|right| read(left, right)));
    (made, [of_left, of_right])
}

/// Reads a journal in any number of passes.
#[derive(Debug)]
pub struct Passes<'a> {
    file: &'a File,
    /// The time of the last record.
    last: Cell<Option<Time>>,
    /// The first damage that was found.
    damage: RefCell<Option<Damage>>,
}

impl Passes<'_> {
    /// The records from the first up to the end or the damage. One pass must end before the next
    /// begins: they share the file's position.
    pub fn records(&self) -> impl Iterator<Item = Record> + '_ {
        let mut file = self.file;
        self.last.set(None);
        let is_rewound =
            file.rewind().map_err(|error| self.stop(RecordError::Journal(error.into()))).is_ok();
        let reader = is_rewound.then(|| JournalReader::new(BufReader::new(file)));
        reader.into_iter().flatten().map_while(|record| match record {
            Ok(record) => {
                self.last.set(Some(record.time));
                Some(record)
            }
            Err(error) => {
                self.stop(error.into());
                None
            }
        })
    }

    /// The operation in a record. `None` if there is none, or if this version can't decode it,
    /// which counts as damage.
    pub fn operation(&self, record: &Record) -> Option<Operation> {
        operation_record::read(record)?.map_err(|error| self.stop(error)).ok()
    }

    /// The events of the records. An operation that this version can't decode counts as damage.
    pub fn events(&self) -> impl Iterator<Item = Event> + '_ {
        glomers_trace::read(self.records()).filter_map(|event| match event.kind {
            EventKind::Undecodable(error) => {
                self.stop(error);
                None
            }
            _ => Some(event),
        })
    }

    /// The operations among the records, up to the first that this version can't decode.
    pub fn operations(&self) -> impl Iterator<Item = Operation> + '_ {
        let operations = self.records().filter_map(|record| operation_record::read(&record));
        operations.map_while(|operation| operation.map_err(|error| self.stop(error)).ok())
    }

    fn stop(&self, cause: RecordError) {
        let after = self.last.get();
        self.damage.borrow_mut().get_or_insert(Damage { after, cause });
    }
}

/// Where a journal becomes unreadable, and why. Everything before that point is intact.
#[derive(Debug, thiserror::Error)]
#[error("{}: {cause}", self.location())]
pub struct Damage {
    /// The time of the last record before the damage, if there is one.
    pub after: Option<Time>,
    /// The error at that point.
    #[source]
    pub cause: RecordError,
}

impl Damage {
    fn location(&self) -> String {
        match self.after {
            Some(time) => {
                format!("the journal can't be read after {:.3} s", time.as_ns() as f64 / 1e9)
            }
            None => "the journal is unreadable".to_owned(),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use glomers_world::{ClockKind, World, WorldOptions};

    use super::*;
    use crate::run_directory::samples::{cut_short, directory_with_reads, path};

    /// The values that are read, and what stopped the reading.
    fn values(directory: &tempfile::TempDir) -> (Vec<String>, Option<String>) {
        let journal = Journal::open(directory.path()).expect("it is there");
        let (values, damage) = journal.read(|passes| {
            passes.operations().map(|operation| operation.value.to_string()).collect()
        });
        (values, damage.map(|damage| damage.to_string()))
    }

    #[test]
    fn a_whole_journal_has_no_damage() {
        assert_eq!(values(&directory_with_reads(&[7, 8])), (vec!["7".into(), "8".into()], None));
        assert_eq!(values(&directory_with_reads(&[])), (vec![], None));
    }

    #[test]
    fn a_damaged_journal_is_read_up_to_the_reported_damage() {
        let directory = directory_with_reads(&[7, 8, 9]);
        cut_short(&directory);
        let (values, damage) = values(&directory);
        assert_eq!(values, ["7", "8"]);
        let damage = damage.expect("the last frame is cut short");
        assert!(damage.starts_with("the journal can't be read after 1.000 s: "), "{damage}");
        assert!(damage.contains("ends in the middle of a frame"), "{damage}");
    }

    #[test]
    fn a_file_that_is_not_a_journal_yields_no_records() {
        let directory = directory_with_reads(&[]);
        fs::write(path(&directory), "something else").expect("writable");
        let (values, damage) = values(&directory);
        let damage = damage.expect("it is not a journal");
        assert!(values.is_empty() && damage.starts_with("the journal is unreadable: "), "{damage}");
    }

    #[test]
    fn a_second_pass_does_not_hide_damage_found_by_the_first() {
        let directory = directory_with_reads(&[7, 8]);
        cut_short(&directory);
        let journal = Journal::open(directory.path()).expect("it is there");
        let (counts, damage) =
            journal.read(|passes| [passes.records().count(), passes.records().take(1).count()]);
        assert_eq!(counts, [1, 1]);
        assert!(damage.is_some());
        let (count, damage) = journal.read(|passes| passes.records().take(1).count());
        assert_eq!(count, 1);
        assert!(damage.is_none(), "the damage was not reached");
    }

    #[test]
    fn an_undecodable_operation_counts_as_damage() {
        let directory = tempfile::tempdir().expect("a scratch directory");
        let journal = glomers_world::Journal::to_file(&path(&directory)).expect("writable");
        let mut world = World::new(WorldOptions::new(ClockKind::Virtual, 1), journal);
        world.append_user_record(&[255; 3]);
        world.finish().expect("writable");
        let (values, damage) = values(&directory);
        assert!(
            values.is_empty()
                && damage.is_some_and(|damage| damage.contains("is not an operation"))
        );
    }
}
