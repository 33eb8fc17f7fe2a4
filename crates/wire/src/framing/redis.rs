//! Redis, by the specifications of RESP2 and RESP3. A message is one line, together with the string
//! whose length it gives.
//!
//! Each command is answered by one value, which may have an error at any depth, as that of `EXEC`
//! does. Push messages and attributes answer nothing.

use glomers_world::Side;

use super::session::{
    Debt, FrameError, Message, Output, Pipeline, Session, Step, decimal, line_length,
};

const ARRAY: u8 = b'*';
const ATTRIBUTES: u8 = b'|';
const PUSH: u8 = b'>';
const MAX_DEPTH: usize = 128;
/// No word that matters here is longer.
const MAX_WORD_BYTES: usize = 16;

#[derive(Clone, Default)]
pub(super) struct Redis {
    pipeline: Pipeline<Command>,
    /// The first two words of the command in progress, and how many words it still lacks.
    words: Vec<Vec<u8>>,
    missing_words: usize,
    value: Value,
    /// Whether published messages arrive as plain arrays, as they do in RESP2.
    is_subscribed: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Command {
    /// It is confirmed once for each channel. The first confirmation counts as its reply.
    Subscription,
    Other,
}

/// The value that the server is sending.
#[derive(Clone, Default)]
struct Value {
    kind: u8,
    /// The open aggregates, the outermost first, each with its type and its missing elements.
    open: Vec<(u8, usize)>,
    /// The word in its first element.
    label: Option<Vec<u8>>,
    /// Whether its last element is 0. A confirmation ends with the number of subscriptions.
    ends_with_zero: bool,
}

/// Whether a write begins with an array of strings, or with an inline command that only Redis has.
pub(super) fn is_command(data: &[u8]) -> bool {
    const INLINE: [&[u8]; 4] = [b"MULTI\r\n", b"EVAL ", b"EVALSHA ", b"HELLO 3"];
    let Ok((line, rest)) = line_length(data).map(|length| data.split_at(length)) else {
        return false;
    };
    let is_array = line[0] == ARRAY && matches!(count(line), Ok(1..));
    is_array && matches!(rest, [] | [b'$', ..]) || INLINE.iter().any(|it| line.starts_with(it))
}

impl Session for Redis {
    fn measure(&self, _: Side, data: &[u8]) -> Result<usize, FrameError> {
        let line = &data[..line_length(data)?];
        match line {
            [b'$' | b'=' | b'!', b'0'..=b'9', ..] => Ok(line.len() + count(line)? + "\r\n".len()),
            _ => Ok(line.len()),
        }
    }

    fn read(
        &mut self,
        from: Side,
        Message { bytes, .. }: Message<'_>,
        output: &mut Output,
    ) -> Result<(), FrameError> {
        match from {
            Side::Initiator => self.read_request(bytes, output),
            Side::Acceptor => self.read_reply(bytes, output),
        }
    }

    fn debt(&self) -> Debt {
        if self.missing_words > 0 { Debt::Reply } else { self.pipeline.debt() }
    }
}

impl Redis {
    fn read_request(&mut self, message: &[u8], output: &mut Output) -> Result<(), FrameError> {
        match (message[0], self.missing_words) {
            (ARRAY, 0) => self.missing_words = count(message)?,
            // An inline command is a line of words.
            (_, 0) => {
                let words = message.split(u8::is_ascii_whitespace).filter(|it| !it.is_empty());
                self.words = words.take(2).map(word).collect();
            }
            (b'$', _) => {
                if self.words.len() < 2 {
                    self.words.push(string(message));
                }
                self.missing_words -= 1;
            }
            _ => return Err(FrameError::Unreadable),
        }
        if self.missing_words > 0 {
            return Ok(());
        }

        let words = std::mem::take(&mut self.words);
        match Vec::from_iter(words.iter().map(Vec::as_slice))[..] {
            [] => Ok(()),
            // After these, the server no longer sends one value for each command.
            [b"monitor" | b"psync" | b"sync", ..] | [b"client", b"reply"] => {
                Err(FrameError::Unreadable)
            }
            [verb, ..] if is_subscription(verb) => {
                self.pipeline.expect(Command::Subscription, output)
            }
            _ => self.pipeline.expect(Command::Other, output),
        }
    }

