//! The parser for fault scripts.

use std::time::Duration;

use glomers_protocol::NodeId;
use glomers_text::span::Span;
use glomers_world::stalls::{Point, Site};
use glomers_world::{MessageEnd, Side, services};

use super::context::{Context, known_nodes};
use super::fault::{ConnectionFault, DiskFault, Fault, NthMessage};
use super::links::BadLinks;
use super::statement::{Selector, Start, Statement, Trigger, TriggerEvent};
use super::words::{Word, sentences};
use crate::cluster_file::varied::Assignment;
use crate::document::Mistake;
use crate::{OperatorCommand, name_problem};

const FAULTS: &str = "cut, lose, slow, delay, hold, duplicate, reorder, kill, pause, skew, stall, \
    fail, reset, deploy, run, `NODE joins`, `NODE leaves` or heal";

pub(super) fn statements(text: &str, mut context: Context) -> Result<Vec<Statement>, Mistake> {
    let mut statements = Vec::new();
    let sentences = sentences(text);
    let joining = joining(&sentences);
    for (line, words) in &sentences {
        let mut reader = Reader {
            words,
            next: 0,
            nodes: &context.nodes,
            joining: &joining,
            drivers: &context.drivers,
            commands: context.commands.as_deref(),
        };
        let statement = reader.statement()?;
        context.advance(&statement, *line).map_err(|problem| words[0].error(problem))?;
        statements.push(statement);
    }
    Ok(statements)
}

/// The nodes that join in any of these statements.
fn joining(sentences: &[(usize, Vec<Word<'_>>)]) -> Vec<NodeId> {
    let pairs = sentences.iter().flat_map(|(_, words)| words.windows(2));
    pairs.filter(|pair| pair[1].text == "joins").map(|pair| NodeId::from(pair[0].text)).collect()
}

/// Reads one statement, with the parts of its [`Context`].
struct Reader<'a> {
    words: &'a [Word<'a>],
    next: usize,
    nodes: &'a [NodeId],
    /// Nodes that the statement may name although they join later in the script.
    joining: &'a [NodeId],
    drivers: &'a [NodeId],
    commands: Option<&'a [OperatorCommand]>,
}

impl<'a> Reader<'a> {
    fn statement(&mut self) -> Result<Statement, Mistake> {
        let word = self.take();
        let start = match word.text {
            "at" => {
                self.joining = &[];
                Start::At(self.duration()?)
            }
            // A `when` statement may fire after statements that follow it in the text.
            "when" => {
                let trigger = self.trigger()?;
                let after = if self.accept("after") { self.duration()? } else { Duration::ZERO };
                Start::When { trigger, after }
            }
            _ => return Err(word.expected("`at TIME` or `when NODE sends TYPE`")),
        };
        self.accept(",");
        let after_start = self.peek();
        let lasts = if self.accept("for") { Some(self.duration()?) } else { None };
        self.accept(",");
        let fault = self.fault()?;
        let has_connection = matches!(&start, Start::When { trigger, .. }
            if matches!(trigger.event, TriggerEvent::Request { .. }));
        if !has_connection && matches!(fault, Some(Fault::Connection(it)) if it.number.is_none()) {
            return Err(word.error("`this connection` needs `requests` or `answers` as its start"));
        }
        let is_lasting = fault.as_ref().is_some_and(Fault::has_duration);
        if !is_lasting && lasts.is_some() {
            let what = match fault {
                None => "`heal` does",
                Some(Fault::Reset { .. } | Fault::Connection(_)) => "`reset` does",
                Some(Fault::Run { .. }) => "`run` does",
                Some(_) => "joining and leaving do",
            };
            return Err(after_start.error(format!("{what} not have a duration: remove `for`")));
        }
        match self.peek() {
            Word { text: "", .. } => Ok(Statement { start, lasts, fault }),
            more => Err(more.expected("the end of the statement (a new line or `;`)")),
        }
    }

