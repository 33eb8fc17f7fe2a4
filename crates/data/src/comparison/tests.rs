use std::time::Duration;

use super::*;

/// One store, with a line for each part of the text.
fn data(text: &str) -> Data {
    let mut lines = Vec::from_iter(text.split("; ").filter(|it| !it.is_empty()).map(str::to_owned));
    lines.sort();
    let clock =
        Clock { now: Duration::from_secs(1_700_000_000), elapsed: Duration::from_secs(125) };
    Data { stores: [("db".into(), lines.into())].into(), clock }
}

/// The differences from one of the readings `[before, after]`.
fn compare(reference: [&str; 2], noise: &Noise, actual: &str, moment: Moment) -> String {
    let [before, after] = reference.map(data);
    let mismatch = Reference::new(&before, &after, noise).compare(&data(actual), moment);
    Vec::from_iter(mismatch.differences.iter().map(ToString::to_string)).join("; ")
}

fn assert_rows(noise: &Noise, rows: &[([&str; 2], &str, &str)]) {
    for &(reference, actual, expected) in rows {
        assert_eq!(compare(reference, noise, actual, Moment::After), expected, "{actual}");
    }
}

fn seeded(own: &str, other: &str) -> Noise {
    let mut noise = Noise::default();
    noise.learn_from_seed(&data(own), &data(other));
    noise
}

#[test]
fn a_difference_says_what_became_of_the_usual_change() {
    assert_rows(
        &Noise::default(),
        &[
            (["mail a", "mail a; mail b"], "mail b; mail a", ""),
            (["mail a", "mail a; mail b"], "mail a; mail b; mail b", "2 records in `mail`, not 1"),
            (["mail a", "mail a; mail b"], "mail a", "no record in `mail`, not 1"),
            (["job a", ""], "job a", "1 record in `job`, not 0"),
            (["sum 100", "sum 90"], "sum 80", "`sum.2` has changed more than once"),
            (["sum 100", "sum 90"], "sum 100", "`sum.2` is not updated"),
            (["", "order:7 25"], "order:7 0", "`order:*.2` has another value"),
            (["", "seen 1699999900"], "seen 1699999910", ""),
            (["until 1700000060", "until 1700000120"], "until 1700000121", ""),
            (
                ["until 1700000060", "until 1700000120"],
                "until 1700000180",
                "`until.2` has changed more than once",
            ),
            (["", "until 1700003600"], "until 1700007200", "`until.2` has changed more than once"),
        ],
    );
}

#[test]
fn a_generated_field_may_have_any_value_but_a_blank_one() {
    let noise = seeded("user:qwe token-a 25", "user:rty token-b 25");
    let reference = ["", "user:qwe token-a 25"];
    assert_rows(
        &noise,
        &[
            (reference, "user:qwe token-c 25", ""),
            (reference, "user:qwe null 25", "`user:*.2` has another value"),
            (reference, "user:qwe token-c 26", "`user:*.3` has another value"),
            (reference, "user:qwe token-c 25; user:qwe token-d 25", "2 records in `user:*`, not 1"),
        ],
    );
}

#[test]
fn the_update_of_a_generated_field_still_has_to_happen_once() {
    let (noise, reference) = (seeded("sum 63", "sum 11"), ["sum 100", "sum 63"]);
    assert_rows(
        &noise,
        &[
            (reference, "sum 50", ""),
            (reference, "sum 100", "`sum.2` is not updated"),
            (reference, "sum 26", "`sum.2` has changed more than once"),
        ],
    );
    assert_ne!(compare(reference, &noise, "sum 50", Moment::Before), "");
}

#[test]
fn a_generated_value_from_before_the_operation_must_stay() {
    let mut noise = seeded("wallet 537; mail id-a", "wallet 112; mail id-b");
    let reference = ["wallet 537; mail id-a"; 2];
    noise.learn_from_pending_work(Some(&data("wallet 537")), &data(reference[0]));
    for moment in [Moment::Before, Moment::After] {
        assert_eq!(compare(reference, &noise, "wallet 537; mail id-c", moment), "");
        assert_eq!(
            compare(reference, &noise, "wallet 507; mail id-a", moment),
            "`wallet.2` has another value"
        );
    }
}

#[test]
fn a_heartbeat_that_begins_after_the_operation_may_have_any_id() {
    let reference = ["beat 7 40", "beat 8 40; order a"];
    let [before, after] = reference.map(data);
    let differences = |at_start| {
        let mut noise = Noise::default();
        noise.learn_from_idling(&after, &data("beat 8 95; order a"));
        noise.learn_from_pending_work(Some(&data(at_start)), &before);
        compare(reference, &noise, "beat 9 41; order a", Moment::After)
    };
    assert_eq!(differences(""), "");
    assert_ne!(differences("beat 7 1"), "");
}

