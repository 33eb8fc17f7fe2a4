use glomers_node::Random;

use super::Change::{Aim, Serialize};
use super::Control::{LongerWait, Ruled, WithPower, WithoutFaults};
use super::Ruling::{Again, Stands, Waited};
use super::*;

const OPEN: Suspects<'_> =
    Suspects { wait: true, overlap: true, power: true, aim: true, changes: &[] };
const VALID: Evidence = Evidence {
    validity: Validity::Valid,
    has_faults: true,
    has_kills: false,
    has_missed_trigger: false,
    lack: None,
    fails_in_overlap: false,
    has_recovered: true,
    has_open_cases: false,
};
const UNKNOWN: Evidence = Evidence { validity: Validity::Unknown, has_recovered: false, ..VALID };
const WRONG: Evidence = Evidence { validity: Validity::Invalid, ..UNKNOWN };
const MISSING: Evidence = Evidence { lack: Some(Lack::Results), ..WRONG };
const SILENT: Evidence = Evidence { lack: Some(Lack::Answers), ..WRONG };
const CLASH: Evidence = Evidence { fails_in_overlap: true, ..WRONG };
const CALM_CLASH: Evidence = Evidence { has_faults: false, ..CLASH };
const SLOW_CLASH: Evidence = Evidence { fails_in_overlap: true, ..MISSING };
const UNDECIDED: Evidence =
    Evidence { has_open_cases: true, has_recovered: true, has_kills: true, ..UNKNOWN };

/// Asserts that the judge asks for exactly these controls, in this order, and then rules so.
#[track_caller]
fn check(first: Evidence, controls: &[(Control, Evidence)], ruling: Ruling) {
    for (done, (control, _)) in controls.iter().enumerate() {
        assert_eq!(judge(first, &controls[..done], OPEN), Next::Run(*control));
    }
    assert_eq!(judge(first, controls, OPEN), Next::Done(ruling));
}

#[test]
fn a_control_excuses_a_failure_only_by_demonstrating_the_excuse() {
    check(VALID, &[], Stands);
    check(UNKNOWN, &[], Stands);
    check(WRONG, &[], Stands);

    check(MISSING, &[(LongerWait, VALID)], Waited);
    check(MISSING, &[(LongerWait, MISSING)], Stands);
    check(MISSING, &[(LongerWait, UNKNOWN)], Stands);
    check(SILENT, &[(LongerWait, VALID)], Waited);
    check(SILENT, &[(LongerWait, WRONG)], Waited);

    check(CALM_CLASH, &[], Again(Serialize));
    check(CLASH, &[(WithoutFaults, CALM_CLASH)], Again(Serialize));
    check(CLASH, &[(WithoutFaults, VALID)], Stands);
    check(CLASH, &[(WithoutFaults, UNKNOWN)], Stands);
    check(SLOW_CLASH, &[(WithoutFaults, VALID), (LongerWait, VALID)], Waited);

    check(UNDECIDED, &[(Ruled, VALID)], Stands);
    check(MISSING, &[(LongerWait, UNDECIDED), (Ruled, WRONG)], Waited);

    check(Evidence { has_kills: true, ..WRONG }, &[(WithPower, VALID)], Stands);
    check(Evidence { has_missed_trigger: true, ..VALID }, &[], Again(Aim));
    check(Evidence { has_missed_trigger: true, ..WRONG }, &[], Stands);
}

fn any_evidence(random: &mut Random) -> Evidence {
    let validity = random.choose(&[VALID, UNKNOWN, WRONG]).unwrap().validity;
    let lack = *random.choose(&[None, Some(Lack::Answers), Some(Lack::Results)]).unwrap();
    let mut flag = || random.chance(0.5);
    Evidence {
        validity,
        lack,
        has_faults: flag(),
        has_kills: flag(),
        has_missed_trigger: flag(),
        fails_in_overlap: flag(),
        has_recovered: flag(),
        has_open_cases: flag(),
    }
}

#[test]
fn no_passing_control_excuses_a_violation_or_overrules_the_options() {
    const CONTROLS: [Control; 4] = [WithoutFaults, LongerWait, Ruled, WithPower];
    let mut random = Random::derive(1, "judge");
    for _ in 0..10_000 {
        let first = any_evidence(&mut random);
        let controls = CONTROLS.map(|control| (control, any_evidence(&mut random)));
        assert_eq!(judge(first, &controls, Suspects::default()), Next::Done(Stands));
        assert_eq!(judge(WRONG, &controls, OPEN), Next::Done(Stands));
        if first.validity == Validity::Invalid && first.has_faults && first.lack.is_none() {
            let passing = CONTROLS.map(|control| (control, VALID));
            assert_eq!(judge(first, &passing, OPEN), Next::Done(Stands), "{first:?}");
        }
        let mut changes = Vec::new();
        while let Next::Done(Again(change)) =
            judge(first, &controls, Suspects { changes: &changes, ..OPEN })
        {
            assert!(!changes.contains(&change), "{first:?}");
            changes.push(change);
        }
    }
}
