//! Turns the `run.json` of an earlier version into the current types. Its plan is left to
//! [`glomers_plan::stored`].

use glomers_check::{Finding, RemarkKind};
use glomers_plan::stored::upgrade_plan;
use serde_json::Value;

/// Rewrites the file's plan and command line in the current form.
pub(super) fn upgrade_run(run: &mut Value) {
    upgrade_argv(run);
    if let Some(plan) = run.get_mut("plan") {
        upgrade_plan(plan);
    }
}

/// Recovers [`Finding::limit`] and [`Finding::remark`] for runs that were stored without these
/// fields. The wording of those runs can no longer change, so it is safe to rely on.
pub(crate) fn upgrade_findings(headline: &mut Option<Finding>, findings: &mut [Finding]) {
    let whole = headline.as_ref().map_or("", |headline| &headline.sentence);
    for finding in findings.iter_mut().filter(|finding| finding.kind.is_none()) {
        let details = whole.ends_with(&finding.sentence).then_some(RemarkKind::Details);
        let log = finding.sentence.contains('\n').then_some(RemarkKind::Log);
        finding.remark = finding.remark.or(details).or(log);
    }
    for finding in headline.iter_mut().chain(findings).filter(|finding| finding.limit.is_none()) {
        let limit = finding.kind.as_ref().and_then(|kind| kind.strip_prefix("limit: "));
        finding.limit = limit.map(str::to_owned);
    }
}

/// Adds `--txn` to the command line of a kafka run that sent transactions because of
/// `--max-txn-length` alone, so that it reruns the same test.
fn upgrade_argv(run: &mut Value) {
    let plan = &run["plan"];
    let length = plan["settings"]["max-txn-length"].as_str().and_then(|it| it.parse::<u64>().ok());
    let has_transactions = plan["workload"] == "kafka" && length > Some(1);
    let Some(argv) = run.get_mut("argv").and_then(Value::as_array_mut) else { return };
    // The other commands take their plan from a stored run.
    let has_options = argv.get(1).is_some_and(|command| command == "test" || command == "sweep");

    let end = argv.iter().position(|word| word == "--").unwrap_or(argv.len());
    if has_transactions && has_options && !argv[..end].iter().any(|word| word == "--txn") {
        argv.insert(end, "--txn".into());
    }
}