    fn trigger(&mut self) -> Result<Trigger, Mistake> {
        let node = self.node()?;
        let verb = self.take();
        let event = match verb.text {
            "sends" => TriggerEvent::Message(MessageEnd::Sent, self.message_type()?),
            "receives" => TriggerEvent::Message(MessageEnd::Delivered, self.message_type()?),
            "logs" => TriggerEvent::Log(self.quoted()?),
            "syncs" => TriggerEvent::Sync,
            "requests" | "answers" => {
                let by = if self.accept("point") { Selector::Point } else { Selector::FirstWords };
                let selector = by(self.quoted()?);
                self.expect("from")?;
                TriggerEvent::Request {
                    is_reply: verb.text == "answers",
                    selector,
                    peer: self.node()?,
                }
            }
            _ => {
                return Err(
                    verb.expected("`sends`, `receives`, `requests`, `answers`, `logs` or `syncs`")
                );
            }
        };
        let mut count = 1;
        if let Ok(number) = self.peek().text.parse::<u64>() {
            let word = self.take();
            if number == 0 {
                return Err(word.expected("a number above 0"));
            }
            count = number;
            let times = self.take();
            if !matches!(times.text, "times" | "time") {
                return Err(times.expected("`times`"));
            }
        }
        self.accept(",");
        Ok(Trigger { node, event, count, with_retries: self.retries(verb)? })
    }

    /// Whether `with retries` follows a trigger with this verb.
    fn retries(&mut self, verb: Word<'a>) -> Result<bool, Mistake> {
        if !self.keyword("with") {
            return Ok(false);
        }
        self.expect("retries")?;
        self.accept(",");
        match verb.text {
            "requests" => Ok(true),
            _ => Err(verb.error("`with retries` needs `requests` as its start")),
        }
    }

    fn message_type(&mut self) -> Result<String, Mistake> {
        match self.take() {
            word @ Word { text: "" | ",", .. } => {
                Err(word.expected("the type of a message, such as append_entries"))
            }
            word => Ok(word.text.to_owned()),
        }
    }

    /// `"became leader"`. A line of a log has no line break, and the text is shown in terminals.
    fn quoted(&mut self) -> Result<String, Mistake> {
        let word = self.take();
        let text = serde_json::from_str::<String>(word.text).ok();
        text.filter(|text| !text.is_empty() && !text.contains(char::is_control))
            .ok_or_else(|| word.expected("printable text in double quotes"))
    }

    fn fault(&mut self) -> Result<Option<Fault>, Mistake> {
        let word = self.take();
        if !matches!(word.text, "cut" | "lose" | "slow" | "delay" | "hold" | "reset") {
            self.drivers = &[];
        }
        Ok(Some(match word.text {
            "cut" => Fault::Cut(self.links()?),
            "lose" if self.accept("message") => {
                Fault::OneMessage { message: self.nth_message()?, delay: None }
            }
            "delay" if self.keyword("message") => {
                let message = self.nth_message()?;
                self.expect("by")?;
                Fault::OneMessage { message, delay: Some(self.duration()?) }
            }
            "lose" => {
                let probability = self.probability()?;
                if self.accept("on") {
                    Fault::Flaky { links: self.links()?, probability }
                } else {
                    Fault::Lose { probability }
                }
            }
            "slow" => {
                let nodes = self.some_nodes()?;
                self.expect("by")?;
                Fault::Slow { nodes, delay: self.duration()? }
            }
            "delay" => {
                let links = self.links()?;
                self.expect("by")?;
                Fault::Delay { links, delay: self.duration()? }
            }
            "hold" if self.keyword("replies") => self.connection(Some(Side::Acceptor))?,
            "hold" if self.keyword("requests") => self.connection(Some(Side::Initiator))?,
            "hold" => Fault::Hold { links: self.links()?, is_once: self.accept("once") },
            "duplicate" => {
                let probability = self.probability()?;
                self.expect("within")?;
                Fault::Duplicate { probability, lag: self.duration()? }
            }
            "reorder" => {
                let probability = self.probability()?;
                self.expect("within")?;
                Fault::Reorder { probability, delay: self.duration()? }
            }
            "kill" => Fault::Kill(self.some_nodes()?),
            "pause" => Fault::Pause(self.some_nodes()?),
            "heal" => return Ok(None),
            _ if self.accept("joins") => Fault::Join(self.new_node(word)?),
            _ if self.peek().text == "leaves" => {
                self.next -= 1;
                let node = self.node()?;
                self.next += 1;
                Fault::Leave(node)
            }
            "skew" => {
                let nodes = self.some_nodes()?;
                self.expect("by")?;
                Fault::Skew { nodes, offset_ns: self.offset_ns()? }
            }
            "stall" if self.words.get(self.next + 1).is_some_and(|it| it.text == "at") => {
                Fault::Stall { node: self.node()?, site: self.site()? }
            }
            "stall" if self.peek().text != "syncs" => {
                return Err(self.peek().expected("`syncs on NODE` or `NODE at CALL`"));
            }
            "fail" if self.accept("write") => {
                let fault = DiskFault::Write(self.ordinal()?);
                self.expect("on")?;
                Fault::Disk(fault, self.some_nodes()?)
            }
            "fail" if self.accept("change") => {
                self.expect("on")?;
                Fault::Disk(DiskFault::Change, self.some_nodes()?)
            }
            "stall" | "fail" => {
                self.expect("syncs")?;
                self.expect("on")?;
                let fault =
                    if word.text == "stall" { DiskFault::Stall } else { DiskFault::Failure };
                Fault::Disk(fault, self.some_nodes()?)
            }
            "deploy" => Fault::Deploy(self.some_nodes()?, self.change()?),
            "reset" if self.is_keyword("this") || self.is_keyword("connection") => {
                self.connection(None)?
            }
            "reset" => {
                let nodes = self.some_nodes()?;
                let peers = self.accept("from").then(|| self.peers(&nodes)).transpose()?;
                Fault::Reset { nodes, peers }
            }
            "run" => self.command()?,
            _ => return Err(word.expected(FAULTS)),
        }))
    }

