//! Whether two runs of one plan were the same, and if not, where they first differ.

use std::collections::BTreeSet;
use std::path::Path;
use std::{fmt, io};

use glomers_node::Time;
use glomers_protocol::text::{escape, excerpt};
use glomers_store::run_directory::journal::{self, Damage, Journal};
use glomers_trace::{Event, EventKind, HostEvent, Reader};
use glomers_world::journal::Record;
use glomers_world::{ConnectionEvent, DatagramEvent, ModelLimit};

/// How much of a message is shown, in characters.
const BODY_CHARS: usize = 200;

/// The first event at which two runs differ.
#[derive(Debug)]
pub(crate) struct Difference {
    /// The event's number in both journals.
    pub(crate) sequence: u64,
    /// The event in each run. `None` if that run had ended.
    pub(crate) events: [Option<String>; 2],
    /// The node that caused the event, if any.
    pub(crate) node: Option<String>,
    /// The limits of virtual time that can explain it, as sentences.
    causes: Vec<String>,
}

impl Difference {
    /// Lists those of the runs' limits as causes that can affect repeatability, each only once.
    pub(crate) fn caused_by<'a>(self, limits: impl Iterator<Item = &'a ModelLimit>) -> Self {
        let mut seen = BTreeSet::new();
        let limits = limits.filter(|limit| limit.deviation.affects_repeatability());
        let limits = limits.filter(|limit| seen.insert(&limit.description));
        Self { causes: limits.map(ToString::to_string).collect(), ..self }
    }
}

/// A damaged journal ends before the other one. That is an error, not a difference.
fn unless_damaged<T>(result: T, damage: [Option<Damage>; 2]) -> io::Result<T> {
    match damage.into_iter().flatten().next() {
        Some(damage) => Err(io::Error::new(io::ErrorKind::InvalidData, damage)),
        None => Ok(result),
    }
}

/// Compares the journals in two run directories. `None` if they are equal.
pub(crate) fn first_difference(one: &Path, other: &Path) -> io::Result<Option<Difference>> {
    first_difference_except(one, other, &mut |_, _| false)
}

/// Like [`first_difference`], but skips simultaneous events whose texts are alike.
pub(crate) fn first_difference_except(
    one: &Path,
    other: &Path,
    are_alike: &mut dyn FnMut(&str, &str) -> bool,
) -> io::Result<Option<Difference>> {
    let is_skipped = |left: &Record, right: &Record| {
        let texts = text_of(left).zip(text_of(right));
        left.time == right.time && texts.is_some_and(|(left, right)| are_alike(&left, &right))
    };
    let (one, other) = (Journal::open(one)?, Journal::open(other)?);
    let (difference, damage) = journal::read_both([&one, &other], |one, other| {
        first_different(one.records(), other.records(), is_skipped)
    });
    unless_damaged(difference, damage)
}

fn first_different(
    mut one: impl Iterator<Item = Record>,
    mut other: impl Iterator<Item = Record>,
    mut is_skipped: impl FnMut(&Record, &Record) -> bool,
) -> Option<Difference> {
    let mut reader = Reader::default();
    loop {
        match [one.next(), other.next()] {
            [None, None] => return None,
            [Some(left), Some(right)] if left == right || is_skipped(&left, &right) => {
                reader.read(left);
            }
            pair => {
                let sequence = pair.iter().flatten().next()?.sequence;
                let mut node = None;
                let events = pair.map(|record| {
                    let record = record?;
                    let event = reader.read(record.clone());
                    node = node.take().or_else(|| node_of(event.as_ref()?));
                    let time = timestamp(record.time, event.as_ref().and_then(|it| it.origin));
                    let text = event.and_then(describe).unwrap_or_else(|| {
                        excerpt(format!("{:?}", record.entry).as_bytes(), BODY_CHARS)
                    });
                    Some(format!("{time}: {text}"))
                });
                return Some(Difference { sequence, events, node, causes: Vec::new() });
            }
        }
    }
}

/// The whole text of an event that may quote a program's output.
fn text_of(record: &Record) -> Option<String> {
    match Reader::default().read(record.clone())?.kind {
        EventKind::Sent(message) => {
            Some(format!("{} {} {}", message.src, message.dest, message.body))
        }
        EventKind::Operation(operation) => Some(operation.to_string()),
        EventKind::Host(host, event) => Some(format!("{host} {}", event.text()?)),
        _ => None,
    }
}

/// Reports count time from `origin`, the end of the startup.
pub(super) fn timestamp(time: Time, origin: Option<Time>) -> String {
    match origin.filter(|origin| *origin <= time) {
        Some(origin) => format!("{:.6} s", time.since(origin).as_secs_f64()),
        None => format!("{:.6} s of the startup", time.since(Time::ZERO).as_secs_f64()),
    }
}

/// The node that caused an event.
fn node_of(event: &Event) -> Option<String> {
    let host = match &event.kind {
        EventKind::Sent(message) => &message.src,
        EventKind::Host(host, event) if event.text().is_some() => host,
        EventKind::Connection(connection, ConnectionEvent::Sent { from, .. }) => {
            connection.host(*from)
        }
        EventKind::Datagram(datagram, DatagramEvent::Sent) => &datagram.src,
        EventKind::State(node, _) => node,
        _ => return None,
    };
    (!host.is_client()).then(|| escape(host.as_str()).to_string())
}

