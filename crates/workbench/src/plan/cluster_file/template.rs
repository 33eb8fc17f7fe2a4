//! Texts with placeholders, such as `--peers {each:{node}={ip}:2380}`, and their splitting into
//! words.
//!
//! Configuration files have braces of their own, so only a lowercase word in braces is a
//! placeholder.

use std::path::Path;

use glomers_protocol::NodeId;
use glomers_world::node_address;

use crate::plan::document::advice;

/// The placeholders that take no text.
const PLACEHOLDERS: [(&str, Placeholder); 8] = [
    ("node", Placeholder::Node),
    ("ip", Placeholder::Ip),
    ("number", Placeholder::Number),
    ("count", Placeholder::Count),
    ("majority", Placeholder::Majority),
    ("first.node", Placeholder::FirstNode),
    ("first.ip", Placeholder::FirstIp),
    ("here", Placeholder::Here),
];
/// Words that only a shell understands.
const OPERATORS: [&str; 9] = ["&&", "||", "|", ";", "&", ">", ">>", "<", "2>&1"];

/// A text with placeholders.
#[derive(Debug, Clone)]
pub(crate) struct Template(Vec<Piece>);

#[derive(Debug, Clone)]
enum Piece {
    Text(String),
    Value(Placeholder),
    /// A text that is repeated for each node, or for each other node.
    List {
        includes_self: bool,
        item: Template,
    },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Placeholder {
    Node,
    Ip,
    Number,
    Count,
    Majority,
    FirstNode,
    FirstIp,
    Here,
}

/// The values of the placeholders on one node.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Scope<'a> {
    pub(crate) nodes: &'a [NodeId],
    /// The node's index in `nodes`.
    pub(crate) index: usize,
    /// The directory of the cluster file.
    pub(crate) here: &'a Path,
}

/// A mistake in a template.
#[derive(Debug)]
pub(super) struct TemplateError {
    /// The part of the text that is wrong.
    pub(super) found: String,
    pub(super) problem: String,
}

impl Template {
    pub(super) fn parse(mut text: &str) -> Result<Self, TemplateError> {
        Self::parse_until(&mut text, None)
    }

    /// Consumes `rest`, up to the brace that closes `list` if there is one.
    fn parse_until(rest: &mut &str, list: Option<&str>) -> Result<Self, TemplateError> {
        let (mut pieces, mut text, mut depth) = (Vec::new(), String::new(), 0_usize);
        loop {
            if let Some((word, after)) = enclosed(rest, "{{", "}}") {
                text += &format!("{{{word}}}");
                *rest = after;
            } else if let Some(piece) = Piece::parse(rest, text.ends_with('$'), list)? {
                pieces.extend([Piece::Text(std::mem::take(&mut text)), piece]);
            } else {
                let mut characters = rest.chars();
                let next = characters.next();
                *rest = characters.as_str();
                match (next, list) {
                    (None, None) => break,
                    (None, Some(list)) => return Err(error(list, "has no closing `}`")),
                    (Some('}'), Some(_)) if depth == 0 => break,
                    (Some('}'), _) => depth = depth.saturating_sub(1),
                    (Some('{'), _) => depth += 1,
                    (Some(_), _) => {}
                }
                text.extend(next);
            }
        }
        pieces.push(Piece::Text(text));
        Ok(Self(pieces))
    }

    /// Whether its value is the same for all nodes and all sizes of the cluster.
    pub(crate) fn is_constant(&self) -> bool {
        self.0.iter().all(|piece| matches!(piece, Piece::Text(_) | Piece::Value(Placeholder::Here)))
    }

    /// The text, with the placeholders replaced.
    pub(crate) fn text(&self, scope: Scope<'_>) -> String {
        let mut text = String::new();
        self.expand(scope, &mut |part, _| text += part);
        text
    }

    /// The words of a command line. Quotes and backslashes work as in a shell. The value of a
    /// placeholder is never split.
    ///
    /// # Errors
    /// If the line is empty, has an unclosed quote, or needs a shell.
    pub(crate) fn words(&self, scope: Scope<'_>) -> Result<Vec<String>, String> {
        let mut splitter = Splitter::default();
        self.expand(scope, &mut |part, is_value| match is_value {
            true => splitter.word.get_or_insert_default().push_str(part),
            false => part.chars().for_each(|character| splitter.push(character)),
        });
        splitter.finish()
    }

    /// Passes each part of the text to `output`, with whether it is the value of a placeholder.
    fn expand(&self, scope: Scope<'_>, output: &mut dyn FnMut(&str, bool)) {
        for piece in &self.0 {
            match piece {
                Piece::Text(text) => output(text, false),
                Piece::Value(placeholder) => output(&placeholder.value(scope), true),
                Piece::List { includes_self, item } => {
                    let is_separated = matches!(item.0.last(),
                        Some(Piece::Text(end)) if end.ends_with(char::is_whitespace));
                    let indexes = 0..scope.nodes.len();
                    let indexes = indexes.filter(|index| *includes_self || *index != scope.index);
                    for (position, index) in indexes.enumerate() {
                        if position > 0 && !is_separated {
                            output(",", false);
                        }
                        item.expand(Scope { index, ..scope }, output);
                    }
                }
            }
        }
    }
}

