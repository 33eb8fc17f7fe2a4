mod properties;

use std::time::Duration;

use super::*;
use crate::Variation;
use crate::values::Clock;

const NOTES: &str = r#"glomers:table|db|notes|{"key":["id"],"sequences":["id"],"references":{"owner":["users","id"]}}"#;

/// One store, with a line for each part of the text, read 125 s after the start at 1699999875.
fn data(text: &str) -> Data {
    let mut lines = Vec::from_iter(text.split("; ").filter(|it| !it.is_empty()).map(str::to_owned));
    lines.sort();
    let clock =
        Clock { now: Duration::from_secs(1_700_000_000), elapsed: Duration::from_secs(125) };
    Data { stores: [("db".into(), lines.into())].into(), clock }
}

/// The reading of a run that has begun 61 s later.
fn shifted(text: &str) -> Data {
    let mut data = data(text);
    data.clock.now += Duration::from_secs(61);
    data
}

/// The reading after 175 more seconds.
fn later(text: &str) -> Data {
    let mut data = data(text);
    data.clock.now += Duration::from_secs(175);
    data.clock.elapsed += Duration::from_secs(175);
    data
}

fn list(elements: &str) -> String {
    format!(r#"["0","turns",{:?},"list"]"#, Vec::from_iter(elements.split(' ')))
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
    noise.learn_from_clock(&data(own), &shifted(other));
    noise.learn_from_seed(&data(own), &shifted(other));
    noise
}

fn idling(after: &str, idled: &str) -> Noise {
    let mut noise = Noise::default();
    noise.learn_from_idling(&data(after), &later(idled));
    noise
}

/// The changes that the self-test can't see, and whether it sees any that is missing.
fn unseen(reference: [&str; 2], noise: &Noise) -> (Vec<(String, Variation)>, bool) {
    let [before, after] = reference.map(data);
    let result = Reference::new(&before, &after, noise).self_test(&after);
    (result.unseen.into_iter().map(|it| (it.name, it.variation)).collect(), result.sees_any)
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
            (
                [r#"["0","n","1","string"]"#; 2],
                r#"["1","n","1","string"]"#,
                "`n.(database)` has another value",
            ),
        ],
    );
}

#[test]
fn a_number_is_a_time_only_if_it_moves_with_the_clock() {
    const TWICE: &str = "`quota.2` has changed more than once";
    for (before, after, other, actual, expected) in [
        ("2000000000", "1999999990", "1999999990", "1999999980", TWICE),
        ("1699999900", "1699999910", "1699999910", "1699999920", TWICE),
        ("1699999900", "1699999910", "1699999917", "1699999920", TWICE),
        ("1699999900", "1699999910", "1699999971", "1699999920", ""),
        ("100", "110", "171", "120", TWICE),
    ] {
        let [before, after, other, actual] =
            [before, after, other, actual].map(|it| format!("quota {it}"));
        assert_rows(&seeded(&after, &other), &[([&before, &after], &actual, expected)]);
    }
}

#[test]
fn a_time_may_be_late_but_not_extended_twice() {
    const TWICE: &str = "`until.2` has changed more than once";
    let extended = ["until 1700000060", "until 1700000120"];
    assert_rows(
        &seeded("until 1700000120", "until 1700000181"),
        &[
            (["", "until 1699999900"], "until 1699999910", ""),
            (extended, "until 1700000121", ""),
            (extended, "until 1700000180", TWICE),
            (extended, "until 1700000060", "`until.2` is not updated"),
            (["until 1700000060.25", "until 1700000065.25"], "until 1700000070.25", TWICE),
            (
                ["until 1700003600", "until 1700000120"],
                "until 1700003600",
                "`until.2` is not updated",
            ),
            (["until 1700000060", "until 1700000065"], "until 1700000070", ""),
            (["", "until 1700003600"], "until 1700007200", TWICE),
        ],
    );
}

#[test]
fn a_request_can_delay_a_time_only_for_as_long_as_it_runs() {
    const WRONG: &str = "`due.2` has another value";
    let reference = ["", "due 1699999910"];
    let mut noise = Noise::of_request(Duration::from_secs(2)..Duration::from_secs(5));
    noise.learn_from_clock(&data(reference[1]), &shifted("due 1699999971"));
    let early = "due 1699999880";
    let rows = [("due 1699999913", ""), ("due 1699999930", WRONG), (early, WRONG)];
    assert_rows(&noise, &rows.map(|(actual, expected)| (reference, actual, expected)));

    noise.learn_from_end_of_request(Some([&data(early), &data(reference[1])]));
    assert_rows(&noise, &[(reference, early, WRONG), (reference, "due 1699999930", "")]);
}

