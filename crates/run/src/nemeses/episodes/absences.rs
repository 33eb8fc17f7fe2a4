//! Takes each replica away in turn, to show that the others count again.
//!
//! A replica that has stopped replicating may still forward its clients' requests, so only the
//! absence of a peer reveals it. This module only causes the absences. The verdict on them
//! follows from the history, so a replay has the same finding.
//!
//! The probe notes the hosts without which a fresh cluster still serves writes. If writes stop when
//! a seed cuts off such a host, the host returns, and the cluster gets a long calm period. Only a
//! second, equally long absence without a write is evidence. The check ends early if writes fail
//! even with all hosts present.

use std::collections::VecDeque;

use glomers_plan::redundancy::Redundancy;
use glomers_protocol::NodeId;

use super::steps::{Progress, Step};

pub(super) struct Absences {
    redundancy: Redundancy,
    current: Option<(NodeId, Purpose)>,
    pending: VecDeque<(NodeId, Purpose)>,
    /// Whether the cluster has failed in spite of all the time that it may take.
    pub(super) has_failed: bool,
}

/// Why a host is away.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Purpose {
    /// The cluster should serve without it.
    Test,
    /// The cluster needed it in the probe. If it no longer does, another host has taken its role.
    Control,
    /// Its test has failed, perhaps only because a peer was still recovering.
    Retry,
    /// The retry has failed too, perhaps only because a failover takes long.
    Extension,
}

impl Absences {
    pub(super) fn new(redundancy: Redundancy) -> Self {
        Self { redundancy, current: None, pending: VecDeque::new(), has_failed: false }
    }

    /// Plans one absence of each dispensable host.
    pub(super) fn plan_round(&mut self) {
        let hosts = self.redundancy.dispensable.iter();
        self.pending = hosts.map(|host| (host.clone(), Purpose::Test)).collect();
    }

    /// The host that is away.
    pub(super) fn current(&self) -> Option<&NodeId> {
        self.current.as_ref().map(|(host, _)| host)
    }

    /// The next steps, or none at the end of a round. While a host is away, the last step awaits
    /// writes, and `has_served` is its result.
    pub(super) fn next(&mut self, has_served: bool) -> Vec<Step> {
        use Progress::{Calm, Service, Writes};
        use Step::{Await, Isolate, Resume, Return, Silence, Sleep};
        // Requests during these waits would be expensive, and show nothing more.
        let wait = [Silence, Sleep(self.redundancy.timeout.unwrap_or_default()), Resume];

        let Some((host, purpose)) = self.current.take() else {
            self.current = self.pending.pop_front();
            return match self.current.clone() {
                None => Vec::new(),
                Some((host, Purpose::Retry)) => {
                    [&wait[..], &[Await(Service), Isolate(host), Await(Writes)]].concat()
                }
                Some((host, _)) => vec![Isolate(host), Await(Writes)],
            };
        };

        match (purpose, has_served) {
            (Purpose::Test, false) if self.redundancy.timeout.is_some() => {
                let needed = self.redundancy.indispensable.iter();
                self.pending = needed.map(|host| (host.clone(), Purpose::Control)).collect();
                self.pending.push_back((host.clone(), Purpose::Retry));
            }
            (Purpose::Control, true) => self.pending.clear(),
            (Purpose::Retry, false) => {
                self.current = Some((host, Purpose::Extension));
                return [&wait[..], &[Await(Writes)]].concat();
            }
            (Purpose::Extension, false) => self.has_failed = true,
            _ => {}
        }
        vec![Return(vec![host]), Await(Calm)]
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    /// The hosts that are taken from a cluster which needs these, and whether it fails.
    fn round(needed: &[&str]) -> (String, bool) {
        let mut absences = Absences::new(Redundancy {
            dispensable: vec!["b".into(), "c".into()],
            indispensable: vec!["a".into()],
            timeout: Some(Duration::from_secs(90)),
            ..Redundancy::default()
        });
        absences.plan_round();
        let mut taken = String::new();
        loop {
            let has_served = absences.current().is_none_or(|it| !needed.contains(&it.as_str()));
            let steps = absences.next(has_served);
            if steps.is_empty() {
                return (taken, absences.has_failed);
            }
            for step in steps {
                if let Step::Isolate(host) = step {
                    taken += host.as_str();
                }
            }
        }
    }

    #[test]
    fn a_cluster_fails_only_if_it_needs_more_hosts_than_in_the_probe() {
        assert_eq!(round(&["a"]), ("bc".into(), false));
        assert_eq!(round(&["c"]), ("bca".into(), false));
        assert_eq!(round(&["a", "b"]), ("bab".into(), true));
    }
}
