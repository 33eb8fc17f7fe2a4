//! A line-based interface to a node's core.

use glomers_protocol::{Envelope, text, write_envelope};
use tracing::Level;

use crate::Time;
use crate::assertions::assertion::Assertion;
use crate::assertions::report::Report;
use crate::node_core::{Input, NodeCore};
use crate::outputs::Outputs;

/// A node's core with a text interface: it takes stdin lines and produces stdout lines. Does no I/O
/// itself.
pub struct LineCore {
    core: NodeCore,
    outputs: Outputs,
    printed: Vec<u8>,
}

impl LineCore {
    /// Wraps a core.
    pub fn new(core: NodeCore) -> Self {
        Self { core, outputs: Outputs::new(), printed: Vec::new() }
    }

    /// Handles a line without its newline. A line that is not a message is logged and skipped.
    pub fn step_line(&mut self, now: Time, line: &[u8]) {
        if line.trim_ascii().is_empty() {
            return;
        }
        let Ok(line) = std::str::from_utf8(line) else {
            let line = String::from_utf8_lossy(line);
            tracing::error!(
                "skipping a line that is not UTF-8: {}",
                text::excerpt(line.as_bytes(), text::EXCERPT_CHARS)
            );
            return;
        };
        tracing::debug!("Received {line}");
        let envelope = match Envelope::parse(line) {
            Ok(envelope) => envelope,
            Err(error) => {
                tracing::error!(
                    "skipping a line that is not a message: {error}; the line is {}",
                    text::excerpt(line.as_bytes(), text::EXCERPT_CHARS)
                );
                return;
            }
        };
        let input =
            Input::Message { src: &envelope.src, dest: &envelope.dest, body: envelope.body };
        self.core.step(now, input, &mut self.outputs);
        self.collect_outputs(&envelope.dest);
    }

    /// Steps the core after its [deadline](Self::deadline) has passed.
    pub fn tick(&mut self, now: Time) {
        self.core.step(now, Input::Tick, &mut self.outputs);
        self.collect_outputs("");
    }

    /// The output lines that have not been taken yet.
    pub fn printed(&mut self) -> &mut Vec<u8> {
        &mut self.printed
    }

    /// See [`NodeCore::deadline`].
    pub fn deadline(&self) -> Option<Time> {
        self.core.deadline()
    }

    /// See [`NodeCore::take_reports`].
    pub fn take_reports(&mut self) -> Vec<Report> {
        self.core.take_reports()
    }

    /// See [`NodeCore::take_assertions`].
    pub fn take_assertions(&mut self) -> Vec<Assertion> {
        self.core.take_assertions()
    }

    /// See [`NodeCore::is_answered`].
    pub fn is_answered(&self) -> bool {
        self.core.is_answered()
    }

    /// Turns the core's outputs into lines. Before init the node has no name, so it uses the
    /// request's `dest`.
    fn collect_outputs(&mut self, name_before_init: &str) {
        if self.outputs.is_empty() {
            return;
        }
        let src = self.core.id().map_or(name_before_init, |id| id.as_str());
        let is_logged = tracing::enabled!(Level::DEBUG);
        for output in self.outputs.iter() {
            let start = self.printed.len();
            write_envelope(
                &mut self.printed,
                None,
                src,
                output.dest.as_str(),
                output.body.as_bytes(),
            );
            if is_logged {
                tracing::debug!(
                    "Sent {}",
                    String::from_utf8_lossy(self.printed[start..].trim_ascii_end())
                );
            }
        }
        self.outputs.clear();
    }
}
