//! The operator commands of a cluster file, with one kind of fault aimed into them.

use glomers_plan::PlannedHost;
use glomers_run::nemeses::{AIMED_AT_COMMANDS, KILL, OPERATOR};

use super::{Strategy, selection};
use crate::service::survey::Survey;
use crate::service::trial::{Action, Outage, Trial};
use crate::sweep::limits;
use crate::sweep::promise::is_consensus;
use crate::sweep::setup::{Reason, Setup, relevant_if, unless_ruled_out};
use crate::sweep::turn::{Draft, Turn, describe_faults};

pub(super) const STRATEGY: Strategy = Strategy {
    name: limits::COMMANDS,
    weight: 8,
    is_favored: |_| false,
    does: "runs operator commands, and aims kills, pauses and faults of the network into them",
    needs: "a cluster file with `operator.NAME`",
    effects: &[OPERATOR],
    applies,
    trials: Some(trials),
    plan: |turn| selection::plan_or(turn, limits::COMMANDS, at_random),
};

/// What happens to the host of an operator command. Kills have the most moments to choose from.
const IN_COMMANDS: [Outage; 6] =
    [Outage::Kill, Outage::Vanish, Outage::Isolate, Outage::Pause, Outage::Kill, Outage::Vanish];

fn applies(setup: &Setup) -> Result<(), Reason> {
    if setup.base.has_fault(OPERATOR) {
        return setup.varies_faults();
    }
    relevant_if(setup.base.has_operator_commands(), "needs a cluster file with `operator.NAME`")?;
    unless_ruled_out(setup.limits.commands_ruled_out_by.as_deref())
}

fn at_random(turn: &Turn<'_>) -> Draft {
    if !turn.trials.is_empty() {
        return turn.next_trial();
    }
    let (setup, mut random) = (turn.setup, turn.stream("aimed faults"));
    let is_useless = |fault| match fault {
        KILL => setup.base.load.has_probed_roles && setup.subject.durable_roles.is_empty(),
        _ => fault == "partition" && setup.base.nodes.len() == 1 && setup.limits.adds_faults(),
    };
    let mut faults = AIMED_AT_COMMANDS.to_vec();
    faults.retain(|fault| setup.allows(fault) && !is_useless(*fault));
    faults.extend(faults.contains(&KILL).then_some(KILL));
    // A round has all commands together, and then each alone. Each round shifts the faults by one.
    let choices = 1 + setup.base.operator_commands().len();
    let (round, choice) = (turn.number as usize / choices, turn.number as usize % choices);
    let fault = (round + choice).checked_rem(faults.len()).map(|index| faults[index]);
    let mut plan = turn.begin(fault.as_slice());
    plan.load.only_command = choice.checked_sub(1);
    plan.load.is_aimed = is_consensus(&plan);
    plan.load.kills_only_durable = setup.limits.adds_faults();
    if fault == Some(KILL) && random.chance(0.5) {
        turn.cut_power(&mut plan);
    }
    let faults = fault.map(|_| describe_faults(&plan));
    turn.add_commands(&mut plan);
    let faults = faults.or_else(|| turn.add_some(&mut plan, setup.random_faults()));
    turn.finish(plan, faults)
}

/// Each command gets one fault before any gets the next.
fn trials(setup: &Setup, survey: &Survey) -> Vec<Trial> {
    let (hosts, commands) = (setup.base.hosts(), setup.base.operator_commands());
    let mut trials = Vec::new();
    for fault in IN_COMMANDS {
        for (index, command) in commands.iter().cloned().enumerate() {
            let is_allowed = |host: &PlannedHost| match fault {
                Outage::Vanish => setup.may_lose_power(host),
                _ => host.accepts(fault.name()),
            };
            if hosts.iter().filter(|host| command.hosts.contains(&host.name)).any(is_allowed) {
                let action = Action::Command { index, command, fault };
                trials.push(Trial::new(action, None, survey.duration));
            }
        }
    }
    trials
}
