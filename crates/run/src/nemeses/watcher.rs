//! Waits for the moment of an aimed fault: that of a random fault, or the point of an episode.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use glomers_launcher::LAUNCHER_PREFIX;
use glomers_plan::Plan;
use glomers_plan::episodes::Point;
use glomers_protocol::{Header, NodeId, RawValue};
use glomers_wire::decoder::Decoder;
use glomers_world::stalls::Search;
use glomers_world::{ConnectionEvent, DatagramEvent, MessageEnd, Side, World};

use super::script::Event;

/// This stall outlasts the period of a background commit, while the other threads keep replying.
pub(super) const LONGEST_STALL: Duration = Duration::from_millis(400);
/// A recorded statement begins up to this long before its stall, and a fault follows at least this
/// long after. Both then still fit if a shrink makes the request arrive a little earlier or later.
pub(super) const MARGIN: Duration = Duration::from_millis(1);
/// How much of a log line is examined.
const LINE_CHARS: usize = 400;

/// What one of the watched hosts does.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Moment {
    /// It has a sync in progress.
    Syncing,
    /// It has a sync in progress, and has just replied to a client.
    Replied,
    /// A reply is in flight, after `skip` others. The host receives it, or may also have sent it.
    InFlight { is_to_client: bool, includes_sent: bool, skip: u64 },
    /// A thread has been stalled for this long, at a site that this search chose.
    Stalled(Search, Duration),
    /// It reaches a point other than a call.
    Reached(Point),
    /// This moment never comes, and all points are collected instead.
    Census,
}

#[derive(Default)]
pub(super) struct Watcher {
    sightings: Rc<RefCell<Sightings>>,
    hosts: Vec<NodeId>,
    moment: Option<Moment>,
    /// Whether the traffic with clients has points, like that with peers.
    pub(super) includes_clients: bool,
    /// How many replies the nodes and the clients were sent so far.
    pub(super) replies_to_nodes: u64,
    pub(super) replies_to_clients: u64,
    /// The points of a census, with whole log lines, until the caller takes them.
    pub(super) census: Vec<Point>,
}

/// What has happened since the last poll.
#[derive(Default)]
struct Sightings {
    replies: Vec<Reply>,
    /// `None` while no point matters.
    points: Option<Vec<Sighting>>,
}

struct Sighting {
    host: NodeId,
    point: Point,
    involves_client: bool,
}

/// A message with `in_reply_to`, a write by the side that accepted a connection, or anything that
/// is sent to a client.
struct Reply {
    src: NodeId,
    dest: NodeId,
    is_to_client: bool,
}

impl Watcher {
    /// A watcher that sees points, and no replies.
    pub(super) fn of_points(plan: &Plan, world: &mut World) -> Self {
        let watcher = Self::default();
        let (sightings, nodes) = (Rc::clone(&watcher.sightings), plan.nodes.clone());
        // Points have only the first words of requests, which need no earlier traffic.
        Event::watch(world, &Decoder::default(), move |host, event| {
            if let Some(points) = &mut sightings.borrow_mut().points {
                points.extend(sight(host, event, &nodes).into_iter().flatten());
            }
        });
        watcher
    }

    /// A watcher that sees replies, and no points.
    pub(super) fn of_replies(plan: &Plan, world: &mut World, is_tcp_only: bool) -> Self {
        let watcher = Self::default();
        let drivers: Vec<NodeId> =
            plan.hosts().into_iter().filter(|it| it.kind.is_driver()).map(|it| it.name).collect();
        let collector = || {
            let (sightings, drivers) = (Rc::clone(&watcher.sightings), drivers.clone());
            move |src: &NodeId, dest: &NodeId, is_reply: bool| {
                let is_to_client = dest.is_client() || drivers.contains(dest);
                if is_reply || is_to_client {
                    let reply = Reply { src: src.clone(), dest: dest.clone(), is_to_client };
                    sightings.borrow_mut().replies.push(reply);
                }
            }
        };
        let collect = collector();
        world.watch_connections(move |_, connection, event| {
            // No random fault can hit the reply of a host to itself.
            if let ConnectionEvent::Sent { from, .. } = *event
                && connection.initiator != connection.acceptor
            {
                let is_reply = from == Side::Acceptor;
                collect(connection.host(from), connection.host(from.peer()), is_reply);
            }
        });
        if is_tcp_only {
            return watcher;
        }
        let collect = collector();
        world.watch(move |event| {
            if event.end == MessageEnd::Sent && (event.dest.is_client() || is_reply(event.body)) {
                collect(event.src, event.dest, true);
            }
        });
        let collect = collector();
        world.watch_datagrams(move |_, datagram, event| {
            if *event == DatagramEvent::Sent {
                collect(&datagram.src, &datagram.dest, false);
            }
        });
        watcher
    }

    /// Waits for this moment from now on, instead of any other.
    pub(super) fn begin(&mut self, hosts: &[NodeId], moment: Moment) {
        let needs_points = matches!(moment, Moment::Reached(_) | Moment::Census);
        self.sightings.borrow_mut().points = needs_points.then(Vec::new);
        (self.hosts, self.moment) = (hosts.to_vec(), Some(moment));
    }

