//! The steps of an execution of a test program: its start, its end, and the hosts that exited
//! in between.

use glomers_check::text;

use super::recording::{Call, Incident, Recording};
use super::step::{Importance, Step};
use crate::plan::cluster_file::definition::CHECK;
use crate::trace::HostEvent;

/// How many exits get steps.
const MAX_EXITS: usize = 4;

pub(super) fn steps(run: &Recording, call: &Call) -> Vec<Step> {
    let (Some(request), Some((end, result))) = (run.requests_of(call).next(), &call.completion)
    else {
        return Vec::new();
    };
    let step = |at, text| Step::event(at, Some(&request.dest), text).of(Importance::Witness);
    // The check judges the whole run.
    let (start, mut steps) = if call.invocation.f == CHECK {
        (0, vec![step(*end, text!("the check fails"))])
    } else {
        let starts = step(request.sent, text!("the test starts"));
        // A test may pass although a fault has damaged the data.
        let ends = if result.is_ok() { text!("the test passes") } else { text!("the test fails") };
        (request.sequence(), vec![starts, step(*end, ends)])
    };
    let exits = run.incidents.iter().filter(|incident| {
        matches!(incident.event, HostEvent::Exited(_))
            && (start..end.sequence).contains(&incident.at.sequence)
    });
    steps.extend(exits.take(MAX_EXITS).map(Incident::step));
    steps
}
