use std::time::Duration;

use glomers_check::Validity::{Invalid, Unknown, Valid};
use glomers_check::{FindingKind, Value};
use glomers_run::account::{Effect, InjectedFault, Restart};
use glomers_world::Deviation;
use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::RngSeed;

use self::Fact::{Blamed, Doubted, Ended, Exit, Fault, Ran, Reached, Rules, Stalled, Starved};
use super::*;
use crate::facts::{Execution, Limit};
use crate::results::{Entry, render};

/// A change to a valid run, which is ready at 1 s and ends at 30 s. Times are in milliseconds.
#[derive(Debug, Clone, Copy)]
enum Fact {
    /// A violation on n0, in operation 0.
    Blamed(Part, FindingKind),
    Doubted(Part),
    Ended(End),
    Rules(Policy),
    Starved(Starvation),
    Reached(&'static str, Deviation, u64),
    /// From 5 s to 20 s.
    Fault(Effect),
    /// The faults so far are stalls of threads.
    Stalled,
    /// n0 started, ran for so long, and exited with this status. It restarts a second later.
    Exit(u64, u64, Option<i32>),
    /// An execution of a test, which takes a second. One that fails is operation 0.
    Ran(u64, bool),
}

const CRASH: Fact = Blamed(Part::Nodes, FindingKind::NodeExited);
const WRONG: Fact = Blamed(Part::Workload, FindingKind::NotLinearizable);
const LOST: Fact = Blamed(Part::Workload, FindingKind::Lost);
const FAILED: Fact = Blamed(Part::Workload, FindingKind::TestFailed);
const SILENT: Fact = Blamed(Part::Stats, FindingKind::Stats);
const HIT: Fact = Fault(Effect::Hit);

fn facts(changes: &[Fact]) -> Facts {
    let ms = Duration::from_millis;
    let mut facts = Facts::from_iter([Check::new(Part::Workload, Valid, Vec::new())]);
    (facts.account.ready, facts.account.ended, facts.recovery_time) =
        (ms(1000), ms(30_000), ms(10_000));
    for &change in changes {
        match change {
            Blamed(part, kind) => facts.checks.push(Check {
                needs_the_end: matches!(kind, FindingKind::Lost | FindingKind::Stats),
                ..Check::new(
                    part,
                    Invalid,
                    vec![Finding::of(kind, "It failed\nIts log", [0]).of_node("n0")],
                )
            }),
            Doubted(part) => {
                facts.checks.push(Check::new(part, Unknown, vec![Finding::new("?", [])]));
            }
            Ended(end) => facts.end = facts.end.max(end),
            Rules(policy) => facts.policy = policy,
            Starved(starvation) => facts.starvation = starvation,
            Reached(host, deviation, at) => facts.limits.push(Limit {
                host: host.into(),
                time: ms(at),
                deviation,
                sentence: "It met a limit.".into(),
                details: String::new(),
            }),
            Fault(effect) => facts.account.faults.push(InjectedFault {
                name: "kill".into(),
                start: ms(5000),
                end: ms(20_000),
                effect,
                overlaps_operation: true,
            }),
            Stalled => {
                facts.account.stalls_threads = true;
                facts.account.faults.iter_mut().for_each(|fault| fault.name = "stall".into());
            }
            Exit(at, uptime, code) => facts.account.restarts.push(Restart {
                host: "n0".into(),
                started: ms(at),
                exited: ms(at + uptime),
                delay: ms(1000),
                code,
                description: "exited.".into(),
            }),
            Ran(at, is_ok) => {
                facts.executions.push(Execution {
                    index: is_ok.into(),
                    start: ms(at),
                    end: ms(at + 1000),
                    is_ok,
                });
            }
        }
    }
    facts
}

#[test]
fn a_run_that_ends_at_another_violation_has_not_lost_its_missing_values() {
    let findings = [FindingKind::Lost, FindingKind::Duplicated].map(|it| Finding::of(it, "?", [0]));
    let mut facts = Facts::from_iter([Check::new(Part::Workload, Invalid, findings.to_vec())]);
    assert_eq!(decide(&facts).findings, findings);
    facts.end = End::Early;
    assert_eq!(decide(&facts).findings, findings[1..]);
}

#[test]
fn the_table_of_verdicts() {
    let refused = |host, at| Reached(host, Deviation::FailedCall, at);
    let failing = |at| Exit(at, 2000, Some(1));
    let table: &[(&[Fact], Validity)] = &[
        (&[], Valid),
        (&[Blamed(Part::Assertions, FindingKind::Assertion)], Invalid),
        (&[Blamed(Part::Expectations, FindingKind::Limit)], Invalid),
        (&[Blamed(Part::Exceptions, FindingKind::Other)], Valid),
        (&[Doubted(Part::Input)], Unknown),
        (&[Doubted(Part::Input), WRONG], Invalid),
        (&[HIT, Stalled, Blamed(Part::Expectations, FindingKind::Limit)], Unknown),
        (&[HIT, Stalled, WRONG], Invalid),
        // Early ends.
        (&[Ended(End::Early)], Unknown),
        (&[Ended(End::Early), WRONG], Invalid),
        (&[Ended(End::Early), LOST, SILENT], Unknown),
        (&[Ended(End::Interrupted), CRASH], Unknown),
        // A function that never succeeds.
        (&[SILENT], Invalid),
        (&[SILENT, Starved(Starvation::BadLuck)], Unknown),
        (&[SILENT, Starved(Starvation::BadLuck), Rules(Policy::Maelstrom)], Invalid),
        (&[SILENT, Rules(Policy::Servers)], Unknown),
        (&[SILENT, Rules(Policy::Test)], Valid),
        // Limits of virtual time.
        (&[refused("n0", 2000)], Valid),
        (&[Reached("n0", Deviation::Killed, 2000)], Unknown),
        (&[Reached("n0", Deviation::WrongFiles, 2000), WRONG], Unknown),
        (&[refused("n0", 2000), CRASH], Unknown),
        (&[refused("n1", 2000), CRASH], Invalid),
        (&[refused("n0", 500), CRASH], Invalid),
        (&[refused("n0", 2000), CRASH, WRONG], Invalid),
        (&[refused("test", 4500), Ran(2000, true), Ran(4000, false), FAILED], Unknown),
        (&[refused("test", 2500), Ran(2000, true), Ran(4000, false), FAILED], Invalid),
        (&[refused("test", 6000), Ran(4000, false), FAILED], Invalid),
        (&[Reached("n0", Deviation::Preemption, 4500), Ran(4000, false), FAILED], Invalid),
        // Restarts without a fault.
        (&[Exit(0, 3000, Some(0))], Valid),
        (&[Exit(0, 500, Some(1)), Exit(1500, 10, Some(1))], Valid),
        (&[Exit(0, 500, None)], Invalid),
        (&[Exit(0, 3000, Some(1))], Invalid),
        (&[Exit(0, 3000, Some(1)), refused("n0", 2000)], Unknown),
        (&[Exit(0, 3000, None), HIT], Invalid),
        (&[Exit(0, 6000, None), Fault(Effect::NoConnection)], Invalid),
        // Restarts after one.
        (&[HIT, Exit(0, 6000, None)], Valid),
        (&[HIT, failing(20_000), failing(23_000)], Valid),
        (&[HIT, failing(20_000), failing(23_000), failing(26_000)], Invalid),
        (&[HIT, failing(20_000), failing(23_000), failing(26_000), Ended(End::Early)], Unknown),
        (&[HIT, failing(27_000)], Unknown),
    ];
    for (changes, expected) in table {
        assert_eq!(decide(&facts(changes)).validity, *expected, "{changes:?}");
    }
}

#[test]
fn an_excused_finding_names_the_limit_and_yields_to_a_proven_one() {
    let mut facts = facts(&[CRASH, Reached("n0", Deviation::Exhaustion, 2000)]);
    let outcome = decide(&facts);
    let sentence = "It failed. This may not be the program's fault. It met a limit.\nIts log";
    assert_eq!(outcome.doubts[0].sentence, sentence);
    assert_eq!(outcome.excused, Some(Failure::of(&["node-exited"])));

    facts.checks[1].findings.push(Finding::of(FindingKind::NodeExited, "", []).of_node("n1"));
    let findings = decide(&facts).findings;
    let reasons: Vec<_> =
        findings.iter().map(|it| (it.node.as_deref(), it.kind.is_some())).collect();
    assert_eq!(reasons, [(Some("n1"), true), (Some("n0"), false)]);
}

#[test]
fn one_failed_start_just_after_the_faults_is_normal() {
    let mut facts = facts(&[HIT, Exit(20_000, 10, Some(1))]);
    (facts.recovery_time, facts.account.ended) = (Duration::from_secs(1), Duration::from_secs(21));
    assert_eq!(decide(&facts).validity, Valid);
}

#[test]
fn maelstroms_verdict_is_omitted_if_it_agrees() {
    let is_mentioned = |changes: &[Fact]| {
        let mut facts = facts(changes);
        facts.checks[1].findings[0].upstream = Some(Invalid);
        decide(&facts).doubts.iter().any(|it| it.upstream_validity().is_some())
    };
    assert!(is_mentioned(&[Doubted(Part::Workload)]));
    assert!(!is_mentioned(&[Doubted(Part::Workload), SILENT]));
}

const PARTS: &[Part] = &[
    Part::Input,
    Part::Nodes,
    Part::Stopped,
    Part::Sanitizers,
    Part::Assertions,
    Part::Workload,
    Part::Challenge,
    Part::Recovery,
    Part::Availability,
    Part::Stats,
    Part::Exceptions,
    Part::Expectations,
];

fn limit() -> impl Strategy<Value = Fact> {
    use Deviation::{
        BlockedThread, Exhaustion, FailedCall, Killed, LostTraffic, Preemption, StaleFiles,
        WrongFiles,
    };
    let deviations = &[
        Preemption,
        FailedCall,
        Exhaustion,
        BlockedThread,
        LostTraffic,
        WrongFiles,
        Killed,
        StaleFiles,
    ];
    (select(&["n0", "n1"]), select(deviations), 0..5000_u64)
        .prop_map(|(host, deviation, at)| Reached(host, deviation, at))
}

/// A finding, a limit, or input that could not be read.
fn bad_news() -> impl Strategy<Value = Fact> {
    use FindingKind::{CpuLimit, Diverged, Lost, NodeExited, Other, Stats, TestFailed};
    let kinds = &[NodeExited, CpuLimit, Lost, Diverged, Stats, TestFailed, Other];
    prop_oneof![
        3 => (select(PARTS), select(kinds)).prop_map(|(part, kind)| Blamed(part, kind)),
        2 => select(PARTS).prop_map(Doubted),
        3 => limit(),
        1 => select(&[End::Early, End::Interrupted]).prop_map(Ended),
    ]
}

fn run() -> impl Strategy<Value = Vec<Fact>> {
    let fact = prop_oneof![
        4 => bad_news(),
        2 => select(&[Policy::Maelstrom, Policy::Servers, Policy::Test]).prop_map(Rules),
        1 => select(&[Starved(Starvation::BadLuck), Starved(Starvation::BrokenFunction), HIT]),
        1 => (0..28_000_u64, 0..2000_u64, select(&[None, Some(0), Some(1)]))
            .prop_map(|(at, uptime, code)| Exit(at, uptime, code)),
        1 => (1000..5000_u64, any::<bool>()).prop_map(|(at, is_ok)| Ran(at, is_ok)),
    ];
    prop::collection::vec(fact, 0..6)
}

fn before_and_after(run: &[Fact], news: Fact) -> [Validity; 2] {
    [run, &[run, &[news]].concat()].map(|changes| decide(&facts(changes)).validity)
}

proptest! {
    #![proptest_config(ProptestConfig {
        rng_seed: RngSeed::Fixed(1),
        ..ProptestConfig::with_cases(5000)
    })]

    #[test]
    fn bad_news_never_makes_a_run_valid(run in run(), news in bad_news()) {
        let [before, after] = before_and_after(&run, news);
        prop_assert!(after != Valid || before == Valid);
    }

    #[test]
    fn a_limit_never_makes_a_run_invalid(run in run(), limit in limit()) {
        let [before, after] = before_and_after(&run, limit);
        prop_assert!(after != Invalid || before == Invalid);
    }

    #[test]
    fn stored_facts_give_the_same_outcome(run in run()) {
        let stored = serde_json::to_string(&facts(&run))?;
        prop_assert_eq!(decide(&serde_json::from_str(&stored)?), decide(&facts(&run)));
    }

    #[test]
    fn no_part_of_the_results_is_worse_than_the_verdict(run in run()) {
        let facts = Facts { end: End::Complete, ..facts(&run) };
        let outcome = decide(&facts);
        let entry = |&part| Entry::Part(part, Value::record([("valid?", false)]));
        let results = render(PARTS.iter().map(entry).collect(), &outcome);
        let parts = results.as_map().into_iter().flatten();
        let verdicts = parts.filter_map(|(_, part)| Validity::from_value(part.get("valid?")?));
        prop_assert_eq!(Validity::merge(verdicts), outcome.validity);
        prop_assert_eq!(results.get("valid?"), Some(&outcome.validity.to_value()));
    }
}
