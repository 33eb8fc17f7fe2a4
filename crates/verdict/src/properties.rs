//! The verdict of the nodes' own assertions.

use glomers_check::{Finding, FindingKind, Validity, Value, Verdict};
use glomers_world::{Properties, Property, PropertyViolation};

/// `:assertions` of the results. `None` if the nodes have no assertions.
pub(crate) fn judge(properties: &Properties) -> Option<Verdict> {
    if properties.by_message().is_empty() && properties.unchecked().is_none() {
        return None;
    }
    let violations = properties.violations();
    let messages = |is_listed: &dyn Fn(&Property) -> bool| {
        let listed = properties.by_message().iter().filter(|(_, property)| is_listed(property));
        Value::Vector(listed.map(|(message, _)| Value::from(message.as_str())).collect())
    };
    let mut entries = vec![
        ("violated", messages(&|property| property.is_violated)),
        // Assertions that must hold in at least one of many runs, not in each.
        ("seen", messages(&|property| property.must_be_seen && property.is_seen)),
        ("not-seen", messages(&|property| property.must_be_seen && !property.is_seen)),
    ];
    if properties.left_out() > 0 {
        entries.push(("left-out", Value::from(properties.left_out())));
    }
    if let Some(reason) = properties.unchecked().filter(|_| violations.is_empty()) {
        entries.push(("error", Value::from(reason)));
        let verdict = Verdict::new(Validity::Unknown, entries);
        return Some(verdict.with_finding(Finding::new(reason, [])));
    }
    let mut verdict = Verdict::new(Validity::from(violations.is_empty()), entries);
    let finding = |PropertyViolation { node, message, sentence }: &PropertyViolation| {
        Finding::of(FindingKind::Assertion.with_detail(message), sentence.as_str(), [])
            .of_node(node.as_str())
    };
    verdict.findings = violations.iter().map(finding).collect();
    Some(verdict)
}