fn describe(event: Event) -> Option<String> {
    Some(match event.kind {
        EventKind::Sent(message) => {
            let [src, dest] = [&message.src, &message.dest].map(|host| escape(host.as_str()));
            format!("{src} sent to {dest}: {}", excerpt(message.body.as_bytes(), BODY_CHARS))
        }
        EventKind::Delivered { message, .. } => format!("message {} was delivered", message.number),
        EventKind::Dropped { message, reason, .. } | EventKind::Revoked { message, reason } => {
            format!("message {} was dropped: {reason}", message.number)
        }
        EventKind::Host(host, HostEvent::Exited(status)) => {
            format!("{} {status}", escape(host.as_str()))
        }
        EventKind::Host(_, event) => event.text()?.to_owned(),
        EventKind::State(node, state) => {
            format!("{} showed {}", escape(node.as_str()), excerpt(state.as_bytes(), BODY_CHARS))
        }
        EventKind::Operation(operation) => excerpt(operation.to_string().as_bytes(), BODY_CHARS),
        EventKind::RuleInstalled(_, description) => format!("fault: {}", escape(&description)),
        EventKind::Undecodable(error) => error.to_string(),
        EventKind::Connection(connection, event) => escape(&connection.describe(event)).to_string(),
        EventKind::Datagram(datagram, event) => escape(&datagram.describe(&event)).to_string(),
        _ => return None,
    })
}

impl fmt::Display for Difference {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [one, other] = &self.events;
        let or_end = |event: &Option<String>| {
            event.clone().unwrap_or_else(|| "(the run had already ended)".to_owned())
        };
        writeln!(formatter, "The two runs first differ at event {}:", self.sequence)?;
        writeln!(formatter, "  first run   {}", or_end(one))?;
        writeln!(formatter, "  second run  {}", or_end(other))?;
        let who =
            self.node.as_deref().map_or_else(|| "A node".to_owned(), |node| format!("Node {node}"));
        write!(
            formatter,
            "{who} behaved differently despite identical input, clock readings and random numbers. \
             Common causes:"
        )?;
        let usual = [
            "a file or a cache that the first run left behind",
            "file timestamps or owners, /proc, or an external service",
            "hardware random numbers (RDRAND, as in C++'s std::random_device)",
        ];
        let mut causes = self.causes.iter().map(String::as_str).chain(usual);
        causes.try_for_each(|cause| write!(formatter, "\n  - {cause}"))
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use glomers_node::sans_io::{CoreOptions, NodeCore};
    use glomers_node::{Random, Router};
    use glomers_store::run_directory::files;
    use glomers_store::run_directory::samples::{cut_short, directory_with_reads};
    use glomers_world::{ClockKind, HostRole, World, WorldOptions};

    use super::*;

    #[derive(Clone, serde::Serialize, serde::Deserialize)]
    struct Word {
        text: String,
    }
    glomers_node::messages! { "word" Word; }

    /// A run in which n0 sends these texts to itself.
    fn run(texts: &[&str]) -> tempfile::TempDir {
        let directory = tempfile::tempdir().expect("a scratch directory");
        let journal = glomers_world::Journal::to_file(&directory.path().join(files::JOURNAL))
            .expect("writable");
        let mut world = World::new(WorldOptions::new(ClockKind::Virtual, 1), journal);
        let core = NodeCore::started(
            CoreOptions::new(Random::derive(0, "n0")),
            "n0".into(),
            Vec::new(),
            |_| Router::new(()),
        );
        let host = world.add_local("n0".into(), HostRole::Node, core);
        for text in texts {
            let node = world.node(host).expect("it is a core").clone();
            let text = (*text).to_owned();
            world.spawn(host, async move { node.send("n0", &Word { text }) });
            world.turn(Time::from_ns(1_000_000)).expect("writable");
        }
        world.finish().expect("writable");
        assert!(fs::metadata(directory.path().join(files::JOURNAL)).is_ok());
        directory
    }

    #[test]
    fn equal_runs_do_not_differ() {
        let (one, other) = (run(&["a", "b"]), run(&["a", "b"]));
        assert!(first_difference(one.path(), other.path()).expect("readable").is_none());
    }

    #[test]
    fn the_first_event_that_differs_is_named_with_its_node() {
        let (one, other) = (run(&["a", "b", "c"]), run(&["a", "x", "c"]));
        let difference =
            first_difference(one.path(), other.path()).expect("readable").expect("they differ");
        assert_eq!(difference.node.as_deref(), Some("n0"));
        let text = difference.to_string();
        assert!(
            text.contains("n0 sent to n0: ") && text.contains("Node n0 behaved differently"),
            "{text}"
        );
        let shorter = run(&["a"]);
        let text = first_difference(one.path(), shorter.path())
            .expect("readable")
            .expect("one ends")
            .to_string();
        assert!(text.contains("second run  (the run had already ended)"), "{text}");
    }

    #[test]
    fn a_damaged_journal_is_an_error_and_not_a_difference() {
        let (whole, damaged) = (directory_with_reads(&[1, 2]), directory_with_reads(&[1, 2]));
        cut_short(&damaged);
        let error = first_difference(whole.path(), damaged.path()).expect_err("one can't be read");
        assert!(error.to_string().contains("middle of a frame"), "{error}");
        let other = directory_with_reads(&[3, 2]);
        let difference =
            first_difference(other.path(), damaged.path()).expect("the difference comes first");
        assert_eq!(difference.map(|difference| difference.sequence), Some(0));
    }
}
