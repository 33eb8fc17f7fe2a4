//! Stall: one thread is held in the middle of its work, while the others run and input arrives.
//!
//! Unlike other faults, a stall begins when a thread reaches its site, which the world reports. A
//! random one is recorded as the statement that would have caught the same thread.

use std::collections::BTreeMap;
use std::time::Duration;

use glomers_check::Value;
use glomers_node::{NodeId, Random, Time};
use glomers_plan::script::{Fault, Start, Statement};
use glomers_plan::{HostKind, Plan};
use glomers_protocol::text::excerpt;
use glomers_workloads::generator::Aim;
use glomers_world::HostIndex;
use glomers_world::stalls::{Point, Search, Site, Stall, StallId, Stalling};

use super::fault::Injection;
use super::watcher::{MARGIN, Watcher};
use super::{Definition, FaultContext, Nemesis, REACTION_TIME, Step, kill};
use crate::CheckedPlan;
use crate::account::Omission;

pub(crate) const DEFINITION: Definition = Definition {
    name: "stall",
    doc: "holds single threads in the middle of their work; needs a program under virtual time",
    explanation: "\
In up to three nodes, one thread after another is held for 6 to 200 ms, before an instruction that
uses shared memory or a call that writes. Its node's other threads keep running, and receive
requests. Linux may do the same at any time. A node with one thread is never stalled, and
--nemesis-interval has no effect.

It finds races between threads: a missing lock, a lock that is released between a check and a write,
and locks that are taken in different orders. Requests must overlap, so use several clients per node
and a high --rate. A sweep does that by itself.",
    settings: &[],
    build: None,
};

/// Each target costs a search for its sites.
const MAX_TARGETS: u64 = 3;
/// Each stall has four entries in the history.
const MAX_RANDOM_STALLS: u32 = 1000;
/// A stall lasts one to four times the gap between two operations, within these bounds on the gap.
/// CPython gives its lock to another thread only after 5 ms, and clients wait for a second.
const GAP_MS: (f64, f64) = (6.0, 50.0);
/// A node that is starting must answer init in time, so it gets no longer stall than this.
const MAX_DURING_START: Duration = Duration::from_secs(1);
const LOCATION_CHARS: usize = 160;

/// The stalls that have not begun.
#[derive(Default)]
pub(super) struct Stalls {
    random: Option<RandomStalls>,
    /// The hosts that search for sites, and since when.
    searches: BTreeMap<HostIndex, (Search, Time)>,
    planned: Vec<Planned>,
}

struct RandomStalls {
    random: Random,
    from: Time,
    /// Chosen at `from`.
    targets: Option<Vec<NodeId>>,
    gap_ms: u64,
    count: u32,
}

/// A statement that waits for a thread.
struct Planned {
    stall: (HostIndex, StallId),
    text: String,
    start: Time,
    end: Option<Time>,
}

/// Where the threads of a plan's programs must be able to stall.
pub(crate) fn stalling(plan: &CheckedPlan) -> Stalling {
    let sites = plan.faults().iter().filter_map(|statement| match &statement.fault {
        Some(Fault::Stall { site, .. }) => Some(site),
        _ => None,
    });
    let has_instruction = sites.clone().any(|site| !matches!(site.point, Point::Call(_)));
    if plan.stalls_threads || plan.has_fault(DEFINITION.name) || has_instruction {
        Stalling::Anywhere
    } else if sites.count() > 0
        || !plan.episodes.is_empty()
        || plan.has_fault(kill::DEFINITION.name)
    {
        Stalling::AtCalls
    } else {
        Stalling::Nowhere
    }
}

impl Stalls {
    pub(super) fn new(plan: &Plan) -> Self {
        // One execution of a test makes many requests.
        let is_test = plan.host_kind() == HostKind::ServersWithTest;
        let gap_ms = if is_test { GAP_MS.0 } else { 1e3 / plan.rate_hz };
        let random = plan.has_fault(DEFINITION.name).then(|| RandomStalls {
            random: Random::derive(plan.seed, "nemesis stall"),
            from: Time::ZERO + plan.nemesis_delay,
            targets: None,
            gap_ms: gap_ms.clamp(GAP_MS.0, GAP_MS.1) as u64,
            count: 0,
        });
        Self { random, ..Self::default() }
    }

    /// When a statement expires.
    pub(super) fn due(&self) -> Option<Time> {
        self.planned.iter().filter_map(|planned| planned.end).min()
    }
}

impl RandomStalls {
    fn targets(&mut self, now: Time, context: &FaultContext<'_>) -> &[NodeId] {
        if now < self.from || self.count >= MAX_RANDOM_STALLS {
            return &[];
        }
        self.targets.get_or_insert_with(|| {
            let mut targets = context.cluster.targets(DEFINITION.name);
            self.random.shuffle(&mut targets);
            targets.truncate(1 + self.random.below(MAX_TARGETS) as usize);
            targets
        })
    }

    fn next_length(&mut self) -> Duration {
        self.count += 1;
        Duration::from_millis(self.gap_ms + self.random.below(3 * self.gap_ms))
    }
}

