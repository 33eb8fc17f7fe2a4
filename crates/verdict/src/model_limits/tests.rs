use super::Symptom::{Crash, Divergence, Loop, Loss, Outage, Success, WrongAnswer};
use super::*;

const SYMPTOMS: [Symptom; 7] = [Success, Crash, Loop, Outage, Divergence, Loss, WrongAnswer];

#[test]
fn each_limit_explains_only_what_it_can_cause() {
    let elsewhere = Circumstances::default();
    let here = Circumstances { is_same_node: true, ..elsewhere };
    let survived = Circumstances { is_survived: true, ..here };
    let fatal = Circumstances { is_fatal: true, ..elsewhere };
    let table: &[(Deviation, Circumstances, &[Symptom])] = &[
        (Deviation::None, here, &[]),
        (Deviation::Unrepeatable, here, &[]),
        (Deviation::Preemption, here, &[Crash, Outage]),
        (Deviation::Preemption, elsewhere, &[Outage]),
        (Deviation::Preemption, survived, &[]),
        (Deviation::FailedCall, here, &[Crash, Loop, Outage, Divergence]),
        (Deviation::FailedCall, elsewhere, &[Outage, Divergence]),
        (Deviation::FailedCall, survived, &[]),
        (Deviation::Exhaustion, survived, &[Crash, Loop, Outage, Divergence]),
        (Deviation::Exhaustion, fatal, &[Outage, Divergence, Loss]),
        (Deviation::BlockedThread, here, &[Loop, Outage, Divergence]),
        (Deviation::BlockedThread, elsewhere, &[Outage, Divergence]),
        (Deviation::LostTraffic, elsewhere, &[Crash, Loop, Outage, Divergence, Loss]),
        (Deviation::LostTraffic, survived, &[Crash, Loop, Outage, Divergence, Loss]),
        (Deviation::WrongFiles, elsewhere, &SYMPTOMS),
        (Deviation::StaleFiles, survived, &[Crash, Loop, Outage, Divergence, Loss, WrongAnswer]),
        (Deviation::WrongResult, survived, &[Crash, Loop, Outage, Divergence, Loss, WrongAnswer]),
        (Deviation::Killed, here, &[Success]),
    ];
    for &(deviation, circumstances, expected) in table {
        let mut explained = SYMPTOMS.to_vec();
        explained.retain(|&symptom| may_cause(deviation, symptom, circumstances));
        assert_eq!(explained, expected, "{deviation:?}, {circumstances:?}");
    }
}
