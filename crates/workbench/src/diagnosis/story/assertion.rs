//! The steps of a violated assertion: each node's report, and the last message that it received.

use glomers_check::text;

use crate::diagnosis::recording::{Incident, Recording};
use crate::diagnosis::step::{Importance, Step};
use crate::diagnosis::wording::name;
use crate::trace::HostEvent;

/// How many restarts and pauses between two reports get steps.
const MAX_INCIDENTS: usize = 8;

/// The steps of the violation with this sentence.
pub(super) fn steps(run: &Recording, sentence: &str) -> Vec<Step> {
    let is_violation = |incident: &&Incident| incident.event.text() == Some(sentence);
    let Some(violation) = run.incidents.iter().find(is_violation) else { return Vec::new() };
    let Incident { at, node, .. } = violation;
    let conflict = run.conflicts.iter().find(|(sequence, _)| sequence + 1 == at.sequence);
    let mut steps = Vec::new();
    let reports = match conflict {
        Some((_, conflict)) => {
            let [first, second] =
                conflict.reports.each_ref().map(|report| text!("{}", report.as_str()));
            let between = conflict.first_at.sequence..at.sequence;
            let incidents = run.incidents.iter().filter(|incident| {
                between.contains(&incident.at.sequence)
                    && !matches!(incident.event, HostEvent::Assertion(_))
            });
            steps.extend(incidents.take(MAX_INCIDENTS).map(Incident::step));
            vec![(&conflict.first_node, conflict.first_at, first), (node, *at, second)]
        }
        None => vec![(node, *at, "violates the assertion".into())],
    };
    for (node, at, report) in reports {
        let received = run.sent_in(0..at.sequence).iter();
        let received =
            received.filter(|sent| sent.dest == *node && sent.arrives_before(at.sequence + 1));
        steps.extend(run.show(received.max_by_key(|sent| sent.arrival()).as_slice()));
        steps.push(Step::event(at, Some(node), text!("{} {}", name(node), report)));
    }
    steps.into_iter().map(|step| step.of(Importance::Key)).collect()
}
