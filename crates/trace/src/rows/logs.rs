//! The lines of log files, in the order of their times.

use std::collections::BTreeSet;
use std::io::{self, BufRead, Read, Write};

use glomers_node::Time;
use glomers_protocol::NodeId;
use glomers_protocol::text::escape;

use super::{Row, RowKind, microseconds};

/// A longer line becomes several rows.
const MAX_LINE_BYTES: u64 = 64 << 10;
/// Lines without a time sort after all others.
const NO_TIME: i64 = i64::MAX;

/// The log of a host.
pub struct Log<'a> {
    /// The host.
    pub host: NodeId,
    /// Its lines.
    pub text: Box<dyn BufRead + 'a>,
    /// The world's time from which the lines' times count. `None` if they have no times.
    pub origin_us: Option<i64>,
}

/// Copies a log whose times count from the world's start, and makes them count from `origin`.
///
/// # Errors
/// If reading or writing fails.
pub fn restamp(log: &mut dyn BufRead, origin: Time, out: &mut dyn Write) -> io::Result<()> {
    let mut line = Line::default();
    while line.read(log)? {
        let (time_us, text) = line.split();
        if let Some(time_us) = time_us {
            write!(out, "[{:.6}] ", (time_us - microseconds(origin)) as f64 / 1e6)?;
        }
        out.write_all(text)?;
    }
    out.flush()
}

/// A line, or a piece of a long one.
#[derive(Default)]
struct Line {
    bytes: Vec<u8>,
    is_continuation: bool,
}

impl Line {
    /// Returns false at the end of the log.
    fn read(&mut self, log: &mut dyn BufRead) -> io::Result<bool> {
        self.is_continuation = self.bytes.last().is_some_and(|last| *last != b'\n');
        self.bytes.clear();
        Ok(log.take(MAX_LINE_BYTES).read_until(b'\n', &mut self.bytes)? > 0)
    }

    /// The time in microseconds and the text of `[-1.250000] text`.
    fn split(&self) -> (Option<i64>, &[u8]) {
        const MAX_STAMP_BYTES: usize = 18;
        let stamped = || {
            let rest = self.bytes.strip_prefix(b"[").filter(|_| !self.is_continuation)?;
            let end = rest.iter().take(MAX_STAMP_BYTES).position(|byte| *byte == b']')?;
            let (seconds, fraction) = str::from_utf8(&rest[..end]).ok()?.split_once('.')?;
            let time_us = [seconds, fraction].concat().parse().ok().filter(|_| fraction.len() == 6);
            Some((Some(time_us?), rest[end..].strip_prefix(b"] ")?))
        };
        stamped().unwrap_or((None, &self.bytes))
    }
}

/// The logs of a run, merged.
pub(super) struct Logs<'a> {
    /// Each log with its next line.
    logs: Vec<(Log<'a>, Line)>,
    /// The time of each next line, and the index of its log.
    due: BTreeSet<(i64, usize)>,
    origin_us: i64,
}

impl<'a> Logs<'a> {
    pub(super) fn new(logs: Vec<Log<'a>>, origin: Time) -> Self {
        let logs: Vec<_> = logs.into_iter().map(|log| (log, Line::default())).collect();
        let mut merged = Self { logs, due: BTreeSet::new(), origin_us: microseconds(origin) };
        for index in 0..merged.logs.len() {
            merged.advance(index, -merged.origin_us);
        }
        merged
    }

    /// The next line, if it precedes a row of the journal. `author` has run just before that row.
    pub(super) fn next_before(&mut self, row: &Row, author: Option<&NodeId>) -> Option<Row> {
        let now_us = row.time_us?;
        let mut due = self.due.iter().take_while(|(time_us, _)| *time_us <= now_us);
        let next = *due.find(|(time_us, index)| {
            *time_us < now_us || Some(&self.logs[*index].0.host) == author
        })?;
        Some(Row { sequence: row.sequence, ..self.take(next) })
    }

