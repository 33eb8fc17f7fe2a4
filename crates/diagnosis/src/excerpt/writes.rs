//! Finds the requests behind a difference in the data. The judge has only their names, and the
//! timelines have their times and their senders.

use glomers_data::{Effect, Write, WriteOutcome};
use glomers_trace::interruptions::Progress;
use glomers_trace::rows::{Mark, Name, Row, RowKind};
use glomers_wire::name;

use super::hits::Hit;

/// How many requests of the run without faults are kept.
const MAX_USUAL: usize = 10_000;

/// The writes of an operation that has damaged the data.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct WrongWrites {
    writes: Vec<Write>,
    /// The requests of the run without faults that have the name of a missing write.
    usual: Vec<Row>,
}

pub(super) struct WriteFinder<'a> {
    of: &'a WrongWrites,
    first_fault_us: Option<i64>,
    /// The first extra request of each repeated write, with its index.
    repeated: Vec<(usize, Row)>,
}

impl WrongWrites {
    pub(crate) fn of(effect: &Effect) -> Self {
        let mut writes = effect.proven_writes();
        writes.dedup();
        Self { writes, usual: Vec::new() }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.writes.is_empty()
    }

    pub(crate) fn has_missing(&self) -> bool {
        self.names(WriteOutcome::Missing).next().is_some()
    }

    pub(crate) fn read_usual(&mut self, rows: &mut dyn Iterator<Item = Row>) {
        let is_missing = |row: &Row| self.names(WriteOutcome::Missing).any(|it| is_write(row, it));
        self.usual = rows.filter(is_missing).take(MAX_USUAL).collect();
    }

    fn names(&self, outcome: WriteOutcome) -> impl Iterator<Item = &str> {
        let writes = self.writes.iter().filter(move |write| write.outcome == outcome);
        writes.map(|write| write.name.as_str())
    }
}

impl<'a> WriteFinder<'a> {
    pub(super) fn new(of: &'a WrongWrites) -> Self {
        Self { of, first_fault_us: None, repeated: Vec::new() }
    }

    pub(super) fn observe(&mut self, index: usize, row: &Row) {
        if row.kind == RowKind::Fault {
            self.first_fault_us = self.first_fault_us.or(row.time_us);
        }

        let is_extra = matches!(row.mark, Some(Mark::Added | Mark::Repeated));
        if !is_extra || self.first_fault_us.is_none() {
            return;
        }
        let is_found = |name: &str| self.repeated.iter().any(|(_, known)| is_write(known, name));
        if self.of.names(WriteOutcome::Repeated).any(|it| is_write(row, it) && !is_found(it)) {
            self.repeated.push((index, Row { mark: Some(Mark::Repeated), ..row.clone() }));
        }
    }

    /// The repeated requests with their indices, and the missing ones. `hits` are the requests that
    /// faults have interrupted.
    pub(super) fn finish(self, hits: &[Hit]) -> (Vec<(usize, Row)>, Vec<Row>) {
        let names = self.of.names(WriteOutcome::Missing);
        let missing = names.filter_map(|name| self.missing(name, hits)).collect();
        (self.repeated, missing)
    }

    /// Both runs are equal until the first fault, so a write is missing where the run without
    /// faults sends it next. `None` if that may be another statement with the same name.
    fn missing(&self, name: &str, hits: &[Hit]) -> Option<Row> {
        let hit = hits.iter().find(|hit| is_write(&hit.request.1, name));
        let is_also_committed = self.of.names(WriteOutcome::Committed).any(|it| it == name);
        let is_next = match hit {
            // Otherwise the interrupted request is itself the missing one.
            Some(hit) => is_also_committed && hit.lost_at == Some(Progress::Answered),
            None => !is_also_committed,
        };
        if !is_next {
            return None;
        }

        let fault_us = self.first_fault_us?;
        let row =
            self.of.usual.iter().find(|row| row.time_us > Some(fault_us) && is_write(row, name))?;
        // It has no time in this run, so it follows the fault that has prevented it.
        let time_us = Some(fault_us);
        let mark = Some(Mark::Missing);
        Some(Row { time_us, sequence: u64::MAX, mark, ..row.clone() })
    }
}

/// Whether a row is a request of the write with this name, in which `*` stands for an identifier.
fn is_write(row: &Row, write: &str) -> bool {
    match &row.name {
        Some(Name::Decoded(name) | Name::FirstWords(name)) => name::begins_with(name, write),
        Some(Name::Status(_)) | None => false,
    }
}

#[cfg(test)]
mod tests {
    use glomers_data::WriteOutcome::{Committed, Missing, Repeated};
    use glomers_protocol::NodeId;

    use super::*;

    const FAULT_US: i64 = 25;

    fn request(time_us: i64, name: &str, mark: Option<Mark>) -> Row {
        let row = Row::new(RowKind::Request, Some(NodeId::from("api")), time_us.to_string());
        Row { time_us: Some(time_us), name: Some(Name::Decoded(name.to_owned())), mark, ..row }
    }

    fn wrong(writes: &[(WriteOutcome, &str)]) -> WrongWrites {
        let writes = writes.iter().map(|(outcome, name)| Write::new(name, *outcome)).collect();
        WrongWrites { writes, usual: Vec::new() }
    }

    fn after_fault(writes: &WrongWrites) -> WriteFinder<'_> {
        let mut finder = WriteFinder::new(writes);
        let fault = Row::new(RowKind::Fault, None, String::new());
        finder.observe(0, &Row { time_us: Some(FAULT_US), ..fault });
        finder
    }

    #[test]
    fn a_missing_write_is_its_next_request_without_faults_unless_that_may_be_another() {
        let usual = [(10, "SET b:1"), (20, "SET a"), (30, "SET a"), (40, "SET b:2"), (50, "SET a")];
        for (writes, lost_at, expected) in [
            (&[(Committed, "SET a"), (Missing, "SET b:*")][..], Progress::Answered, &[40][..]),
            (&[(Committed, "SET a"), (Missing, "SET a")], Progress::Answered, &[30]),
            (&[(Committed, "SET a"), (Missing, "SET a")], Progress::Sent, &[]),
            (&[(Missing, "SET a"), (Missing, "SET b:*")], Progress::Sent, &[40]),
            (&[(Committed, "SET b:*"), (Missing, "SET b:*")], Progress::Answered, &[]),
        ] {
            let mut writes = wrong(writes);
            writes.read_usual(&mut usual.iter().map(|(time, name)| request(*time, name, None)));
            let request = (0, request(20, "SET a", None));
            let hit = Hit { request, lost_at: Some(lost_at), within: None };

            let (_, missing) = after_fault(&writes).finish(&[hit]);
            let times = Vec::from_iter(missing.iter().flat_map(|row| row.text.parse::<i64>()));
            assert_eq!(times, expected, "{:?}", writes.writes);
        }
    }

    #[test]
    fn a_repeated_write_is_its_first_request_that_the_run_without_faults_lacks() {
        let writes = wrong(&[(Committed, "SET a"), (Repeated, "SET a")]);
        let mut finder = after_fault(&writes);
        let added = Some(Mark::Added);
        for (index, (name, mark)) in
            (1..).zip([("SET b", added), ("SET a", None), ("SET a", added), ("SET a", added)])
        {
            finder.observe(index, &request(FAULT_US + 1, name, mark));
        }
        let (repeated, _) = finder.finish(&[]);
        assert_eq!(Vec::from_iter(repeated.iter().map(|(index, _)| *index)), [3]);
    }
}
