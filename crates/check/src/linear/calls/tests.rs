//! Tests of typed calls.

use super::*;

#[derive(Clone, Debug)]
struct Counter;

impl Specification for Counter {
    type State = u64;
    type Input = ();
    type Output = u64;

    fn initial(&self) -> u64 {
        0
    }

    fn step(&self, state: &u64, (): &(), output: Option<&u64>) -> Option<u64> {
        output.is_none_or(|seen| *seen == state + 1).then_some(state + 1)
    }
}

#[test]
fn clients_do_one_call_at_a_time() {
    let mut calls = Calls::new(Counter);
    assert_eq!(calls.ok(1, 1), Err(Misuse::NotOpen(1)));
    calls.begin(1, ()).unwrap();
    assert_eq!(calls.begin(1, ()), Err(Misuse::AlreadyOpen(1)));
    #[expect(clippy::reversed_empty_ranges, reason = "it is refused")]
    let backwards = 5..=4;
    assert_eq!(calls.interval(2, (), 1, backwards), Err(Misuse::Backwards(2)));
}

#[test]
fn failed_calls_have_no_effect_but_open_calls_may() {
    let ends = |end: fn(&mut Calls<Counter>)| {
        let mut calls = Calls::new(Counter);
        calls.begin(1, ()).unwrap();
        end(&mut calls);
        calls.begin(2, ()).unwrap();
        calls.ok(2, 2).unwrap();
        calls.decide()
    };
    assert_eq!(ends(|calls| calls.fail(1).unwrap()).validity(), Validity::Invalid);
    assert!(ends(|calls| calls.info(1).unwrap()).is_linearizable());
    assert!(ends(|_| ()).is_linearizable());
}

#[test]
fn a_violation_names_the_call_and_an_order_before_it() {
    let mut calls = Calls::new(Counter);
    calls.interval(1, (), 1, 0..=1).unwrap();
    calls.interval(2, (), 3, 2..=3).unwrap();
    let verdict = calls.decide();
    let violation = verdict.violation().unwrap();
    assert_eq!(
        (violation.call.client, violation.call.output, violation.ended_before),
        (2, Some(3), 1)
    );
    assert_eq!(violation.order.iter().map(|(_, state)| *state).collect::<Vec<_>>(), [1]);
    // They touch, and so overlap.
    let mut calls = Calls::new(Counter);
    calls.interval(1, (), 2, 0..=5).unwrap();
    calls.interval(2, (), 1, 5..=6).unwrap();
    assert!(calls.decide().is_linearizable());
}
