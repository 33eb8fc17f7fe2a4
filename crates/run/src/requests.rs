//! The requests in the traffic between hosts, in any protocol.
//!
//! In a known protocol, [`glomers_wire`] decides where requests and replies end. Otherwise a
//! request is a datagram or a write by the side that opened a connection, and its reply is the next
//! write by the other side. Sweeps tell requests apart by their [`name`]. Scripts may also use the
//! first words of a write.

pub mod bypass;
mod calls;
mod log;
mod retries;
#[cfg(any(test, feature = "samples"))]
pub mod samples;
pub mod sources;

use std::collections::BTreeMap;
use std::time::Duration;

use glomers_plan::script::{Selector, TriggerEvent};
use glomers_protocol::NodeId;
use glomers_wire::decoder::{self, Content, Decoded, Decoder, Request};
use glomers_wire::framing::{RequestId, Step};
use glomers_wire::{is_encrypted, name, without_lengths};
use glomers_world::{Payload, Secrets, Side, World};
use serde::{Deserialize, Serialize};

pub(super) use self::log::RequestLog;
pub use self::log::{Exchange, Reply};
pub use self::retries::{RETRY_WINDOW, Retries};
use self::sources::{SendingCode, Sources};

const SHAPE_BYTES: usize = 512;
const SHAPE_WORDS: usize = 4;
const MAX_WORD_BYTES: usize = 32;
/// Sizes that differ only by the length of an identifier mostly fall into one range.
const SIZE_RANGE: usize = 16;
/// A log ends after this many entries, and only this many connections are followed.
pub const MAX_ENTRIES: usize = 100_000;
/// A host that is silent for less than this has not waited for anything. A client expects no reply
/// then, as after its farewell to a database.
pub const MIN_WAIT: Duration = Duration::from_millis(20);

/// What a fault can be aimed at.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum PointKind {
    Request,
    Datagram,
    /// A sync of the receiver, after the request.
    Sync,
}

/// A request, its reply, or a sync of its receiver.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry {
    /// Counted from the start of the watch.
    pub at: Duration,
    pub kind: PointKind,
    pub is_reply: bool,
    /// The sender and the receiver of the request.
    pub src: NodeId,
    pub dest: NodeId,
    pub connection: Option<u64>,
    /// It ends before any credential, so reports may have it.
    pub name: String,
    pub content: Content,
    pub code: SendingCode,
    /// Which request of its connection it is or answers, if that connection is framed.
    id: Option<RequestId>,
    first_words: FirstWords,
}

/// What a write begins with. Released scripts count the requests that have such words, so these
/// must never change.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
struct FirstWords {
    /// The name that the write has without any decoding.
    name: String,
    /// Its first words without punctuation and digits, or else its size.
    shape: String,
}

impl Entry {
    /// The host that has sent this request or reply.
    pub fn sender(&self) -> &NodeId {
        if self.is_reply { &self.dest } else { &self.src }
    }

    /// What a request shares with its reply. Without framing, it is the same for a connection.
    pub fn exchange_key(&self) -> (Option<u64>, Option<u64>) {
        (self.connection, self.id)
    }

    /// Whether its name begins with these words. The digest of its statement may follow them.
    pub fn has_name(&self, words: &str) -> bool {
        let words = match self.content.statement {
            Some(digest) if words.contains('#') => {
                words.strip_suffix(&format!(" {digest}")).unwrap_or(words)
            }
            _ => words,
        };
        name::begins_with(&self.name, words)
            || name::provisional(words).is_some_and(|words| name::begins_with(&self.name, &words))
    }

    pub fn matches(&self, selector: &Selector) -> bool {
        let FirstWords { name, shape } = &self.first_words;
        match selector {
            Selector::Point(words) => self.has_name(words),
            Selector::FirstWords(words) => {
                name::begins_with(name, words) || name::begins_with(shape, words)
            }
        }
    }

