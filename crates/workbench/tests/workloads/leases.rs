//! The adversary finds lease bugs that need a second fault inside a partition.

use std::cell::Cell;
use std::rc::Rc;
use std::time::{Duration, SystemTime};

use glomers_check::Validity;
use glomers_node::{Node, NodeId, Router, RpcError, Time, messages};
use glomers_run::nemeses::ADVERSARY;
use glomers_workbench::{LatencyDistribution, Simulation};

const TICK: Duration = Duration::from_millis(50);
const LEASE: Duration = Duration::from_millis(300);
const SILENCE: Duration = Duration::from_millis(450);

messages! { "echo" struct Echo { echo: String } => "echo_ok" struct EchoOk { echo: String }; }
messages! { "renew" struct Renew { sent: Duration }; "grant" struct Grant { sent: Duration }; }

#[derive(Debug, Clone, Copy, PartialEq)]
enum Bug {
    None,
    CountsTicks,
    CountsFromReply,
    /// The same, but after a silence the node distrusts its lease for a while.
    CountsFromSteadyReply,
    UsesTimeOfDay,
}

/// n0 holds a lease while any peer grants it.
#[derive(Clone)]
struct Member {
    node: Node,
    bug: Bug,
    ticks: Rc<Cell<u32>>,
    expires: Rc<Cell<Duration>>,
    trusted_from: Rc<Cell<Duration>>,
    /// How many grants have not expired, in the whole cluster.
    grants: Rc<Cell<u32>>,
}

impl Member {
    fn clock(&self) -> Duration {
        match self.bug {
            Bug::CountsTicks => TICK * self.ticks.get(),
            Bug::UsesTimeOfDay => {
                self.node.system_time().duration_since(SystemTime::UNIX_EPOCH).expect("after 1970")
            }
            _ => self.node.now().since(Time::ZERO),
        }
    }

    async fn tick(self) {
        while self.node.id().as_str() == "n0" {
            for peer in self.node.peers() {
                self.node.send(peer.clone(), &Renew { sent: self.clock() });
            }
            self.node.sleep(TICK).await;
            self.ticks.set(self.ticks.get() + 1);
        }
    }

    async fn renew(&self, holder: NodeId, Renew { sent }: Renew) {
        self.grants.set(self.grants.get() + 1);
        self.node.send(holder, &Grant { sent });
        self.node.sleep(LEASE + 2 * TICK).await;
        self.grants.set(self.grants.get() - 1);
    }

    async fn grant(&self, _: NodeId, Grant { sent }: Grant) {
        let is_steady = self.clock() + LEASE < self.expires.get() + SILENCE;
        if self.bug == Bug::CountsFromSteadyReply && !is_steady {
            self.trusted_from.set(self.clock() + 2 * LEASE);
        }
        let start = match self.bug {
            Bug::CountsFromReply | Bug::CountsFromSteadyReply => self.clock(),
            _ => sent,
        };
        self.expires.set(self.expires.get().max(start + LEASE));
    }

    /// Returns a wrong echo if the node relies on a lease that no peer honors.
    async fn echo(&self, Echo { echo }: Echo) -> Result<EchoOk, RpcError> {
        let has_lease = (self.trusted_from.get()..self.expires.get()).contains(&self.clock());
        let is_stale = has_lease && self.grants.get() == 0;
        Ok(EchoOk { echo: if is_stale { "stale".to_owned() } else { echo } })
    }
}

fn is_found(bug: Bug, faults: &str) -> bool {
    let simulation = Simulation::new("echo")
        .node_count(3)
        .concurrency(30)
        .rate_hz(20.0)
        .time_limit(Duration::from_secs(15))
        .latency(5.0, LatencyDistribution::Constant)
        .nemesis(&[ADVERSARY], Duration::from_secs(1))
        .setting("nemesis-adversary-tactics", "stale")
        .setting("nemesis-adversary-faults", faults);
    (0..3).any(|seed| {
        let grants = Rc::default();
        let outcome = simulation.clone().seed(seed).run(move |node| {
            let (ticks, expires, trusted_from) = Default::default();
            let grants = Rc::clone(&grants);
            let member = Member { node, bug, ticks, expires, trusted_from, grants };
            member.node.spawn(member.clone().tick());
            Router::new(member).on(Member::echo).on_notice(Member::renew).on_notice(Member::grant)
        });
        outcome.validity == Validity::Invalid
    })
}

#[test]
fn each_lease_bug_needs_its_own_fault_besides_the_partition() {
    for (bug, fault) in [
        (Bug::CountsTicks, "pause"),
        (Bug::CountsFromReply, "slow"),
        (Bug::CountsFromSteadyReply, "slow"),
        (Bug::UsesTimeOfDay, "clock"),
    ] {
        assert!(is_found(bug, &format!("partition,{fault}")), "{bug:?}");
        assert!(!is_found(bug, "partition"), "{bug:?}");
    }
    assert!(!is_found(Bug::None, "partition,pause,slow,clock"));
}
