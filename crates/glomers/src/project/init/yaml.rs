//! A YAML file as a tree with lines. Aliases and merge keys are resolved, and scalars stay text.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Read;
use std::path::Path;

use saphyr_parser::{Event, Parser, ScalarStyle, Tag};

use crate::project::paths;

const MAX_FILE_BYTES: usize = 1 << 20;
/// The limit for the tree's size, in which each alias counts as a copy.
const MAX_TREE_BYTES: usize = 16 << 20;
const MAX_DEPTH: usize = 64;

#[derive(Debug, Clone, Default, PartialEq)]
pub(super) struct Node {
    pub(super) line: usize,
    /// A local tag without its `!`, such as Compose's `reset`.
    pub(super) tag: Option<String>,
    pub(super) value: Value,
}

#[derive(Debug, Clone, Default, PartialEq)]
pub(super) enum Value {
    #[default]
    Null,
    Text(String),
    List(Vec<Node>),
    Map(BTreeMap<String, Node>),
}

/// A line, and what is wrong there.
pub(super) type Problem = (usize, String);

impl Node {
    pub(super) fn get(&self, key: &str) -> Option<&Node> {
        let Value::Map(entries) = &self.value else { return None };
        entries.get(key).filter(|node| node.value != Value::Null)
    }

    pub(super) fn text(&self) -> Option<&str> {
        let Value::Text(text) = &self.value else { return None };
        Some(text)
    }

    pub(super) fn text_of(&self, key: &str) -> Option<&str> {
        self.get(key)?.text()
    }

    /// The items of the list at a key. Any other value counts as one item.
    pub(super) fn items(&self, key: &str) -> &[Node] {
        match self.get(key) {
            Some(Node { value: Value::List(items), .. }) => items,
            other => other.map_or(&[], std::slice::from_ref),
        }
    }

    /// The entries of the map at a key.
    pub(super) fn entries(&self, key: &str) -> Result<Vec<(&String, &Node)>, Problem> {
        match self.get(key) {
            None => Ok(Vec::new()),
            Some(Node { value: Value::Map(entries), .. }) => Ok(entries.iter().collect()),
            Some(other) => Err((other.line, format!("`{key}` must be a map"))),
        }
    }

    /// Its size in bytes, and its depth.
    fn extent(&self) -> (usize, usize) {
        let add = |(bytes, depth): (usize, usize), (key, child): (usize, &Node)| {
            let (own_bytes, own_depth) = child.extent();
            (bytes + key + own_bytes, depth.max(own_depth + 1))
        };
        let own = (size_of::<Self>() + self.tag.as_ref().map_or(0, String::len), 0);
        match &self.value {
            Value::Null => own,
            Value::Text(text) => (own.0 + text.len(), 0),
            Value::List(items) => items.iter().map(|item| (0, item)).fold(own, add),
            Value::Map(entries) => entries.iter().map(|(key, it)| (key.len(), it)).fold(own, add),
        }
    }
}

/// The first document of a file in the project `root`.
pub(super) fn read(root: &Path, path: &Path) -> Result<Node, String> {
    let mut bytes = Vec::new();
    File::open(path)
        .and_then(|file| file.take(MAX_FILE_BYTES as u64 + 1).read_to_end(&mut bytes))
        .map_err(|error| format!("can't read {}: {error}", paths::relative(root, path)))?;
    parse(&String::from_utf8_lossy(&bytes)).map_err(|problem| located(root, path, problem))
}

pub(super) fn located(root: &Path, path: &Path, (line, problem): Problem) -> String {
    format!("{}, line {line}: {problem}", paths::relative(root, path))
}

