//! The files of a run's timeline besides its journal: the captured payloads, the logs with their
//! clock, and the same run without faults.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, BufWriter, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

use glomers_check::CompactSort;
use glomers_node::Time;
use glomers_platform::{atomic_file, system};
use glomers_protocol::NodeId;
use glomers_protocol::text::{escape, grouped};
use glomers_run::servers::inspection::secrets;
use glomers_trace::rows::{self, Differences, Log, Payloads, Row, RowKind, RowSources};
use glomers_world::{HAS_SUPERVISOR, Secrets, World};

use super::journal::Journal;
use super::manifest::{RunClock, RunFile};
use super::{files, reading, stacks};

/// The capture of a run ends after this many bytes.
const MAX_CAPTURE_BYTES: usize = 64 << 20;
/// How much of the end of a log is read. A node can replace its log by a sparse file of any size.
const MAX_LOG_BYTES: u64 = 1 << 30;
const MAX_CLOCK_BYTES: u64 = 1 << 20;

/// Captures the payloads of a world until it is dropped. An error cuts the capture as its limit
/// does, which its readers report.
pub fn capture(world: &mut World, directory: &Path) {
    let mut file =
        system::create_private(&directory.join(files::PAYLOADS)).ok().map(BufWriter::new);
    let mut total = 0_usize;
    world.watch_payloads(move |payload| {
        total = total.saturating_add(payload.data.len());
        file.take_if(|file| total > MAX_CAPTURE_BYTES || file.write_all(payload.data).is_err());
    });
}

/// The captured payloads of a run, if it has any.
pub fn payloads(directory: &Path) -> Payloads<'static> {
    let file = reading::open_regular(&directory.join(files::PAYLOADS));
    file.map(|file| Payloads::new(BufReader::new(file))).unwrap_or_default()
}

/// Puts the logs of a finished run under virtual time on the clock of its reports.
pub fn restamp_logs(directory: &Path) -> io::Result<()> {
    let (origin, _) = Journal::open(directory)?.read(|it| rows::origin(&mut it.records()));
    let mut clock = BTreeMap::new();
    let restamped =
        logs(directory).into_iter().filter(|it| it.bytes <= MAX_LOG_BYTES).try_for_each(|log| {
            restamp(&log.path, origin)?;
            clock.insert(log.host, rows::microseconds(origin));
            Ok(())
        });
    atomic_file::store(&directory.join(files::LOG_CLOCK), serde_json::to_string(&clock)?)?;
    restamped
}

/// Makes the times in a log count from `origin`.
pub fn restamp(path: &Path, origin: Time) -> io::Result<()> {
    let mut log = BufReader::new(reading::open_regular(path)?);
    atomic_file::replace(path, &mut |file| {
        rows::restamp(&mut log, origin, &mut BufWriter::new(file))
    })
}

/// Reads the rows of a run. The public fields choose which.
#[derive(Debug, Clone)]
pub struct Timeline {
    directory: PathBuf,
    clock: RunClock,
    has_test: bool,
    secrets: Secrets,
    /// Whether JSON messages get rows. Those of a test program's launcher never do.
    pub has_messages: bool,
    /// The directory of the run to compare with.
    pub without_faults: Option<PathBuf>,
    /// How much of the end of each log is read.
    pub log_bytes: u64,
}

impl Timeline {
    /// The timeline with its differences, and with messages only if servers receive them.
    pub fn of(directory: &Path) -> Self {
        let run = RunFile::read(directory).ok();
        let other = directory.join(files::WITHOUT_FAULTS);
        // Only the requests of a test program get names.
        let plan = run.as_ref().map(|run| &run.plan).filter(|it| HAS_SUPERVISOR && it.has_test());
        let secrets = plan.and_then(|plan| Some(secrets(plan.cluster.as_ref()?, &plan.nodes)));
        Self {
            directory: directory.to_owned(),
            clock: run.as_ref().map(|run| run.clock).unwrap_or_default(),
            has_test: run.as_ref().is_some_and(|run| run.plan.has_test()),
            secrets: secrets.unwrap_or_default(),
            has_messages: run.is_some_and(|run| run.plan.host_kind().has_servers()),
            without_faults: is_folder(&other).then_some(other),
            log_bytes: MAX_LOG_BYTES,
        }
    }

    /// The hosts that have a log.
    pub fn hosts(&self) -> Vec<NodeId> {
        logs(&self.directory).into_iter().map(|log| log.host).collect()
    }

