//! What a run did not test: faults without an effect, parts of its script, or its servers. One run
//! only gets warnings, because Maelstrom would pass it. A sweep of such runs is unknown.

use std::collections::BTreeMap;
use std::fmt;

use glomers_check::Validity;
use glomers_run::account::{Account, CommandFailure, CommandTally, Effect, Omission};
use glomers_text::span::Span;
use glomers_text::{count, excerpt, listed};
use serde::{Deserialize, Serialize};

use crate::facts::{Facts, Policy, Progress};
use crate::warnings::{Warning, WarningKind};

/// Why a valid run proves nothing about faults. It displays as a sentence.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Untested {
    /// The test program exchanged no traffic with another host.
    Servers,
    /// The plan has faults, but none affected anything.
    Faults,
    /// Other faults took effect, but not that of the seed's strategy.
    Strategy,
}

impl Untested {
    pub fn of(account: &Account) -> Option<Self> {
        if account.is_test_isolated {
            return Some(Self::Servers);
        }
        (account.has_planned_faults && account.hits().next().is_none()).then_some(Self::Faults)
    }
}

impl fmt::Display for Untested {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::Servers => {
                "The test never reached a server. Check that it does not skip itself, and that it \
                 connects to the hosts by name."
            }
            Self::Strategy => "The fault of this seed's strategy never took effect.",
            Self::Faults => {
                "No fault affected a message, a connection, a sync or a process. Choose other \
                 faults with --nemesis, or none."
            }
        })
    }
}

/// A warning for each statement of the script that did not happen in full.
pub fn omissions(account: &Account) -> impl Iterator<Item = Warning> {
    const MAX_LISTED: usize = 5;
    let describe = |(statement, omission): &(String, Omission)| {
        let statement = excerpt(statement, 160);
        match omission {
            Omission::NotTriggered(node) => {
                format!(
                    "Node {node} never triggered `{statement}`, so that statement had no effect."
                )
            }
            Omission::NotReached => format!(
                "No thread reached the site of `{statement}` in time. The site of an instruction \
                 is valid only for the build that recorded it."
            ),
            Omission::NotRun => {
                format!(
                    "`{statement}` had no effect: the host was down, or still ran that command."
                )
            }
            Omission::TooLate => format!("The time limit came before `{statement}`."),
            Omission::CutShort(lasted) => {
                format!("The time limit ended `{statement}` after {}.", Span(*lasted))
            }
            Omission::Spared(nodes) => format!(
                "`{statement}` did not hold {} to its end: this fault skips a node that is down \
                 or starting, and ends when the node restarts.",
                listed(nodes)
            ),
        }
    };
    let more = account.omissions.len().saturating_sub(MAX_LISTED) as u64;
    let rest =
        (more > 0).then(|| format!("{} did not happen in full.", count(more, "more statement")));
    let sentences = account.omissions.iter().take(MAX_LISTED).map(describe).chain(rest);
    sentences.map(|sentence| Warning::new(WarningKind::IdleFault, 1, sentence))
}

/// Describes an operator command that has never succeeded, with the end of its output.
pub fn unsuccessful_command(tally: &CommandTally) -> Option<String> {
    const LINE_CHARS: usize = 240;
    let outcome = match &tally.failure {
        None => "None ended before its host or the run did.".to_owned(),
        Some(CommandFailure { node, output }) if output.is_empty() => {
            format!("On {}, it failed and printed nothing.", excerpt(node.as_str(), 100))
        }
        Some(CommandFailure { node, output }) => {
            let lines = output.iter().map(|line| format!("\n    {}", excerpt(line, LINE_CHARS)));
            format!("On {}, it printed:{}", excerpt(node.as_str(), 100), lines.collect::<String>())
        }
    };
    let (name, executions) = (excerpt(&tally.name, 100), count(tally.executions, "execution"));
    (tally.successes == 0).then(|| {
        format!("The operator command `{name}` never succeeded in {executions}. {outcome}")
    })
}

/// The warnings of a complete run.
pub(crate) fn warnings(facts: &Facts, validity: Validity, completed: u64) -> Vec<Warning> {
    let (account, is_valid) = (&facts.account, validity == Validity::Valid);
    let mut warnings: Vec<Warning> = omissions(account).collect();
    let unsuccessful = account.commands.iter().filter_map(unsuccessful_command);
    warnings.extend(unsuccessful.map(|sentence| Warning::new(WarningKind::IdleFault, 1, sentence)));
    let hits = account.hits().count() as u64;
    if is_valid && account.is_test_isolated {
        warnings.push(Warning::new(WarningKind::IdleFault, 1, Untested::Servers.to_string()));
    }
    if is_valid && account.has_planned_faults && account.faults.is_empty() && warnings.is_empty() {
        let sentence = match account.stalls_threads {
            true => "No fault began before the time limit. `stall` needs a node with threads.",
            false => "No fault began before the time limit.",
        };
        warnings.push(Warning::new(WarningKind::IdleFault, 1, sentence));
    }
    let restriction = account.stall_restriction.as_deref().filter(|_| is_valid);
    warnings.extend(restriction.map(|it| Warning::new(WarningKind::IdleFault, 1, it)));
    // The executions of a test are few, so many of its frequent faults miss them.
    if facts.progress == Progress::NoneInvoked || (facts.policy == Policy::Test && hits > 0) {
        return warnings;
    }
    let mut by_name: BTreeMap<&str, (Effect, u64)> = BTreeMap::new();
    for fault in &account.faults {
        let (best, times) = by_name.entry(&fault.name).or_insert((fault.effect, 0));
        (*best, *times) = (fault.effect.min(*best), *times + 1);
    }
    for (name, (effect, times)) in by_name {
        let reason = match effect {
            Effect::NoTraffic if is_valid && hits == 0 => "it met no message between nodes",
            Effect::Hit | Effect::NoTraffic => continue,
            Effect::NoConnection => "the nodes that it chose had no open connection",
            Effect::NoSync => "the nodes that it chose made no sync",
            Effect::NoWrite => "the nodes that it chose made too few writes to their files",
            Effect::NoTarget => "it affected no node and no link",
        };
        let sentence = format!("`{name}` had no effect: {reason}.");
        warnings.push(Warning::new(WarningKind::IdleFault, times, sentence));
    }
    let begun = account.faults.iter().filter(|fault| fault.effect != Effect::NoTarget);
    let number = begun.clone().count() as u64;
    if number > 0 && completed > 0 && begun.clone().all(|fault| !fault.overlaps_operation) {
        let faults = if number == 1 { "only fault".to_owned() } else { count(number, "fault") };
        let sentence = format!(
            "None of the {} ran during the {faults}, so a valid verdict proves nothing about \
             faults.",
            count(completed, "operation")
        );
        let hint = "use a higher --rate, a longer --time-limit or a shorter --nemesis-interval.";
        let warning = Warning::new(WarningKind::FaultWithoutOperations, number, sentence);
        // The hint makes a test stricter. In a failed run, it would read as a remedy.
        warnings.push(if is_valid { warning.with_hint(hint) } else { warning });
    }
    warnings
}
