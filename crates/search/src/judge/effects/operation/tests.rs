use glomers_run::requests::Reply;
use glomers_run::requests::samples::{call, request};
use glomers_run::test_host::samples::{failed_case, passed_case};
use glomers_workloads::test_program::case_name;

use super::*;

/// One request per second. A name with `!` has no reply, and one with `+` has status 200.
fn exchanges(names: &str) -> Vec<Exchange> {
    let exchange = |(second, word): (u64, &str)| {
        let mut exchange = request(word.trim_end_matches(['!', '+']), second);
        exchange.reply.take_if(|_| word.ends_with('!'));
        if let Some(reply) = exchange.reply.as_mut().filter(|_| word.ends_with('+')) {
            reply.status = Status::Http(200);
        }
        exchange
    };
    (0..).zip(names.split(' ')).map(exchange).collect()
}

fn steps(exchanges: &[Exchange]) -> Steps<'_> {
    let all = exchanges.iter().map(|it| Step { name: it.request.name.clone(), exchange: it });
    Steps { all: all.collect(), layout: Layout::Remote, end: Duration::MAX }
}

/// Where the first request ends under a fault that meets it, and whether the test has rejoined.
fn end_of_first(usual: &str, actual: &str, case_end_s: u64) -> (usize, bool) {
    let (usual, actual) = (exchanges(usual), exchanges(actual));
    let case = passed_case(case_name::WHOLE, Duration::ZERO..Duration::from_secs(case_end_s));
    let found =
        Operation::find(&steps(&usual), &steps(&actual), REACTION_TIME, &case, &[]).unwrap();
    (found.actual_end, found.has_rejoined)
}

#[test]
fn a_retry_lasts_until_the_test_rejoins_its_usual_requests() {
    for (usual, actual, expected) in [
        ("pay get", "pay get", (1, true)),
        ("pay get", "pay! pay! pay get", (3, true)),
        ("pay", "pay! pay", (2, true)),
        ("pay get", "pay! login pay get", (3, true)),
        ("commit get", "commit! begin insert commit get", (4, true)),
        // The test sends the same request twice on purpose.
        ("pay pay get", "pay! pay pay get", (2, true)),
        ("pay pay get", "pay! pay get", (1, true)),
        ("pay+ pay+ get", "pay+ pay+ flush", (1, true)),
        // It polls for longer.
        ("pay get get end", "pay! pay get get get end", (2, true)),
        // It gives up, and cleans up.
        ("pay get flush", "pay! flush", (1, false)),
        ("pay get flush", "pay! pay! flush", (2, false)),
    ] {
        assert_eq!(end_of_first(usual, actual, 99), expected, "{actual}");
    }
}

#[test]
fn the_request_of_the_next_case_is_no_retry() {
    assert_eq!(end_of_first("pay get pay get", "pay! pay get", 0), (1, false));
    assert_eq!(end_of_first("pay get pay get", "pay! pay get", 1), (1, false));
}

#[test]
fn only_a_copy_is_a_retry_after_the_likely_end_of_a_failed_case() {
    let likely_period = Some(Duration::ZERO..Duration::from_secs(1));
    let case = CaseRun { likely_period, ..failed_case("a", Duration::ZERO..Duration::MAX) };
    let usual = [request("login ann", 0), request("pay", 1), request("login bob", 2)];
    let end = |next| {
        let mut actual = [request("login ann", 0), request(next, 1), request("get", 2)];
        actual[0].reply = None;
        let found = Operation::find(&steps(&usual), &steps(&actual), REACTION_TIME, &case, &[]);
        found.unwrap().actual_end
    };
    assert_eq!(["login bob", "login ann"].map(end), [1, 2]);
}

#[test]
fn a_request_in_flight_at_the_estimated_start_of_a_case_shows_its_layout() {
    let mut all = exchanges("pay insert");
    (all[0].request.src, all[0].request.dest) = (TEST.into(), TEST.into());
    all[0].reply.as_mut().unwrap().sent_at = Duration::from_secs(2);
    all[1].request.src = TEST.into();
    let run = Account { exchanges: all, ..Account::default() };

    let layout =
        |start| Layout::of(&run, &passed_case("a", start..Duration::MAX), Duration::MAX, &[]);
    assert_eq!(layout(Duration::from_micros(6)), Layout::Embedded);
    assert_eq!(layout(Duration::from_secs(3)), Layout::Remote);
}

