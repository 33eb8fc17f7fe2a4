use super::Symptom::{Crash, Divergence, Loop, Loss, Stall, Success, WrongAnswer};
use super::*;

const SYMPTOMS: [Symptom; 7] = [Success, Crash, Loop, Stall, Divergence, Loss, WrongAnswer];

#[test]
fn each_limit_explains_only_what_it_can_cause() {
    let elsewhere = Circumstances::default();
    let here = Circumstances { is_same_node: true, ..elsewhere };
    let survived = Circumstances { is_survived: true, ..here };
    let fatal = Circumstances { is_fatal: true, ..elsewhere };
    let table: &[(Deviation, Circumstances, &[Symptom])] = &[
        (Deviation::None, here, &[]),
        (Deviation::Unrepeatable, here, &[]),
        (Deviation::Preemption, here, &[Crash, Stall]),
        (Deviation::Preemption, elsewhere, &[Stall]),
        (Deviation::Preemption, survived, &[]),
        (Deviation::FailedCall, here, &[Crash, Loop, Stall, Divergence]),
        (Deviation::FailedCall, elsewhere, &[Stall, Divergence]),
        (Deviation::FailedCall, survived, &[]),
        (Deviation::Exhaustion, survived, &[Crash, Loop, Stall, Divergence]),
        (Deviation::Exhaustion, fatal, &[Stall, Divergence, Loss]),
        (Deviation::BlockedThread, here, &[Loop, Stall, Divergence]),
        (Deviation::BlockedThread, elsewhere, &[Stall, Divergence]),
        (Deviation::LostTraffic, elsewhere, &[Crash, Loop, Stall, Divergence, Loss]),
        (Deviation::LostTraffic, survived, &[Crash, Loop, Stall, Divergence, Loss]),
        (Deviation::WrongFiles, elsewhere, &SYMPTOMS),
        (Deviation::StaleFiles, survived, &[Crash, Loop, Stall, Divergence, Loss, WrongAnswer]),
        (Deviation::Killed, here, &[Success]),
    ];
    for &(deviation, circumstances, expected) in table {
        let mut explained = SYMPTOMS.to_vec();
        explained.retain(|&symptom| may_cause(deviation, symptom, circumstances));
        assert_eq!(explained, expected, "{deviation:?}, {circumstances:?}");
    }
}

/// A limit that n0 reached one second into the run.
fn reached(deviation: Deviation, served_from: Option<Time>) -> ModelLimits {
    let time = Time::from_ns(1_000_000_000);
    let limit = ModelLimit::new("n0".into(), time, deviation, "it met a limit".to_owned());
    ModelLimits::new(&[limit], served_from)
}

fn judge_crashes(limits: &mut ModelLimits, nodes: &[&str]) -> Verdict {
    let crash = |node: &&str| {
        Finding::of("node-exited", format!("{node} exited: oops\nIts log"), []).of_node(*node)
    };
    let findings = nodes.iter().map(crash).collect();
    let mut part = Verdict { findings, ..Verdict::bare(Validity::Invalid) };
    limits.excuse("nodes", &mut part, |finding| (Crash, finding.node.clone().map(NodeId::from)));
    part
}

#[test]
fn an_excused_finding_comes_first_and_names_the_limit() {
    let mut limits = reached(Deviation::Exhaustion, None);
    let part = judge_crashes(&mut limits, &["n0"]);
    assert_eq!(part.results, Verdict::bare(Validity::Unknown).results);
    assert_eq!(
        part.findings[0].sentence,
        "n0 exited: oops. This may not be the program's fault. Node n0 under virtual time: it met \
         a limit.\nIts log"
    );
    assert_eq!(limits.excused, Some(Failure::of(&["node-exited"])));
}

#[test]
fn a_finding_that_no_limit_explains_decides_the_verdict_and_the_headline() {
    let part = judge_crashes(&mut reached(Deviation::Exhaustion, None), &["n0", "n1"]);
    let reasons: Vec<_> = part.findings.iter().map(|it| it.kind.is_some()).collect();
    assert_eq!((part.validity, reasons), (Validity::Invalid, vec![true, false]));
    assert_eq!(part.findings[0].node.as_deref(), Some("n1"));
}

#[test]
fn a_call_that_failed_during_a_successful_startup_excuses_nothing() {
    let validity = |served_from| {
        judge_crashes(&mut reached(Deviation::FailedCall, served_from), &["n0"]).validity
    };
    assert_eq!(validity(Some(Time::from_ns(2_000_000_000))), Validity::Invalid);
    assert_eq!(validity(Some(Time::ZERO)), Validity::Unknown);
    assert_eq!(validity(None), Validity::Unknown);
}

#[test]
fn a_run_without_findings_is_unknown_only_if_a_limit_may_have_hidden_one() {
    let doubt = |deviation| reached(deviation, None).doubt_success().map(|it| it.findings.len());
    assert_eq!(doubt(Deviation::Killed), Some(1));
    assert_eq!(doubt(Deviation::WrongFiles), Some(1));
    assert_eq!(doubt(Deviation::Preemption), None);
}
