//! Texts with placeholders, such as `--peers {each:{node}={ip}:2380}`.
//!
//! Configuration files have braces of their own, so only a lowercase word in braces is a
//! placeholder.

use std::ops::Range;
use std::path::Path;

use glomers_protocol::NodeId;
use glomers_world::{MachineModel, plain_path};

use super::varied::{Values, VariedSetting};
use super::words::{Split, Splitter};
use crate::document::advice;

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

static DEFAULTS: Values = Values::new();

/// A text with placeholders.
#[derive(Debug, Clone)]
pub struct Template(Vec<Piece>);

#[derive(Debug, Clone)]
enum Piece {
    /// A text, and its byte offset in the template.
    Text(String, usize),
    Value(Placeholder),
    /// The value of a key `vary`.
    Varied {
        name: String,
        default: String,
    },
    /// A text that is repeated for each node, or for each other node.
    List {
        includes_self: bool,
        /// The indices of the nodes, unless they are those of the own role.
        role: Option<Range<usize>>,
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
pub struct Scope<'a> {
    pub nodes: &'a [NodeId],
    /// The node's index in `nodes`.
    pub index: usize,
    /// The indices of the nodes with its role. The range may extend beyond the last node.
    pub role: &'a Range<usize>,
    /// The directory of the cluster file.
    pub here: &'a Path,
    /// It decides the nodes' addresses.
    pub machine: MachineModel,
    pub values: &'a Values,
}

impl Scope<'_> {
    /// The scope of a [constant](Template::is_constant) template.
    pub fn without_nodes(here: &Path) -> Scope<'_> {
        let machine = MachineModel::Private;
        Scope { nodes: &[], index: 0, role: &(0..0), here, machine, values: &DEFAULTS }
    }

    /// The indices of the nodes with its role.
    fn peers(self) -> Range<usize> {
        self.role.start..self.role.end.min(self.nodes.len())
    }
}

/// The name of a role, and the indices of its hosts.
pub(super) type NamedRole = (String, Range<usize>);

/// What a file has declared, and its templates may refer to.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Names<'a> {
    pub(super) roles: &'a [NamedRole],
    pub(super) varied: &'a [VariedSetting],
}

/// A mistake in a template.
#[derive(Debug)]
pub(super) struct TemplateError {
    /// The part of the text that is wrong.
    pub(super) found: String,
    pub(super) problem: String,
}

impl Template {
    pub(super) fn parse(text: &str, names: Names<'_>) -> Result<Self, TemplateError> {
        Self::parse_until(text, &mut &*text, None, names)
    }