#[test]
fn requests_that_are_in_flight_together_are_one_operation() {
    let mut all = exchanges("login pay pay get");
    all[1].reply.as_mut().unwrap().sent_at = Duration::from_millis(2_500);
    let groups = [0, 1, 2, 3].map(|index| steps(&all).group(index));
    assert_eq!(groups, [0..1, 1..3, 1..3, 3..4]);
}

#[test]
fn a_port_that_is_called_during_a_request_is_a_mock() {
    let exchange = |port, second, replied_s: Option<u64>| {
        let mut exchange = Exchange { port, ..request("POST /", second) };
        (exchange.request.src, exchange.request.dest) = (TEST.into(), TEST.into());
        let sent_at = replied_s.map(Duration::from_secs);
        exchange.reply = exchange.reply.zip(sent_at).map(|(it, sent_at)| Reply { sent_at, ..it });
        exchange
    };
    assert_eq!(mock_ports(&[exchange(80, 0, Some(3)), exchange(81, 1, Some(2))]), [81]);
    assert_eq!(mock_ports(&[exchange(80, 0, Some(3)), exchange(81, 1, None)]), [81]);

    // The test has concurrent requests, or goes on to another server.
    assert_eq!(mock_ports(&[exchange(80, 0, Some(3)), exchange(80, 1, Some(2))]), [0; 0]);
    assert_eq!(mock_ports(&[exchange(80, 0, Some(1)), exchange(81, 2, Some(3))]), [0; 0]);
    assert_eq!(mock_ports(&[exchange(80, 0, None), exchange(81, 2, Some(3))]), [0; 0]);
}

/// Where the first request ends, if it goes to a store and loses its reply.
fn end_of_unmarked(usual: &[&str], actual: &[&str]) -> usize {
    let [usual, mut actual] = [usual, actual]
        .map(|all| Vec::from_iter((0..).zip(all).map(|(second, text)| request(text, second))));
    actual[0].reply = None;
    let (case, stores) =
        (passed_case("a", Duration::ZERO..Duration::MAX), [usual[0].request.dest.clone()]);
    Operation::find(&steps(&usual), &steps(&actual), REACTION_TIME, &case, &stores)
        .unwrap()
        .actual_end
}

#[test]
fn the_retry_of_an_unmarked_request_is_a_further_copy_of_its_bytes() {
    assert_eq!(end_of_unmarked(&["INCR a", "GET a"], &["INCR a", "PING", "INCR a", "GET a"]), 3);
    assert_eq!(end_of_unmarked(&["EXEC", "EXEC"], &["EXEC", "PING", "EXEC", "EXEC"]), 3);
    assert_eq!(end_of_unmarked(&["EXEC", "EXEC"], &["EXEC", "PING", "EXEC"]), 1);
    assert_eq!(end_of_unmarked(&["INCR a", "GET a"], &["INCR a", "INCR b", "GET a"]), 1);
}

#[test]
fn the_next_call_of_a_function_is_no_retry() {
    let usual = [call("pay()", 0..1), call("get()", 2..3)];
    let mut actual = [call("pay()", 0..1), call("pay()", 2..3), call("get()", 4..5)];
    actual[0].reply.as_mut().unwrap().status = Status::Refusal;
    let case = passed_case("a", Duration::ZERO..Duration::MAX);
    let found = Operation::find(&steps(&usual), &steps(&actual), REACTION_TIME, &case, &[]);
    assert_eq!(found, Some(Operation { usual: 0..1, actual_end: 1, has_rejoined: false }));
}

#[test]
fn a_request_to_a_remote_application_is_an_operation_between_calls() {
    let mut all =
        vec![call("seed()", 0..2), request("INSERT", 1), request("POST", 3), request("SELECT", 4)];
    (all[2].request.dest, all[3].request.src) = ("api".into(), "api".into());
    let run = Account { exchanges: all, ..Account::default() };
    let case = passed_case("a", Duration::ZERO..Duration::MAX);
    let layouts = [2, 5].map(|second| Layout::of(&run, &case, Duration::from_secs(second), &[]));
    assert_eq!(layouts, [Layout::Embedded, Layout::Remote]);
}
