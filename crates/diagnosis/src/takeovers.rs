//! Finds the changes of the leader, in a protocol that is not known.
//!
//! - A *campaign* is a [round](glomers_run::rounds) of the type with which the nodes begin, such as
//!   `request_vote`.
//! - A *takeover* is a node's first other round after a campaign, such as `append_entries`.
//!
//! These are guesses, so they only select the messages that a report describes.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use glomers_check::CompactSort;
use glomers_protocol::NodeId;
use glomers_run::rounds::{Exchanges, INSTANT, REACTION, Role};
use glomers_trace::Position;

use crate::recording::{Recording, Transfer};

/// A node begins to lead. Each round is represented by its first message.
pub(crate) struct Takeover<'a> {
    pub(crate) campaign: &'a Transfer,
    /// The reply that seems to have decided the campaign. It is older than the campaign only if
    /// the newer replies make no majority.
    pub(crate) reply: &'a Transfer,
    /// The peers that have sent a reply of that type to the campaign, and don't seem to refuse.
    pub(crate) voters: BTreeSet<&'a NodeId>,
    pub(crate) round: &'a Transfer,
    /// Whether the round directly followed the reply.
    pub(crate) is_prompt: bool,
}

/// The messages that each host received, in the order of their arrival.
struct Inboxes<'a>(BTreeMap<&'a NodeId, Vec<(Position, &'a Transfer)>>);

impl<'a> Inboxes<'a> {
    fn new(run: &'a Recording) -> Self {
        let mut inboxes: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for sent in &run.transfers {
            inboxes.entry(&sent.dest).or_default().extend(sent.arrival().map(|at| (at, sent)));
        }
        inboxes.values_mut().for_each(|inbox| inbox.compact_sort_by_key(|(at, _)| *at));
        Self(inboxes)
    }

    /// What the sender of a message had received before it sent that, the latest first.
    fn before(&self, sent: &Transfer) -> impl Iterator<Item = (Position, &'a Transfer)> {
        let inbox = self.0.get(&sent.src).map_or(&[][..], Vec::as_slice);
        inbox[..inbox.partition_point(|(at, _)| *at < sent.sent)].iter().rev().copied()
    }

    /// Likewise, but only what it may be reacting to.
    fn just_before(&self, sent: &Transfer, limit: Duration) -> impl Iterator<Item = &'a Transfer> {
        let time = sent.sent.time;
        self.before(sent).take_while(move |(at, _)| time.since(at.time) <= limit).map(|(_, it)| it)
    }
}

/// The rounds of a run, in order.
fn find_rounds(run: &Recording) -> Vec<&Transfer> {
    // Timing alone mistakes requests that cross for replies, so the majority of each type decides.
    let mut balances: BTreeMap<Option<&str>, i64> = BTreeMap::new();
    let may_reply = |sent: &Transfer| run.reply_to(sent).is_none().then_some(REACTION);
    for (sent, role) in roles(run, may_reply) {
        let is_reply = sent.in_reply_to().is_some()
            || matches!(role, Role::Reply(request) if request != sent.kind());
        *balances.entry(sent.kind()).or_default() += if is_reply { 1 } else { -1 };
    }
    let mut firsts: BTreeMap<&NodeId, &Transfer> = BTreeMap::new();
    let mut rounds = Vec::new();
    for (sent, role) in roles(run, |sent| (balances[&sent.kind()] > 0).then_some(Duration::MAX)) {
        match role {
            Role::Request { is_repeated: true, .. } => rounds.extend(firsts.remove(&sent.src)),
            Role::Request { .. } => _ = firsts.insert(&sent.src, sent),
            Role::Reply(_) => {}
        }
    }
    rounds
}

