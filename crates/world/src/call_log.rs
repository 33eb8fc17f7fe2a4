//! The system calls of all programs of a run, in their order.
//!
//! A run may make millions, so they go to a file. Each line has the fields of one [`HostCall`],
//! separated by tabs.

use std::fs::File;
use std::io::{self, BufRead, BufReader, BufWriter, Write};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use glomers_lockstep::call_log::LoggedCall;
use glomers_node::{NodeId, Time};

use crate::secrets::Secrets;

/// Later calls are not logged.
const MAX_BYTES: usize = 1 << 30;

/// A call with its host and its time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HostCall {
    /// The time of the step in which it was logged.
    pub time: Time,
    /// The name of the host.
    pub host: String,
    /// The call.
    pub logged: LoggedCall,
}

/// A log of calls. Its clones write to the same file.
#[derive(Debug, Clone)]
pub struct CallLog(Arc<Mutex<Writer>>);

#[derive(Debug)]
struct Writer {
    path: PathBuf,
    file: BufWriter<File>,
    bytes: usize,
    /// Why the log has ended before its run.
    error: Option<io::Error>,
}

impl CallLog {
    /// An empty log in a new file.
    ///
    /// # Errors
    /// If the file can't be created.
    pub fn create(path: &Path) -> io::Result<Self> {
        let file = BufWriter::new(File::create_new(path)?);
        let writer = Writer { path: path.to_owned(), file, bytes: 0, error: None };
        Ok(Self(Arc::new(Mutex::new(writer))))
    }

    pub(crate) fn add(&self, time: Time, host: &NodeId, calls: &[LoggedCall], secrets: &Secrets) {
        let (mut writer, ns, host) = (self.lock(), time.as_ns(), host.as_str().escape_debug());
        if writer.error.is_none() {
            let line = |LoggedCall { thread, call, result, file }: &LoggedCall| {
                format!("{ns}\t{host}\t{thread}\t{call}\t{result}\t{file}\n")
            };
            let mut lines = String::from_iter(calls.iter().map(line)).into_bytes();
            secrets.mask(&mut lines);
            writer.error = writer.write(&lines).err();
        }
    }

    /// The calls of a run that has ended. If the log is incomplete, its last item is an error.
    ///
    /// # Errors
    /// If the file can't be written or opened.
    pub fn read(self) -> io::Result<impl Iterator<Item = io::Result<HostCall>>> {
        let mut writer = self.lock();
        writer.file.flush()?;
        let lines = BufReader::new(File::open(&writer.path)?).lines();
        let calls = lines.map(|line| parse(&line?).ok_or(io::ErrorKind::InvalidData.into()));
        Ok(calls.chain(writer.error.take().map(Err)))
    }

    fn lock(&self) -> MutexGuard<'_, Writer> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Writer {
    fn write(&mut self, lines: &[u8]) -> io::Result<()> {
        self.bytes += lines.len();
        if self.bytes > MAX_BYTES {
            return Err(io::Error::other(format!("the log ends after {} MiB", MAX_BYTES >> 20)));
        }
        self.file.write_all(lines)
    }
}

fn parse(line: &str) -> Option<HostCall> {
    let mut fields = line.split('\t');
    let time = Time::from_ns(fields.next()?.parse().ok()?);
    let mut next = || fields.next().map(str::to_owned);
    let host = next()?;
    let logged = LoggedCall { thread: next()?, call: next()?, result: next()?, file: next()? };
    Some(HostCall { time, host, logged })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_log_has_its_calls_and_then_an_error() {
        let directory = tempfile::tempdir().unwrap();
        let log = CallLog::create(&directory.path().join("calls")).unwrap();
        let call = parse("7\tn0\tthread 2 (db)\tfsync(3)\t\t/data").unwrap();
        for _ in 0..2 {
            let calls = std::slice::from_ref(&call.logged);
            log.add(call.time, &"n0".into(), calls, &Secrets::default());
            log.lock().bytes = MAX_BYTES;
        }
        assert_eq!(Vec::from_iter(log.read().unwrap().map(Result::ok)), [Some(call), None]);
    }
}
