//! The CPU limit of programs that are starting. Computing takes no virtual time, so a runtime that
//! loads its code uses seconds of CPU time within one virtual second.

use std::time::Duration;

use glomers_node::Time;
use glomers_world::{HostIndex, World};

/// How many times the test's CPU limit a program gets while it starts.
const CPU_LIMIT_FACTOR: u32 = 6;
/// A restarted server gets this much more virtual time than the first start took. It may begin a
/// second late.
const RESTART_MARGIN: Duration = Duration::from_secs(2);

/// The hosts that are starting.
#[derive(Debug, Default)]
pub(super) struct Startups {
    /// Each with the time at which it counts as started, unless it answers init before.
    hosts: Vec<(HostIndex, Time)>,
    /// When a host last answered init. A cluster's hosts do that only at the start of the run.
    answered_at: Time,
}

impl Startups {
    /// Raises the limit of a host until [`end`](Self::end) is called.
    pub(super) fn begin(&mut self, world: &mut World, host: HostIndex) {
        self.begin_until(world, host, Time::MAX);
    }

    /// Raises the limit of restarted servers, whose readiness is not observed.
    pub(super) fn begin_unawaited(&mut self, world: &mut World, host: HostIndex) {
        let end = world.now() + self.answered_at.since(Time::ZERO) + RESTART_MARGIN;
        self.begin_until(world, host, end);
    }

    /// Restores the limit of a host that has answered init.
    pub(super) fn end(&mut self, world: &mut World, host: HostIndex) {
        self.answered_at = world.now();
        self.end_if(world, |starting, _| starting == host);
    }

    /// Restores the limit of the servers that have had their time.
    pub(super) fn end_due(&mut self, world: &mut World) {
        let now = world.now();
        self.end_if(world, |_, end| end <= now);
    }

    fn begin_until(&mut self, world: &mut World, host: HostIndex, end: Time) {
        let limit = world.options().limits.cpu_time.saturating_mul(CPU_LIMIT_FACTOR);
        world.set_cpu_limit(host, limit);
        self.hosts.retain(|(host, _)| world.is_alive(*host));
        self.hosts.push((host, end));
    }

    fn end_if(&mut self, world: &mut World, has_started: impl Fn(HostIndex, Time) -> bool) {
        for (host, _) in self.hosts.extract_if(.., |(host, end)| has_started(*host, *end)) {
            world.set_cpu_limit(host, world.options().limits.cpu_time);
        }
    }
}
