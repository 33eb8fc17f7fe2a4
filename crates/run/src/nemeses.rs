//! The nemesis: the faults that a run injects.
//!
//! Random faults, one per file, alternately start and end, with random pauses that average
//! `--nemesis-interval`. Each has its own schedule and random stream, so disabling one does not
//! affect the others. The `adversary` reacts to the traffic instead, or follows the `episodes` of a
//! sweep. A [`script`] lists faults with their times. In each case a fault is a value, which
//! `fault` injects and heals. Every run records its faults as a script that replays them.
//!
//! An aimed fault waits for its moment with the `watcher`, and an attack proceeds in `stages`.

pub mod adversary;
mod ambush;
mod asymmetric;
mod clock;
mod command_entry;
mod connection;
mod description;
mod disk_errors;
mod duplication;
mod episodes;
mod fault;
mod flaky;
mod host_actions;
mod kill;
mod late;
mod loss;
mod membership;
mod one_way;
mod operator;
mod partition;
mod pause;
mod record;
mod reordering;
mod requirements;
mod reset;
mod rules;
mod schedule;
pub mod script;
mod slow;
mod stages;
pub(crate) mod stall;
mod syncs;
mod targets;
mod watcher;

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use glomers_check::{CompactSort, Name, Operation, Value};
use glomers_node::{Random, Time};
use glomers_plan::episodes::Outcome;
use glomers_plan::script::{Fault, Start, Statement};
use glomers_plan::settings::{Setting, Settings};
use glomers_plan::{FaultScript, Plan};
use glomers_protocol::NodeId;
use glomers_text::span::Span;
use glomers_wire::decoder::Decoder;
use glomers_workloads::generator::{Aim, Calm};
use glomers_world::World;

use self::adversary::{Adversary, Order};
pub use self::description::{Targets, describe};
use self::episodes::EpisodeRunner;
use self::fault::Injection;
pub use self::host_actions::NO_EFFECT;
use self::late::LateMessages;
pub use self::operator::AIMED as AIMED_AT_COMMANDS;
use self::operator::Operator;
pub(crate) use self::requirements::check;
pub use self::requirements::check_real_time;
use self::schedule::Schedule;
use self::script::{Request, ScriptRun};
use self::stall::Stalls;
pub(crate) use self::stall::stalling;
use crate::CheckedPlan;
use crate::account::{InjectedFault, Omission};
use crate::cluster::{Cluster, NodeKind};

/// The definition of a random fault.
pub struct Definition {
    /// Its name on the command line.
    pub name: &'static str,
    /// What it does, for `--help`.
    pub doc: &'static str,
    /// What it does exactly, and which mistakes it tends to find, for `glomers explain`.
    pub explanation: &'static str,
    /// Its options.
    pub settings: &'static [&'static Setting],
    /// `None` for a fault without a schedule, such as the adversary.
    build: Option<fn(&Settings) -> Generator>,
}

/// The random faults of nodes and their links that any run can inject, in alphabetical order.
pub const ALL: &[Definition] = FAULTS;

/// A static, because the closures in a constant are compiled again in every crate that uses it.
static FAULTS: &[Definition] = &[
    asymmetric::DEFINITION,
    duplication::DEFINITION,
    flaky::DEFINITION,
    kill::DEFINITION,
    loss::DEFINITION,
    membership::DEFINITION,
    one_way::DEFINITION,
    partition::DEFINITION,
    pause::DEFINITION,
    reordering::DEFINITION,
    slow::DEFINITION,
];

/// The random faults of clocks, threads, disks and TCP connections, and operator commands. They
/// need virtual time, and a run whose nodes don't support one of them is refused.
pub const MACHINE_FAULTS: &[Definition] = &[
    clock::DEFINITION,
    operator::DEFINITION,
    reset::DEFINITION,
    stall::DEFINITION,
    syncs::FAILURE,
    syncs::STALL,
    syncs::WRITE_FAILURE,
];

/// The shortest delay between an event and the fault that reacts to it. A script can't order a
/// fault among the events of one instant, so without it the fault could not be replayed.
pub const REACTION_TIME: Duration = Duration::from_nanos(1);

/// The name of the fault that aims at the current coordinator, instead of acting at random.
pub const ADVERSARY: &str = adversary::DEFINITION.name;

pub const STALL: &str = stall::DEFINITION.name;

pub const LATE: &str = late::DEFINITION.name;

pub const KILL: &str = kill::DEFINITION.name;

