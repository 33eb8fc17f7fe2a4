use glomers_node::Random;

use super::Reaction::Impossible;
use super::*;

const BEFORE: Experiment = OnlyInterrupted { has_arrived: false };
const AFTER: Experiment = OnlyInterrupted { has_arrived: true };

/// Fails with the first experiment that it has no reaction to.
struct Table<'a>(Situation, &'a [(Experiment, Reaction)]);

impl Laboratory for Table<'_> {
    type Error = Experiment;

    fn situation(&self) -> Situation {
        self.0
    }

    fn drop_later_faults(&mut self) -> Result<(), Experiment> {
        Ok(())
    }

    fn reaction(&mut self, experiment: Experiment) -> Result<Reaction, Experiment> {
        self.1.iter().find(|it| it.0 == experiment).map(|it| it.1).ok_or(experiment)
    }
}

/// Asserts that exactly these experiments are made, in this order.
#[track_caller]
fn check(case: Situation, reactions: &[(Experiment, Reaction)], ground: Ground) {
    for (done, (next, _)) in reactions.iter().enumerate() {
        assert_eq!(decide(&mut Table(case, &reactions[..done])), Err(*next));
    }
    assert_eq!(decide(&mut Table(case, reactions)), Ok(ground));
}

#[test]
fn each_ground_follows_from_its_experiments() {
    let answered = Situation::default();
    let failed = Situation { has_failed_request: true, ..answered };
    let polling = Situation { has_slept: true, has_polled: true, ..answered };
    let last = Situation { is_final: true, follows_trouble: true, ..failed };
    let (held, patient, calm) = ((Held, Same), (OnlyHeld, Passes), (WithoutFaults, Passes));
    let (twice, never) = ((NeverArrived, Passes), (NeverArrived, Same));

    check(failed, &[(CutOff, Same)], Ground::FailedRequest);
    check(failed, &[(CutOff, Similar), held, patient, never], Ground::Continued);
    check(failed, &[(CutOff, Different), held, patient, twice, calm], Ground::Arrival);
    check(Situation { is_refused: true, ..failed }, &[held, patient, calm], Ground::Stuck);
    check(failed, &[(CutOff, Different), (Held, Passes), twice, calm], Ground::Transient);
    check(failed, &[(CutOff, Different), (Held, Passes), never], Ground::Late);
    check(polling, &[(Held, Passes)], Ground::Late);
    check(polling, &[held, patient, never, (HeldAndCutOff, Different), calm], Ground::Lasting);
    check(answered, &[held, patient, never, (HeldAndCutOff, Same)], Ground::AnswerDuringFault);
    check(answered, &[(Held, Passes)], Ground::AnswerDuringFault);
    check(answered, &[held, (OnlyHeld, Same), (OnlyDelayed, Same), calm], Ground::Delayed);
    check(answered, &[held, (OnlyHeld, Same), (OnlyDelayed, Passes)], Ground::TimeSensitive);
    check(answered, &[held, patient, twice, (WithoutFaults, Same)], Ground::Flaky);
    check(last, &[(BEFORE, Same), (Restarted, Same)], Ground::Leftovers);
    check(last, &[(BEFORE, Passes), (AFTER, Passes), (Restarted, Same)], Ground::MaybeLeftovers);
    check(
        last,
        &[(BEFORE, Passes), (AFTER, Passes), (Restarted, Passes), calm],
        Ground::NeedsRestart,
    );
}

#[test]
fn without_experiments_a_case_is_neither_excused_nor_blamed() {
    let reactions = [
        WithoutFaults,
        CutOff,
        Held,
        HeldAndCutOff,
        OnlyHeld,
        OnlyDelayed,
        NeverArrived,
        BEFORE,
        AFTER,
        Restarted,
    ]
    .map(|experiment| (experiment, Impossible));
    let mut random = Random::derive(1, "inquiry");
    for _ in 0..2_000 {
        let mut flag = || random.chance(0.5);
        let case = Situation {
            is_final: flag(),
            is_check: flag(),
            follows_trouble: flag(),
            retries: flag(),
            has_failed_request: flag(),
            has_gone_on: flag(),
            has_slept: flag(),
            is_refused: flag(),
            hangs: flag(),
            ..Situation::default()
        };
        assert_eq!(
            decide(&mut Table(case, &reactions)).map(Ground::fate),
            Ok(Fate::Review),
            "{case:?}"
        );
    }
}
