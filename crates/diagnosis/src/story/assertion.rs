//! The steps of a violated assertion: each node's report, and the last message that it received.

use glomers_check::text;
use glomers_world::machine_of_client;

use crate::recording::{Incident, Recording};
use crate::step::{Importance, Step};
use crate::wording::name;

pub(super) fn steps(run: &Recording, violation: &Incident) -> Vec<Step> {
    let Incident { at, node, .. } = violation;
    let mut steps = Vec::new();
    let reports = match run.conflict_of(violation) {
        Some(conflict) => {
            let [first, second] =
                conflict.reports.each_ref().map(|report| text!("{}", report.as_str()));
            vec![(&conflict.first_node, conflict.first_at, first), (node, *at, second)]
        }
        None => vec![(node, *at, "violates the assertion".into())],
    };
    for (node, at, report) in reports {
        // The requests for a client program are addressed to its node.
        let address = machine_of_client(node).unwrap_or_else(|| node.clone());
        let received = run.sent_in(0..at.sequence).iter();
        let received =
            received.filter(|sent| sent.dest == address && sent.arrives_before(at.sequence + 1));
        let last = run.show(received.max_by_key(|sent| sent.arrival()).as_slice());
        steps.extend(last.into_iter().map(|step| step.of(Importance::Key)));
        let report = Step::event(at, Some(node), text!("{} {}", name(node), report));
        steps.push(report.of(Importance::Witness));
    }
    steps
}