#[test]
fn a_time_may_have_jitter_or_be_rounded() {
    for (usual, other, actual, is_noise) in [
        (1_700_000_307, 1_700_000_371, 1_700_000_316, true),
        (1_700_000_307, 1_700_000_368, 1_700_000_316, false),
        (1_700_000_400, 1_700_000_460, 1_700_000_460, true),
        (1_700_000_400, 1_700_000_460, 1_700_000_340, false),
    ] {
        let [usual, other, actual] = [usual, other, actual].map(|it| format!("until {it}"));
        let mut noise = Noise::of_request(Duration::ZERO..Duration::from_secs(2));
        noise.learn_from_clock(&data(&usual), &shifted(&other));
        noise.learn_from_seed(&data(&usual), &shifted(&other));
        let differences = compare(["", &usual], &noise, &actual, Moment::After);
        assert_eq!(differences.is_empty(), is_noise, "{actual} for {usual} and {other}");
    }
}

#[test]
fn a_short_extension_that_may_be_repeated_is_not_called_compared() {
    let noise = seeded("lease b 1700000070", "lease b 1700000131");
    let [before, after, actual] =
        ["lease a 1700000060", "lease b 1700000070", "lease b 1700000080"].map(data);
    let reference = Reference::new(&before, &after, &noise);
    let mut check = crate::DataCheck::default();
    check.clear(reference.compare(&actual, Moment::After).ignored, reference.self_test(&after));
    assert_eq!(check.gaps, [crate::Gap::Unseen].into());
}

#[test]
fn a_constant_is_no_new_token() {
    for (actual, other, expected) in [
        ("key u4i0o2e1", "key s9t8v7w6", ""),
        ("key undefined", "key undefined", "`key.2` has another value"),
    ] {
        let mut noise = seeded("key k7f2q9xa", "key b2c4d6f8");
        noise.learn_from_fault(&data(actual), &shifted(other));
        assert_rows(&noise, &[(["", "key k7f2q9xa"], actual, expected)]);
    }
}

#[test]
fn another_value_without_a_token_is_not_called_compared() {
    for (usual, other, actual, is_compared) in [
        ("k7f2q9xa", "b2c4d6f8", "u4i0o2e1", true),
        ("01/15/2026-00:54", "01/15/2026-00:55", "01/08/2026-00:54", false),
    ] {
        let [usual, other, actual] = [usual, other, actual].map(|it| format!("trial {it}"));
        let (noise, [before, after]) = (seeded(&usual, &other), ["", &usual].map(data));
        let reference = Reference::new(&before, &after, &noise);
        let Mismatch { differences, ignored } = reference.compare(&data(&actual), Moment::After);
        let mut check = crate::DataCheck::default();
        check.clear(ignored, reference.self_test(&after));
        assert!(differences.is_empty() && !check.is_blind());
        assert_eq!(check.gaps.is_empty(), is_compared, "{actual}");
    }
}

#[test]
fn only_a_refresh_of_times_may_be_missing() {
    let noise = seeded("user a 2023-11-14 22:11:30.5", "user a 2023-11-14 22:12:31.5");
    let before = "user a 2023-11-14 22:11:20.25";
    let [touched, renamed] = ["user a 2023-11-14 22:11:30.5", "user b 2023-11-14 22:11:30.5"];
    assert_rows(
        &noise,
        &[
            ([before, touched], before, ""),
            ([before, renamed], "user b 2023-11-14 22:11:20.25", "`user.3` is not updated"),
        ],
    );
    assert_eq!(compare([before, renamed], &noise, touched, Moment::Before), "");
    let refresh = vec![("user.3".to_owned(), Variation::Refresh)];
    assert_eq!(unseen([before, touched], &noise), (refresh, false));
    assert_eq!(unseen([before, renamed], &noise), (Vec::new(), true));
}

#[test]
fn a_generated_owner_must_be_the_right_one() {
    let users = "user ann k7f2q9xa; user bob p3m8z1wc";
    let after = format!("{users}; note n5d0r6ye p3m8z1wc");
    let noise = seeded(&after, "user ann b2c4d6f8; user bob g1h3j5l7; note s9t8v7w6 g1h3j5l7");
    for (note, expected) in [
        ("u4i0o2e1 p3m8z1wc", ""),
        ("n5d0r6ye k7f2q9xa", "`note.3` has another value"),
        ("n5d0r6ye u4i0o2e1", "`note.3` has another value"),
        ("k7f2q9xa p3m8z1wc", "`note.2` has another value"),
    ] {
        assert_rows(&noise, &[([users, &after], &format!("{users}; note {note}"), expected)]);
    }
}

