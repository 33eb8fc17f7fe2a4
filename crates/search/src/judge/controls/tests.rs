use glomers_node::Random;

use super::Choice::{Overlap, Wait};
use super::Control::{LongerWait, WithoutFaults};
use super::*;

const BOTH: &[Choice] = &[Overlap, Wait];
const VALID: Evidence = Evidence {
    validity: Validity::Valid,
    has_faults: true,
    lack: None,
    fails_in_overlap: false,
    has_recovered: true,
};
const UNKNOWN: Evidence = Evidence { validity: Validity::Unknown, has_recovered: false, ..VALID };
const WRONG: Evidence = Evidence { validity: Validity::Invalid, ..UNKNOWN };
const MISSING: Evidence = Evidence { lack: Some(Lack::Results), ..WRONG };
const SILENT: Evidence = Evidence { lack: Some(Lack::Answers), ..WRONG };
const CLASH: Evidence = Evidence { fails_in_overlap: true, ..WRONG };
const CALM_CLASH: Evidence = Evidence { has_faults: false, ..CLASH };
const SLOW_CLASH: Evidence = Evidence { fails_in_overlap: true, ..MISSING };
const UNDECIDED: Evidence = Evidence { has_recovered: true, ..UNKNOWN };

/// Asserts that exactly these controls run, in this order, and which choice is then blamed.
#[track_caller]
fn check(first: Evidence, controls: &[(Control, Evidence)], blamed: Option<Choice>) {
    let mut controls = controls.iter();
    let run = |control| match controls.next() {
        Some(&(expected, evidence)) if expected == control => Ok(evidence),
        _ => Err(control),
    };
    assert_eq!(blame(first, BOTH, run), Ok(blamed));
    assert_eq!(controls.next(), None);
}

#[test]
fn a_control_excuses_a_failure_only_by_demonstrating_the_excuse() {
    check(VALID, &[], None);
    check(UNKNOWN, &[], None);
    check(WRONG, &[], None);

    check(MISSING, &[(LongerWait, VALID)], Some(Wait));
    check(MISSING, &[(LongerWait, MISSING)], None);
    check(MISSING, &[(LongerWait, UNKNOWN)], None);
    check(SILENT, &[(LongerWait, VALID)], Some(Wait));
    check(SILENT, &[(LongerWait, WRONG)], Some(Wait));

    check(CALM_CLASH, &[], Some(Overlap));
    check(CLASH, &[(WithoutFaults, CALM_CLASH)], Some(Overlap));
    check(CLASH, &[(WithoutFaults, VALID)], None);
    check(CLASH, &[(WithoutFaults, UNKNOWN)], None);
    check(SLOW_CLASH, &[(WithoutFaults, VALID), (LongerWait, VALID)], Some(Wait));

    check(UNDECIDED, &[], None);
    check(MISSING, &[(LongerWait, UNDECIDED)], Some(Wait));
}

fn any_evidence(random: &mut Random) -> Evidence {
    let validity = random.choose(&[VALID, UNKNOWN, WRONG]).unwrap().validity;
    let lack = *random.choose(&[None, Some(Lack::Answers), Some(Lack::Results)]).unwrap();
    let mut flag = || random.chance(0.5);
    Evidence { validity, lack, has_faults: flag(), fails_in_overlap: flag(), has_recovered: flag() }
}

#[test]
fn no_passing_control_excuses_a_violation_or_overrules_the_options() {
    let mut random = Random::derive(1, "judge");
    for _ in 0..10_000 {
        let first = any_evidence(&mut random);
        assert_eq!(blame(first, &[], Err), Ok(None));
        if first.validity == Validity::Invalid && first.has_faults && first.lack.is_none() {
            assert_eq!(blame::<()>(first, BOTH, |_| Ok(VALID)), Ok(None), "{first:?}");
        }
    }
}
