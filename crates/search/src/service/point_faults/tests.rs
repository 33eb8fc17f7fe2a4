use std::time::Duration;

use super::*;
use crate::service::survey::Context;

/// A request that its receiver syncs.
fn write(src: &str, dest: &str, words: &str, context: Context) -> Point {
    Point {
        kind: PointKind::Request,
        src: src.into(),
        dest: dest.into(),
        words: words.to_owned(),
        occurrences: vec![(1, Duration::ZERO), (2, Duration::ZERO), (3, Duration::ZERO)],
        is_answered: true,
        causes_sync: true,
        after_kill_of: None,
        context,
    }
}

fn within(route: &str) -> Context {
    Context { within: Some(route.to_owned()), owner: Owner::Operation, ..Context::default() }
}

#[test]
fn only_the_retries_of_the_code_under_test_are_lost() {
    for (src, words, has_sleep, expected) in [
        ("api", "POST /charges", true, true),
        ("api", "commit", false, false),
        (TEST, "POST /orders", false, false),
        (TEST, "SADD jobs", false, true),
        (TEST, "SADD jobs", true, false),
    ] {
        let point = write(src, "server", words, Context { has_sleep, ..Context::default() });
        let survey = Survey { stores: [point.dest.clone()].into(), ..Survey::default() };
        assert_eq!(loses_retries(&survey, &point), expected, "{point}");
        let is_to_application = src == TEST;
        assert!(!(is_to_application && loses_retries(&Survey::default(), &point)), "{point}");
    }
}

#[test]
fn the_work_of_an_embedded_application_precedes_the_requests_without_an_owner() {
    let read =
        |words, route| Point { causes_sync: false, ..write(TEST, "db", words, within(route)) };
    let order = write(TEST, "db", "INSERT INTO orders", within("POST /orders"));
    let points = vec![
        write(TEST, "db", "CREATE TABLE orders", Context::default()),
        read("SELECT … FROM prices", "POST /orders"),
        order.clone(),
        read("SELECT … FROM orders", "GET /orders"),
        Point { kind: PointKind::Sync, ..order },
    ];
    let survey = Survey { points, stores: ["db".into()].into(), ..Survey::default() };
    let mut ranking = Ranking::new(&survey, false);
    let dest = PlannedHost::node(&"db".into());
    let mut pass = |index: usize, action| ranking.trial(&survey.points[index], action, &dest).pass;

    let (likely, rest) = (Pass::Likely, Pass::Rest);
    assert_eq!(
        [0, 1, 2, 3].map(|it| pass(it, Action::LoseReply)),
        [Pass::First, rest, Pass::First, rest]
    );
    assert_eq!(
        [0, 1, 2, 3].map(|it| pass(it, Action::LoseRequest)),
        [Pass::Last, likely, likely, rest]
    );

    let [fixture, _, order, ..] = &survey.points[..] else { unreachable!("it has five") };
    let penalty = |point| {
        let trial = Trial::new(Action::LoseReply, Some(point), Duration::ZERO);
        ranking.penalty(point, &trial)
    };
    assert!(penalty(order) < penalty(fixture));
}

#[test]
fn a_point_that_another_case_has_had_and_a_built_in_servers_power_failure_come_last() {
    let order = write("api", "db", "INSERT INTO orders", within("POST /orders"));
    let again =
        Point { context: Context { repetition: 1, ..order.context.clone() }, ..order.clone() };
    let sync = Point { kind: PointKind::Sync, ..order.clone() };
    let survey = Survey { points: vec![order, again, sync], ..Survey::default() };
    let mut ranking = Ranking::new(&survey, false);
    let mut pass = |index: usize, action, is_built_in| {
        let dest = PlannedHost { is_built_in, ..PlannedHost::node(&"db".into()) };
        ranking.trial(&survey.points[index], action, &dest).pass
    };

    assert_eq!([0, 1].map(|it| pass(it, Action::LoseReply, true)), [Pass::First, Pass::Last]);
    assert_eq!([false, true].map(|it| pass(0, Action::CutPower, it)), [Pass::Likely, Pass::Last]);
}

#[test]
fn a_write_without_a_sync_keeps_all_its_faults_in_each_route() {
    let unsynced =
        |words| Point { causes_sync: false, ..write("api", "db", words, within("POST /b")) };
    let points = vec![write("api", "db", "UPDATE stock", within("POST /a"))];
    let survey = Survey { points, ..Survey::default() };
    let requests = ["COMMIT", "UPDATE stock", "SELECT … FROM stock"].map(unsynced);
    assert_eq!(requests.map(|point| is_read(&survey, &point)), [false, false, true]);
}
