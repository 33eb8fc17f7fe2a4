//! Adds to the row of a request what only earlier traffic shows: its name, and whether it retries a
//! request that a fault has interrupted.

use glomers_node::Time;
use glomers_run::requests::{Retries, Tracker};
use glomers_wire::name;
use glomers_wire::transactions::Transactions;
use glomers_world::{Payload, Secrets};

use super::{Mark, Name, Row, RowKind};
use crate::interruptions::{Interruption, Interruptions};
use crate::{Event, EventKind};

/// How many requests may wait for their retries at once.
const MAX_INTERRUPTED: usize = 64;

#[derive(Default)]
pub(super) struct Requests {
    tracker: Tracker,
    transactions: Transactions,
    interruptions: Interruptions,
    /// The journal may have a fault just after its effects, so these wait for the next write.
    unexplained: Vec<(Interruption, Retries)>,
    last_fault: Option<Time>,
    interrupted: Vec<Retries>,
}

impl Requests {
    /// No name has one of the `secrets`.
    pub(super) fn new(secrets: Secrets) -> Self {
        Self { tracker: Tracker::of_capture(secrets), ..Self::default() }
    }

    /// Reads the next event, which has this row.
    pub(super) fn observe(&mut self, event: &Event, row: Option<&Row>) {
        if row.is_some_and(|row| row.kind == RowKind::Fault) {
            self.last_fault = Some(event.position.time);
        }
        if let EventKind::Connection(connection, change) = &event.kind
            && let Some(it) = self.interruptions.observe(event.position, connection.number, *change)
            && let Some(request) = self.tracker.latest(connection.number)
        {
            self.unexplained.push((it, Retries::of(request)));
        }
    }

    /// Completes the row of the next write.
    pub(super) fn annotate(&mut self, row: &mut Row, payload: &Payload<'_>) {
        let is_hit = |it: &Interruption| self.last_fault.is_some_and(|time| it.spans(time));
        let hit = self.unexplained.drain(..).filter(|(interruption, _)| is_hit(interruption));
        self.interrupted.extend(hit.map(|(_, retries)| retries));
        self.interrupted.truncate(MAX_INTERRUPTED);

        let mut entries = self.tracker.read(payload.time.since(Time::ZERO), payload).entries;
        let Some(entry) = entries.pop() else { return };
        self.interrupted.retain(|retries| !retries.end_at(&entry));
        if self.interrupted.extract_if(.., |retries| retries.observe(&entry)).count() > 0 {
            row.mark = Some(Mark::Repeated);
        }
        if entry.is_reply || entry.content.is_preparation || name::is_opaque(&entry.name) {
            return;
        }
        let name = self.transactions.name(entry.connection, &entry.name, false);
        row.name =
            Some(if entry.is_decoded() { Name::Decoded(name) } else { Name::FirstWords(name) });
        if entry.content.is_indirect {
            row.text = format!("[{}] {}", entry.name, row.text);
        }
    }
}
