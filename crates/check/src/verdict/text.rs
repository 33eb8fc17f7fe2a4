//! Sentences in pieces: a terminal joins the pieces, and a web page turns references into links.

use std::cell::RefCell;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::Value;
use crate::wording::Json;

/// A piece of a [`Text`]: plain words, or a reference to something in the history with its label.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged, rename_all_fields = "kebab-case")]
pub enum Piece {
    /// Plain words.
    Text(String),
    /// An operation.
    Operation {
        /// The index of its invocation or its completion.
        operation: u64,
        /// `operation 5`.
        text: String,
    },
    /// A moment of the run.
    At {
        /// Nanoseconds, as the history counts them.
        time_ns: u64,
        /// `0.322 s`.
        text: String,
    },
    /// A node.
    Node {
        /// Its id.
        node: String,
        /// The id as displayed.
        text: String,
    },
    /// A client whose node is not known. [`Verdict::name_nodes`](crate::Verdict::name_nodes)
    /// replaces it with the node.
    Client {
        /// The client's process number.
        client: u64,
        /// `client 4`.
        text: String,
    },
    /// A value or a message, as JSON.
    Value {
        /// The value.
        value: String,
    },
}

impl Piece {
    /// `operation 5`.
    pub fn operation(index: u64) -> Self {
        Self::Operation { operation: index, text: format!("operation {index}") }
    }

    /// `5`, where several operations are listed.
    pub fn index(index: u64) -> Self {
        Self::Operation { operation: index, text: index.to_string() }
    }

    /// The words.
    pub fn as_str(&self) -> &str {
        match self {
            Self::Text(text)
            | Self::Operation { text, .. }
            | Self::At { text, .. }
            | Self::Node { text, .. }
            | Self::Client { text, .. }
            | Self::Value { value: text } => text,
        }
    }
}

/// Human-readable text that keeps its references to operations, moments, nodes and values. Build
/// one with [`text!`](crate::text!).
///
/// It may quote what a node sent: escape it before it reaches a terminal or a page.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Text(Vec<Piece>);

impl Text {
    /// The pieces in order. Plain pieces are never adjacent.
    pub fn pieces(&self) -> &[Piece] {
        &self.0
    }

    /// Whether the text has no references.
    pub fn is_plain(&self) -> bool {
        self.0.iter().all(|piece| matches!(piece, Piece::Text(_)))
    }

    /// Returns `self` if its pieces spell `sentence`, and otherwise `sentence` as one piece. The
    /// sentence is stored separately and may have been changed.
    #[must_use]
    pub fn or_plain(self, sentence: &str) -> Self {
        if self.to_string() == sentence { self } else { sentence.into() }
    }

    /// The form stored in results: a list of strings, with a map for each reference.
    pub fn to_value(&self) -> Value {
        let text = |text: &String| ("text", Value::from(text.as_str()));
        let piece = |piece: &Piece| match piece {
            Piece::Text(words) => words.as_str().into(),
            Piece::Operation { operation, text: words } => {
                Value::record([("operation", Value::from(*operation)), text(words)])
            }
            Piece::At { time_ns, text: words } => {
                Value::record([("time-ns", Value::from(*time_ns)), text(words)])
            }
            Piece::Node { node, text: words } => {
                Value::record([("node", Value::from(node.as_str())), text(words)])
            }
            Piece::Client { client, text: words } => {
                Value::record([("client", Value::from(*client)), text(words)])
            }
            Piece::Value { value } => Value::record([("value", Value::from(value.as_str()))]),
        };
        Value::Vector(self.0.iter().map(piece).collect())
    }

    /// Whether it names this operation.
    pub fn names_operation(&self, index: u64) -> bool {
        self.0
            .iter()
            .any(|piece| matches!(piece, Piece::Operation { operation, .. } if *operation == index))
    }

    /// Replaces each piece for which `replacement` returns another.
    pub(crate) fn replacing(mut self, replacement: &dyn Fn(&Piece) -> Option<Piece>) -> Self {
        for piece in &mut self.0 {
            if let Some(other) = replacement(piece) {
                *piece = other;
            }
        }
        self
    }

    /// Adds a piece at the end.
    pub fn push(&mut self, piece: Piece) {
        match piece {
            Piece::Text(words) => self.push_str(&words),
            named => self.0.push(named),
        }
    }

    /// Adds plain words at the end.
    pub fn push_str(&mut self, words: &str) {
        match self.0.last_mut() {
            Some(Piece::Text(before)) => before.push_str(words),
            _ if words.is_empty() => {}
            _ => self.0.push(Piece::Text(words.to_owned())),
        }
    }

    /// Joins texts with a separator.
    pub fn join(texts: impl IntoIterator<Item = Self>, separator: &str) -> Self {
        let mut joined = Self::default();
        for (index, text) in texts.into_iter().enumerate() {
            if index > 0 {
                joined.push_str(separator);
            }
            joined.extend(text.0);
        }
        joined
    }

    /// Capitalizes the first letter.
    #[must_use]
    pub fn capitalized(mut self) -> Self {
        // A node's name or a value stays as it is.
        if let Some(
            Piece::Text(words)
            | Piece::Operation { text: words, .. }
            | Piece::Client { text: words, .. },
        ) = self.0.first_mut()
            && let Some(first) = words.get_mut(..1)
        {
            first.make_ascii_uppercase();
        }
        self
    }

    /// `3, 5, 8`: operations by their indices.
    pub fn indices(operations: &[u64]) -> Self {
        Self::join(operations.iter().map(|index| Piece::index(*index).into()), ", ")
    }