    pub(super) fn end(&mut self) {
        self.sightings.borrow_mut().points = None;
        self.moment = None;
    }

    /// The hosts whose calls the supervisor must watch, and how.
    pub(super) fn search(&self) -> Option<(&[NodeId], Search)> {
        match self.moment.as_ref()? {
            Moment::Stalled(search, _) => Some((&self.hosts, *search)),
            Moment::Census => Some((&self.hosts, Search::Census)),
            _ => None,
        }
    }

    /// If it was waiting for a stall, how long after the start of this one the fault is due.
    pub(super) fn observe_stall(&mut self) -> Option<Duration> {
        let Some(Moment::Stalled(_, delay)) = self.moment else { return None };
        self.end();
        Some(delay)
    }

    /// The host at which the moment has just come, unless that is a stall. Call it after each turn.
    pub(super) fn poll(&mut self, world: &mut World) -> Option<NodeId> {
        let replies = std::mem::take(&mut self.sightings.borrow_mut().replies);
        for reply in &replies {
            self.replies_to_clients += u64::from(reply.is_to_client);
            self.replies_to_nodes += u64::from(!reply.is_to_client);
        }
        let points = self.sightings.borrow_mut().points.as_mut().map(std::mem::take);
        let watched = |node: &NodeId| self.hosts.iter().find(|host| *host == node);
        let mut points = points.into_iter().flatten().filter(|sighting| {
            self.hosts.contains(&sighting.host)
                && (self.includes_clients || !sighting.involves_client)
        });
        let is_syncing =
            |node: &&NodeId| world.find(node).is_some_and(|host| world.pending_syncs(host) > 0);
        let host = match self.moment.as_mut()? {
            Moment::Syncing => self.hosts.iter().find(is_syncing).cloned(),
            Moment::Replied => {
                let replies = replies.iter().filter(|reply| reply.is_to_client);
                replies.filter_map(|reply| watched(&reply.src)).find(is_syncing).cloned()
            }
            Moment::InFlight { is_to_client, includes_sent, skip } => {
                let replies = replies.iter().filter(|reply| reply.is_to_client == *is_to_client);
                let hosts = Vec::from_iter(replies.filter_map(|reply| {
                    watched(&reply.dest).or(watched(&reply.src).filter(|_| *includes_sent))
                }));
                let host = hosts.get(*skip as usize).copied().cloned();
                *skip = skip.saturating_sub(hosts.len() as u64);
                host
            }
            Moment::Reached(point) => points.find(|it| point.matches(&it.point)).map(|it| it.host),
            Moment::Census => {
                let calls = world.take_census().into_iter();
                self.census.extend(points.map(|sighting| sighting.point));
                self.census.extend(calls.map(|(call, skip)| Point::Call(call, skip)));
                None
            }
            Moment::Stalled(..) => None,
        }?;
        self.end();
        Some(host)
    }
}

/// The points of a host's event. A send is also a point of its receiver, while it is in flight.
fn sight(host: &NodeId, event: Event<'_>, nodes: &[NodeId]) -> Option<Vec<Sighting>> {
    let (dest, name, sent): (_, _, fn(String) -> Point) = match event {
        Event::Log(line) if !line.starts_with(LAUNCHER_PREFIX) => {
            let point = Point::Log(line.chars().take(LINE_CHARS).collect());
            return Some(vec![Sighting { host: host.clone(), point, involves_client: false }]);
        }
        Event::Message(message) if message.dest != host => {
            (message.dest, event.message_type()?, Point::Message)
        }
        // Only its first word is likely to recur, since the rest may be a size or data.
        Event::Request(entry) if !entry.is_reply && entry.dest != *host => {
            (&entry.dest, entry.first_word()?.to_owned(), Point::Request)
        }
        _ => return None,
    };
    let involves_client = !nodes.contains(host) || !nodes.contains(dest);
    let ends = [(host.clone(), sent(name.clone())), (dest.clone(), Point::Incoming(name))];
    Some(ends.map(|(host, point)| Sighting { host, point, involves_client }).into())
}

fn is_reply(body: &str) -> bool {
    serde_json::from_str::<&RawValue>(body)
        .is_ok_and(|body| Header::parse(body).is_ok_and(|header| header.in_reply_to.is_some()))
}

#[cfg(test)]
mod tests {
    use glomers_world::{ClockKind, Journal};

    use super::*;

    #[test]
    fn only_the_replies_to_the_watched_hosts_count() {
        let options = Plan::new("echo", 0).world_options(ClockKind::Virtual);
        let (mut world, mut watcher) =
            (World::new(options, Journal::hash_only()), Watcher::default());
        let moment = Moment::InFlight { is_to_client: false, includes_sent: false, skip: 1 };
        watcher.begin(&["n1".into()], moment);
        let replies = [("n2", "n1"), ("n1", "n2"), ("n1", "c1"), ("lin-kv", "n1"), ("n2", "n1")];
        let is_due = replies.map(|(src, dest)| {
            let reply = Reply { src: src.into(), dest: dest.into(), is_to_client: dest == "c1" };
            watcher.sightings.borrow_mut().replies.push(reply);
            watcher.poll(&mut world).is_some()
        });
        assert_eq!(is_due, [false, false, false, true, false]);
    }
}