    fn read_reply(&mut self, message: &[u8], output: &mut Output) -> Result<(), FrameError> {
        let kind = message[0];
        let value = &mut self.value;
        match value.open.len() {
            0 => *value = Value { kind, ..Value::default() },
            1 => {
                value.label.get_or_insert_with(|| string(message));
                value.ends_with_zero = message == b":0\r\n";
            }
            MAX_DEPTH => return Err(FrameError::Unreadable),
            _ => {}
        }

        let is_aside = value.open.iter().any(|(kind, _)| matches!(*kind, PUSH | ATTRIBUTES));
        if matches!(kind, b'-' | b'!') && !is_aside {
            self.pipeline.refuse(message, output);
        }
        if message == b"+RESET\r\n" {
            self.is_subscribed = false;
        }

        let elements = match message {
            [ARRAY | PUSH | b'~', ..] => count(message)?,
            [ATTRIBUTES | b'%', ..] => count(message)?.saturating_mul(2),
            // Redis never sends a string of unknown length.
            [b'$', b'?', ..] => return Err(FrameError::Unreadable),
            [b'+' | b'-' | b':' | b'$' | b'_' | b'#' | b',' | b'(' | b'!' | b'=', ..] => 0,
            _ => return Err(FrameError::Unreadable),
        };
        if value.add(kind, elements) {
            self.end_value(output);
        }
        Ok(())
    }

    fn end_value(&mut self, output: &mut Output) {
        let Value { kind, label, ends_with_zero, .. } = std::mem::take(&mut self.value);
        let label = label.unwrap_or_default();
        let is_subscribing = self.pipeline.due() == Some(Command::Subscription);
        let may_be_event = kind == PUSH || kind == ARRAY && (self.is_subscribed || is_subscribing);
        let is_published = matches!(&label[..], b"message" | b"pmessage" | b"smessage");

        if may_be_event && is_subscription(&label) {
            self.is_subscribed = kind == ARRAY && !ends_with_zero;
            if is_subscribing {
                self.pipeline.finish(output);
            }
        } else if kind == PUSH || may_be_event && is_published {
            output.steps.push(Step::Push);
        } else {
            self.pipeline.finish(output);
        }
    }
}

impl Value {
    /// Adds a message that announces this many elements. Returns whether the value is complete.
    fn add(&mut self, mut kind: u8, elements: usize) -> bool {
        if elements > 0 {
            self.open.push((kind, elements));
            return false;
        }

        // Attributes precede an element, and don't count as one.
        while kind != ATTRIBUTES {
            let Some((outer, missing)) = self.open.pop() else { return true };
            if missing > 1 {
                self.open.push((outer, missing - 1));
                break;
            }
            kind = outer;
        }
        false
    }
}

/// Whether a word is `subscribe`, `unsubscribe`, or their form for patterns or shards.
fn is_subscription(word: &[u8]) -> bool {
    matches!(word.strip_suffix(b"subscribe"), Some(b"" | b"p" | b"s" | b"un" | b"pun" | b"sun"))
}

/// The number in a line such as `*3` or `$5`. A null has no elements.
fn count(line: &[u8]) -> Result<usize, FrameError> {
    Ok(usize::try_from(decimal::<i32>(&line[1..])?).unwrap_or(0))
}

/// The [`word`] in a bulk string.
fn string(message: &[u8]) -> Vec<u8> {
    word(message[line_length(message).unwrap_or(0)..].trim_ascii_end())
}

fn word(text: &[u8]) -> Vec<u8> {
    text[..text.len().min(MAX_WORD_BYTES)].to_ascii_lowercase()
}
