//! Where a sweep can't see what a fault does to the data.

use glomers_protocol::text::{count, list};

use crate::plan::PlannedHost;
use crate::run::account::Account;
use crate::run::test_host::CaseRun;

/// A sentence on each store and on the cases whose writes are not judged, given the run without
/// faults.
pub(super) fn blind_spots(hosts: &[PlannedHost], baseline: &Account) -> Vec<String> {
    let commits = baseline.exchanges.iter().filter(|exchange| exchange.synced_at.is_some());
    let commits = Vec::from_iter(commits.map(|commit| &commit.request));
    let mut sentences = Vec::new();
    for replicas in hosts.chunk_by(|one, next| one.role == next.role) {
        let PlannedHost { role, has_state, .. } = &replicas[0];
        let commits = replicas.iter().any(|host| commits.iter().any(|it| it.dest == host.name));
        if commits && !has_state {
            sentences.push(format!("the data of {role}, which has no key `state`"));
        } else if !commits && *has_state {
            sentences.push(format!(
                "the data of {role}, which shows no commits: it replies without a sync, or the \
                 tests roll everything back"
            ));
        }
    }
    if commits.is_empty() && sentences.is_empty() {
        sentences.push("the data, since no host syncs a commit before it replies".to_owned());
    } else if !commits.is_empty() && hosts.iter().any(|host| host.has_state) {
        let has_commit = |case: &CaseRun| commits.iter().any(|it| case.period.contains(&it.at));
        let cases = baseline.test.cases.iter().filter(|case| case.execution.index == 0);
        let names = Vec::from_iter(cases.filter(|case| !has_commit(case)).map(|case| &case.name));
        let (cases, examples) = (count(names.len() as u64, "case"), list(&names, 1));
        let sentence = format!(
            "the data in {cases} without a commit, such as reads and rollbacks: {examples}"
        );
        sentences.extend((!names.is_empty()).then_some(sentence));
    }
    sentences
}
