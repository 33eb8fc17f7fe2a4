//! Concurrent executions of a test program, without faults.

use super::{OVERLAP, Strategy};
use crate::service::survey::Survey;
use crate::service::trial::{Action, Pass, Trial};
use crate::sweep::setup::{Reason, Setup};

pub(super) const STRATEGY: Strategy = Strategy {
    name: "overlap",
    weight: 3,
    is_favored: |_| false,
    does: "runs two to four executions of the test at once",
    needs: "a `[test]` that may run concurrently with itself",
    effects: &[OVERLAP],
    applies: |setup| {
        let Survey { no_overlap, has_clash, .. } = setup.survey()?;
        no_overlap.clone().filter(|_| !has_clash).map(Reason::Obstacle).map_or(Ok(()), Err)
    },
    trials: Some(trials),
    plan: |turn| turn.next_trial(),
};

fn trials(setup: &Setup, survey: &Survey) -> Vec<Trial> {
    let counts = if setup.limits.swarm.clients { [2, 3, 4] } else { [setup.base.concurrency; 3] };
    // One run is enough to show a clash. The probe has seen it, so it need not wait for the reads.
    let pass = if survey.has_clash { Pass::Likely } else { Pass::Rest };
    let counts = counts.into_iter().take(if survey.has_clash { 1 } else { counts.len() });
    counts
        .map(|count| Trial { pass, ..Trial::new(Action::Overlap(count), None, survey.duration) })
        .collect()
}