    /// `this connection` or `connection 7`, after `on` if it is held.
    fn connection(&mut self, held: Option<Side>) -> Result<Fault, Mistake> {
        held.map(|_| self.expect("on")).transpose()?;
        let is_triggered = self.accept("this");
        self.expect("connection")?;
        let word = (!is_triggered).then(|| self.take());
        let number = word.map(|it| it.text.parse().map_err(|_| it.expected("a number")));
        Ok(Fault::Connection(ConnectionFault { held, number: number.transpose()? }))
    }

    /// `with program=v2`, if that follows.
    fn change(&mut self) -> Result<Option<Assignment>, Mistake> {
        if !self.accept("with") {
            return Ok(None);
        }
        let word = self.take();
        let (name, value) = word.text.split_once('=').ok_or_else(|| word.expected("NAME=VALUE"))?;
        Ok(Some(Assignment { name: name.to_owned(), value: value.to_owned() }))
    }

    /// `compact on db-1`.
    fn command(&mut self) -> Result<Fault, Mistake> {
        let name = self.take();
        if matches!(name.text, "" | ",") {
            return Err(name.expected("the name of an operator command"));
        }
        self.expect("on")?;
        let (command, node) = (name.text.to_owned(), self.node()?);
        let Some(commands) = self.commands else { return Ok(Fault::Run { command, node }) };
        let known = commands.iter().filter(|it| it.hosts.contains(&node));
        let known: Vec<&str> = known.map(|it| it.name.as_str()).collect();
        if known.contains(&name.text) {
            return Ok(Fault::Run { command, node });
        }
        Err(match known[..] {
            [] => name.error(format!("{node} has no key `operator.NAME` in a cluster file")),
            _ => name.expected(&format!("an operator command of {node} ({})", known.join(", "))),
        })
    }

    /// `n1 from n2, n3`, or `n1 to n2 and n2, n3 to n1`.
    fn links(&mut self) -> Result<BadLinks, Mistake> {
        let mut links = BadLinks::default();
        if self.accept("nobody") {
            return Ok(links);
        }
        loop {
            let sources = self.some_nodes()?;
            let word = self.take();
            let is_symmetric = match word.text {
                "from" => true,
                "to" => false,
                _ => return Err(word.expected("`from` (both directions) or `to` (one direction)")),
            };
            let dests = self.peers(&sources)?;
            links.add_all(&sources, &dests);
            if is_symmetric {
                links.add_all(&dests, &sources);
            }
            if !self.accept("and") {
                return Ok(links);
            }
        }
    }

    /// `n1, n2`, `all`, or the keyword for an empty list.
    fn some_nodes(&mut self) -> Result<Vec<NodeId>, Mistake> {
        if self.accept("all") {
            return Ok(self.nodes.to_vec());
        }
        if self.accept("nobody") {
            return Ok(Vec::new());
        }
        let mut nodes = vec![self.node()?];
        while self.accept(",") {
            let node = self.node()?;
            if !nodes.contains(&node) {
                nodes.push(node);
            }
        }
        Ok(nodes)
    }

    /// Some nodes, or `others`: all but `nodes`.
    fn peers(&mut self, nodes: &[NodeId]) -> Result<Vec<NodeId>, Mistake> {
        if !self.accept("others") {
            return self.some_nodes();
        }
        Ok(self.nodes.iter().filter(|node| !nodes.contains(node)).cloned().collect())
    }

    /// `2 from n1 to n2`.
    fn nth_message(&mut self) -> Result<NthMessage, Mistake> {
        let position = self.ordinal()?;
        self.expect("from")?;
        let src = self.node_or_service()?;
        self.expect("to")?;
        Ok(NthMessage { src, dest: self.node_or_service()?, position })
    }

