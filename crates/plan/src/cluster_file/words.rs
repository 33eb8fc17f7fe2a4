//! Splits a command line into words, and finds the syntax in it that only a shell would interpret.

use std::{fmt, mem};

use glomers_text::excerpt;

/// Words that only a shell understands.
const OPERATORS: [&str; 9] = ["&&", "||", "|", ";", "&", ">", ">>", "<", "2>&1"];
/// How much of a word a message quotes, in characters.
const QUOTED_CHARS: usize = 60;

/// A command line, split into words.
#[derive(Debug)]
pub(super) struct Split {
    /// The words, or why there are none.
    pub(super) words: Result<Vec<String>, String>,
    /// At most one entry per word, in order.
    pub(super) syntax: Vec<ShellSyntax>,
}

/// A word that a shell would interpret. It displays as a message with advice.
#[derive(Debug)]
pub(super) struct ShellSyntax {
    pub(super) kind: SyntaxKind,
    /// The byte offset of the special character in the command line.
    pub(super) offset: usize,
    word: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum SyntaxKind {
    /// One of [`OPERATORS`].
    Operator,
    /// `NAME=value` as the first word.
    Assignment,
    /// `#` at the start of a word.
    Comment,
    /// Syntax such as `$HOME`, `~/data` or `>log`, which may also be the program's own: in an
    /// access rule of Redis, `>secret` is a password.
    Ambiguous,
}

impl fmt::Display for ShellSyntax {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        const NEEDS_SHELL: &str = "needs a shell, but commands run without one";
        let word = excerpt(&self.word, QUOTED_CHARS);
        match self.kind {
            SyntaxKind::Operator => write!(formatter, "`{word}` {NEEDS_SHELL}. Use sh -c '…'."),
            SyntaxKind::Assignment => {
                let (name, _) = self.word.split_once('=').unwrap_or_default();
                write!(formatter, "`{word}` {NEEDS_SHELL}. Set it with the key `env.{name}`.")
            }
            SyntaxKind::Comment => write!(
                formatter,
                "a `#` comment {NEEDS_SHELL}. Move the comment out of the string, or quote the `#` \
                 to pass it as an argument."
            ),
            SyntaxKind::Ambiguous => write!(
                formatter,
                "`{word}` is passed literally, because commands run without a shell. Use \
                 sh -c '…', or put it in single quotes if that is intended."
            ),
        }
    }
}

/// Splits a command line into words, one character at a time.
#[derive(Debug, Default)]
pub(super) struct Splitter {
    words: Vec<String>,
    syntax: Vec<ShellSyntax>,
    /// The current word, if one has begun. A pair of quotes begins an empty one.
    word: Option<Word>,
    /// The quote that is open.
    quote: Option<char>,
    is_after_backslash: bool,
    /// The offset of the previous character, if that is a `$` which a shell would not escape.
    dollar: Option<usize>,
}

#[derive(Debug, Default)]
struct Word {
    text: String,
    /// Whether it has quotes or backslashes.
    is_quoted: bool,
    /// The first shell syntax in it, and its offset.
    syntax: Option<(SyntaxKind, usize)>,
}

impl Splitter {
    /// Adds the character at a byte offset of the command line.
    pub(super) fn push(&mut self, offset: usize, character: char) {
        if mem::take(&mut self.is_after_backslash) {
            return self.push_escaped(character);
        }
        if let Some(syntax) = self.syntax_at(offset, character) {
            self.word.get_or_insert_default().syntax.get_or_insert(syntax);
        }
        self.dollar = (character == '$' && self.would_expand()).then_some(offset);
        match (self.quote, character) {
            (None | Some('"'), '\\') => self.is_after_backslash = true,
            (Some(quote), _) if character == quote => self.quote = None,
            (None, '"' | '\'') => {
                self.quote = Some(character);
                self.word.get_or_insert_default().is_quoted = true;
            }
            (None, _) if character.is_ascii_whitespace() => self.end_word(),
            _ => self.word.get_or_insert_default().text.push(character),
        }
    }

    /// Adds a text that is neither split nor interpreted.
    pub(super) fn push_literal(&mut self, text: &str) {
        self.word.get_or_insert_default().text.push_str(text);
    }

    pub(super) fn finish(mut self) -> Split {
        self.end_word();
        let words = if let Some(quote) = self.quote {
            Err(format!("the command has an unclosed {quote}"))
        } else if self.is_after_backslash {
            Err("the command ends in a backslash".to_owned())
        } else if self.words.is_empty() {
            Err("the command is empty".to_owned())
        } else {
            Ok(self.words)
        };
        Split { words, syntax: self.syntax }
    }

    fn push_escaped(&mut self, character: char) {
        if character == '\n' {
            return;
        }
        let word = self.word.get_or_insert_default();
        if self.quote.is_some() && !"\"\\$`".contains(character) {
            word.text.push('\\');
        }
        word.text.push(character);
        word.is_quoted = true;
    }

    /// The shell syntax that the next character reveals, and its offset.
    fn syntax_at(&self, offset: usize, character: char) -> Option<(SyntaxKind, usize)> {
        if let Some(dollar) = self.dollar
            && (character.is_ascii_alphanumeric() || "_{(".contains(character))
        {
            return Some((SyntaxKind::Ambiguous, dollar));
        }
        let kind = match (character, &self.word) {
            ('`', _) if self.would_expand() => SyntaxKind::Ambiguous,
            _ if self.quote.is_some() => return None,
            ('#', None) => SyntaxKind::Comment,
            ('=', Some(word)) if self.words.is_empty() && word.is_variable_name() => {
                SyntaxKind::Assignment
            }
            ('~', None) | (';' | '&' | '|' | '<' | '>', _) => SyntaxKind::Ambiguous,
            _ => return None,
        };
        Some((kind, offset))
    }

    /// Whether a shell would expand a variable here. In `sh -c "…"`, the shell that is run does so.
    fn would_expand(&self) -> bool {
        let precedes_script =
            |word: &String| word.starts_with('-') && !word.starts_with("--") && word.ends_with('c');
        match self.quote {
            None => true,
            Some('"') => !self.words.last().is_some_and(precedes_script),
            Some(_) => false,
        }
    }

    fn end_word(&mut self) {
        let Some(Word { text, is_quoted, syntax }) = self.word.take() else { return };
        if let Some((kind, offset)) = syntax {
            let is_operator = !is_quoted && OPERATORS.contains(&text.as_str());
            let kind = if is_operator { SyntaxKind::Operator } else { kind };
            self.syntax.push(ShellSyntax { kind, offset, word: text.clone() });
        }
        self.words.push(text);
    }
}

impl Word {
    fn is_variable_name(&self) -> bool {
        !self.is_quoted
            && self.text.starts_with(|first: char| !first.is_ascii_digit())
            && self.text.chars().all(|next| next.is_ascii_alphanumeric() || next == '_')
    }
}
