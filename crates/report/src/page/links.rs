//! Sentences whose operations, times and nodes link into the drawing of the run.

use glomers_check::{Piece, Text};

use super::address::encoded;

/// A piece of a sentence as the page shows it.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Span {
    pub(super) text: String,
    /// The URL fragment of what it refers to: `#op9`.
    pub(super) link: Option<String>,
    /// Whether it is a value, a message, or was between backticks.
    pub(super) is_code: bool,
}

/// Splits a sentence into pieces with links. `nodes` are the run's nodes, or `None` if there is no
/// journal and so no drawing to link to.
pub(super) fn linked(text: &Text, nodes: Option<&[String]>) -> Vec<Span> {
    let link = |piece: &Piece| match piece {
        Piece::Operation { operation, .. } => Some(format!("#op{operation}")),
        Piece::At { time_ns, .. } => Some(format!("#t{time_ns}")),
        Piece::Node { node, .. } if nodes?.contains(node) => {
            Some(format!("#host-{}", encoded(node)))
        }
        _ => None,
    };
    let mut spans = Vec::new();
    for piece in text.pieces() {
        match piece {
            // Multi-line text quotes a program's output, whose backticks are not markup.
            Piece::Text(words) if !words.contains('\n') => add_words(words, &mut spans),
            _ => spans.push(Span {
                text: piece.as_str().to_owned(),
                link: nodes.and_then(|_| link(piece)),
                is_code: matches!(piece, Piece::Value { .. }),
            }),
        }
    }
    spans
}

/// Adds plain words. Text between two backticks is code.
fn add_words(mut words: &str, spans: &mut Vec<Span>) {
    let mut add = |text: &str, is_code| {
        if !text.is_empty() {
            spans.push(Span { text: text.to_owned(), link: None, is_code });
        }
    };
    while let Some((before, (code, after))) =
        words.split_once('`').and_then(|(before, rest)| Some((before, rest.split_once('`')?)))
    {
        add(before, false);
        add(code, true);
        words = after;
    }
    add(words, false);
}

#[cfg(test)]
mod tests {
    use glomers_check::text;

    use super::*;

    fn node(node: &str) -> Piece {
        Piece::Node { node: node.to_owned(), text: node.to_owned() }
    }

    #[test]
    fn only_references_become_links() {
        let time = Piece::At { time_ns: 322_000_000, text: "0.322 s".to_owned() };
        let text = text!(
            "In {} a fault cut {} off from {} at {}.",
            Piece::operation(9),
            node("a"),
            node("c7"),
            time
        );
        let links = |nodes: Option<&[String]>| -> Vec<(String, String)> {
            let pieces = linked(&text, nodes).into_iter();
            pieces.filter_map(|piece| Some((piece.text, piece.link?))).collect()
        };
        let expected = [("operation 9", "#op9"), ("a", "#host-a"), ("0.322 s", "#t322000000")];
        assert_eq!(
            links(Some(&["a".to_owned()])),
            expected.map(|(text, link)| (text.into(), link.into()))
        );
        assert_eq!(links(None), []);
    }

    #[test]
    fn text_between_backticks_is_code_unless_a_program_wrote_it() {
        let pieces = |sentence: &str| -> Vec<(String, bool)> {
            linked(&Text::from(sentence), None)
                .into_iter()
                .map(|piece| (piece.text, piece.is_code))
                .collect()
        };
        let expected = [("No ", false), ("read", true), (" succeeded: `", false)];
        assert_eq!(
            pieces("No `read` succeeded: `"),
            expected.map(|(text, is_code)| (text.to_owned(), is_code))
        );
        let log = "The end of its stderr:\n    `x` is `not` defined";
        assert_eq!(pieces(log), [(log.to_owned(), false)]);
    }
}