/// A failed write and a failed sync.
pub const DISK_ERRORS: [&str; 2] = [syncs::WRITE_FAILURE.name, syncs::FAILURE.name];

pub const OPERATOR: &str = operator::DEFINITION.name;

/// Every fault that a plan can name: the adversary, and the random faults.
pub fn definitions() -> impl Iterator<Item = &'static Definition> + Clone {
    [&adversary::DEFINITION, &late::DEFINITION].into_iter().chain(ALL).chain(MACHINE_FAULTS)
}

/// The names of the faults in [`ALL`].
pub fn names() -> impl Iterator<Item = &'static str> {
    ALL.iter().map(|definition| definition.name)
}

/// The names of the faults that work with any node: all except `membership`, which needs the node's
/// support.
pub fn all() -> Vec<&'static str> {
    all_but(&[])
}

/// Like `all`, but without `excluded`.
pub fn all_but(excluded: &[&str]) -> Vec<&'static str> {
    names()
        .filter(|name| *name != membership::DEFINITION.name && !excluded.contains(name))
        .collect()
}

/// The fault of that name.
pub fn find(name: &str) -> Option<&'static Definition> {
    definitions().find(|definition| definition.name == name)
}

/// Generates a fault each time one starts. Uses only the given stream, and consumes the same amount
/// of it regardless of what the nodes do.
type Generator = Box<dyn FnMut(&[NodeId], &mut Random) -> Generated>;

/// A randomly generated fault.
pub(crate) struct Generated {
    fault: Fault,
    /// The random choice, for the request entry in the history.
    request: Value,
}

/// The world and cluster that a fault acts on.
pub(crate) struct FaultContext<'a> {
    pub(crate) world: &'a mut World,
    pub(crate) cluster: &'a mut Cluster,
}

impl FaultContext<'_> {
    /// The nodes that have not left, dead or alive: first those of the plan, then those that have
    /// joined.
    pub(crate) fn nodes(&self) -> Vec<NodeId> {
        self.cluster.present()
    }
}

/// An action of the nemesis. The history has two entries for it: the request and the result.
pub(crate) struct Step {
    /// The fault that began or ended, in script syntax.
    pub(crate) fault: String,
    pub(crate) has_begun: bool,
    pub(crate) f: Name,
    pub(crate) request: Value,
    pub(crate) result: Value,
}

/// Identifies a fault that has begun.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct InjectionId(usize);

/// The faults of one run and when each acts next. The default has no faults.
#[derive(Default)]
pub(crate) struct Nemesis {
    schedules: Vec<Schedule>,
    pub(crate) script: ScriptRun,
    adversary: Option<Adversary>,
    episode_runner: Option<EpisodeRunner>,
    /// What became of the episodes, once their runner has stopped.
    pub(crate) episodes: Vec<Outcome>,
    /// When the last fault was healed, while the operations go on.
    healed_at: Option<Time>,
    operator: Option<Operator>,
    stalls: Stalls,
    late_messages: Option<Rc<RefCell<LateMessages>>>,
    mean_pause: Duration,
    /// When every fault ends, if that is before the end of the operations.
    heal_at: Option<Time>,
    /// When the period without faults begins. Unlike `heal_at`, a replay has it too.
    calm_at: Option<Time>,
    active: Vec<(InjectionId, Injection)>,
    /// Every fault so far, with its beginning and its end.
    record: Vec<Recorded>,
    /// What each of them did.
    pub(crate) injected: Vec<InjectedFault>,
    pub(crate) omissions: Vec<(String, Omission)>,
    /// When the operations end. The faults that end then must do so in the order of a replay.
    time_limit: Time,
    /// Whether the script lists the faults of a recorded run, which spared the same nodes.
    is_replay: bool,
    /// Whether all active faults are being healed.
    is_healing: bool,
}

struct Recorded {
    fault: Fault,
    start: Time,
    end: Option<Time>,
}

