//! One fault at each kind of request and sync of a service's test.

use super::Strategy;
use crate::service::point_faults;
use crate::service::survey::Survey;
use crate::service::trial::Trial;
use crate::sweep::setup::{Reason, Setup, require};

pub(super) const STRATEGY: Strategy = Strategy {
    name: "points",
    weight: 20,
    is_favored: |_| false,
    does: "loses or delays each kind of request and reply, and kills or restarts its hosts",
    needs: "a cluster file with a `[test]`",
    effects: &[],
    applies,
    trials: Some(trials),
    plan: |turn| turn.next_trial(),
};

fn applies(setup: &Setup) -> Result<(), Reason> {
    let survey = setup.survey()?;
    require(!survey.points.is_empty(), "the hosts exchange no requests")?;
    require(!trials(setup, survey).is_empty(), "ruled out by the key `faults`")
}

fn trials(setup: &Setup, survey: &Survey) -> Vec<Trial> {
    point_faults::trials(&setup.base, survey, |host| setup.may_lose_power(host))
}
