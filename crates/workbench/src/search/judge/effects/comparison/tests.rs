use super::Answer::{Failure, Unknown, Usual};
use super::*;
use crate::plan::service::stable_hash;

/// Each step has a name, and the records that it adds (`+`) and removes (`-`). The name of a
/// worker's commit begins with `w:`, and `expire` is no commit.
fn writes(steps: &str) -> Writes<'_> {
    let (mut commits, mut data, mut records) = (Vec::new(), Data::default(), vec!["a=9", "b=0"]);
    for step in iter::once("expire").chain(steps.split_terminator(", ")) {
        let (name, changes) = step.split_once(' ').unwrap_or((step, ""));
        for (sign, record) in changes.split_whitespace().map(|change| change.split_at(1)) {
            if sign == "+" {
                records.push(record);
            } else {
                records.remove(records.iter().position(|old| *old == record).expect("it exists"));
            }
        }
        let count = commits.len();
        commits.extend(
            (name != "expire").then(|| Commit { name, is_of_request: !name.starts_with("w:") }),
        );
        let mut hashes =
            Vec::from_iter(records.iter().map(|record| u64::from(stable_hash(record))));
        hashes.sort_unstable();
        data.add(&"db".into(), (count..commits.len()).collect(), hashes);
    }
    Writes { commits, data: Some(data) }
}

#[track_caller]
fn check(expected: &str, actual: &str, answer: Answer, row: &str) {
    let (expected, actual) = (writes(expected), writes(actual));
    let effect = Comparison { request: "POST", answer, expected, actual }.effect();
    let describe = |effect: Effect| {
        format!("{}: {}", effect.headline(), Vec::from_iter(effect.wrong_writes()).join(", "))
    };
    assert_eq!(effect.map(describe).unwrap_or_default(), row);
}

const TRANSFER: &str = "debit -a=9 +a=8, credit -b=0 +b=1";

#[test]
fn a_failed_request_has_all_of_its_effects_or_none() {
    check(TRANSFER, "", Failure, "");
    check(TRANSFER, TRANSFER, Failure, "");
    check(TRANSFER, "log +error", Failure, "");
    check(TRANSFER, "debit -a=9 +a=8, refund -a=8 +a=9", Failure, "");
    check(TRANSFER, "debit -a=9 +a=8, w:finish -b=0 +b=1", Failure, "");
    check("touch, credit -b=0 +b=1", "touch", Failure, "");
    check(TRANSFER, "debit -a=9 +a=8", Unknown, "");
    check(TRANSFER, "debit -a=9 +a=8", Failure, "POST is half done: credit");
    check("commit +x +y", "insert +y", Failure, "POST is half done: commit");
    check("set -a=9 +a=8, set -b=0 +b=1", "set -a=9 +a=8", Failure, "POST is half done: set");
}

#[test]
fn an_acknowledged_request_has_all_of_its_effects() {
    check(TRANSFER, "", Usual, "POST is acknowledged, but has no effect: debit, credit");
    check(TRANSFER, "credit -b=0 +b=1", Usual, "POST is acknowledged, but half done: debit");
    check("insert +id=1", "insert +id=2", Usual, "");
    check("cache +page, expire -page", "", Usual, "");
}

#[test]
fn a_repeated_write_counts_if_it_changes_the_result() {
    let twice = "POST takes effect twice: add";
    check("add +x", "add +x, add", Usual, "");
    check("add +id=1", "add +id=1, undo -id=1, add +id=2", Usual, "");
    check("add -b=0 +b=1", "add -b=0 +b=1, undo -b=1 +b=0, add -b=0 +b=1", Usual, "");
    check("add +x", "add +x, add +x", Usual, twice);
    check("add -b=0 +b=1", "add -b=0 +b=1, add -b=1 +b=2", Failure, twice);
    check("add +n=1, expire -n=1", "add +n=1, add -n=1 +n=2, expire -n=2", Usual, twice);
    check("add +x, remove -x", "add +x, add +x, remove -x", Usual, twice);
}

#[test]
fn a_lock_must_be_released_or_expire() {
    let locked = "lock +l, add +x, unlock -l";
    check(locked, "lock +l, expire -l", Failure, "");
    check(locked, "lock +l, add +x, expire -l", Usual, "");
    check(locked, "lock +l, expire -l, lock +l, add +x, unlock -l", Usual, "");
    check(locked, "lock +l, add +x", Failure, "POST is half done: unlock");
}

#[test]
fn a_job_may_be_delivered_again_but_not_executed_again() {
    let job = "push +j, w:pop -j, w:send +m";
    check(job, "push +j, push +j, w:pop -j, w:send +m, w:pop -j, w:send", Usual, "");
    check(job, "push +j, w:pop -j", Usual, "w:send is missing after the recovery: w:send");
    check(
        job,
        "push +j, w:pop -j, w:send +m, w:send +m",
        Usual,
        "w:send takes effect twice: w:send",
    );
    let duplicate = "push +j, push +j, w:pop -j, w:send +m, w:pop -j, w:send +m";
    check(job, duplicate, Usual, "POST takes effect twice: w:send");
    check(&format!("order +o, {job}"), "order +o", Failure, "POST is half done: w:send");
}