    pub(super) fn next(&mut self) -> Option<Row> {
        self.due.first().copied().map(|next| self.take(next))
    }

    fn take(&mut self, (time_us, index): (i64, usize)) -> Row {
        let (log, line) = &self.logs[index];
        let text = if time_us == NO_TIME { &line.bytes } else { line.split().1 };
        let text = String::from_utf8_lossy(text).replace('\t', "    ");
        let text = escape(without_role(text.trim_end_matches(['\r', '\n']), &log.host));
        let row = Row::new(RowKind::Log, Some(log.host.clone()), text.into_owned());
        self.due.remove(&(time_us, index));
        self.advance(index, time_us);
        Row { time_us: (time_us != NO_TIME).then_some(time_us), ..row }
    }

    /// Reads a log's next line, which is never earlier than its last one.
    fn advance(&mut self, index: usize, last_us: i64) {
        let (log, line) = &mut self.logs[index];
        if !line.read(&mut log.text).unwrap_or(false) {
            return;
        }
        let time_us = match (log.origin_us, line.split().0) {
            (None, _) => NO_TIME,
            (Some(origin_us), Some(stamp_us)) => {
                origin_us.saturating_add(stamp_us - self.origin_us)
            }
            (Some(_), None) => last_us,
        };
        self.due.insert((time_us.max(last_us), index));
    }
}

/// A line without the name of its server, if the name of the host already says that.
fn without_role<'a>(text: &'a str, host: &NodeId) -> &'a str {
    let is_role = |server: &str| {
        host.as_str()
            .strip_prefix(server)
            .is_some_and(|rest| rest.is_empty() || rest.starts_with('-'))
    };
    match text.strip_prefix('[').and_then(|text| text.split_once("] ")) {
        Some((server, rest)) if is_role(server) => rest,
        _ => text,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ORIGIN: Time = Time::from_ns(2_000_000_000);

    fn log<'a>(host: &str, text: &'a [u8], origin_us: Option<i64>) -> Log<'a> {
        Log { host: host.into(), text: Box::new(text), origin_us }
    }

    fn lines(logs: Vec<Log<'_>>) -> Vec<(Option<i64>, String)> {
        let mut logs = Logs::new(logs, ORIGIN);
        std::iter::from_fn(|| logs.next()).map(|row| (row.time_us, row.text)).collect()
    }

    #[test]
    fn a_restamped_log_has_the_same_rows() {
        let filler = "x".repeat(MAX_LINE_BYTES as usize - "[3.000000] ".len());
        let old = format!("[1.500000] [db] up\nno time\n[3.000000] {filler}[9.000000] rest");
        let mut new = Vec::new();
        restamp(&mut old.as_bytes(), ORIGIN, &mut new).expect("it is in memory");
        assert!(new.starts_with(b"[-0.500000] [db] up\nno time\n[1.000000] x"));
        let rows = lines(vec![log("db-1", &new, Some(2_000_000))]);
        assert_eq!(rows, lines(vec![log("db-1", old.as_bytes(), Some(0))]));
        assert_eq!(rows[..2], ["up", "no time"].map(|text| (Some(-500_000), text.to_owned())));
        assert_eq!(rows[3], (Some(1_000_000), "[9.000000] rest".to_owned()));
    }

    #[test]
    fn logs_without_times_follow_each_other_unchanged() {
        let rows = lines(vec![log("a", b"[5.000000] 1\n2\n", None), log("b", b"3", None)]);
        assert_eq!(rows, ["[5.000000] 1", "2", "3"].map(|text| (None, text.to_owned())));
    }

    #[test]
    fn a_line_precedes_only_its_own_hosts_output_of_the_same_time() {
        let mut logs = Logs::new(vec![log("a", b"[2.000000] line\n", Some(0))], ORIGIN);
        let row = Row { time_us: Some(0), ..Row::new(RowKind::Request, None, String::new()) };
        assert_eq!(logs.next_before(&row, Some(&"b".into())), None);
        assert!(logs.next_before(&row, Some(&"a".into())).is_some());
    }
}
