//! How the leader changed before a failure. The sentences state only what was sent, and when.

use glomers_check::text;
use glomers_node::Time;
use glomers_protocol::NodeId;
use glomers_run::rounds::REACTION;

use crate::case::Case;
use crate::evidence::{Evidence, EvidenceKind};
use crate::recording::{Incident, Recording};
use crate::step::{Importance, Step};
use crate::takeovers::{self, Takeover};
use crate::wording::{crashed, kind, name, names, seconds};

/// Only this many of the last takeovers may be the cause of a failure.
const RECENT: usize = 3;

/// Without a cause, a report shows this many changes of the leader.
const SHOWN: usize = 2;

/// A node took over on a reply that it should not have counted, or else who took over.
pub(super) fn change_of_leader(case: &Case<'_>) -> Option<Evidence> {
    let (run, end) = (case.run, failure_time(case)?);
    let mut takeovers = takeovers::find(run);
    takeovers.retain(|takeover| takeover.round.sent.time <= end);
    let cause = (0..takeovers.len()).rev().take(RECENT).find_map(|index| {
        let (earlier, takeover) = (&takeovers[..index], &takeovers[index]);
        late_reply(run, takeover).or_else(|| same_reply(run, earlier, takeover))
    });
    cause.or_else(|| last_changes(run, &takeovers))
}

fn last_changes(run: &Recording, takeovers: &[Takeover<'_>]) -> Option<Evidence> {
    let changes = takeovers.iter().zip(takeovers.iter().skip(1));
    let changes = changes.rev().filter(|(old, new)| old.node() != new.node()).take(SHOWN);
    let describe = |(old, new): (&Takeover<'_>, &Takeover<'_>)| {
        let voters = names(&mut new.voters.iter().copied());
        text!(
            "{} takes over from {}, after `{}` from {}",
            name(new.node()),
            name(old.node()),
            kind(new.reply),
            voters
        )
    };
    let last = changes.clone().next()?;
    let sentence = text!("At {}, {}.", seconds(last.1.round.sent.time), describe(last));
    let steps = changes.flat_map(|change @ (_, new)| {
        let step = Step::event(new.round.sent, Some(new.node()), describe(change));
        let request = run.transfers[..new.reply.index].iter().rfind(|sent| {
            (&sent.src, &sent.dest, sent.kind())
                == (new.node(), &new.reply.src, new.campaign.kind())
        });
        let messages = run.show(&[request.unwrap_or(new.campaign), new.reply]);
        messages.into_iter().chain([step.of(Importance::Key)])
    });
    Some(Evidence::fact(EvidenceKind::Takeovers, sentence).steps(steps.collect()))
}

/// When the failure showed, if it is of a kind that two leaders could cause.
fn failure_time(case: &Case<'_>) -> Option<Time> {
    if case.question.assertion().is_some() {
        return Some(case.error()?.at.time + REACTION);
    }
    let request = case.last_request().filter(|_| case.question.kind.is_some())?;
    let is_ordered = case.question.is_about_register() || request.kind() == Some("txn");
    let reply = case.run.reply_to(request)?;
    (is_ordered && !case.question.is_about_liveness()).then_some(reply.sent.time)
}

/// The reply was sent before the campaign that it seems to have won.
fn late_reply(run: &Recording, takeover: &Takeover<'_>) -> Option<Evidence> {
    let Takeover { campaign, reply, round, .. } = *takeover;
    if reply.sent > campaign.sent || !takeover.is_prompt {
        return None;
    }
    let sentence = text!(
        "{} began to send `{}` right after a `{}` from {}. That reply is older than {}'s latest \
         `{}`, so it answers an earlier round.",
        name(takeover.node()),
        kind(round),
        kind(reply),
        name(&reply.src),
        name(takeover.node()),
        kind(campaign)
    );
    let evidence = Evidence::cause(EvidenceKind::LateReply, sentence)
        .hint("count a vote only if it belongs to the current term or ballot.");
    Some(evidence.steps(run.show(&[reply, campaign])).steps(vec![takeover.step()]))
}

/// Two nodes took over on equal replies from one peer. Both requests have a number in common with
/// the replies, which is most likely the term.
fn same_reply(run: &Recording, earlier: &[Takeover<'_>], last: &Takeover<'_>) -> Option<Evidence> {
    let (voter, payload) = (&last.reply.src, last.reply.payload());
    let has_same_term = |first: &Takeover<'_>| {
        let requests = [first.campaign.payload(), last.campaign.payload()];
        let mut numbers = payload.iter().filter(|(_, value)| value.is_number());
        numbers.any(|(name, value)| requests.iter().all(|request| request.get(name) == Some(value)))
    };
    let first = earlier.iter().rfind(|first| {
        first.node() != last.node()
            && first.is_prompt
            && last.is_prompt
            && (&first.reply.src, first.reply.kind()) == (voter, last.reply.kind())
            && first.reply.payload() == payload
            && has_same_term(first)
    })?;
    let crash = run.crash(voter, first.reply.sequence()..last.reply.sequence());
    let sentence = text!(
        "{} sent the same `{}` to {} and {}{}. Each of them began to send `{}` right after it.",
        name(voter),
        kind(last.reply),
        name(first.node()),
        name(last.node()),
        crash.map(|crash| format!(", and {} in between", crashed(crash))).unwrap_or_default(),
        kind(last.round)
    );
    let hint = match crash {
        Some(_) => "sync a vote to disk before you send it, and load it after a restart.",
        None => "a node may vote for only one candidate in each term.",
    };
    let mut steps = run.show(&[first.reply, last.reply]);
    steps.extend(crash.map(Incident::step).into_iter().chain([first.step(), last.step()]));
    Some(Evidence::cause(EvidenceKind::SameReplyTwice, sentence).hint(hint).steps(steps))
}

impl Takeover<'_> {
    fn node(&self) -> &NodeId {
        &self.round.src
    }

    fn step(&self) -> Step {
        let text = text!("{} begins to send `{}`", name(self.node()), kind(self.round));
        Step::event(self.round.sent, Some(self.node()), text)
    }
}