    fn node_or_service(&mut self) -> Result<NodeId, Mistake> {
        let is_service = services::find(self.peek().text).is_some();
        if is_service { Ok(self.take().text.into()) } else { self.node() }
    }

    /// `at write(state) hit 2`, or `at 0x4a3f:9f3a01c2 worker store 1`.
    fn site(&mut self) -> Result<Site, Mistake> {
        self.expect("at")?;
        let word = self.take();
        let point: Point = word.text.parse().map_err(|()| {
            word.expected("a call such as write(FILE) or rename(), or a recorded instruction")
        })?;
        let is_of_worker = self.accept("worker");
        let hit = if self.accept("hit") { self.ordinal()? } else { 1 };
        let has_stores = !matches!(point, Point::Call(_)) && self.accept("store");
        let stores = if has_stores { self.ordinal()? } else { 0 };
        Ok(Site { point, hit, stores, is_of_worker })
    }

    fn ordinal<T: TryFrom<u64>>(&mut self) -> Result<T, Mistake> {
        let word = self.take();
        let number = word.text.parse::<u64>().ok().filter(|number| *number > 0);
        number.and_then(|it| it.try_into().ok()).ok_or_else(|| word.expected("a number above 0"))
    }

    /// Whether this word follows, and no node has it as its name.
    fn is_keyword(&self, word: &str) -> bool {
        self.peek().text == word
            && self.nodes.iter().chain(self.joining).all(|node| node.as_str() != word)
    }

    fn keyword(&mut self, word: &str) -> bool {
        self.is_keyword(word) && self.accept(word)
    }

    fn node(&mut self) -> Result<NodeId, Mistake> {
        let word = self.take();
        let mut known = self.nodes.iter().chain(self.joining).chain(self.drivers);
        let node = known.find(|node| node.as_str() == word.text);
        node.cloned().ok_or_else(|| word.expected(&known_nodes(self.nodes)))
    }

    /// The name of a joining node, which must be new.
    fn new_node(&self, word: Word<'a>) -> Result<NodeId, Mistake> {
        let node = NodeId::from(word.text);
        if self.nodes.contains(&node) {
            return Err(word.error(format!(
                "{node} was in this cluster before; a joining node needs a new name"
            )));
        }
        match name_problem(&node) {
            Some(problem) => Err(word.error(format!("the node name {:?} {problem}", word.text))),
            None => Ok(node),
        }
    }

    /// `2s`, `200ms`, `1.5 min`.
    fn duration(&mut self) -> Result<Duration, Mistake> {
        self.duration_after("")
    }

    /// `+2s`, `2s` or `-200ms`.
    fn offset_ns(&mut self) -> Result<i64, Mistake> {
        let (prefix, sign) = if self.peek().text.starts_with('-') { ("-", -1) } else { ("", 1) };
        // A duration is at most a day.
        Ok(sign * self.duration_after(prefix)?.as_nanos() as i64)
    }

    /// A duration whose first word starts with `prefix`.
    fn duration_after(&mut self, prefix: &str) -> Result<Duration, Mistake> {
        let word = self.take();
        let unit = if word.text.ends_with(char::is_numeric) { self.take().text } else { "" };
        match format!("{}{unit}", &word.text[prefix.len()..]).parse() {
            Ok(Span(duration)) => Ok(duration),
            Err(expected) => Err(word.expected(expected)),
        }
    }

    /// `20%` or `0.2`.
    fn probability(&mut self) -> Result<f64, Mistake> {
        let word = self.take();
        let number = match word.text.strip_suffix('%') {
            Some(percent) => percent.parse::<f64>().map(|percent| percent / 100.0),
            None => word.text.parse::<f64>(),
        };
        match number {
            Ok(number) if (0.0..=1.0).contains(&number) => Ok(number),
            _ => Err(word.expected("a probability such as 20% or 0.2")),
        }
    }

    fn expect(&mut self, text: &str) -> Result<(), Mistake> {
        let word = self.take();
        if word.text == text { Ok(()) } else { Err(word.expected(&format!("`{text}`"))) }
    }

    fn accept(&mut self, text: &str) -> bool {
        let is_next = self.peek().text == text;
        self.next += usize::from(is_next);
        is_next
    }

    fn peek(&self) -> Word<'a> {
        self.words[self.next.min(self.words.len() - 1)]
    }

    fn take(&mut self) -> Word<'a> {
        let word = self.peek();
        self.next += 1;
        word
    }
}
