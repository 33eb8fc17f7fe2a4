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
