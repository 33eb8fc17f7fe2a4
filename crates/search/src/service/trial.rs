//! One planned fault, and the run that injects it.

mod script;

use std::fmt;
use std::time::Duration;

use glomers_plan::cluster_file::TEST;
use glomers_plan::test::CaseScope;
use glomers_plan::{FaultScript, OperatorCommand, Plan, PlannedHost, PlannedOperation};
use glomers_protocol::NodeId;
use glomers_run::account::{Account, Omission};
use glomers_run::nemeses::OPERATOR;
use glomers_run::requests::{PointKind, RETRY_WINDOW};
use glomers_verdict::cases::CaseVerdict;
use glomers_verdict::facts::Facts;
use glomers_wire::commit_name;
use glomers_workloads::test_program::execution;

pub(crate) use self::script::kill_midway;
use crate::judge::{DOWNTIME, calm};
use crate::service::survey::{Point, Survey};

/// So many errors exhaust most pools of connections.
pub(crate) const ERRORS_OF_LEAK: usize = 32;

/// How much later than expected a point may occur, besides taking twice as long.
const SLACK: Duration = Duration::from_secs(1);
/// How often the executions of an overlap start together.
const ROUNDS: usize = 3;
/// The time from one kill of a flapping host to the next.
const FLAP_PERIOD_S: usize = 8;
/// A late reply waits for its receiver's timeout, if that is at most about a minute.
const MAX_LATENESS: Duration = Duration::from_secs(70);
/// Docker's time between SIGTERM and SIGKILL.
const GRACE_PERIOD: Duration = Duration::from_secs(10);

#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Trial {
    pub(crate) action: Action,
    /// Where the fault begins. Without a point, that is after the execution.
    pub(crate) point: Option<Point>,
    /// The index of the point's occurrence, modulo their number.
    pub(crate) occurrence: usize,
    /// How long an execution takes without faults.
    pub(crate) duration: Duration,
    /// Whether the retries of a lost request are lost too.
    pub(crate) loses_retries: bool,
    pub(crate) pass: Pass,
}

/// The parts of a sweep's plan, the likeliest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Pass {
    /// One fault at each write.
    First,
    /// The other faults at writes, one at each read beside them, a short outage of each role, and
    /// an overlap that has failed.
    Likely,
    Rest,
    /// The faults at a point that another case has had, and power failures of a built-in server.
    Last,
}

#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Action {
    KillSender,
    LoseReply,
    /// The reply is lost, because the application that has sent it is killed.
    KillReceiver,
    CutPower,
    LoseRequest,
    LateReply,
    /// The sender of a request gets SIGTERM, or the host that syncs.
    Deploy,
    /// A host is killed halfway through a silence: before the reply, or after it.
    KillWaiting {
        host: NodeId,
        is_after_reply: bool,
    },
    Outage {
        kind: Outage,
        hosts: Vec<NodeId>,
        lasts: Duration,
    },
    /// Every other one of these requests is lost, during this many executions on one boot. Some
    /// state leaks with each error.
    RepeatedLosses {
        src: NodeId,
        dest: NodeId,
        requests: Vec<String>,
        executions: usize,
    },
    /// No fault, but this many concurrent executions.
    Overlap(usize),
    /// The operator command with this index runs repeatedly, and a fault is aimed into it.
    Command {
        index: usize,
        command: OperatorCommand,
        fault: Outage,
    },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Outage {
    Kill,
    /// Short kills, one after another. Some state goes wrong only at a later reconnection.
    Flap,
    /// A kill, during which the test is executed this many times. Some state leaks with each error.
    Busy(usize),
    Pause,
    Isolate,
    /// A power failure, of which the peers learn only when they send something.
    Vanish,
}

impl Outage {
    /// The name of its fault.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Kill | Self::Flap | Self::Busy(_) | Self::Vanish => "kill",
            Self::Pause => "pause",
            Self::Isolate => "partition",
        }
    }
}

impl Trial {
    pub(crate) fn new(action: Action, point: Option<&Point>, duration: Duration) -> Self {
        let occurrence = point.map_or(0, Point::planned_occurrence);
        let point = point.cloned();
        Self { action, point, occurrence, duration, loses_retries: false, pass: Pass::Rest }
    }

    /// The cases that may reach its point alone. A busy outage has to fail many.
    pub(crate) fn cases<'a>(&'a self, survey: &'a Survey) -> &'a [String] {
        match (&self.action, &self.point) {
            (Action::Outage { kind: Outage::Busy(_), .. }, _) | (_, None) => &[],
            (_, Some(point)) if point.context.is_shared => &survey.shared_cases,
            (_, Some(point)) => point.context.case.as_slice(),
        }
    }