#[test]
fn the_late_progress_of_a_job_is_no_noise() {
    let reference = ["", "job done 1; job running 2"];
    let mut noise = Noise::default();
    let [before, after] = reference.map(data);
    noise.learn_from_idling(&after, &data("job done 1; job done 2"));
    noise.learn_from_repetition([&before, &after], [&before, &data("job queued 1; job queued 2")]);
    assert_rows(&noise, &[(reference, "job done 1; job queued 2", "`job.2` has another value")]);
}

#[test]
fn a_sequence_is_noise_and_a_counter_is_not() {
    let reference = ["", "order 1 book; visits 1"];
    let second = ["order 1 book; visits 1", "order 1 book; order 2 book; visits 2"];
    let ([before, after], [earlier, later]) = (reference.map(data), second.map(data));
    let mut noise = Noise::default();
    noise.learn_from_repetition([&before, &after], [&earlier, &later]);
    assert_rows(
        &noise,
        &[
            (reference, "order 2 book; visits 1", ""),
            (reference, "order 2 book; visits 2", "`visits.2` has changed more than once"),
        ],
    );
}

#[test]
fn a_sequence_is_also_noise_in_an_update() {
    let reference = ["bill a null; sum 5", "bill a no-1; sum 6"];
    let second = ["bill a no-1; bill b null; sum 6", "bill a no-1; bill b no-2; sum 7"];
    let ([before, after], [earlier, later]) = (reference.map(data), second.map(data));
    let mut noise = Noise::default();
    noise.learn_from_repetition([&before, &after], [&earlier, &later]);
    assert_rows(
        &noise,
        &[
            (reference, "bill a no-2; sum 6", ""),
            (reference, "bill a null; sum 6", "`bill.3` is not updated"),
            (reference, "bill a no-2; sum 9", "`sum.2` has changed more than once"),
        ],
    );
}

#[test]
fn what_follows_from_the_random_input_of_the_test_is_no_noise() {
    let reference = ["", "order token-a 42"];
    let second = ["order token-a 42", "order token-a 42; order token-d 77"];
    let ([before, after], [earlier, later]) = (reference.map(data), second.map(data));
    let mut noise = seeded("order token-a 42", "order token-b 19");
    noise.learn_from_servers(&after, &data("order token-b 42"));
    noise.learn_from_repetition([&before, &after], [&earlier, &later]);
    assert_rows(
        &noise,
        &[
            (reference, "order token-c 42", ""),
            (reference, "order token-c 79", "`order.3` has another value"),
        ],
    );
}

#[test]
fn a_repeated_write_counts_in_a_field_that_also_changes_while_idle() {
    let mut noise = Noise::default();
    noise.learn_from_idling(&data("credit 98"), &data("credit 95"));
    let reference = ["credit -2", "credit 98"];
    assert_rows(
        &noise,
        &[
            (reference, "credit 97", ""),
            (reference, "credit 198", "`credit.2` has changed more than once"),
        ],
    );
}

#[test]
fn the_writes_of_an_idle_service_hide_no_others_in_their_tables() {
    let after = "count beats 9; count orders 1; event tick 1; event order 2";
    let later = "count beats 15; count orders 1; event tick 1; event order 2; event tick 3";
    let mut noise = Noise::default();
    noise.learn_from_idling(&data(after), &data(later));
    let reference = ["count beats 9; event tick 1", after];
    assert_rows(
        &noise,
        &[
            (reference, "count beats 8; count orders 1; event order 2", ""),
            (
                reference,
                "count beats 8; count orders 2; event order 2; event order 2",
                "2 records in `event`, not 1; `count.3` has changed more than once",
            ),
        ],
    );
}

#[test]
fn whatever_is_ignored_is_listed() {
    let noise = seeded("user a 1699999900", "user b 1699999901");
    let (before, after) = (data(""), data("user a 1699999900"));
    let reference = Reference::new(&before, &after, &noise);
    let ignored = reference.compare(&data("user c 1699999950"), Moment::After).ignored;
    let ignored = Vec::from_iter(ignored.iter().map(|it| (it.name.as_str(), it.variation)));
    assert_eq!(ignored, [("user.2", Variation::Generated), ("user.3", Variation::Time)]);
}

#[test]
#[ignore = "takes long"]
fn one_surplus_is_found_among_thousands_of_generated_records() {
    let table = |seed: usize, count: usize| {
        let line = |index: usize| format!("session token-{}", (index * 7_919 + seed) % 1_000_003);
        Vec::from_iter((0..count).map(line)).join("; ")
    };
    let (usual, noise) = (table(0, 2_000), seeded(&table(0, 2_000), &table(1, 2_000)));
    let differences = compare(["", &usual], &noise, &table(2, 2_001), Moment::After);
    assert_eq!(differences, "2,001 records in `session`, not 2,000");
}