impl Piece {
    /// Consumes the placeholder at the start of `rest`, if there is one. After a dollar sign,
    /// braces belong to a shell's variable.
    fn parse(
        rest: &mut &str,
        is_after_dollar: bool,
        list: Option<&str>,
    ) -> Result<Option<Self>, TemplateError> {
        if is_after_dollar {
            return Ok(None);
        }
        if let Some((word, after)) = enclosed(rest, "{", "}") {
            *rest = after;
            let known = PLACEHOLDERS.iter().find(|(name, _)| *name == word);
            let (_, placeholder) = known.ok_or_else(|| {
                let advice = advice(word, &PLACEHOLDERS.map(|(name, _)| name));
                let problem = format!(
                    "is not a placeholder. {advice} For literal braces, write {{{{{word}}}}}."
                );
                error(&format!("{{{word}}}"), &problem)
            })?;
            return Ok(Some(Self::Value(*placeholder)));
        }
        let Some(start) = ["{each:", "{others:"].into_iter().find(|start| rest.starts_with(start))
        else {
            return Ok(None);
        };
        if let Some(outer) = list {
            return Err(error(outer, "can't contain another list of nodes"));
        }
        *rest = &rest[start.len()..];
        let item = Template::parse_until(rest, Some(start))?;
        Ok(Some(Self::List { includes_self: start == "{each:", item }))
    }
}

impl Placeholder {
    fn value(self, Scope { nodes, index, here }: Scope<'_>) -> String {
        let address = |index| node_address(index).expect("the plan's size was checked").to_string();
        match self {
            Self::Node => nodes[index].to_string(),
            Self::Ip => address(index),
            Self::Number => (index + 1).to_string(),
            Self::Count => nodes.len().to_string(),
            Self::Majority => (nodes.len() / 2 + 1).to_string(),
            Self::FirstNode => nodes[0].to_string(),
            Self::FirstIp => address(0),
            Self::Here => here.display().to_string(),
        }
    }
}

/// The lowercase word between `open` and `close` at the start of `text`, and the text after them.
fn enclosed<'a>(text: &'a str, open: &str, close: &str) -> Option<(&'a str, &'a str)> {
    let text = text.strip_prefix(open)?;
    let is_in_word = |next: char| next.is_ascii_lowercase() || "._-".contains(next);
    let (word, rest) = text.split_at(text.find(|next| !is_in_word(next))?);
    let rest = rest.strip_prefix(close)?;
    word.starts_with(|first: char| first.is_ascii_lowercase()).then_some((word, rest))
}

fn error(found: &str, problem: &str) -> TemplateError {
    TemplateError { found: found.to_owned(), problem: format!("`{found}` {problem}") }
}

/// Splits a command line into words, one character at a time.
#[derive(Debug, Default)]
struct Splitter {
    words: Vec<String>,
    /// The current word, if one has begun. A pair of quotes begins an empty one.
    word: Option<String>,
    /// Whether the current word has quotes or backslashes.
    is_quoted: bool,
    /// The quote that is open.
    quote: Option<char>,
    is_after_backslash: bool,
    /// The first word that is an operator of shells.
    operator: Option<String>,
}

impl Splitter {
    fn push(&mut self, character: char) {
        if std::mem::take(&mut self.is_after_backslash) {
            if character == '\n' {
                return;
            }
            let word = self.word.get_or_insert_default();
            if self.quote.is_some() && !"\"\\$`".contains(character) {
                word.push('\\');
            }
            self.is_quoted = true;
            return word.push(character);
        }
        match (self.quote, character) {
            (None | Some('"'), '\\') => self.is_after_backslash = true,
            (Some(quote), _) if character == quote => self.quote = None,
            (None, '"' | '\'') => {
                (self.quote, self.is_quoted) = (Some(character), true);
                self.word.get_or_insert_default();
            }
            (None, _) if character.is_ascii_whitespace() => self.end_word(),
            _ => self.word.get_or_insert_default().push(character),
        }
    }

    fn end_word(&mut self) {
        let Some(word) = self.word.take() else { return };
        if !std::mem::take(&mut self.is_quoted) && OPERATORS.contains(&word.as_str()) {
            self.operator.get_or_insert_with(|| word.clone());
        }
        self.words.push(word);
    }

    fn finish(mut self) -> Result<Vec<String>, String> {
        self.end_word();
        if let Some(quote) = self.quote {
            Err(format!("the command has an unclosed {quote}"))
        } else if self.is_after_backslash {
            Err("the command ends in a backslash".to_owned())
        } else if let Some(operator) = self.operator {
            Err(format!("`{operator}` needs a shell, but commands run without one. Use sh -c '…'."))
        } else if self.words.is_empty() {
            Err("the command is empty".to_owned())
        } else {
            Ok(self.words)
        }
    }
}
