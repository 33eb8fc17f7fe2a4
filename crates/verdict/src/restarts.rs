//! The exits that a restart does not excuse: a crash without any fault, and those of a host that
//! never stays up after the faults have healed.

use std::collections::BTreeMap;
use std::time::Duration;

use glomers_check::{CompactSort, Finding, FindingKind, Validity};
use glomers_protocol::NodeId;
use glomers_protocol::text::node_or_host;
use glomers_run::account::{Account, Restart};
use glomers_text::count;

use crate::facts::{Check, End, Facts, Part};
use crate::findings::with_hint;

/// Fewer failures in a row don't prove a crash loop.
const MIN_FAILURES: usize = 3;
/// Within this time after the faults, they are not even a reason for doubt.
const GRACE_PERIOD: Duration = Duration::from_secs(5);

impl Facts {
    /// Whether a host with the key `restart` has exits that the key does not excuse.
    pub fn has_failed_restarts(&self) -> bool {
        !check(self).is_empty()
    }
}

/// One check for each host whose exits are not excused, the invalid ones first.
pub(crate) fn check(facts: &Facts) -> Vec<Check> {
    let mut by_host: BTreeMap<&NodeId, Vec<&Restart>> = BTreeMap::new();
    for restart in &facts.account.restarts {
        by_host.entry(&restart.host).or_default().push(restart);
    }
    let check = |exits: Vec<&Restart>| {
        crash_without_fault(&exits, &facts.account).or_else(|| crash_loop(&exits, facts))
    };
    let (proven, doubtful): (Vec<_>, _) =
        by_host.into_values().filter_map(check).partition(|it| it.validity == Validity::Invalid);
    [proven, doubtful].concat()
}

fn crash_without_fault(exits: &[&Restart], account: &Account) -> Option<Check> {
    let first_fault = account.hits().map(|fault| fault.start).min().unwrap_or(Duration::MAX);
    // Until it has been up once, a host may exit with an error because another is not listening.
    let is_waiting = |exit: &&&Restart| {
        exit.code.is_some() && (exit.exited <= account.ready || exit.is_failed_start())
    };
    let mut crashes = exits
        .iter()
        .skip_while(is_waiting)
        .filter(|exit| exit.is_failure() && exit.exited < first_fault);
    let first = crashes.next()?;
    let (host, at) = (&first.host, seconds(first.exited, account));
    let sentence = match crashes.count() {
        0 => format!("Without any fault, {host} crashed at {at}. It {}", first.description),
        more => format!(
            "Without any fault, {host} crashed {} times. At {at}, it {}",
            more + 1,
            first.description
        ),
    };
    let hint = "`restart` excuses exits with status 0, and crashes after a fault. If this host \
        started too early, give it `needs` or `ready`.";
    Some(report(Validity::Invalid, first, sentence, hint))
}

fn crash_loop(exits: &[&Restart], facts: &Facts) -> Option<Check> {
    let account = &facts.account;
    let healed = account.hits().map(|fault| fault.end).max();
    let since = healed.unwrap_or(account.ready);
    let mut failures: Vec<&Restart> =
        exits.iter().copied().filter(|it| it.started >= since).collect();
    let last = *failures.last()?;
    let is_loop = failures.len() >= MIN_FAILURES;
    let allowed = if is_loop { facts.recovery_time } else { facts.recovery_time.max(GRACE_PERIOD) };
    let had_time = facts.end == End::Complete && account.ended.saturating_sub(since) >= allowed;
    if !had_time || !failures.iter().all(|exit| exit.is_failure()) {
        return None;
    }
    failures.compact_sort_by_key(|exit| exit.uptime());
    // The last process has stayed up if it has outlived the typical one, in a loop by far.
    let needed = failures[failures.len() / 2].uptime().saturating_mul(if is_loop { 2 } else { 1 });
    if account.ended.saturating_sub(last.exited).saturating_sub(last.delay) > needed {
        return None;
    }
    let period = match healed {
        Some(healed) => format!("after the last fault ended at {}", seconds(healed, account)),
        None => "without any fault".to_owned(),
    };
    let (validity, claim) = match is_loop {
        true => (Validity::Invalid, "never stayed up"),
        false => (Validity::Unknown, "may not have recovered"),
    };
    let sentence = format!(
        "{} {} {claim}: it failed {} {period}. At {}, it {}",
        node_or_host(last.host.as_str()),
        last.host,
        count(failures.len() as u64, "start"),
        seconds(last.exited, account),
        last.description
    );
    Some(report(validity, last, sentence, "if it needs longer to recover, raise --recovery-time."))
}

fn report(validity: Validity, exit: &Restart, sentence: String, hint: &str) -> Check {
    let kind = if exit.code.is_some() { FindingKind::NodeExited } else { FindingKind::NodeKilled };
    let finding = Finding::of(kind, sentence, []).of_node(exit.host.as_str());
    Check::new(Part::Restarts, validity, with_hint(finding, Some(hint)))
}

/// A time on the clock of the run's reports.
fn seconds(time: Duration, account: &Account) -> String {
    format!("{:.3} s", time.saturating_sub(account.ready).as_secs_f64())
}