impl Nemesis {
    /// The faults of a plan: random ones, each with its own stream of the seed, and those of its
    /// script.
    pub(crate) fn new(
        plan: &CheckedPlan,
        world: &mut World,
        nodes: NodeKind,
        decoder: &Decoder,
    ) -> Self {
        let schedules = definitions()
            .filter(|definition| plan.has_fault(definition.name))
            .filter_map(|definition| Schedule::new(definition, plan, world, nodes))
            .collect();
        let script = ScriptRun::start(plan, world, decoder);
        let is_replay = plan.operations.is_some();
        let calm_at = (!plan.liveness.is_zero())
            .then(|| Time::ZERO + plan.time_limit.saturating_sub(plan.liveness));
        let heal_at = calm_at.filter(|_| !is_replay || !plan.nemesis.is_empty());
        let episode_runner = EpisodeRunner::start(plan, world);
        let adversary = (plan.has_fault(ADVERSARY) && episode_runner.is_none())
            .then(|| Adversary::start(plan, world));
        Self {
            schedules,
            script,
            adversary,
            episode_runner,
            operator: Operator::of(plan),
            stalls: Stalls::new(plan),
            late_messages: plan.has_fault(LATE).then(|| LateMessages::start(plan, world)),
            mean_pause: plan.nemesis_interval,
            heal_at,
            calm_at,
            time_limit: Time::ZERO + plan.time_limit,
            is_replay,
            ..Self::default()
        }
    }

    /// When it acts next, counted from the first operation.
    pub(crate) fn due(&self) -> Option<Time> {
        let of_schedules = self.schedules.iter().filter_map(|schedule| schedule.due);
        of_schedules
            .chain(self.script.due())
            .chain(self.adversary.as_ref().map(Adversary::due))
            .chain(self.episode_runner.as_ref().map(EpisodeRunner::due))
            .chain(self.operator.as_ref().map(|operator| operator.due))
            .chain(self.overdue_command().map(|(_, at)| at))
            .chain(self.heal_at)
            .chain(self.stalls.due())
            .chain(self.late_messages.as_ref().and_then(|late| late.borrow().due()))
            .min()
    }

    /// The load that the current attack or stall needs.
    pub(crate) fn aim(&self, plan: &Plan) -> Option<Aim> {
        let attack =
            self.adversary.as_ref().filter(|_| plan.load.is_aimed).and_then(Adversary::aim);
        let attack = attack.or_else(|| self.episode_runner.as_ref()?.aim());
        attack.or_else(|| plan.load.is_contended.then(|| self.aim_at_stall(&plan.nodes))?)
    }

    /// The planned period without faults that the run is in.
    pub(crate) fn calm(&self) -> Option<Calm> {
        let since = self.healed_at.or_else(|| self.episode_runner.as_ref()?.calm_since())?;
        self.active.is_empty().then_some(Calm { since, is_final: self.healed_at.is_some() })
    }

    /// Whether no fault has been active within this time before `now`.
    pub(crate) fn is_idle_for(&self, duration: Duration, now: Time) -> bool {
        self.record.iter().all(|fault| fault.end.is_some_and(|end| end + duration <= now))
    }

    /// Whether no fault is active, and none is still to come.
    pub(crate) fn is_finished(&self) -> bool {
        self.active.is_empty() && self.due().is_none() && self.script.not_begun().is_empty()
    }

    /// Records that an operation has succeeded at a node.
    pub(crate) fn observe_success(&mut self, now: Time, node: &NodeId, operation: &Operation) {
        self.operator.iter_mut().for_each(|operator| operator.last_success = now);
        if let Some(runner) = &mut self.episode_runner {
            runner.observe_success(now, node, operation);
        }
        if let Some(adversary) = &mut self.adversary {
            adversary.observe_success(now, operation.f != "read");
        }
    }

    /// Records whether a node has answered its latest request, even if only with an error.
    pub(crate) fn observe_response(&mut self, node: &NodeId, has_answered: bool) {
        if let Some(runner) = &mut self.episode_runner {
            runner.observe_response(node, has_answered);
        }
    }

