use glomers_node::Random;

use super::Reaction::Impossible;
use super::*;

const BEFORE: Experiment = OnlyInterrupted { has_arrived: false };
const AFTER: Experiment = OnlyInterrupted { has_arrived: true };

/// Fails with the first experiment that it has no reaction to.
struct Table<'a>(Situation, &'a [(Experiment, Reaction)], Option<Extent>);

impl ControlRuns for Table<'_> {
    type Error = Experiment;

    fn situation(&self) -> Situation {
        self.0
    }

    fn drop_later_faults(&mut self) -> Result<(), Experiment> {
        Ok(())
    }

    fn reaction(&mut self, experiment: Experiment) -> Result<Reaction, Experiment> {
        let known = self.1.iter().find(|(known, _)| *known == experiment);
        known.map(|&(_, reaction)| reaction).ok_or(experiment)
    }

    fn effect(&mut self) -> Result<Option<Extent>, Experiment> {
        Ok(self.2)
    }

    fn has_anomaly(&mut self) -> Result<bool, Experiment> {
        Ok(self.2.is_some())
    }
}

/// Asserts that exactly these experiments are made, in this order.
#[track_caller]
fn check(case: Situation, reactions: &[(Experiment, Reaction)], reason: Reason) {
    for (done, (next, _)) in reactions.iter().enumerate() {
        assert_eq!(decide(&mut Table(case, &reactions[..done], None)), Err(*next));
    }
    assert_eq!(decide(&mut Table(case, reactions, None)), Ok(reason));
}

#[test]
fn each_reason_follows_from_its_experiments() {
    let answered = Situation::default();
    let failed = Situation { has_failed_request: true, may_be_honest: true, ..answered };
    let polling = Situation { has_slept: true, has_polled: true, ..answered };
    let last = Situation { is_final: true, follows_trouble: true, ..failed };
    let (held, patient, calm) = ((Held, Same), (OnlyHeld, Passes), (WithoutFaults, Passes));
    let prompt = (OnlyDelayed, Passes);
    let (twice, never) = ((NeverArrived, Passes), (NeverArrived, Same));

    check(failed, &[(CutOff, Same)], Reason::FailedRequest);
    check(failed, &[(CutOff, Similar), held, patient, prompt, never], Reason::Continued);
    check(failed, &[(CutOff, Different), held, patient, prompt, twice, calm], Reason::Arrival);
    check(
        Situation { is_refused: true, may_be_honest: false, ..failed },
        &[held, patient, calm],
        Reason::Stuck,
    );
    check(failed, &[(CutOff, Different), (Held, Passes), prompt, twice, calm], Reason::Arrival);
    check(failed, &[(CutOff, Different), (Held, Passes), prompt, never], Reason::Late);
    check(polling, &[(Held, Passes)], Reason::Late);
    let repeated = Situation { is_repeated: true, ..polling };
    check(repeated, &[twice, calm], Reason::Arrival);
    check(repeated, &[never, (Held, Passes)], Reason::Late);
    check(Situation { is_fixture: true, ..repeated }, &[twice], Reason::Leftovers);
    check(polling, &[held, patient, never, (HeldAndCutOff, Different), calm], Reason::Lasting);
    check(answered, &[held, patient, never, (HeldAndCutOff, Same)], Reason::Undecided);
    check(answered, &[(Held, Passes), prompt], Reason::Undecided);
    check(answered, &[(Held, Passes), (OnlyDelayed, Similar), calm], Reason::Delayed);
    check(answered, &[held, (OnlyHeld, Same), (OnlyDelayed, Same), calm], Reason::Delayed);
    check(answered, &[held, (OnlyHeld, Same), prompt], Reason::TimeSensitive);
    check(answered, &[held, patient, twice, (WithoutFaults, Same)], Reason::Flaky);
    check(last, &[(BEFORE, Same), (Restarted, Same)], Reason::Leftovers);
    check(last, &[(BEFORE, Same), (Restarted, Invalid)], Reason::MaybeLeftovers);
    check(last, &[(BEFORE, Passes), (AFTER, Invalid), (Restarted, Same)], Reason::MaybeLeftovers);
    check(
        failed,
        &[(CutOff, Different), held, patient, prompt, (NeverArrived, Gone)],
        Reason::Continued,
    );
    check(Situation { disturbance: Disturbance::Overlap, ..answered }, &[], Reason::Race);
    check(Situation { disturbance: Disturbance::Overlap, ..failed }, &[], Reason::Undecided);
    check(
        failed,
        &[(CutOff, Different), held, patient, (OnlyDelayed, Same), calm],
        Reason::Delayed,
    );
    let stalled = Situation { disturbance: Disturbance::Stall, ..answered };
    check(stalled, &[prompt, calm], Reason::Race);
    check(stalled, &[(OnlyDelayed, Similar)], Reason::TimeSensitive);
    let hung = Situation { is_unfinished: true, hangs: true, follows_trouble: true, ..answered };
    check(hung, &[held, patient], Reason::Hangs);
    check(last, &[(BEFORE, Passes), (AFTER, Passes), (Restarted, Same)], Reason::MaybeLeftovers);
    check(
        last,
        &[(BEFORE, Passes), (AFTER, Passes), (Restarted, Passes), calm],
        Reason::NeedsRestart,
    );
}

#[test]
fn an_effect_makes_a_lasting_failure_wrong() {
    let case = Situation { has_failed_request: true, ..Situation::default() };
    for (effect, without_answers, reason) in [
        (None, Different, Reason::Continued),
        (Some(Extent::Twice), Same, Reason::Lasting),
        (Some(Extent::None), Different, Reason::Lasting),
        (Some(Extent::None), Same, Reason::Continued),
    ] {
        let reactions = [
            (Held, Same),
            (OnlyHeld, Passes),
            (OnlyDelayed, Passes),
            (NeverArrived, Impossible),
            (HeldAndCutOff, without_answers),
            (WithoutFaults, Passes),
        ];
        assert_eq!(decide(&mut Table(case, &reactions, effect)), Ok(reason), "{effect:?}");
    }
}

#[test]
fn the_data_stands_in_for_a_test_that_cannot_wait() {
    let reactions =
        [(Held, Invalid), (OnlyHeld, Passes), (NeverArrived, Passes), (WithoutFaults, Passes)];
    for (effect, reason) in [(None, Reason::Undecided), (Some(Extent::Part), Reason::Arrival)] {
        assert_eq!(decide(&mut Table(Situation::default(), &reactions, effect)), Ok(reason));
    }
}

#[test]
fn without_valid_experiments_a_case_is_neither_excused_nor_blamed() {
    let experiments = [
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
    ];
    let mut random = Random::derive(1, "reasoning");
    for _ in 0..2_000 {
        let mut flag = || random.chance(0.5);
        let reactions = experiments.map(|it| (it, if flag() { Impossible } else { Invalid }));
        let effect = flag().then_some(Extent::Twice);
        let case = Situation {
            is_repeated: flag(),
            is_fixture: flag(),
            is_final: flag(),
            is_check: flag(),
            follows_trouble: flag(),
            retries: flag(),
            has_failed_request: flag(),
            may_be_honest: flag(),
            lacks_message: flag(),
            is_retried: flag(),
            is_unfinished: flag(),
            has_polled: flag(),
            has_slept: flag(),
            is_refused: flag(),
            hangs: flag(),
            ..Situation::default()
        };
        assert_eq!(
            decide(&mut Table(case, &reactions, effect)).map(Reason::verdict),
            Ok(CaseVerdict::Review),
            "{case:?}"
        );
    }
}
