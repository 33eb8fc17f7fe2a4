//! Long faults of each role of a service.

use super::Strategy;
use crate::service::outages::{self, LONG, requests_of};
use crate::service::survey::Survey;
use crate::service::trial::{Action, Trial};
use crate::sweep::setup::{Reason, Setup, require};
use crate::sweep::turn::{Draft, Turn};

pub(super) const STRATEGY: Strategy = Strategy {
    name: "outages",
    weight: 10,
    is_favored: |_| false,
    does: "keeps each role down, paused or isolated for up to 600 s",
    needs: "a cluster file with a `[test]`",
    effects: &[],
    applies,
    trials: Some(trials),
    plan,
};

fn applies(setup: &Setup) -> Result<(), Reason> {
    require(!trials(setup, setup.survey()?).is_empty(), "ruled out by the key `faults`")
}

/// Repetitions begin at other requests, and leave out the longest outages, which are expensive.
fn plan(turn: &Turn<'_>) -> Draft {
    let (true, Ok(survey)) = (turn.is_repetition(), turn.setup.survey()) else {
        return turn.next_trial();
    };
    let shorter = turn.trials.partition_point(|trial| trial.outage() != Some(LONG));
    let mut draft = Turn { trials: &turn.trials[..shorter], ..*turn }.next_trial();
    if let Draft::Planned(_, trial) = &mut draft
        && let Action::Outage { hosts, .. } = &trial.action
    {
        trial.point = turn.stream("point").choose(&requests_of(survey, hosts)).copied().cloned();
    }
    draft
}

fn trials(setup: &Setup, survey: &Survey) -> Vec<Trial> {
    outages::trials(&setup.base, survey, |host| setup.may_lose_power(host))
}