    /// Splits the text into its first line and the rest, if any.
    pub fn split_line(mut self) -> (Self, Option<Self>) {
        let end = self
            .0
            .iter()
            .position(|piece| matches!(piece, Piece::Text(words) if words.contains('\n')));
        let Some(end) = end else { return (self, None) };
        let mut rest = Self(self.0.split_off(end));
        if let Some(Piece::Text(words)) = rest.0.first_mut()
            && let Some((first, others)) = words.split_once('\n')
        {
            self.push_str(first);
            *words = others.to_owned();
        }
        (self, Some(rest))
    }
}

impl Extend<Piece> for Text {
    fn extend<I: IntoIterator<Item = Piece>>(&mut self, pieces: I) {
        pieces.into_iter().for_each(|piece| self.push(piece));
    }
}

impl fmt::Display for Text {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|piece| formatter.write_str(piece.as_str()))
    }
}

impl From<String> for Text {
    fn from(words: String) -> Self {
        Self(if words.is_empty() { Vec::new() } else { vec![Piece::Text(words)] })
    }
}

impl From<&str> for Text {
    fn from(words: &str) -> Self {
        words.to_owned().into()
    }
}

impl From<Piece> for Text {
    fn from(piece: Piece) -> Self {
        Self(vec![piece])
    }
}

impl From<&Value> for Text {
    fn from(value: &Value) -> Self {
        Piece::Value { value: Json(value).to_string() }.into()
    }
}

impl From<&Text> for Text {
    fn from(text: &Text) -> Self {
        text.clone()
    }
}

/// Builds a [`Text`] as [`format!`] builds a string. A positional argument may be another text, a
/// [`Piece`] or a [`Value`], and is kept as a reference. A variable named inside the braces becomes
/// plain words.
///
/// ```
/// use glomers_check::{Piece, Value, text};
/// let (value, count) = (Value::from(7), 2);
/// let sentence = text!("{} appears {count} times in {}.", &value, Piece::operation(5));
/// assert_eq!(sentence.to_string(), "7 appears 2 times in operation 5.");
/// assert!(sentence.names_operation(5));
/// ```
#[macro_export]
macro_rules! text {
    ($format:literal $(, $part:expr)* $(,)?) => {{
        let pen = $crate::Pen::default();
        pen.write(::std::format_args!($format $(, pen.part($part))*))
    }};
}

/// The writer behind [`text!`](crate::text!). Each part appends its pieces when it is formatted.
#[derive(Debug, Default)]
pub struct Pen(RefCell<Text>);

impl Pen {
    /// Wraps a positional argument.
    pub fn part(&self, text: impl Into<Text>) -> Part<'_> {
        Part { pen: self, text: text.into() }
    }

    /// Formats the words and the parts, and returns the text.
    pub fn write(&self, words: fmt::Arguments<'_>) -> Text {
        let mut pen = self;
        // Only a part whose `Display` fails can make this fail, and then the text ends there.
        let _ = fmt::write(&mut pen, words);
        self.0.take()
    }
}

impl fmt::Write for &Pen {
    fn write_str(&mut self, words: &str) -> fmt::Result {
        self.0.borrow_mut().push_str(words);
        Ok(())
    }
}

/// An argument of [`text!`](crate::text!).
#[derive(Debug)]
pub struct Part<'a> {
    pen: &'a Pen,
    text: Text,
}

impl fmt::Display for Part<'_> {
    fn fmt(&self, _: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.pen.0.borrow_mut().extend(self.text.0.iter().cloned());
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_keeps_its_references_and_displays_as_a_string() {
        let inner = text!("{} and {}", Piece::operation(3), &Value::from("a"));
        let text = text!("First {inner}, then {}: {}.", inner.clone(), "done");
        assert_eq!(
            text.to_string(),
            "First operation 3 and \"a\", then operation 3 and \"a\": done."
        );
        let named = text.pieces().iter().filter(|piece| !matches!(piece, Piece::Text(_))).count();
        assert_eq!((named, text.pieces().len()), (2, 5), "a variable in braces is plain text");
        assert_eq!(text!(""), Text::default());
    }

    #[test]
    fn the_first_line_is_split_off_with_its_pieces() {
        let text = text!("{} died.\nIt said:\n{}", Piece::operation(3), Piece::operation(4));
        let (first, rest) = text.split_line();
        let rest = rest.expect("there are more lines");
        assert_eq!(
            (first.to_string(), rest.to_string()),
            ("operation 3 died.".into(), "It said:\noperation 4".into())
        );
        assert!(first.names_operation(3) && rest.names_operation(4));
        assert_eq!(Text::from("one").split_line(), ("one".into(), None));
    }

    #[test]
    fn pieces_survive_a_json_round_trip() {
        let text = text!(
            "a {} {} {} {}",
            Piece::operation(3),
            Piece::At { time_ns: 5, text: "0.0 s".into() },
            Piece::Node { node: "n1".into(), text: "n1".into() },
            &Value::from(7)
        );
        let json = serde_json::to_string(&text).expect("JSON");
        let expected = r#"["a ",{"operation":3,"text":"operation 3"}," ",{"time-ns":5,"text":"0.0 s"}," ",{"node":"n1","text":"n1"}," ",{"value":"7"}]"#;
        assert_eq!(json, expected);
        assert_eq!(serde_json::from_str::<Text>(&json).expect("a text"), text);
    }
}
