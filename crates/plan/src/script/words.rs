//! Splits a fault script into statements and words.

use crate::document::Mistake;

/// A word, a comma, a quoted text, or the end of a statement, with its position.
#[derive(Debug, Clone, Copy)]
pub(super) struct Word<'a> {
    pub(super) text: &'a str,
    line: usize,
    column: usize,
}

impl Word<'_> {
    pub(super) fn error(self, problem: impl Into<String>) -> Mistake {
        Mistake { line: self.line, column: self.column, problem: problem.into() }
    }

    pub(super) fn expected(self, what: &str) -> Mistake {
        match self.text {
            "" => self.error(format!("the statement ends here, where {what} was expected")),
            text => self.error(format!("expected {what}, found {text:?}")),
        }
    }
}

/// The line number and the words of each statement, followed by an empty word. Statements end at a
/// semicolon or the end of the line.
pub(super) fn sentences(text: &str) -> Vec<(usize, Vec<Word<'_>>)> {
    let mut sentences = Vec::new();
    for (line, code) in (1..).zip(text.lines()) {
        let mut words: Vec<Word<'_>> = Vec::new();
        // What follows the last word, and its column.
        let (mut rest, mut column) = (code, 1);
        loop {
            let next = rest.trim_start();
            let start = column + rest[..rest.len() - next.len()].chars().count();
            let is_text_expected = words
                .last()
                .is_some_and(|word| matches!(word.text, "logs" | "requests" | "answers" | "point"));
            let length = word_length(next, is_text_expected);
            if length == 0 && !words.is_empty() {
                words.push(Word { text: "", line, column });
                sentences.push((line, std::mem::take(&mut words)));
            }
            let text = match length {
                0 if next.starts_with(';') => ";",
                0 => break,
                _ => {
                    words.push(Word { text: &next[..length], line, column: start });
                    &next[..length]
                }
            };
            (rest, column) = (&next[text.len()..], start + text.chars().count());
        }
    }
    sentences
}

/// The length of the first word in bytes; 0 at the end of a statement.
fn word_length(code: &str, is_text_expected: bool) -> usize {
    if code.starts_with(',') {
        return 1;
    }
    if is_text_expected && code.starts_with('"') {
        let mut is_escaped = true;
        let closing = code.find(|character| {
            let is_closing = character == '"' && !is_escaped;
            is_escaped = character == '\\' && !is_escaped;
            is_closing
        });
        return closing.map_or(code.len(), |index| index + 1);
    }
    let ends_word = |character: char| character.is_whitespace() || ",;#".contains(character);
    code.find(ends_word).unwrap_or(code.len())
}