pub(super) fn parse(text: &str) -> Result<Node, Problem> {
    if text.len() > MAX_FILE_BYTES {
        let problem = format!("the file is larger than {} MiB", MAX_FILE_BYTES >> 20);
        return Err((text.lines().count(), problem));
    }

    let mut builder = Builder::default();
    for event in Parser::new_from_str(text.trim_start_matches('\u{feff}')) {
        let (event, span) = event.map_err(|it| (it.marker().line(), it.info().to_owned()))?;
        let line = span.start.line();
        if let Some(document) = builder.read(event, line).map_err(|it| (line, it.to_owned()))? {
            return Ok(document);
        }
    }
    Ok(Node::default())
}

#[derive(Default)]
struct Builder {
    /// The collections that have not ended. A map's children alternate between keys and values.
    open: Vec<Collection>,
    anchors: BTreeMap<usize, Node>,
    copied_bytes: usize,
}

struct Collection {
    line: usize,
    tag: Option<String>,
    anchor: usize,
    children: Vec<Node>,
}

impl Builder {
    /// Returns the document at its last event.
    fn read(&mut self, event: Event<'_>, line: usize) -> Result<Option<Node>, &'static str> {
        let local =
            |tag: Option<&Tag>| tag.filter(|it| it.handle == "!").map(|it| it.suffix.clone());
        let (node, anchor) = match event {
            Event::SequenceStart(anchor, tag) | Event::MappingStart(anchor, tag) => {
                let tag = local(tag.as_deref());
                self.open.push(Collection { line, tag, anchor, children: Vec::new() });
                return self.check_depth(0).map(|()| None);
            }
            Event::SequenceEnd | Event::MappingEnd => {
                let Collection { line, tag, anchor, children } =
                    self.open.pop().expect("the parser pairs its events");
                let is_map = event == Event::MappingEnd;
                let value =
                    if is_map { Value::Map(map_of(children)) } else { Value::List(children) };
                (Node { line, tag, value }, anchor)
            }
            Event::Scalar(text, style, anchor, tag) => {
                let is_null = style == ScalarStyle::Plain
                    && matches!(&*text, "" | "~" | "null" | "Null" | "NULL");
                let value = if is_null { Value::Null } else { Value::Text(text.into_owned()) };
                (Node { line, tag: local(tag.as_deref()), value }, anchor)
            }
            Event::Alias(anchor) => {
                let node =
                    self.anchors.get(&anchor).ok_or("this alias is inside its own anchor")?;
                (self.copy(&node.clone())?, 0)
            }
            _ => return Ok(None),
        };

        if anchor != 0 {
            let copy = self.copy(&node)?;
            self.anchors.insert(anchor, copy);
        }
        let Some(parent) = self.open.last_mut() else { return Ok(Some(node)) };
        parent.children.push(node);
        Ok(None)
    }

    fn copy(&mut self, node: &Node) -> Result<Node, &'static str> {
        let (bytes, depth) = node.extent();
        self.check_depth(depth)?;
        self.copied_bytes += bytes;
        if self.copied_bytes > MAX_TREE_BYTES {
            return Err("the aliases expand to more than 16 MiB");
        }
        Ok(node.clone())
    }

    fn check_depth(&self, further: usize) -> Result<(), &'static str> {
        if self.open.len() + further > MAX_DEPTH {
            return Err("the values are nested more than 64 levels deep");
        }
        Ok(())
    }
}

/// A map's own entries override those of its key `<<`, where earlier maps override later ones.
fn map_of(children: Vec<Node>) -> BTreeMap<String, Node> {
    let mut entries = BTreeMap::new();
    let mut children = children.into_iter();
    while let Some((key, value)) = children.next().zip(children.next()) {
        entries.insert(key.text().unwrap_or_default().to_owned(), value);
    }

    let merged = match entries.remove("<<") {
        Some(Node { value: Value::List(maps), .. }) => maps,
        other => Vec::from_iter(other),
    };
    for Node { value, .. } in merged {
        let Value::Map(inherited) = value else { continue };
        for (key, value) in inherited {
            entries.entry(key).or_insert(value);
        }
    }
    entries
}
