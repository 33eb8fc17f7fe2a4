//! The recent lines of each server, separated by the prefixes that the launcher gives them.

use std::cell::RefCell;
use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;

use glomers_launcher::Announcement;
use glomers_protocol::NodeId;
use glomers_protocol::text::shorten;
use glomers_text::excerpt;
use glomers_world::World;

/// How many lines of each server are kept. A crash may print the stacks of hundreds of threads.
const MAX_LINES: usize = 2_000;
/// How much of each line is kept, in characters.
const LINE_CHARS: usize = 500;

/// A handle to the logs of all nodes.
#[derive(Debug, Clone, Default)]
pub(super) struct Logs(Rc<RefCell<BTreeMap<NodeId, NodeLog>>>);

/// A node's log since its last start.
#[derive(Debug, Default)]
struct NodeLog {
    servers: BTreeMap<String, ServerLog>,
    /// The server that has ended, according to the launcher.
    ended: Option<String>,
}

#[derive(Debug, Default)]
struct ServerLog {
    lines: VecDeque<String>,
    /// A text that no line has contained yet.
    awaited: Option<String>,
    is_listening: bool,
    /// `None` unless it is a task that has ended.
    has_succeeded: Option<bool>,
}

impl Logs {
    /// Starts to follow the logs of `world`.
    pub(super) fn of(world: &mut World) -> Self {
        let logs = Self::default();
        let handle = logs.clone();
        world.watch_logs(move |line| {
            if let Some(log) = handle.0.borrow_mut().get_mut(line.node) {
                log.observe(line.text);
            }
        });
        logs
    }

    /// Begins a new log for a node. The lines of other hosts, such as clients, are ignored.
    pub(super) fn clear(&self, node: &NodeId) {
        self.0.borrow_mut().insert(node.clone(), NodeLog::default());
    }

    /// Begins a new log for a task.
    pub(super) fn forget(&self, node: &NodeId, task: &str) {
        if let Some(log) = self.0.borrow_mut().get_mut(node) {
            log.servers.remove(task);
        }
    }

    /// Whether the node has been started.
    pub(super) fn has(&self, node: &NodeId) -> bool {
        self.0.borrow().contains_key(node)
    }

    /// Starts to look for `text` in the lines of a server.
    pub(super) fn await_text(&self, node: &NodeId, server: &str, text: String) {
        if let Some(log) = self.0.borrow_mut().get_mut(node) {
            log.server(server).awaited = Some(text);
        }
    }

    /// The text that a server has yet to log.
    pub(super) fn awaited(&self, node: &NodeId, server: &str) -> Option<String> {
        self.0.borrow().get(node)?.servers.get(server)?.awaited.clone()
    }

    /// Whether a server's port has accepted a connection.
    pub(super) fn is_listening(&self, node: &NodeId, server: &str) -> bool {
        let logs = self.0.borrow();
        logs.get(node).and_then(|log| log.servers.get(server)).is_some_and(|log| log.is_listening)
    }

    /// Whether a task has succeeded. `None` until it ends.
    pub(super) fn has_succeeded(&self, node: &NodeId, task: &str) -> Option<bool> {
        self.0.borrow().get(node)?.servers.get(task)?.has_succeeded
    }

    /// The server that has ended on a node.
    pub(super) fn ended(&self, node: &NodeId) -> Option<String> {
        self.0.borrow().get(node)?.ended.clone()
    }

    /// The recent lines of a server, escaped for a terminal.
    pub(super) fn lines(&self, node: &NodeId, server: &str) -> Vec<String> {
        let logs = self.0.borrow();
        let log = logs.get(node).and_then(|log| log.servers.get(server));
        let lines = log.into_iter().flat_map(|log| &log.lines);
        lines.map(|line| excerpt(&line.replace('\t', "    "), 2 * LINE_CHARS)).collect()
    }
}

impl NodeLog {
    fn observe(&mut self, line: &str) {
        let prefixed = line.strip_prefix('[').and_then(|line| line.split_once(']'));
        let prefixed = prefixed.and_then(|(server, text)| Some((server, text.strip_prefix(' ')?)));
        match (Announcement::parse(line), prefixed) {
            (Some(Announcement::Ended(server)), _) => self.ended = Some(server.to_owned()),
            (Some(Announcement::Listening(server)), _) => self.server(server).is_listening = true,
            (Some(Announcement::Succeeded(task)), _) => {
                self.server(task).has_succeeded = Some(true);
            }
            (Some(Announcement::Failed(task)), _) => self.server(task).has_succeeded = Some(false),
            (None, Some((server, text))) => {
                let log = self.server(server);
                log.awaited.take_if(|awaited| text.contains(awaited.as_str()));
                if log.lines.len() == MAX_LINES {
                    log.lines.pop_front();
                }
                log.lines.push_back(shorten(text, LINE_CHARS).into_owned());
            }
            (None, None) => {}
        }
    }

    fn server(&mut self, name: &str) -> &mut ServerLog {
        self.servers.entry(name.to_owned()).or_default()
    }
}

/// The last lines of a log, as the end of a message.
pub(super) fn quote_end(lines: &[String]) -> String {
    const QUOTED_LINES: usize = 5;
    const QUOTED_CHARS: usize = 240;
    if lines.is_empty() {
        return "\nIts log is empty.".to_owned();
    }
    let end = lines[lines.len().saturating_sub(QUOTED_LINES)..].iter();
    let end: String = end.map(|line| format!("\n    {}", shorten(line, QUOTED_CHARS))).collect();
    format!("\nThe end of its log:{end}")
}
