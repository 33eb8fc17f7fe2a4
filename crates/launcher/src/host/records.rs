//! Passes the output of the command `state` to the workbench, in lines that a log can hold.

use std::fmt::Write as _;

use jiff::Timestamp;

use crate::StateLine;

const MAX_LINES: usize = 50_000;
const MAX_BYTES: usize = 16 << 20;
/// The watchers of a log see only the first 64 KiB of a line.
const MAX_PART_BYTES: usize = 32 << 10;

/// The output of one execution.
#[derive(Default)]
pub(super) struct Records(Vec<u8>);

impl Records {
    pub(super) fn add(&mut self, output: &[u8]) {
        if !self.has_too_many_bytes() {
            self.0.extend_from_slice(output);
        }
    }

    pub(super) fn has_too_many_bytes(&self) -> bool {
        self.0.len() > MAX_BYTES
    }

    /// The lines for the host's log.
    pub(super) fn to_log(&self, now: Timestamp) -> String {
        let lines = self.0.split(|byte| *byte == b'\n').map(<[u8]>::trim_ascii_end);
        let lines = Vec::from_iter(lines.filter(|line| !line.is_empty()).take(MAX_LINES + 1));
        if lines.len() > MAX_LINES || self.has_too_many_bytes() {
            return format!("{}\n", StateLine::TooLarge);
        }
        let mut log = format!("{}\n", StateLine::Clock(now.as_duration().unsigned_abs()));
        for line in lines {
            let line = to_text(line);
            let mut rest = line.as_str();
            while let Some(end) = (MAX_PART_BYTES..rest.len()).find(|&it| rest.is_char_boundary(it))
            {
                let part;
                (part, rest) = rest.split_at(end);
                let _ = writeln!(log, "{}", StateLine::Part(part));
            }
            let _ = writeln!(log, "{}", StateLine::End(rest));
        }
        log
    }
}

/// Each invalid byte becomes a character of its own, so that binary values stay distinct.
fn to_text(line: &[u8]) -> String {
    let mut text = String::with_capacity(line.len());
    for chunk in line.utf8_chunks() {
        text += chunk.valid();
        text.extend(chunk.invalid().iter().copied().map(char::from));
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    fn log(output: &[u8]) -> Vec<String> {
        let mut records = Records::default();
        records.add(output);
        records.to_log(Timestamp::UNIX_EPOCH).lines().map(str::to_owned).collect()
    }

    #[test]
    fn blank_lines_and_line_endings_are_no_data() {
        assert_eq!(log(b"a\r\n\n  \nb"), log(b"a\nb\n"));
        assert_ne!(log(b"a\xfe"), log(b"a\xff"));
    }

    #[test]
    fn a_long_line_is_split_between_characters() {
        let line = format!("a{}", "é".repeat(MAX_PART_BYTES));
        let parts = log(line.as_bytes());
        assert!(parts.iter().all(|part| part.len() < 64 << 10));
        assert_eq!(parts.concat().matches('é').count(), MAX_PART_BYTES);
    }

    #[test]
    fn the_limits_are_exact() {
        let is_too_large = |text: String| log(text.as_bytes()) == [StateLine::TooLarge.to_string()];
        assert!(!is_too_large("a\n".repeat(MAX_LINES)) && !is_too_large("a".repeat(MAX_BYTES)));
        assert!(
            is_too_large("a\n".repeat(MAX_LINES + 1)) && is_too_large("a".repeat(MAX_BYTES + 1))
        );
    }
}