    /// Passes the rows to `consume`. Returns sentences on what the rows that it took are lacking.
    ///
    /// # Errors
    /// If the journal can't be opened.
    pub fn read(
        &self,
        consume: &mut dyn FnMut(&mut dyn Iterator<Item = Row>),
    ) -> io::Result<Vec<String>> {
        let (mut differences, mut notes) = (Differences::default(), Vec::new());
        // A web page runs no services, and the comparison would add to its download.
        if let Some(other) = self.without_faults.as_ref().filter(|_| cfg!(unix)) {
            self.read_in(&self.directory, &mut |rows| {
                let read =
                    self.read_in(other, &mut |calm| differences = Differences::between(rows, calm));
                notes.extend(
                    read.err().map(|it| format!("The run without faults can't be read: {it}.")),
                );
            })?;
        }
        let problems = self.read_in(&self.directory, &mut |rows| {
            consume(&mut std::mem::take(&mut differences).apply(rows).filter(|row| {
                notes.extend((row.kind == RowKind::Notice).then(|| row.text.clone()));
                row.kind != RowKind::Notice
            }));
        })?;
        Ok([problems, notes].concat())
    }

    /// Passes the rows of the run without faults to `consume`, if that run is stored.
    ///
    /// # Errors
    /// If its journal can't be opened.
    pub fn read_without_faults(
        &self,
        consume: &mut dyn FnMut(&mut dyn Iterator<Item = Row>),
    ) -> io::Result<()> {
        let Some(other) = &self.without_faults else { return Ok(()) };
        self.read_in(other, consume).map(drop)
    }

    fn read_in(
        &self,
        directory: &Path,
        consume: &mut dyn FnMut(&mut dyn Iterator<Item = Row>),
    ) -> io::Result<Vec<String>> {
        let mut notes = Vec::new();
        let ((), damage) = Journal::open(directory)?.read(|journal| {
            let sources = RowSources {
                origin: rows::origin(&mut journal.records()),
                logs: self.open_logs(directory, &mut notes),
                payloads: payloads(directory),
                stacks: stacks::read(directory),
                secrets: self.secrets.clone(),
                has_test: self.has_test,
                has_messages: self.has_messages && !self.has_test,
            };
            consume(&mut rows::read(&mut journal.records(), sources));
        });
        notes.extend(damage.map(|damage| format!("The timeline is incomplete: {damage}.")));
        Ok(notes)
    }

    fn open_logs(&self, directory: &Path, notes: &mut Vec<String>) -> Vec<Log<'static>> {
        let clock = reading::read_text(&directory.join(files::LOG_CLOCK), MAX_CLOCK_BYTES);
        let clock: serde_json::Value =
            clock.ok().and_then(|it| it.parse().ok()).unwrap_or_default();
        let (mut opened, mut skipped) = (Vec::new(), 0_u64);
        for LogFile { host, path, bytes } in logs(directory).into_iter().filter(|it| it.bytes > 0) {
            let start = bytes.saturating_sub(self.log_bytes);
            skipped = skipped.saturating_add(start);
            let origin_us = clock[host.as_str()].as_i64().unwrap_or(0);
            let origin_us = (self.clock == RunClock::Virtual).then_some(origin_us);
            match open_lines(&path, start, bytes) {
                Ok(text) => opened.push(Log { host, text: Box::new(text), origin_us }),
                Err(error) => notes
                    .push(format!("The log of {} can't be read: {error}.", escape(host.as_str()))),
            }
        }
        if skipped > 0 {
            notes.push(format!("The first {} bytes of the logs are omitted.", grouped(skipped)));
        }
        if self.clock == RunClock::Real && !opened.is_empty() {
            notes.push(
                "In real time, log lines have no times, so they are listed by host.".to_owned(),
            );
        }
        opened
    }
}

/// The lines of a file between two offsets.
fn open_lines(path: &Path, start: u64, end: u64) -> io::Result<BufReader<io::Take<File>>> {
    let mut file = reading::open_regular(path)?;
    file.seek(SeekFrom::Start(start))?;
    let mut lines = BufReader::new(file.take(end - start));
    if start > 0 {
        lines.skip_until(b'\n')?;
    }
    Ok(lines)
}

struct LogFile {
    host: NodeId,
    path: PathBuf,
    bytes: u64,
}

/// The logs that are regular files. Shorter names come first, so that n2 precedes n10.
fn logs(directory: &Path) -> Vec<LogFile> {
    let folder = Some(directory.join(files::NODE_LOGS)).filter(|folder| is_folder(folder));
    let entries = folder.into_iter().flat_map(fs::read_dir).flatten().flatten();
    let log = |entry: fs::DirEntry| {
        let bytes = entry.metadata().ok().filter(fs::Metadata::is_file)?.len();
        let host = entry.file_name().to_str()?.strip_suffix(".log")?.into();
        Some(LogFile { host, path: entry.path(), bytes })
    };
    let mut logs: Vec<LogFile> = entries.filter_map(log).collect();
    logs.compact_sort_by_key(|log| (log.host.as_str().len(), log.path.clone()));
    logs
}

/// A node may have replaced a folder by a link.
fn is_folder(path: &Path) -> bool {
    fs::symlink_metadata(path).is_ok_and(|metadata| metadata.is_dir())
}