    /// The host that loses power, if one does.
    pub(crate) fn unpowered(&self) -> Option<&NodeId> {
        match &self.action {
            Action::CutPower => self.point.as_ref().map(|point| &point.dest),
            Action::Outage { kind: Outage::Vanish, hosts, .. } => hosts.first(),
            Action::Command { fault: Outage::Vanish, command, .. } => command.hosts.first(),
            _ => None,
        }
    }

    pub(crate) fn outage(&self) -> Option<Duration> {
        if let Action::Outage { lasts, .. } = self.action { Some(lasts) } else { None }
    }

    /// The run, with the other options of `base`.
    pub(crate) fn plan(&self, base: &Plan) -> Plan {
        let mut plan = calm(base);
        if let Action::Command { index, fault, .. } = self.action {
            plan.nemesis = vec![fault.name().to_owned(), OPERATOR.to_owned()];
            plan.nemesis_delay = base.nemesis_delay;
            (plan.operations, plan.load.only_command) = (None, Some(index));
            return plan;
        }
        if let Action::Overlap(count) = self.action {
            let threads = (0..count).cycle().take(count * ROUNDS);
            plan.operations = Some(threads.map(execution).collect());
            (plan.concurrency, plan.time_limit) = (count, 2 * self.duration + SLACK);
            return plan;
        }
        if let Action::RepeatedLosses { executions, .. } = self.action {
            plan.operations = Some(vec![execution(0); executions]);
            plan.nemesis_script = Some(FaultScript::new(self.statements(base)));
            plan.time_limit = (2 * self.duration + SLACK) * executions as u32;
            return plan;
        }

        let first_kill = self.first_kill().map(|host| kill_midway(host, self.duration));
        let expected = self.aim().map_or(self.duration, |(_, at)| at);
        // The probe may have seen the point in a second execution.
        let is_late = self.point.is_some() && expected >= self.duration && first_kill.is_none();
        if is_late && let Some(probe) = glomers_workloads::baseline(base) {
            plan.operations = probe.operations;
        }
        let statements = Vec::from_iter(first_kill.into_iter().chain(self.statements(base)));
        plan.nemesis_script = Some(FaultScript::new(statements));

        let window = Duration::from_secs((2 * expected + SLACK).as_secs() + 1);
        plan.time_limit = window
            + match self.action {
                Action::Outage { lasts, .. } => lasts,
                Action::LateReply => MAX_LATENESS,
                Action::Deploy => GRACE_PERIOD,
                Action::LoseRequest if self.loses_retries => RETRY_WINDOW,
                _ => self.delay() + DOWNTIME,
            };
        if let Action::Outage { kind: Outage::Busy(count), lasts, .. } = self.action {
            let at = |index| expected + lasts * index / (count as u32 + 1);
            let further =
                (1..=count as u32).map(|index| PlannedOperation { at: at(index), ..execution(0) });
            plan.operations.get_or_insert_default().extend(further);
        }

        if let Some(Point { context, .. }) = &self.point
            && let Some(case) = context.case.clone()
        {
            let scope = if context.alone.is_some() { CaseScope::Only } else { CaseScope::AimsAt };
            plan.test_rules.scope = scope(case);
        }
        plan.test_rules.ends_early = true;
        plan.test_rules.aim = self.point.as_ref().map(Point::to_aim);
        plan.test_rules.has_outage = self.outage().is_some();
        if self.loses_retries && self.point.as_ref().is_some_and(|it| it.src.as_str() == TEST) {
            plan.test_rules.habits.is_fragile = true;
        }
        plan
    }

    /// The trial for a run of only this case. `None` if that does not reach its point.
    pub(crate) fn isolated(
        &self,
        case: &str,
        hosts: &[PlannedHost],
        alone: &Account,
    ) -> Option<Self> {
        let mut old = self.point.clone()?;
        let cases = &alone.test.cases;
        let duration = cases.iter().map(|case| case.period.end).max()?;
        (old.context.case, old.context.alone) = (Some(case.to_owned()), Some(duration));
        let found = old.counterpart(hosts, &alone.requests, cases);
        let new = found.filter(|new| new.context.after == old.context.after)?;
        let is_planned = self.occurrence == old.planned_occurrence();
        let occurrence = if is_planned { new.planned_occurrence() } else { self.occurrence };
        Some(Self { point: Some(new), occurrence, duration, ..self.clone() })
    }