    /// Whether it is the request or the reply that a trigger awaits, if that trigger's node has
    /// sent it.
    pub fn is_awaited(&self, event: &TriggerEvent) -> bool {
        let TriggerEvent::Request { is_reply, selector, peer } = event else { return false };
        let receiver = if self.is_reply { &self.src } else { &self.dest };
        (*is_reply, peer) == (self.is_reply, receiver) && self.matches(selector)
    }

    /// Whether its protocol is known, so that its name has none of its values.
    pub fn is_decoded(&self) -> bool {
        self.id.is_some() || name::is_route(&self.name)
    }

    /// The shortest [`Selector::FirstWords`] that it matches.
    pub(crate) fn first_word(&self) -> Option<&str> {
        self.first_words.name.split_whitespace().next()
    }
}

impl FirstWords {
    /// `previous` is the last request on the same connection.
    fn of(data: &[u8], previous: Option<&Entry>, secrets: &Secrets) -> Self {
        let mut name = name::of(data, secrets);
        if let Some(Entry { first_words, .. }) = previous.filter(|_| name == name::EXECUTE) {
            let statement = first_words.name.trim_start_matches(name::EXECUTE).trim_start();
            name = format!("{name} {statement}").trim_end().to_owned();
        }
        Self { name, shape: shape(&data[..data.len().min(SHAPE_BYTES)], data.len()) }
    }
}

/// Reports each request and reply from now on, when it is sent. `decoder` has read earlier ones.
pub(crate) fn watch(world: &mut World, decoder: &Decoder, mut see: impl FnMut(&Entry) + 'static) {
    let start = world.now();
    let mut tracker = Tracker::new(world, decoder);
    world.watch_payloads(move |payload| {
        tracker.read(payload.time.since(start), payload).entries.iter().for_each(&mut see);
    });
}

/// Turns writes into requests and replies.
#[derive(Default)]
pub struct Tracker {
    decoder: Decoder,
    secrets: Secrets,
    /// `Some` if the stacks of the senders are read.
    sources: Option<Sources>,
    /// The last entry of each connection.
    latest: BTreeMap<u64, Entry>,
    /// The framed requests whose replies have not begun, by their connection and their id.
    unanswered: BTreeMap<(u64, RequestId), Entry>,
}

/// What a write does.
pub struct Reading {
    /// The requests that it begins, or the replies whose status it decides.
    pub entries: Vec<Entry>,
    /// `None` if its connection is not framed.
    steps: Option<Vec<Step>>,
}

impl Tracker {
    fn new(world: &mut World, decoder: &Decoder) -> Self {
        let secrets = world.surroundings().secrets.clone();
        Self { decoder: decoder.clone(), secrets, ..Self::default() }
    }

    /// A tracker for captured traffic, which it must read from the start.
    pub fn of_capture(secrets: Secrets) -> Self {
        Self { decoder: Decoder::framing(), secrets, ..Self::default() }
    }

    /// The last request on a connection, or its reply.
    pub fn latest(&self, connection: u64) -> Option<&Entry> {
        self.latest.get(&connection)
    }

    pub fn read(&mut self, at: Duration, payload: &Payload<'_>) -> Reading {
        let Decoded { requests, steps } = self.decoder.read(payload, &self.secrets);
        let mut entries = Vec::new();
        for request in requests {
            entries.extend(self.add_request(at, payload, request));
        }

        if let Some((number, Side::Acceptor)) = payload.connection {
            for request in self.take_answered(number, steps.as_deref()) {
                let mut reply = Entry { at, is_reply: true, ..request };
                reply.content.is_preparation |= decoder::is_unknown_script(payload.data);
                self.latest.insert(number, reply.clone());
                entries.push(reply);
            }
        }
        Reading { entries, steps }
    }

