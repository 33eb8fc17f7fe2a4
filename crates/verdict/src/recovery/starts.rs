//! Whether each restarted server has become ready. To its client, one that never listens again
//! looks like a follower that refuses requests.

use std::time::Duration;

use glomers_check::{Finding, FindingKind};
use glomers_protocol::text::{node_or_host, shorten};
use glomers_run::account::{Account, Unready};
use glomers_text::{QUOTE_CHARS, excerpt};

use super::GRACE_PERIOD;
use crate::phase::Phase;

/// A start that was unfinished at the end of the run.
#[derive(Debug)]
pub(super) struct StuckStart<'a> {
    server: &'a Unready,
    /// How long it has lasted without any fault.
    waited: Duration,
}

impl<'a> StuckStart<'a> {
    /// `None` unless a start has outlasted the grace period.
    pub(super) fn longest(account: &'a Account, phase: &Phase) -> Option<Self> {
        let end = account.ended.saturating_sub(account.ready);
        let calm = phase.fault_free_for(end.as_nanos() as u64);
        let starts = account.unready.iter().rev();
        starts
            .map(|server| Self { server, waited: server.uptime.min(calm) })
            .filter(|start| start.waited >= GRACE_PERIOD)
            .max_by_key(|start| start.waited)
    }

    /// The finding if it has had as long as the cluster file allows for a first start.
    pub(super) fn violation(&self) -> Option<Finding> {
        (self.waited >= self.server.timeout).then(|| self.finding("did not recover"))
    }

    /// The finding if it may only be slow.
    pub(super) fn doubt(&self) -> Finding {
        self.finding("may not have recovered")
    }

    fn finding(&self, claim: &str) -> Finding {
        let Unready { host, uptime, problem, last_line, .. } = self.server;
        let mut sentence = format!(
            "{} {} {claim}: {:.0} s after its restart, {problem}.",
            node_or_host(host.as_str()),
            excerpt(host.as_str(), 80),
            uptime.as_secs_f64()
        );
        if let Some(line) = last_line {
            sentence += &format!(" It last logged \"{}\".", shorten(line, QUOTE_CHARS));
        }
        Finding::of(FindingKind::Recovery, sentence, []).of_node(host.as_str())
    }
}