    /// Acts, if something is due.
    pub(crate) fn act(
        &mut self,
        now: Time,
        world: &mut World,
        cluster: &mut Cluster,
    ) -> Option<Step> {
        let mut context = FaultContext { world, cluster };
        if let Some(step) = self.begin_stall(now, &mut context) {
            return Some(step);
        }
        if self.heal_at.is_some_and(|at| at <= now) {
            (self.heal_at, self.healed_at) = (None, Some(now));
            if !self.is_replay {
                self.end_script(now);
            }
            self.stop_choosing();
            self.is_healing = true;
        }
        context.cluster.observe_commands(context.world);
        if let Some((id, _)) = self.active.iter().find(|(_, it)| it.is_over(&context)) {
            return self.end(*id, now, &mut context);
        }
        self.script.observe_syncs(&context);
        let step = (self.follow_schedules(now, &mut context))
            .or_else(|| self.delay_message(now, &mut context))
            .or_else(|| self.run_command(now, &mut context))
            .or_else(|| self.obey_adversary(now, &mut context));
        if step.is_some() {
            return step;
        }
        loop {
            if self.is_healing {
                if let Some(id) = self.oldest_to_heal() {
                    return self.end(id, now, &mut context);
                }
                self.is_healing = false;
                self.expire_stalls(Time::MAX, &mut context);
            }
            let Some(request) = self.script.next(now) else {
                if let Some((id, _)) = self.overdue_command().filter(|(_, at)| *at <= now) {
                    return self.end(id, now, &mut context);
                }
                self.expire_stalls(now, &mut context);
                self.update_searches(now, &mut context);
                return None;
            };
            match request {
                Request::Begin { fault: Fault::Stall { node, site }, lasts, text } => {
                    let period = (now, lasts.map(|lasts| now + lasts));
                    self.plan_stall((&node, site), text, period, &mut context);
                }
                Request::Begin { fault, lasts, text } => {
                    let name = fault.name();
                    let (id, step) =
                        self.begin(name, fault, Value::string(&text), now, &mut context);
                    self.script.observe_start(id, Some(text), lasts.map(|lasts| now + lasts));
                    return Some(step);
                }
                Request::End(_) if self.time_limit <= now => {
                    self.end_script(now);
                    self.is_healing = true;
                }
                Request::End(id) => {
                    // The fault may already be healed.
                    if let Some(step) = self.end(id, now, &mut context) {
                        return Some(step);
                    }
                }
                Request::Heal => self.is_healing = true,
            }
        }
    }

    /// Injects no more faults, and heals the oldest one that is still active. Commands are last.
    pub(crate) fn stop(
        &mut self,
        now: Time,
        world: &mut World,
        cluster: &mut Cluster,
    ) -> Option<Step> {
        (self.heal_at, self.healed_at) = (None, None);
        self.script.cancel();
        let mut context = FaultContext { world, cluster };
        self.stop_choosing();
        self.update_searches(now, &mut context);
        self.expire_stalls(Time::MAX, &mut context);
        let id = self.oldest_to_heal().or_else(|| Some(self.active.first()?.0))?;
        self.end(id, now, &mut context)
    }

    /// Stops all that chooses faults, apart from the script.
    fn stop_choosing(&mut self) {
        (self.schedules, self.adversary, self.operator) = (Vec::new(), None, None);
        self.episodes.extend(self.episode_runner.take().into_iter().flat_map(|it| it.outcomes));
        self.late_messages = None;
        self.stop_stalling();
    }

    fn oldest_to_heal(&self) -> Option<InjectionId> {
        self.active.iter().find(|(_, injection)| !injection.fault.is_command()).map(|(id, _)| *id)
    }

    /// The faults so far, as a script that replays them.
    pub(crate) fn script(&self) -> FaultScript {
        FaultScript::new(statements_of(&self.record))
    }

    /// Executes the adversary's next order. In the history, both ends of an attack quote its
    /// statement.
    fn obey_adversary(&mut self, now: Time, context: &mut FaultContext<'_>) -> Option<Step> {
        let next_id = InjectionId(self.record.len());
        let order = match &mut self.episode_runner {
            Some(runner) => runner.next(now, next_id, context),
            None => self.adversary.as_mut()?.next(now, next_id, context),
        };
        if self.episode_runner.as_ref().is_some_and(|runner| runner.is_finished) {
            self.stop_choosing();
            self.healed_at = Some(now);
        }
        let (id, step) = match order? {
            Order::Begin(mut fault) => {
                let targets = context.cluster.targets(fault.permission());
                for spared in context.nodes().iter().filter(|node| !targets.contains(node)) {
                    fault.leave_out(spared);
                }
                self.begin(fault.name(), fault, Value::Nil, now, context)
            }
            Order::End(id) => (id, self.end(id, now, context)?),
        };
        let start = Span(self.record[id.0].start.since(Time::ZERO));
        Some(Step { request: Value::string(format!("at {start} {}", step.fault)), ..step })
    }
}

fn statements_of(record: &[Recorded]) -> Vec<Statement> {
    let statement = |recorded: &Recorded| Statement {
        start: Start::At(recorded.start.since(Time::ZERO)),
        lasts: recorded
            .end
            .filter(|_| recorded.fault.has_duration())
            .map(|end| end.since(recorded.start)),
        fault: Some(recorded.fault.clone()),
    };
    // The statement of a stall begins before the stall is recorded.
    let mut record: Vec<&Recorded> = record.iter().collect();
    record.compact_sort_by_key(|recorded| recorded.start);
    record.into_iter().map(statement).collect()
}

#[cfg(test)]
mod tests;
