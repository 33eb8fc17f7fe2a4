//! Run directories for tests.

use std::fs;
use std::path::PathBuf;

use glomers_check::{Operation, OperationKind, Process, Value};
use glomers_node::Time;
use glomers_run::operation_record;
use glomers_world::{ClockKind, World, WorldOptions};

use super::files;

/// The directory of a run with reads of these values, each in a frame of its own.
pub fn directory_with_reads(values: &[u64]) -> tempfile::TempDir {
    let directory = tempfile::tempdir().expect("a scratch directory");
    let journal = glomers_world::Journal::to_file(&path(&directory)).expect("writable");
    let mut world = World::new(WorldOptions::new(ClockKind::Virtual, 1), journal);
    for (index, value) in values.iter().enumerate() {
        let operation = Operation {
            index: index as u64,
            time_ns: world.now().as_ns(),
            process: Process::Client(0),
            kind: OperationKind::Info,
            f: "read".into(),
            value: Value::from(*value),
            error: None,
            // Padding that fills a frame.
            extra: vec![("padding".into(), Value::string("x".repeat(300 << 10)))],
        };
        let mut bytes = Vec::new();
        operation_record::encode(&operation, &mut bytes);
        world.append_user_record(&bytes);
        world.turn(Time::from_ns((index as u64 + 1) * 1_000_000_000)).expect("writable");
    }
    world.finish().expect("writable");
    directory
}

pub(super) fn path(directory: &tempfile::TempDir) -> PathBuf {
    directory.path().join(files::JOURNAL)
}

/// Removes the last bytes of a journal, as a kill in the middle of a write does.
pub fn cut_short(directory: &tempfile::TempDir) {
    let bytes = fs::read(path(directory)).expect("it is there");
    fs::write(path(directory), &bytes[..bytes.len() - 3]).expect("writable");
}
