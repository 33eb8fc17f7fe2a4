//! Why values took long to reach all nodes: the number of hops, and where they waited.

use std::time::Duration;

use glomers_check::{Text, at_quantile, text};
use glomers_node::Time;
use glomers_protocol::NodeId;
use glomers_text::count;

use crate::case::Case;
use crate::evidence::{Evidence, EvidenceKind};
use crate::flow::{Flow, ValueId};
use crate::question::Limit;
use crate::recording::Transfer;
use crate::wording::{duration, name};

/// The messages that took a value from its client to the last node.
struct Path<'a> {
    value: ValueId,
    /// The client's request comes first.
    hops: Vec<&'a Transfer>,
}

/// The path of the value at the limit's quantile. Abstains if that value was fast enough.
pub(super) fn slow_path(case: &Case<'_>) -> Option<Evidence> {
    let Limit::Spread { quantile, limit_ms } = case.question.limit? else { return None };
    let (run, flow) = (case.run, case.flow()?);
    let values = 0..flow.values.len() as ValueId;
    let paths: Vec<Path<'_>> =
        values.filter_map(|value| Path::new(flow, &run.nodes, value)).collect();
    let mut ranking: Vec<(u64, u64)> = paths
        .iter()
        .zip(0..)
        .map(|(path, index)| (path.total().as_nanos() as u64, index))
        .collect();
    ranking.sort_unstable();
    let path = &paths[at_quantile(&ranking, quantile)?.1 as usize];
    let [request, .., last] = path.hops[..] else { return None };
    let (total, waited, hops) = (path.total(), path.waited(), path.hops.len() as u32 - 1);
    if total.as_secs_f64() * 1e3 < limit_ms {
        return None;
    }
    let value = &flow.values[path.value as usize];
    let per_hop = (total - waited) / hops;
    let per_hop = if per_hop * hops > total / 20 {
        format!(" of {}", duration(per_hop))
    } else {
        String::new()
    };
    let slowest = path.waits().max_by_key(|(_, wait)| *wait).filter(|_| waited > total / 20);
    let waits = slowest.map_or_else(Text::default, |(node, wait)| match wait == waited {
        true => text!(", and {} held the value for {}", name(node), duration(wait)),
        false => text!(
            ", and nodes held the value for {} ({} for {})",
            duration(waited),
            name(node),
            duration(wait)
        ),
    });
    let sentence = text!(
        "{} took {} from {} to {}, the last node: {}{per_hop}{}.",
        value.to_string(),
        duration(total),
        name(&request.dest),
        name(&last.dest),
        count(hops.into(), "hop"),
        waits
    );
    let mut evidence = Evidence::cause(EvidenceKind::SlowPath, sentence.capitalized())
        .carried_by(value, &path.hops[1..]);
    let is_on_path = |sent: &Transfer| {
        path.hops.iter().any(|hop| hop.dest == sent.dest && sent.index < hop.index)
    };
    let dropped = flow
        .transfers
        .iter()
        .filter(|sent| sent.loss().is_some() && flow.carries(sent, path.value) && is_on_path(sent));
    let dropped: Vec<&Transfer> = dropped.collect();
    if !dropped.is_empty() {
        let earlier = count(dropped.len() as u64, "earlier message");
        evidence.sentence =
            text!("{} The network dropped {earlier} with the value.", evidence.sentence);
    }
    evidence.details.extend(average(&paths));
    evidence.steps.extend(
        path.hops.iter().chain(dropped.first()).flat_map(|hop| run.show_group(&[hop], Some(value))),
    );
    Some(evidence.carried_by(value, &dropped))
}

/// A summary of all paths. `None` if there is only one.
fn average(paths: &[Path<'_>]) -> Option<Text> {
    let number = u32::try_from(paths.len()).ok().filter(|number| *number > 1)?;
    let hops =
        paths.iter().map(|path| path.hops.len() - 1).sum::<usize>() as f64 / f64::from(number);
    let waited = paths.iter().map(Path::waited).sum::<Duration>() / number;
    let total = paths.iter().map(Path::total).sum::<Duration>() / number;
    let waited = if waited > total / 20 {
        format!(", of which they waited {} in nodes", duration(waited))
    } else {
        String::new()
    };
    let (values, total) = (count(number.into(), "value"), duration(total));
    Some(text!(
        "On average, the {values} needed {hops:.1} hops and {total} to reach every node{waited}."
    ))
}

fn arrived(hop: &Transfer) -> Time {
    hop.arrival().map_or(hop.sent.time, |at| at.time)
}

impl<'a> Path<'a> {
    /// `None` for a value that did not reach every node.
    fn new(flow: &Flow<'a>, nodes: &[NodeId], value: ValueId) -> Option<Self> {
        let arrivals: Option<Vec<&Transfer>> =
            nodes.iter().map(|node| flow.arrival(node, value)).collect();
        let last = arrivals?.into_iter().max_by_key(|hop| hop.arrival());
        // A host receives a value before it sends it, so the chain ends at a client.
        let mut hops: Vec<&Transfer> =
            std::iter::successors(last, |hop| flow.arrival(&hop.src, value)).collect();
        hops.reverse();
        last.map(|_| Self { value, hops })
    }

    fn total(&self) -> Duration {
        arrived(self.hops[self.hops.len() - 1]).since(arrived(self.hops[0]))
    }

    /// How long each host had the value before it sent it to the next one.
    fn waits(&self) -> impl Iterator<Item = (&'a NodeId, Duration)> {
        self.hops.windows(2).map(|pair| (&pair[1].src, pair[1].sent.time.since(arrived(pair[0]))))
    }

    fn waited(&self) -> Duration {
        self.waits().map(|(_, wait)| wait).sum()
    }
}
