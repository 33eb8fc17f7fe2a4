//! Turns the lines of a failure into a [`Message`] of bounded size.

use glomers_protocol::text::shorten;
use glomers_world::Secrets;
use sha2::{Digest, Sha256};

use crate::Message;

/// Accepted failures and stored histories have summaries of this size, so it can't change.
const SUMMARY_LINES: usize = 12;
const SUMMARY_CHARS: usize = 240;
const MAX_TEXT_BYTES: usize = 8 << 10;
const MAX_BLOCK_BYTES: usize = 1 << 20;

/// The message with this text. `summarized` is the part of it that the summary is made from.
pub(super) fn message(text: &[&str], summarized: &[&str]) -> Message {
    let lines = text.iter().filter(|line| !is_stack_frame(line)).map(|line| line.trim());
    let text = Vec::from_iter(lines).join("\n");
    Message { text: cut(text.trim()), summary: summary(summarized), ..Message::default() }
}

/// The message of a failure for which the runner gave none.
pub(super) fn no_message() -> Message {
    message(&[], &[])
}

/// The last message of a case that has no result.
pub(super) fn unfinished() -> Message {
    let text = ["the case started, but did not finish"];
    message(&text, &text)
}

/// A text without colors and credentials. Credentials can't be recognized later, when the text has
/// been cut and escaped.
pub(super) fn sanitize(text: &str, secrets: &Secrets) -> String {
    let mut bytes = anstream::adapter::strip_str(text).to_string().into_bytes();
    secrets.mask(&mut bytes);
    String::from_utf8_lossy(&bytes).into_owned()
}

pub(super) fn indentation(line: &str) -> usize {
    line.len() - line.trim_start().len()
}

fn summary(lines: &[&str]) -> String {
    let lines = lines.iter().map(|line| line.trim_start()).filter(|line| !line.is_empty());
    let lines = lines.take(SUMMARY_LINES).take_while(|line| !line.starts_with("at "));
    match Vec::from_iter(lines.flat_map(str::split_whitespace)).join(" ") {
        text if text.is_empty() => "(no message)".to_owned(),
        text => shorten(&text, SUMMARY_CHARS).into_owned(),
    }
}

/// Whether a line belongs to a stack of JavaScript or Java, unlike `at least 2`.
fn is_stack_frame(line: &str) -> bool {
    const WITHOUT_POSITION: [&str; 4] =
        ["<anonymous>", "(index ", "(Native Method)", "(Unknown Source)"];
    let line = line.trim();
    let Some(frame) = line.strip_prefix("at ") else {
        let count = line.strip_prefix("... ").and_then(|rest| rest.strip_suffix(" more"));
        return count.is_some_and(|count| count.parse::<u32>().is_ok());
    };
    let position = frame.trim_end_matches([')', ' ', '{']).rsplit_once(':');
    position.is_some_and(|(_, number)| number.parse::<u32>().is_ok())
        || WITHOUT_POSITION.iter().any(|origin| frame.contains(origin))
}

/// Cuts a long text between two words.
fn cut(text: &str) -> String {
    if text.len() <= MAX_TEXT_BYTES {
        return text.to_owned();
    }
    let end = text.as_bytes()[..MAX_TEXT_BYTES].iter().rposition(u8::is_ascii_whitespace);
    let (kept, rest) = text.split_at(end.unwrap_or(0));
    let mut omission = Omission::default();
    omission.add(rest);
    format!("{kept} {}", omission.note())
}

/// Replaces text for which there is no room. Different texts have different notes.
#[derive(Default)]
pub(super) struct Omission(Sha256);

impl Omission {
    pub(super) fn add(&mut self, text: &str) {
        self.0.update(text);
        self.0.update("\n");
    }

    /// The digest has only letters after `f`, because comparisons of messages ignore words that
    /// look like identifiers.
    pub(super) fn note(self) -> String {
        let letters = self.0.finalize().into_iter().map(|byte| char::from(b'g' + byte % 16));
        format!("(more text omitted, with the digest {})", String::from_iter(letters.take(16)))
    }
}

/// The lines of a message that is still being printed.
#[derive(Default)]
pub(super) struct Block {
    text: String,
    omission: Option<Omission>,
}

impl Block {
    pub(super) fn push(&mut self, line: &str) {
        if self.text.len() < MAX_BLOCK_BYTES {
            self.text.extend([line, "\n"]);
        } else {
            self.omission.get_or_insert_default().add(line);
        }
    }

    pub(super) fn lines(&self) -> Vec<&str> {
        self.text.lines().collect()
    }

    /// The message that `parse` finds in its lines.
    pub(super) fn into_message(self, parse: impl FnOnce(&[&str]) -> Message) -> Message {
        let mut message = parse(&self.lines());
        message.text.extend(self.omission.map(|omission| format!(" {}", omission.note())));
        message
    }
}
