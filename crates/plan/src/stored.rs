//! Turns the plans that earlier versions have stored into the current types.
//!
//! Every plan runs under the current rules of the simulation. [`Plan::revision`] only records the
//! rules of the version that stored it, and no other module interprets that number.

use std::time::Duration;

use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::{Value, json};

use crate::Plan;
use crate::test::{CaseScope, Ending, TestPlan};

/// The first revision in which a search follows the official runs of a challenge.
const CHALLENGE_SEARCHES: u32 = 5;

/// The key of a [`TestPlan`].
const TEST_RULES: &str = "test_rules";

/// Reads the plan of any version.
///
/// # Errors
/// If the value is not a plan.
pub fn plan(mut stored: Value) -> serde_json::Result<Plan> {
    upgrade_plan(&mut stored);
    serde_json::from_value(stored)
}

/// Rewrites a plan in the current form. Anything that is not understood is left for its reader to
/// reject.
pub fn upgrade_plan(plan: &mut Value) {
    let Some(rules) = listed_rules(plan) else { return };
    let is_batch = rules.iter().any(|rule| matches!(rule, TestRule::Batch(_)));
    plan[TEST_RULES] = json!(test_plan(rules));

    // A batch chose its own faults, which are in its history, and ended with the last of them. So
    // it can be replayed, but is not a test that other seeds could run.
    if is_batch {
        plan[TEST_RULES]["ends_early"] = true.into();
        plan["nemesis_script"] = "".into();
        plan["operations"] = json!([]);
        plan["load"] = json!({ "waits_for_recovery": plan["load"]["waits_for_recovery"] == true });
    }
}

/// Rewrites the result of a sweep's probe in the current form.
pub fn upgrade_subject(subject: &mut Value) {
    if let Some(rules) = listed_rules(subject)
        && let Some(fields) = subject.as_object_mut()
    {
        fields.remove(TEST_RULES);
        fields.insert("habits".to_owned(), json!(test_plan(rules).habits));
    }
}

/// Whether the plan is from a version that did not follow a challenge's runs with a search.
pub fn predates_challenge_searches(plan: &Plan) -> bool {
    plan.revision < CHALLENGE_SEARCHES
}

/// Whether the plan was recorded under earlier rules.
pub fn is_outdated(plan: &Plan) -> bool {
    plan.revision < Plan::REVISION
}

/// The plan with the revision under which it will run. A later revision stays, and is rejected when
/// the plan is checked.
pub fn relabeled(plan: Plan) -> Plan {
    Plan { revision: plan.revision.max(Plan::REVISION), ..plan }
}

/// An entry of the list as which a [`TestPlan`] was stored.
#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
enum TestRule {
    Lenient,
    Fragile,
    Unplanned,
    Outage,
    Probe,
    EndsEarly,
    NoRecovery,
    Only(String),
    AimsAt(String),
    MayOverlap(Duration),
    Expects(u32),
    Batch(IgnoredAny),
    // These predicted the reasons of failures, which the judge now finds by control runs.
    GivesUp,
    Independent,
    Honest(IgnoredAny),
    Ruled(IgnoredAny),
    FaultPerCase,
}

fn listed_rules(parent: &Value) -> Option<Vec<TestRule>> {
    Vec::deserialize(parent.get(TEST_RULES)?).ok()
}

fn test_plan(rules: Vec<TestRule>) -> TestPlan {
    let mut plan = TestPlan::default();
    // Of two rules for one field, the first applies.
    for rule in rules.into_iter().rev() {
        match rule {
            TestRule::Lenient => plan.is_lenient = true,
            TestRule::Fragile => plan.habits.is_fragile = true,
            TestRule::Unplanned => plan.habits.is_unplanned = true,
            TestRule::Outage => plan.has_outage = true,
            TestRule::Probe => plan.ending = Ending::Nothing,
            TestRule::EndsEarly => plan.ends_early = true,
            TestRule::NoRecovery => plan.ending = Ending::Check,
            TestRule::Only(case) => plan.scope = CaseScope::Only(case),
            TestRule::AimsAt(case) => plan.scope = CaseScope::AimsAt(case),
            TestRule::MayOverlap(execution) => plan.overlap = Some(execution),
            TestRule::Expects(hash) => _ = plan.habits.expected.insert(hash),
            TestRule::Batch(_)
            | TestRule::GivesUp
            | TestRule::Independent
            | TestRule::Honest(_)
            | TestRule::Ruled(_)
            | TestRule::FaultPerCase => {}
        }
    }
    plan
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test::Habits;

    fn with_rules(rules: &str) -> serde_json::Result<Plan> {
        let mut stored = json!(Plan::new("test", 0));
        stored[TEST_RULES] = serde_json::from_str(rules).unwrap();
        stored["load"] = json!({ "is_planned": true });
        plan(stored)
    }

    #[test]
    fn a_list_of_rules_becomes_a_test_plan() {
        let rules = r#"["lenient","fragile","unplanned","outage","gives-up","independent",
            "ends-early","no-recovery",{"aims-at":"pays"},{"may-overlap":{"secs":1,"nanos":0}},
            {"expects":3},{"expects":7},{"honest":5},{"ruled":{"case":"pays"}},"fault-per-case"]"#;
        let expected = TestPlan {
            is_lenient: true,
            scope: CaseScope::AimsAt("pays".into()),
            ends_early: true,
            ending: Ending::Check,
            has_outage: true,
            overlap: Some(Duration::from_secs(1)),
            habits: Habits {
                is_fragile: true,
                is_unplanned: true,
                expected: [3, 7].into(),
                ..Habits::default()
            },
            ..TestPlan::default()
        };

        let read = with_rules(rules).unwrap();
        assert_eq!(read.test_rules, expected);
        assert_eq!(plan(json!(read)).unwrap(), read);
    }

    #[test]
    fn an_unknown_rule_is_an_error() {
        assert!(with_rules(r#"["lenient","meteor"]"#).is_err());
    }

    #[test]
    fn the_faults_of_a_batch_are_left_to_its_history() {
        let rules = r#"[{"only":"pays"},{"aims-at":"pays"},{"batch":{"faults":[{"script":""}]}}]"#;
        let batch = with_rules(rules).unwrap();
        assert_eq!(batch.test_rules.scope, CaseScope::Only("pays".into()));
        assert!(batch.has_faults() && batch.test_rules.ends_early && !batch.load.is_planned);
    }

    #[test]
    fn the_rules_of_a_probe_become_its_habits() {
        let mut subject = json!({ "test_rules": ["fragile", { "expects": 3 }] });
        upgrade_subject(&mut subject);
        assert_eq!(subject, json!({ "habits": { "is_fragile": true, "expected": [3] } }));
    }
}