    /// `None` if it only continues the last request.
    fn add_request(
        &mut self,
        at: Duration,
        payload: &Payload<'_>,
        Request { id, name, content, data }: Request<'_>,
    ) -> Option<Entry> {
        let connection = payload.connection.map(|(number, _)| number);
        let last = connection.and_then(|number| self.latest.get(&number));

        // The body of a request may have a write of its own. In TLS, the first write may be the end
        // of the handshake, which is the same for all requests.
        let is_head = |last: &&Entry| last.at == at && last.id == id && !last.is_reply;
        if let Some(head) = last.filter(is_head).filter(|_| !is_encrypted(&data)) {
            if !head.content.is_preparation || content.is_preparation {
                return None;
            }
            let request = Entry { name, content, ..head.clone() };
            self.remember(&request);
            // The first write has already been counted under its first words.
            return Some(Entry { first_words: FirstWords::default(), ..request });
        }

        let request = Entry {
            at,
            kind: if connection.is_some() { PointKind::Request } else { PointKind::Datagram },
            is_reply: false,
            src: payload.src.clone(),
            dest: payload.dest.clone(),
            connection,
            name,
            content,
            code: self.sources.as_ref().map(|it| it.code_of(payload.stack)).unwrap_or_default(),
            id,
            first_words: FirstWords::of(&data, last, &self.secrets),
        };
        self.remember(&request);
        Some(request)
    }

    fn remember(&mut self, request: &Entry) {
        let Some(number) = request.connection else { return };
        self.latest.insert(number, request.clone());
        if self.latest.len() > MAX_ENTRIES {
            self.latest.pop_first();
        }

        let Some(id) = request.id else { return };
        self.unanswered.insert((number, id), request.clone());
        if self.unanswered.len() > MAX_ENTRIES {
            self.unanswered.pop_first();
        }
    }

    /// The requests whose replies begin with a write of the server that has these steps.
    fn take_answered(&mut self, number: u64, steps: Option<&[Step]>) -> Vec<Entry> {
        let Some(steps) = steps else {
            return Vec::from_iter(self.latest(number).filter(|last| !last.is_reply).cloned());
        };
        let mut answered = Vec::new();
        for step in steps {
            if let Step::Reply(part) = step {
                answered.extend(self.unanswered.remove(&(number, part.id)));
            }
        }
        answered
    }
}

/// Renames the requests that were sent before the text of their script. Such a request is executed
/// if the text overtakes it on another connection.
fn complete_names<'a>(entries: impl Iterator<Item = &'a mut Entry>) {
    let (mut complete, mut incomplete) = (BTreeMap::new(), Vec::new());
    for Entry { name, .. } in entries {
        match name::provisional(name) {
            Some(provisional) if provisional == *name => incomplete.push(name),
            provisional => complete.extend(provisional.map(|it| (it, &*name))),
        }
    }
    for name in incomplete {
        if let Some(known) = complete.get(name) {
            name.clone_from(known);
        }
    }
}

/// The shape of a request of this size, which begins with `data`.
fn shape(data: &[u8], bytes: usize) -> String {
    let head = without_lengths(data);
    let is_word = |word: &&[u8]| {
        (2..=MAX_WORD_BYTES).contains(&word.len())
            && !word.iter().any(u8::is_ascii_digit)
            && (word.len() < 4 || !word.iter().all(u8::is_ascii_hexdigit))
    };
    let words = head.split(|byte| !byte.is_ascii_alphanumeric()).filter(is_word).take(SHAPE_WORDS);
    let words: Vec<_> = words.map(String::from_utf8_lossy).collect();
    let is_binary = 4 * head.iter().filter(|byte| !byte.is_ascii()).count() > head.len();
    if words.is_empty() || is_binary || is_encrypted(data) {
        let least = bytes / SIZE_RANGE * SIZE_RANGE;
        return format!("{least}-{}B {bytes}B", least + SIZE_RANGE - 1);
    }
    words.join(" ")
}

#[cfg(test)]
mod tests;
