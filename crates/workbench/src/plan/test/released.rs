//! Files have a [`TestPlan`] as a sorted list of rules.

use std::collections::BTreeSet;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{CaseScope, Ending, Habits, TestPlan};
use crate::plan::cases::CaseResult;

/// What only the plans of earlier revisions have. A replay follows it, in order to have the
/// recorded history.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Earlier {
    /// Revision 5: the test is known to fail while its outage lasts.
    pub(crate) gives_up: bool,
    /// Revision 5: a failed execution is known to leave nothing harmful behind.
    pub(crate) is_independent: bool,
    /// Revision 6: the rulings on the run's failures.
    pub(crate) rulings: Vec<CaseResult>,
    /// Revisions 6 and 7: the hashes of the messages with which cases report a failed request.
    pub(crate) honest_messages: BTreeSet<u32>,
    /// Revision 7: the run has aimed several faults itself. Only its replay can be executed, whose
    /// script has their times.
    pub(crate) is_batch: bool,
    /// Revision 7: each case may have a fault. So the test stands still while a server restarts,
    /// and the traffic is divided at the likely boundaries of the cases.
    pub(crate) has_fault_per_case: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum TestRule {
    Lenient,
    Fragile,
    Unplanned,
    Outage,
    GivesUp,
    Independent,
    Probe,
    EndsEarly,
    NoRecovery,
    Only(String),
    AimsAt(String),
    MayOverlap(Duration),
    Expects(u32),
    Honest(u32),
    Ruled(Box<CaseResult>),
    Batch {},
    FaultPerCase,
}

impl From<Vec<TestRule>> for TestPlan {
    fn from(mut rules: Vec<TestRule>) -> Self {
        // Of two rules for one field, the one that sorts first applies.
        rules.sort_unstable_by(|one, other| other.cmp(one));
        let mut plan = Self::default();
        for rule in rules {
            match rule {
                TestRule::Lenient => plan.is_lenient = true,
                TestRule::Fragile => plan.habits.is_fragile = true,
                TestRule::Unplanned => plan.habits.is_unplanned = true,
                TestRule::Outage => plan.has_outage = true,
                TestRule::GivesUp => plan.earlier.gives_up = true,
                TestRule::Independent => plan.earlier.is_independent = true,
                TestRule::Probe => plan.ending = Ending::Nothing,
                TestRule::EndsEarly => plan.ends_early = true,
                TestRule::NoRecovery => plan.ending = Ending::Check,
                TestRule::Only(case) => plan.scope = CaseScope::Only(case),
                TestRule::AimsAt(case) => plan.scope = CaseScope::AimsAt(case),
                TestRule::MayOverlap(execution) => plan.overlap = Some(execution),
                TestRule::Expects(hash) => _ = plan.habits.expected.insert(hash),
                TestRule::Honest(hash) => _ = plan.earlier.honest_messages.insert(hash),
                TestRule::Ruled(result) => plan.earlier.rulings.insert(0, *result),
                TestRule::Batch {} => plan.earlier.is_batch = true,
                TestRule::FaultPerCase => plan.earlier.has_fault_per_case = true,
            }
        }
        plan
    }
}

impl From<TestPlan> for Vec<TestRule> {
    fn from(plan: TestPlan) -> Self {
        let TestPlan { habits, earlier, .. } = plan;
        let flags = [
            (plan.is_lenient, TestRule::Lenient),
            (habits.is_fragile, TestRule::Fragile),
            (habits.is_unplanned, TestRule::Unplanned),
            (plan.has_outage, TestRule::Outage),
            (earlier.gives_up, TestRule::GivesUp),
            (earlier.is_independent, TestRule::Independent),
            (plan.ending == Ending::Nothing, TestRule::Probe),
            (plan.ends_early, TestRule::EndsEarly),
            (plan.ending == Ending::Check, TestRule::NoRecovery),
            (earlier.is_batch, TestRule::Batch {}),
            (earlier.has_fault_per_case, TestRule::FaultPerCase),
        ];
        let mut rules = Self::from_iter(flags.into_iter().filter(|it| it.0).map(|it| it.1));

        match plan.scope {
            CaseScope::Suite => {}
            CaseScope::AimsAt(case) => rules.push(TestRule::AimsAt(case)),
            CaseScope::Only(case) => rules.push(TestRule::Only(case)),
        }
        rules.extend(plan.overlap.map(TestRule::MayOverlap));
        rules.extend(habits.expected.into_iter().map(TestRule::Expects));
        rules.extend(earlier.honest_messages.into_iter().map(TestRule::Honest));
        rules.extend(earlier.rulings.into_iter().map(|it| TestRule::Ruled(Box::new(it))));
        rules.sort_unstable();
        rules
    }
}

/// Stores [`Habits`] by themselves in the same form.
pub(crate) mod as_rules {
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    use super::{Habits, TestPlan};

    pub(crate) fn serialize<S: Serializer>(
        habits: &Habits,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        TestPlan { habits: habits.clone(), ..TestPlan::default() }.serialize(serializer)
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<Habits, D::Error> {
        Ok(TestPlan::deserialize(deserializer)?.habits)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stored_plan_is_written_as_it_was_read() {
        let stored = r#"["lenient","fragile","unplanned","outage","gives-up","independent",
            "ends-early","no-recovery",{"aims-at":"pays"},{"may-overlap":{"secs":1,"nanos":0}},
            {"expects":3},{"expects":7},{"honest":5},"fault-per-case"]"#;
        let plan: TestPlan = serde_json::from_str(stored).unwrap();
        assert_eq!(serde_json::to_string(&plan).unwrap(), stored.replace(['\n', ' '], ""));
    }

    #[test]
    fn the_faults_of_a_stored_batch_are_left_to_its_history() {
        let stored = r#"[{"only":"pays"},{"aims-at":"pays"},{"batch":{"faults":[{"script":""}]}}]"#;
        let plan: TestPlan = serde_json::from_str(stored).unwrap();
        assert_eq!((plan.earlier.is_batch, plan.scope), (true, CaseScope::Only("pays".into())));
    }
}
