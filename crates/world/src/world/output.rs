//! Turns the output of programs into messages, line by line.

use std::time::Duration;

use glomers_protocol::Envelope;

use crate::ids::{HostIndex, HostRole};
use crate::program::{Line, LineSplitter};
use crate::violation::ViolationKind;
use crate::world::World;
use crate::world::delivery::{BodyText, UnknownDestination};
use crate::world::turn::Timer;

/// The longest `src` that a node may claim other than its own name. Bounded because services
/// remember their clients.
const MAX_NAME_BYTES: usize = 1 << 10;
/// A process normally completes a line at once. If the line has not grown after this long, the
/// newline was forgotten.
const UNFINISHED_LINE_GRACE: Duration = Duration::from_secs(1);

impl World {
    /// Routes every line that this chunk of a program's output completes.
    pub(crate) fn route_chunk(&mut self, host: HostIndex, chunk: &[u8]) {
        let Some(printed) = self.hosts[host.slot()].printed_mut() else { return };
        printed.tail.push(chunk);
        // Routing borrows the whole world, including this program, so take its line splitter out
        // meanwhile.
        let mut lines = std::mem::take(&mut printed.lines);
        lines.split(chunk, |number, line| self.route_line(host, number, &line));
        let is_unfinished = !lines.unfinished().is_empty();
        self.put_back(host, lines);
        if is_unfinished {
            self.watch_unfinished_line(host);
        }
    }

    /// Schedules a check of an incomplete line.
    fn watch_unfinished_line(&mut self, host: HostIndex) {
        let Some(printed) = self.hosts[host.slot()].printed_mut() else { return };
        if printed.watched_line.is_none() {
            printed.watched_line = Some(printed.lines.progress());
            self.timers.plan(self.clock.now() + UNFINISHED_LINE_GRACE, Timer::LineUnfinished(host));
        }
    }

    /// Reports a message that is still without its newline.
    pub(crate) fn check_unfinished_line(&mut self, host: HostIndex) {
        let is_paused = self.network.endpoint(host).is_paused;
        let Some(printed) = self.hosts[host.slot()].printed_mut() else { return };
        let before = printed.watched_line.take();
        let line = printed.lines.unfinished();
        if line.is_empty() {
            return;
        }
        if is_paused || before != Some(printed.lines.progress()) {
            return self.watch_unfinished_line(host);
        }
        if !holds_whole_message(line) {
            return;
        }
        // Report only once: the line still counts as watched, but no further check is scheduled.
        printed.watched_line = before;
        let number = printed.lines.progress().0 + 1;
        let endpoint = self.network.endpoint(host);
        self.records.violation(
            self.clock.now(),
            endpoint,
            ViolationKind::MissingNewline,
            Some((number, line)),
        );
    }

    fn put_back(&mut self, host: HostIndex, lines: LineSplitter) {
        if let Some(printed) = self.hosts[host.slot()].printed_mut() {
            printed.lines = lines;
        }
    }

    fn route_line(&mut self, host: HostIndex, number: u64, line: &Line<'_>) {
        let (bytes, kind) = match *line {
            Line::TooLong(beginning) => (
                beginning,
                ViolationKind::LineTooLong { limit_bytes: self.options.limits.line_bytes },
            ),
            Line::Whole(bytes) => match self.route_message(host, bytes) {
                Ok(()) => return,
                Err(kind) => (bytes, kind),
            },
            Line::Unfinished(bytes) => match self.route_message(host, bytes) {
                Ok(()) => return,
                Err(_) => (bytes, ViolationKind::UnfinishedLine),
            },
        };
        let endpoint = self.network.endpoint(host);
        self.records.violation(self.clock.now(), endpoint, kind, Some((number, bytes)));
    }

    fn route_message(&mut self, host: HostIndex, line: &[u8]) -> Result<(), ViolationKind> {
        let text = std::str::from_utf8(line).map_err(|_| ViolationKind::NotUtf8)?;
        let envelope = Envelope::parse(text)?;
        let claimed_src =
            (*self.network.endpoint(host).name() != *envelope.src).then_some(&*envelope.src);
        if let Some(claimed_src) = claimed_src.filter(|name| name.len() > MAX_NAME_BYTES) {
            return Err(ViolationKind::name_too_long(claimed_src.len(), MAX_NAME_BYTES));
        }
        if let Some(process) = self.hosts[host.slot()].lockstep_mut()
            && let Some(dest) = self.network.find(&envelope.dest)
            && self.network.endpoint(dest).role == HostRole::Client
        {
            process.record_reply();
        }
        self.send(host, claimed_src, &envelope.dest, None, BodyText::Parsed(envelope.body), None)
            .map_err(|UnknownDestination| ViolationKind::unknown_destination(&envelope.dest))
    }

    /// Routes a last line without its newline, unless the program was killed.
    pub(crate) fn finish_lines(&mut self, host: HostIndex) {
        let Some(printed) = self.hosts[host.slot()].printed_mut() else { return };
        let (mut lines, is_killed) = (std::mem::take(&mut printed.lines), printed.is_killed);
        if !is_killed {
            lines.finish(|number, line| self.route_line(host, number, &line));
        }
        self.put_back(host, lines);
    }
}

/// Whether the text begins with a complete JSON object, so that it can't be just the start of a
/// message.
fn holds_whole_message(text: &[u8]) -> bool {
    let mut values =
        serde_json::Deserializer::from_slice(text).into_iter::<&serde_json::value::RawValue>();
    matches!(values.next(), Some(Ok(value)) if value.get().starts_with('{'))
}