#[test]
fn an_owner_from_a_sequence_must_be_the_right_one() {
    let users = "user 1 ann; user 2 bob; user 3 cy";
    let after = format!("{users}; note 1 2");
    let earlier = format!("{after}; user 4 ann; user 5 bob; user 6 cy");
    let [before, first, second, last] =
        [users, &after, &earlier, &format!("{earlier}; note 2 5")].map(data);
    let mut noise = Noise::default();
    noise.learn_from_repetition([&before, &first], [&second, &last]);
    for (note, expected) in
        [("2 2", ""), ("1 1", "`note.3` has another value"), ("1 3", "`note.3` has another value")]
    {
        assert_rows(&noise, &[([users, &after], &format!("{users}; note {note}"), expected)]);
    }
}

#[test]
fn a_declared_sequence_needs_no_run_and_a_foreign_key_follows_it() {
    let rows = |user: u8, id: u8, owner: u8| {
        let users = r#"glomers:table|db|users|{"sequences":["id"]}; db|users|{"id":1}"#;
        let note = format!(r#"db|notes|{{"id":{id},"owner":{owner}}}"#);
        format!(r#"{NOTES}; {users}; db|users|{{"id":{user}}}; {note}"#)
    };
    let reference = [r#"db|users|{"id":1}"#, &rows(2, 1, 2)];
    assert_rows(
        &Noise::default(),
        &[
            (reference, &rows(3, 2, 3), ""),
            (reference, &rows(2, 1, 1), "`notes.owner` has another value"),
        ],
    );
}

#[test]
fn records_with_one_key_are_versions_of_each_other() {
    let rows = |[one, two]: [&str; 2]| {
        format!(r#"{NOTES}; db|notes|{{"id":1,{one}}}; db|notes|{{"id":2,{two}}}"#)
    };
    let [empty, full, double] = [0, 5, 10].map(|it| format!(r#""a":{it},"b":{it}"#));
    let (before, after) = (rows([&full, &empty]), rows([&empty, &full]));
    assert_eq!(
        compare([&before, &after], &Noise::default(), &rows([&empty, &double]), Moment::After),
        "`notes.a` has changed more than once; `notes.b` has changed more than once"
    );
}

#[test]
fn a_new_token_has_one_name_everywhere() {
    let after = "order k7f2q9xa; item p3m8z1wc k7f2q9xa";
    let noise = seeded(after, "order b2c4d6f8; item g1h3j5l7 b2c4d6f8");
    assert_rows(
        &noise,
        &[
            // A retry takes the next values of the same random numbers.
            (["", after], "order p3m8z1wc; item u4i0o2e1 p3m8z1wc", ""),
            (["", after], "order u4i0o2e1; item p3m8z1wc k7f2q9xa", "`order.2` has another value"),
        ],
    );
}

#[test]
fn a_list_keeps_its_order() {
    let [before, after, twice, other] = ["a b c", "b c a", "c a b", "b a c"].map(list);
    let [appended, prepended] = ["a b c d", "d a b c"].map(list);
    assert_rows(
        &Noise::default(),
        &[
            ([&before, &after], &twice, "`turns.(order)` has changed more than once"),
            ([&before, &after], &before, "`turns.(order)` is not updated"),
            ([&before, &after], &other, "`turns.(order)` has another value"),
            ([&before, &appended], &prepended, "`turns.(order)` has another value"),
        ],
    );

    let [before, after, other] = ["x1 x2", "x1 x2 x3", "y1 y2 y3"].map(list);
    assert_rows(
        &seeded(&after, &other),
        &[
            ([&before, &after], &list("x1 x2 x4"), ""),
            ([&before, &after], &list("x2 x1 x4"), "`turns.(order)` has another value"),
        ],
    );
}

#[test]
fn an_order_that_varies_without_faults_is_noise() {
    let [before, after, other] = ["a b c", "b c a", "c b a"].map(list);
    let mut pending = Noise::default();
    pending.learn_from_pending_work(Some(&data(&other)), &data(&before));
    for (noise, rule) in [
        (seeded(&after, &other), None),
        (idling(&after, &other), Some(Variation::Idle)),
        (pending, Some(Variation::Pending)),
    ] {
        assert_rows(&noise, &[([&before, &after], &other, "")]);
        let expected = Vec::from_iter(rule.map(|rule| ("turns.(order)".to_owned(), rule)));
        assert_eq!(unseen([&before, &after], &noise), (expected, rule.is_none()));
    }
}

#[test]
fn a_generated_field_may_have_any_new_value_but_a_blank_one() {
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
        noise.learn_from_idling(&after, &later("beat 8 95; order a"));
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
    noise.learn_from_idling(&after, &later("job done 1; job done 2"));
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
fn a_sequence_is_noise_although_the_first_execution_has_left_a_job() {
    let reference = ["", "mail:1 5"];
    let [before, after] = reference.map(data);
    let mut noise = Noise::default();
    noise
        .learn_from_repetition([&before, &after], [&data("mail:1 6"), &data("mail:1 7; mail:2 8")]);
    assert_rows(&noise, &[(reference, "mail:1 4", "")]);
}

#[test]
fn the_records_of_a_job_hide_none_that_expires() {
    let lost = |early, late| data(early).tables_with_lost_records(&later(late), &BTreeSet::new());
    assert_eq!(lost("fee:1 5", "fee:2 7; fee:3 7"), ["fee:*".to_owned()].into());
    assert_eq!(lost("fee:1 5", "fee:1 6; fee:2 7"), [].into());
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
fn a_sequence_is_also_noise_in_an_array() {
    let album = |ids: &str| format!(r#"album|{{"photos":[{ids}]}}"#);
    let [empty, one, two] = ["", "1", "1,2"].map(album);
    let mut noise = Noise::default();
    noise.learn_from_repetition([&data(&empty), &data(&one)], [&data(&one), &data(&two)]);
    let differences = |ids| compare([&empty, &one], &noise, &album(ids), Moment::After);
    assert_eq!(differences("2"), "");
    assert_eq!(differences("1,2"), "`album.photos.*` has another value");
    assert_ne!(differences(""), "");
}

#[test]
fn an_operation_may_shift_the_ids_of_earlier_work() {
    let reference = ["mail token-a", "mail token-b; order 5"];
    let mut noise = seeded(reference[1], "mail other-c; order 5");
    let unshifted = "mail token-a; order 5";
    assert_rows(&noise, &[(reference, unshifted, "`mail.2` is not updated")]);

    noise.learn_from_pending_work(Some(&data("")), &data(reference[0]));
    assert_rows(&noise, &[(reference, unshifted, "")]);
    assert_eq!(unseen(reference, &noise), (Vec::new(), true));
}

#[test]
fn a_running_total_does_not_pass_for_a_sequence() {
    let reference = ["ledger 500 500", "ledger 500 500; ledger 25 525"];
    let [before, after] = reference.map(data);
    let mut noise = Noise::default();
    let second = data(&format!("{}; ledger 25 550", reference[1]));
    noise.learn_from_repetition([&before, &after], [&after, &second]);
    let restarted = "ledger 500 500; ledger 25 25";
    assert_rows(&noise, &[(reference, restarted, "`ledger.3` has another value")]);

    // A sequence might have skipped to this number, so it is compared only in part.
    let higher = data("ledger 500 500; ledger 25 530");
    let ignored = Reference::new(&before, &after, &noise).compare(&higher, Moment::After).ignored;
    assert_eq!(Vec::from_iter(ignored.iter().map(|it| it.variation)), [Variation::Opaque]);
}

#[test]
fn what_follows_from_the_random_input_of_the_test_is_no_noise() {
    let reference = ["", "order token-a 42"];
    let second = ["order token-a 42", "order token-a 42; order token-d 77"];
    let ([before, after], [earlier, later]) = (reference.map(data), second.map(data));
    let mut noise = seeded("order token-a 42", "order token-b 19");
    noise.learn_from_servers(&after, &shifted("order token-b 42"));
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
fn a_step_counts_in_a_field_that_also_changes_while_idle() {
    let noise = idling("credit 98", "credit 95");
    let [large, small] = [["credit -2", "credit 98"], ["credit 96", "credit 98"]];
    assert_rows(
        &noise,
        &[
            (large, "credit 97", ""),
            (large, "credit 198", "`credit.2` has changed more than once"),
            (large, "credit 197", "`credit.2` has another value"),
            (large, "credit -2", "`credit.2` is not updated"),
            (small, "credit 100", "`credit.2` has changed more than once"),
            (small, "credit 96", ""),
        ],
    );
    assert_eq!(unseen(large, &noise), (Vec::new(), true));
    assert_eq!(unseen(small, &noise), (vec![("credit.2".to_owned(), Variation::Idle)], false));
}

#[test]
fn a_heartbeat_hides_nothing_in_another_record() {
    let after = "account 1 30; account 42 500";
    let noise = idling(after, "account 1 39; account 42 500");
    assert_rows(
        &noise,
        &[
            ([after; 2], "account 1 27; account 42 500", ""),
            ([after; 2], "account 1 30; account 42 501", "`account.3` has another value"),
        ],
    );
}

#[test]
fn a_heartbeat_is_no_change_of_the_operation() {
    let after = "worker 1699999990.5";
    let mut noise = seeded(after, "worker 1700000051.5");
    noise.learn_from_idling(&data(after), &later("worker 1700000170.5"));
    let [before, after] = ["worker 1699999990.25", after].map(data);
    assert!(Reference::new(&before, &after, &noise).self_test(&after).is_empty());
}

#[test]
fn a_scheduled_job_hides_no_record_of_the_operation() {
    let [fee, deposit] = ["ledger 1 -3", "ledger 42 500"];
    let after = format!("{fee}; {deposit}");
    for fees in [1, 3] {
        let noise = idling(&after, &format!("{after}; {}", vec![fee; fees].join("; ")));
        assert_rows(
            &noise,
            &[
                ([fee, &after], deposit, ""),
                ([fee, &after], &format!("{after}; {deposit}"), "2 records in `ledger`, not 1"),
                ([fee, &after], fee, "no record in `ledger`, not 1"),
            ],
        );
        assert_eq!(unseen([fee, &after], &noise).0.is_empty(), fees > 1);
    }

    // Nothing tells these records apart.
    let noise = idling(fee, &[fee; 2].join("; "));
    assert_eq!(unseen(["", fee], &noise), (vec![("ledger".to_owned(), Variation::Idle)], false));
}

#[test]
fn a_record_that_replaces_an_expired_one_is_no_heartbeat() {
    let reference = ["order:1 3", "order:1 3; order:42 25"];
    let mut noise = seeded(reference[1], "order:1 3; order:77 25");
    noise.learn_from_idling(&data(reference[1]), &later("order:3 3; order:4 3"));
    assert_rows(&noise, &[(reference, "order:1 3; order:42 10", "`order:*.2` has another value")]);
}

#[test]
fn a_scheduled_job_may_share_the_sequence_of_the_operation() {
    let reference = ["fee 1; fee 2", "order 1; fee 2; fee 3"];
    let second = ["order 1; fee 2; fee 3", "order 1; order 2; fee 3; fee 4"];
    let ([before, after], [earlier, last]) = (reference.map(data), second.map(data));
    let mut noise = idling(reference[1], "order 1; fee 2; fee 3; fee 4; fee 5");
    noise.learn_from_repetition([&before, &after], [&earlier, &last]);
    assert_rows(&noise, &[(reference, "order 2; fee 3; fee 4", "")]);
}

#[test]
fn a_job_that_numbers_the_same_records_makes_them_unseen() {
    let reference = ["ticket 1; ticket 2", "ticket 1; ticket 2; ticket 3"];
    let noise = idling(reference[1], "ticket 1; ticket 2; ticket 3; ticket 4; ticket 5");
    assert_eq!(unseen(reference, &noise), (vec![("ticket".to_owned(), Variation::Idle)], true));
}

#[test]
fn idling_excuses_only_as_many_records_as_it_adds() {
    let ticks = |count| vec!["event tick"; count].join("; ");
    let (usual, noise) = (ticks(2), idling(&ticks(2), &ticks(5)));
    assert_rows(
        &noise,
        &[([&usual; 2], &ticks(5), ""), ([&usual; 2], &ticks(6), "1 record in `event`, not 0")]
            .map(|(it, actual, expected)| (it.map(String::as_str), actual.as_str(), expected)),
    );
}

#[test]
fn the_writes_of_an_idle_service_hide_no_others_in_their_tables() {
    let after = "count beats 9; count orders 1; event tick 1; event order 2";
    let idled = "count beats 15; count orders 1; event tick 1; event order 2; event tick 3";
    let noise = idling(after, idled);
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
    let noise = seeded("user a 1699999900", "user b 1699999961");
    let (before, after) = (data(""), data("user a 1699999900"));
    let reference = Reference::new(&before, &after, &noise);
    let ignored = reference.compare(&data("user c 1699999950"), Moment::After).ignored;
    let ignored = Vec::from_iter(ignored.iter().map(|it| (it.name.as_str(), it.variation)));
    assert_eq!(ignored, [("user.2", Variation::Opaque), ("user.3", Variation::Time)]);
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