impl Nemesis {
    /// Begins the fault for a thread that has stalled, if there is one.
    pub(super) fn begin_stall(
        &mut self,
        now: Time,
        context: &mut FaultContext<'_>,
    ) -> Option<Step> {
        let (host, Stall { id, site, unreached_ns, location, .. }) = context.world.take_stall()?;
        let node = context.world.id(host).clone();
        let planned = self.stalls.planned.extract_if(.., |it| it.stall == (host, id)).next();
        let (start, end) = match &planned {
            Some(planned) => (planned.start, planned.end),
            None => {
                let (search, since) = self.stalls.searches[&host];
                let lead = MARGIN.min(Duration::from_nanos(unreached_ns));
                let lead = lead.min(now.since(since).saturating_sub(REACTION_TIME));
                let start = Time::ZERO + (now.since(Time::ZERO) - lead);
                (start, Some(now + self.length_of_stall(search, &node, now)))
            }
        };
        let fault = Fault::Stall { node: node.clone(), site };
        let statement = Statement {
            start: Start::At(start.since(Time::ZERO)),
            lasts: end.map(|end| end.since(start)),
            fault: Some(fault.clone()),
        };
        let description =
            format!("a thread of {node} stalls {}", excerpt(location.as_bytes(), LOCATION_CHARS));
        let step = Step {
            fault: fault.to_string(),
            has_begun: true,
            f: "start-stall".into(),
            request: Value::string(statement.to_string()),
            result: Value::Map(
                [(node.as_str().into(), Value::string(&description))].into_iter().collect(),
            ),
        };
        let injection = Injection::of_stall(fault, (host, id), description, context);
        let id = self.activate(injection, start, context);
        self.script.observe_start(id, planned.map(|planned| planned.text), end);
        Some(step)
    }

    /// The length of a stall that a search has found. If a fault was waiting for it, that is due.
    fn length_of_stall(&mut self, search: Search, node: &NodeId, now: Time) -> Duration {
        if let (Search::Races, Some(random)) = (search, &mut self.stalls.random) {
            return random.next_length();
        }
        let of_episode = self.episode_runner.as_mut().and_then(|it| it.observe_stall(now, node));
        let mut longest = of_episode.unwrap_or(MARGIN);
        for schedule in &mut self.schedules {
            if let Some(delay) = schedule.ambush.as_mut().and_then(|it| it.watcher.observe_stall())
            {
                (schedule.due, longest) = (Some(now + delay), longest.max(delay));
            }
        }
        longest + MARGIN
    }

    /// Executes a statement of the script.
    pub(super) fn plan_stall(
        &mut self,
        (node, site): (&NodeId, Site),
        text: String,
        (start, end): (Time, Option<Time>),
        context: &mut FaultContext<'_>,
    ) {
        let host = context.host(node, end.is_some_and(|end| end <= start + MAX_DURING_START));
        match host.zip(host.and_then(|host| context.world.plan_stall(host, site))) {
            Some(stall) => self.stalls.planned.push(Planned { stall, text, start, end }),
            None => self.omissions.push((text, Omission::NotReached)),
        }
    }

    /// Gives up the statements that end by this time.
    pub(super) fn expire_stalls(&mut self, by: Time, context: &mut FaultContext<'_>) {
        for planned in self.stalls.planned.extract_if(.., |it| it.end.unwrap_or(Time::MAX) <= by) {
            context.world.end_stall(planned.stall.0, planned.stall.1);
            self.omissions.push((planned.text, Omission::NotReached));
        }
    }

    /// Tells each host what to search for. Call it before the world continues.
    pub(super) fn update_searches(&mut self, now: Time, context: &mut FaultContext<'_>) {
        let racing = self.stalls.random.as_mut().map_or(&[][..], |it| it.targets(now, context));
        let watchers = self.schedules.iter().filter_map(|it| Some(&it.ambush.as_ref()?.watcher));
        let watchers = watchers.chain(self.episode_runner.iter().map(|runner| &runner.watcher));
        let doomed = watchers.filter_map(Watcher::search);
        let wanted = (racing.iter().map(|node| (node, Search::Races)))
            .chain(doomed.flat_map(|(nodes, search)| nodes.iter().map(move |node| (node, search))));
        let mut wanted: BTreeMap<HostIndex, Search> = wanted
            .filter_map(|(node, search)| {
                Some((
                    context.host(
                        node,
                        matches!(
                            search,
                            Search::Changes { .. } | Search::Call { .. } | Search::Census
                        ),
                    )?,
                    search,
                ))
            })
            .collect();
        self.stalls.searches.retain(|host, (search, _)| {
            let is_unchanged = wanted.get(host) == Some(search);
            match is_unchanged {
                true => _ = wanted.remove(host),
                false => context.world.search_stalls(*host, Search::Off),
            }
            is_unchanged
        });
        for (host, search) in wanted {
            context.world.search_stalls(host, search);
            self.stalls.searches.insert(host, (search, now));
        }
    }

    /// Stops the random stalls.
    pub(super) fn stop_stalling(&mut self) {
        self.stalls.random = None;
    }

    /// Favors the node of the latest active stall, whose thread other requests can overtake.
    pub(super) fn aim_at_stall(&self, nodes: &[NodeId]) -> Option<Aim> {
        self.active.iter().rev().find_map(|(_, injection)| {
            let Fault::Stall { node, .. } = &injection.fault else { return None };
            Some(Aim { node: nodes.iter().position(|it| it == node)?, wanted: None })
        })
    }
}

impl FaultContext<'_> {
    /// The host of a running node.
    fn host(&self, node: &NodeId, may_be_starting: bool) -> Option<HostIndex> {
        let Self { world, cluster } = self;
        let index = cluster.index_of(node).filter(|it| cluster.is_running(world, *it))?;
        world.find(node).filter(|_| may_be_starting || cluster.is_ready(world, index))
    }
}