/// The role of each message between nodes; see [`Exchanges::send`].
fn roles(
    run: &Recording,
    reply_time: impl Fn(&Transfer) -> Option<Duration>,
) -> Vec<(&Transfer, Role<Option<&str>>)> {
    let messages = run.transfers.iter().filter(|sent| sent.is_between_nodes());
    let mut events: Vec<(Position, &Transfer)> = messages
        .flat_map(|sent| [sent.sent].into_iter().chain(sent.arrival()).map(move |at| (at, sent)))
        .collect();
    events.compact_sort_by_key(|(at, _)| *at);
    let mut nodes = vec![Exchanges::new(run.nodes.len()); run.nodes.len()];
    let (mut roles, mut is_request) = (Vec::new(), vec![false; run.transfers.len()]);
    for (at, sent) in events {
        let index = |id: &NodeId| run.nodes.iter().position(|node| node == id);
        let Some((src, dest)) = index(&sent.src).zip(index(&sent.dest)) else { continue };
        if at == sent.sent {
            let role = nodes[src].send(at.time, dest, sent.kind(), reply_time(sent));
            is_request[sent.index] = matches!(role, Role::Request { .. });
            roles.push((sent, role));
        } else {
            nodes[dest].receive(at.time, src, is_request[sent.index].then(|| sent.kind()));
        }
    }
    roles
}

/// The types of campaigns. `None` if the nodes do not seem to elect a leader.
fn campaign_types<'a>(
    rounds: &[&'a Transfer],
    inboxes: &Inboxes<'_>,
) -> Option<BTreeSet<Option<&'a str>>> {
    let firsts: BTreeMap<_, _> = rounds.iter().rev().map(|it| (&it.src, it.kind())).collect();
    let count = |kind: &&Option<&str>| firsts.values().filter(|other| other == kind).count();
    let opening = *firsts.values().max_by_key(count)?;
    let openings = rounds.iter().filter(|round| round.kind() == opening);
    let serves_client = |round: &&&Transfer| {
        let last = inboxes.just_before(round, INSTANT).next();
        last.is_some_and(|last| last.src.is_client() && last.kind() != Some("init"))
    };
    if 2 * openings.clone().filter(serves_client).count() > openings.count() {
        return None;
    }
    // A vote that follows a pre-vote is still a campaign.
    let is_vote = |kind: &Option<&str>| kind.is_some_and(|it| it.to_lowercase().contains("vote"));
    Some(rounds.iter().map(|round| round.kind()).filter(is_vote).chain([opening]).collect())
}

/// The takeovers of a run, in order.
pub(crate) fn find(run: &Recording) -> Vec<Takeover<'_>> {
    let inboxes = Inboxes::new(run);
    let rounds = find_rounds(run);
    let Some(campaign_types) = campaign_types(&rounds, &inboxes) else { return Vec::new() };
    let round_types: BTreeSet<_> = rounds.iter().map(|round| round.kind()).collect();
    let may_be_vote = |sent: &&Transfer| {
        sent.is_between_nodes()
            && !sent.is_error()
            && !round_types.contains(&sent.kind())
            && !sent.payload().values().any(|value| *value == false)
    };
    let mut campaigns: BTreeMap<&NodeId, &Transfer> = BTreeMap::new();
    let mut takeovers = Vec::new();
    for round in rounds {
        if campaign_types.contains(&round.kind()) {
            // A campaign that repeats the last one is only a retry.
            let last = campaigns.entry(&round.src).or_insert(round);
            if (last.kind(), last.payload()) != (round.kind(), round.payload()) {
                *last = round;
            }
        } else if let Some(campaign) = campaigns.remove(&round.src) {
            let since_campaign = inboxes.before(round).take_while(|(at, _)| *at > campaign.sent);
            let votes = since_campaign.map(|(_, sent)| sent).filter(may_be_vote);
            let timely: Vec<&Transfer> = votes.filter(|vote| vote.sent > campaign.sent).collect();
            let voters: BTreeSet<&NodeId> = timely.iter().map(|vote| &vote.src).collect();
            let has_majority = 2 * (voters.len() + 1) > run.nodes.len();
            let recent: Vec<&Transfer> = inboxes.just_before(round, REACTION).collect();
            let is_late = |vote: &&Transfer| vote.sent < campaign.sent && !has_majority;
            let late = recent.iter().copied().filter(may_be_vote).find(is_late);
            let Some(reply) = late.or(timely.first().copied()) else { continue };
            let is_prompt = recent.iter().any(|sent| sent.index == reply.index);
            let votes = timely.into_iter().chain([reply]).filter(|it| it.kind() == reply.kind());
            let voters = votes.map(|vote| &vote.src).collect();
            takeovers.push(Takeover { campaign, reply, voters, round, is_prompt });
        }
    }
    takeovers
}