    /// Consumes `rest`, the end of `whole`, up to the brace that closes `list` if there is one.
    fn parse_until(
        whole: &str,
        rest: &mut &str,
        list: Option<&str>,
        names: Names<'_>,
    ) -> Result<Self, TemplateError> {
        let (mut pieces, mut text, mut depth) = (Vec::new(), String::new(), 0_usize);
        let mut offset = whole.len() - rest.len();
        loop {
            if let Some((word, after)) = enclosed(rest, "{{", "}}") {
                text += &format!("{{{word}}}");
                *rest = after;
                pieces.push(Piece::Text(std::mem::take(&mut text), offset));
                offset = whole.len() - rest.len();
            } else if let Some(piece) = Piece::parse(whole, rest, text.ends_with('$'), list, names)?
            {
                pieces.extend([Piece::Text(std::mem::take(&mut text), offset), piece]);
                offset = whole.len() - rest.len();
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
        pieces.push(Piece::Text(text, offset));
        Ok(Self(pieces))
    }

    /// Whether its value is the same for all nodes and all sizes of the cluster.
    pub fn is_constant(&self) -> bool {
        self.0
            .iter()
            .all(|piece| matches!(piece, Piece::Text(..) | Piece::Value(Placeholder::Here)))
    }

    /// Whether it has the placeholder of this key `vary`.
    pub(super) fn uses(&self, setting: &str) -> bool {
        self.0.iter().any(|piece| match piece {
            Piece::Varied { name, .. } => name == setting,
            Piece::List { item, .. } => item.uses(setting),
            Piece::Text(..) | Piece::Value(_) => false,
        })
    }

    /// The text, with the placeholders replaced.
    pub fn text(&self, scope: Scope<'_>) -> String {
        let mut text = String::new();
        self.expand(scope, &mut |part, _| text += part);
        text
    }

    /// The words of a command line. Quotes and backslashes work as in a shell. The value of a
    /// placeholder is never split.
    ///
    /// # Errors
    /// If the line is empty, has an unclosed quote, or ends in a backslash.
    pub fn words(&self, scope: Scope<'_>) -> Result<Vec<String>, String> {
        self.split(scope).words
    }

    /// The [words](Self::words), and the shell syntax among them.
    pub(super) fn split(&self, scope: Scope<'_>) -> Split {
        let mut splitter = Splitter::default();
        self.expand(scope, &mut |part, offset| match offset {
            Some(offset) => {
                part.char_indices().for_each(|(index, next)| splitter.push(offset + index, next));
            }
            None => splitter.push_literal(part),
        });
        splitter.finish()
    }

    /// Passes each part of the text to `output`, with its offset if it is from the template itself.
    fn expand(&self, scope: Scope<'_>, output: &mut dyn FnMut(&str, Option<usize>)) {
        for piece in &self.0 {
            match piece {
                Piece::Text(text, offset) => output(text, Some(*offset)),
                Piece::Value(placeholder) => output(&placeholder.value(scope), None),
                Piece::Varied { name, default } => {
                    output(scope.values.get(name).unwrap_or(default), None);
                }
                Piece::List { includes_self, role, item } => {
                    let scope = Scope { role: role.as_ref().unwrap_or(scope.role), ..scope };
                    let is_separated = matches!(item.0.last(),
                        Some(Piece::Text(end, _)) if end.ends_with(char::is_whitespace));
                    let indexes = scope.peers();
                    let indexes = indexes.filter(|index| *includes_self || *index != scope.index);
                    for (position, index) in indexes.enumerate() {
                        if position > 0 && !is_separated {
                            output(",", None);
                        }
                        item.expand(Scope { index, ..scope }, output);
                    }
                }
            }
        }
    }
}

/// The template whose value is this text.
pub fn escape_placeholders(text: &str) -> String {
    let mut escaped = String::new();
    let mut rest = text;
    while let Some(start) = rest.find('{') {
        escaped += &rest[..start];
        match enclosed(&rest[start..], "{", "}") {
            Some((word, after)) => {
                escaped += &format!("{{{{{word}}}}}");
                rest = after;
            }
            None => {
                escaped.push('{');
                rest = &rest[start + 1..];
            }
        }
    }
    escaped + rest
}

impl Piece {
    /// Consumes the placeholder at the start of `rest`, if there is one. After a dollar sign,
    /// braces belong to a shell's variable.
    fn parse(
        whole: &str,
        rest: &mut &str,
        is_after_dollar: bool,
        list: Option<&str>,
        names: Names<'_>,
    ) -> Result<Option<Self>, TemplateError> {
        if is_after_dollar {
            return Ok(None);
        }
        if let Some((word, after)) = enclosed(rest, "{", "}") {
            *rest = after;
            if let Some(setting) = names.varied.iter().find(|setting| setting.name == word) {
                let default = setting.default_value().to_owned();
                return Ok(Some(Self::Varied { name: word.to_owned(), default }));
            }
            let known = PLACEHOLDERS.iter().find(|(name, _)| *name == word);
            let (_, placeholder) = known.ok_or_else(|| {
                let mut known = PLACEHOLDERS.map(|(name, _)| name).to_vec();
                known.extend(names.varied.iter().map(|setting| setting.name.as_str()));
                let advice = advice(word, &known);
                let problem = format!(
                    "is not a placeholder. {advice} For literal braces, write {{{{{word}}}}}."
                );
                error(&format!("{{{word}}}"), &problem)
            })?;
            return Ok(Some(Self::Value(*placeholder)));
        }
        // Without roles, `{each word:` is ordinary text.
        let roles = names.roles;
        let start = list_start(rest).filter(|(_, role)| role.is_none() || !roles.is_empty());
        let Some((start, role)) = start else { return Ok(None) };
        let role = role.map(|name| match find_role(name, roles) {
            Ok(index) => Ok(roles[index].1.clone()),
            Err(problem) => Err(TemplateError { found: start.to_owned(), problem }),
        });
        let role = role.transpose()?;
        if let Some(outer) = list {
            return Err(error(outer, "can't contain another list of nodes"));
        }
        *rest = &rest[start.len()..];
        let item = Template::parse_until(whole, rest, Some(start), names)?;
        Ok(Some(Self::List { includes_self: start.starts_with("{each"), role, item }))
    }
}

impl Placeholder {
    fn value(self, scope: Scope<'_>) -> String {
        let (Scope { nodes, index, here, .. }, peers) = (scope, scope.peers());
        let address =
            |index| scope.machine.address(index).expect("the plan's size was checked").to_string();
        match self {
            Self::Node => nodes[index].to_string(),
            Self::Ip => address(index),
            Self::Number => (index - peers.start + 1).to_string(),
            Self::Count => peers.len().to_string(),
            Self::Majority => (peers.len() / 2 + 1).to_string(),
            Self::FirstNode => nodes[peers.start].to_string(),
            Self::FirstIp => address(peers.start),
            // Any program may split or interpret the text, so no kind of quoting would do.
            Self::Here => plain_path::encode(here),
        }
    }
}

/// Why a key `vary` can't have this name.
pub(super) fn placeholder_name_problem(name: &str) -> Option<String> {
    let is_built_in = PLACEHOLDERS.iter().any(|(known, _)| *known == name);
    if is_built_in || matches!(name, "each" | "others") {
        return Some(format!("{{{name}}} is a built-in placeholder. Choose another name."));
    }
    let is_word = enclosed(&format!("{{{name}}}"), "{", "}").is_some_and(|(word, _)| word == name);
    let problem = "the name becomes a placeholder, so it must begin with a lowercase letter, and \
        may contain only those, `-` and `_`";
    (!is_word).then(|| problem.to_owned())
}

/// The index of the role with this name, or else the problem.
pub(super) fn find_role(name: &str, roles: &[NamedRole]) -> Result<usize, String> {
    let names: Vec<&str> = roles.iter().map(|(name, _)| name.as_str()).collect();
    let index = names.iter().position(|known| *known == name);
    index.ok_or_else(|| format!("there is no role `{name}`. {}", advice(name, &names)))
}

/// The opening of a list at the start of `text`, such as `{each:` or `{each api:`, and its role.
fn list_start(text: &str) -> Option<(&str, Option<&str>)> {
    let rest = text.strip_prefix("{each").or_else(|| text.strip_prefix("{others"))?;
    let (role, item) = rest.split_once(':')?;
    let role = if role.is_empty() { None } else { Some(role.strip_prefix(' ')?.trim()) };
    Some((&text[..text.len() - item.len()], role))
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