    /// Describes what its run has injected. Faults after the last failure that counts are left out.
    pub(crate) fn describe(&self, facts: &Facts) -> String {
        let account = &facts.account;
        let failures = account.test.failures();
        let counted =
            failures.filter(|it| facts.result_of(it).reason.verdict() < CaseVerdict::Interrupted);
        let end = counted.map(|it| account.ready + it.at).max().unwrap_or(Duration::MAX);
        let begun = account.faults.iter().filter(|fault| fault.start <= end).count();
        let own = begun.saturating_sub(self.first_kill().iter().len());
        let mut actual = self.clone();
        if let Action::Outage { kind, lasts, .. } = &mut actual.action {
            (*kind, *lasts) = match (*kind, own, &account.omissions[..]) {
                (Outage::Flap, 1, _) => (Outage::Kill, DOWNTIME),
                (Outage::Flap, ..) => (*kind, Duration::from_secs((own * FLAP_PERIOD_S) as u64)),
                (.., [(_, Omission::CutShort(lasted))]) => (*kind, *lasted),
                _ => (*kind, *lasts),
            };
        }
        match (own, &self.action) {
            (_, Action::Overlap(_) | Action::Command { .. } | Action::RepeatedLosses { .. }) => {
                self.to_string()
            }
            (0, _) => match self.first_kill().filter(|_| begun > 0) {
                Some(host) => format!("only a kill of {host} (planned: {self})"),
                None => format!("no fault (planned: {self})"),
            },
            (2.., Action::LoseRequest) => format!("{self} ({own} attempts lost)"),
            _ => actual.to_string(),
        }
    }

    /// The host that has to be killed for the point to occur.
    fn first_kill(&self) -> Option<&NodeId> {
        self.point.as_ref()?.after_kill_of.as_ref()
    }

    fn aim(&self) -> Option<(u64, Duration)> {
        let occurrences = &self.point.as_ref()?.occurrences;
        Some(occurrences[self.occurrence % occurrences.len()])
    }

    /// The time from the trigger to the fault.
    fn delay(&self) -> Duration {
        match (&self.action, &self.point) {
            (Action::KillWaiting { is_after_reply, .. }, Some(point)) => {
                point.context.silences[usize::from(*is_after_reply)] / 2
            }
            _ => Duration::ZERO,
        }
    }
}

/// The other hosts whose links may be cut.
pub(crate) fn peers(plan: &Plan, hosts: &[NodeId]) -> Vec<NodeId> {
    let allowed = plan.hosts().into_iter().filter(|host| host.faults.allow("partition"));
    allowed.map(|host| host.name).filter(|name| !hosts.contains(name)).collect()
}

pub(crate) fn list(hosts: &[NodeId]) -> String {
    hosts.iter().map(NodeId::as_str).collect::<Vec<_>>().join(", ")
}

impl fmt::Display for Action {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::KillSender => formatter.write_str("killed sender"),
            Self::LoseReply => formatter.write_str("lost reply"),
            Self::KillReceiver => formatter.write_str("killed receiver"),
            Self::CutPower => formatter.write_str("power failure"),
            Self::LoseRequest => formatter.write_str("lost request"),
            Self::LateReply => formatter.write_str("late reply"),
            Self::Deploy => formatter.write_str("deploy"),
            Self::KillWaiting { is_after_reply: false, .. } => {
                formatter.write_str("kill before the reply")
            }
            Self::KillWaiting { .. } => formatter.write_str("kill in the next wait"),
            Self::RepeatedLosses { src, dest, .. } => {
                write!(formatter, "many lost requests from {src} to {dest}")
            }
            Self::Overlap(count) => write!(formatter, "{count} concurrent executions"),
            Self::Command { command, fault, .. } => {
                write!(formatter, "operator command `{}`, with its host {fault}", command.name)
            }
            Self::Outage { kind, hosts, lasts } => {
                write!(formatter, "{} {kind} for {} s", list(hosts), lasts.as_secs())
            }
        }
    }
}

impl fmt::Display for Point {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { src, dest, words, .. } = self;
        match self.kind {
            PointKind::Sync if words.is_empty() => write!(formatter, "a sync of {dest}")?,
            PointKind::Sync => write!(formatter, "the sync after {src} → {dest} {words:?}")?,
            _ => write!(formatter, "{src} → {dest} {words:?}")?,
        }
        if let Some(writes) = &self.context.after {
            write!(formatter, " of {}", commit_name::tables(writes))?;
        }
        self.after_kill_of
            .iter()
            .try_for_each(|host| write!(formatter, " after a kill of {host}"))?;
        self.context.within.iter().try_for_each(|request| write!(formatter, ", in {request}"))
    }
}

impl fmt::Display for Trial {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}", self.action)?;
        self.point.iter().try_for_each(|point| write!(formatter, ", at {point}"))
    }
}

impl fmt::Display for Outage {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::Kill => "down",
            Self::Flap => "restarting repeatedly",
            Self::Busy(_) => "down under load",
            Self::Pause => "paused",
            Self::Isolate => "isolated",
            Self::Vanish => "without power",
        })
    }
}

#[cfg(test)]
mod tests;
