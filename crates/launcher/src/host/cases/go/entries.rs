//! What a Go test has logged. `t.Log` and `t.Error` print the same kind of entry.

use std::collections::{BTreeMap, VecDeque};

use glomers_world::{Frame, frame_at, printed_frames};

use crate::Message;
use crate::host::cases::text::{self, Block, Omission};

/// A case keeps this many of its first entries from each position, and as many of its last.
const KEPT_PER_END: usize = 50;

/// The position at the start of an entry: `a_test.go:4` in `a_test.go:4: got 2`.
pub(super) fn position(text: &str) -> Option<&str> {
    text.split_whitespace().next()?.strip_suffix(':').filter(|word| word.contains(".go:"))
}

/// The entries of one case.
#[derive(Default)]
pub(super) struct Entries {
    /// The entry that the next line may continue, with its time.
    open: Option<(Block, Option<u64>)>,
    by_position: BTreeMap<Option<String>, Series>,
    count: usize,
    /// What has followed the last entry, if that is a panic.
    panic_stack: Option<Block>,
}

/// The entries from one position, each with its index among all entries.
#[derive(Default)]
struct Series {
    first: Vec<(usize, Message)>,
    /// The first of the entries in between, which also represents the others.
    middle: Option<(usize, Message)>,
    omission: Option<Omission>,
    last: VecDeque<(usize, Message)>,
}

impl Entries {
    pub(super) fn is_empty(&self) -> bool {
        self.count == 0 && self.open.is_none()
    }

    pub(super) fn begin(&mut self, line: &str, at_us: Option<u64>) {
        self.end();
        self.panic_stack = position(line).is_none().then(Block::default);
        let mut block = Block::default();
        block.push(line);
        self.open = Some((block, at_us));
    }

    /// Adds a line to the open entry, if it is indented as a part of it.
    pub(super) fn extend(&mut self, line: &str) -> bool {
        let open = self.open.as_mut().filter(|_| line.starts_with("     "));
        open.map(|(block, _)| block.push(line)).is_some()
    }

    /// Reads a line that is no part of an entry.
    pub(super) fn read_other(&mut self, line: &str) {
        self.end();
        if let Some(stack) = &mut self.panic_stack {
            stack.push(line);
        }
    }

    pub(super) fn end(&mut self) {
        let Some((block, at_us)) = self.open.take() else { return };
        let entry = Message { at_us, ..block.into_message(parse) };
        self.by_position.entry(entry.logged_from.clone()).or_default().push(self.count, entry);
        self.count += 1;
    }

    pub(super) fn into_messages(mut self) -> Vec<Message> {
        self.end();
        let mut messages = BTreeMap::new();
        for Series { first, mut middle, omission, last } in self.by_position.into_values() {
            if let (Some((_, entry)), Some(omission)) = (&mut middle, omission) {
                entry.text = format!("{} {}", entry.text, omission.note());
            }
            messages.extend(first.into_iter().chain(middle).chain(last));
        }
        if let (Some(panic), Some(stack)) = (messages.values_mut().last(), self.panic_stack) {
            panic.frames = printed_frames(&stack.lines());
        }
        messages.into_values().collect()
    }
}

impl Series {
    fn push(&mut self, index: usize, entry: Message) {
        if self.first.len() < KEPT_PER_END {
            return self.first.push((index, entry));
        }
        self.last.push_back((index, entry));
        if self.last.len() > KEPT_PER_END
            && let Some((index, entry)) = self.last.pop_front()
        {
            match &self.middle {
                None => self.middle = Some((index, entry)),
                Some((_, middle)) if middle.text == entry.text => {}
                Some(_) => self.omission.get_or_insert_default().add(&entry.text),
            }
        }
    }
}

/// Testify prints a stack before the error, and the name of the test before the user's message.
fn parse(lines: &[&str]) -> Message {
    let (mut text, mut summarized) = (vec![lines[0]], vec![lines[0]]);
    let (mut is_stack, mut is_after_name) = (false, false);
    for line in lines[1..].iter().map(|line| line.trim()) {
        // Older releases print the files without their folders.
        let is_frame = line.starts_with('/') || frame_at(line).is_some();
        is_stack = line.starts_with("Error Trace:") || is_stack && is_frame;
        is_after_name |= line.starts_with("Test:");
        if !is_stack {
            let content = line.trim_start_matches("Error:");
            text.push(content);
            summarized.extend((!is_after_name && !line.starts_with('/')).then_some(content));
        }
    }
    Message {
        logged_from: position(lines[0]).map(str::to_owned),
        frames: frames(lines),
        ..text::message(&text, &summarized)
    }
}

/// The stack that testify adds to an entry, or else the entry's own position. That has no folder,
/// so only a file of tests is known not to be a library's.
fn frames(lines: &[&str]) -> Vec<Frame> {
    let is_identified = |it: &Frame| it.file.starts_with('/') || it.file.ends_with("_test.go");
    let own = position(lines[0]).and_then(frame_at).filter(is_identified);
    let has_trace = lines.get(1).is_some_and(|line| line.trim().starts_with("Error Trace:"));
    match own {
        Some(own) if !has_trace => vec![own],
        _ => printed_frames(lines),
    }
}
