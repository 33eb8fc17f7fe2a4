//! The results of a regression test, and its search.

use std::future::pending;
use std::path::PathBuf;
use std::time::Duration;

use glomers_check::{Mode, Validity};
use glomers_node::{ErrorCode, Node, Router, RpcError, messages};
use glomers_plan::{Plan, numbered_nodes};
use glomers_run::cluster::Hosting;
use glomers_run::replay::Replay;
use glomers_run::{CheckedPlan, nemeses};
use glomers_search::executor::{Executor, Job};
use glomers_search::regressions::{Calibration, Regression};
use glomers_search::sweep::Swarm;
use glomers_search::sweep::campaign::Campaign;
use glomers_search::sweep::limits::Limits;

messages! {
    "echo" struct Echo { echo: String } => "echo_ok" struct EchoOk { echo: String };
    "ping" struct Ping {} => "ping_ok" struct PingOk {};
}

#[derive(Clone, Copy)]
enum Behavior {
    Correct,
    Wrong,
    Silent,
    /// Correct, but unavailable while it is cut off from its peer.
    NeedsQuorum,
    /// Refuses requests as temporarily unavailable, unless it is this node.
    Leader(&'static str),
    /// Wrong in one tenth of every second: the tenth with this number.
    WrongInTenth(u64),
}

async fn echo(state: &(Node, Behavior), Echo { echo }: Echo) -> Result<EchoOk, RpcError> {
    match state {
        (node, Behavior::WrongInTenth(tenth)) if tenths(node) % 10 == *tenth => {
            return Ok(EchoOk { echo: String::new() });
        }
        (_, Behavior::Correct | Behavior::WrongInTenth(_)) => {}
        (_, Behavior::Wrong) => return Ok(EchoOk { echo: String::new() }),
        (_, Behavior::Silent) => pending::<()>().await,
        (node, Behavior::NeedsQuorum) => _ = node.rpc("n1", Ping {}).await?,
        (node, Behavior::Leader(leader)) if node.id().as_str() == *leader => {}
        (_, Behavior::Leader(_)) => {
            return Err(RpcError::new(ErrorCode::TEMPORARILY_UNAVAILABLE, "not the leader"));
        }
    }
    Ok(EchoOk { echo })
}

fn tenths(node: &Node) -> u64 {
    node.now().as_ns() / 100_000_000
}

fn hosting(behavior: Behavior) -> Hosting {
    Hosting::in_process(move |node| {
        let ping = async |_: &(Node, Behavior), _: Ping| Ok::<_, RpcError>(PingOk {});
        Router::new((node, behavior)).on(echo).on(ping)
    })
}

fn result(lines: &str, behavior: Behavior) -> Validity {
    let plan = Plan { nodes: numbered_nodes(2), ..Plan::new("echo", 1) };
    let plan = serde_json::to_string(&plan).expect("a plan is JSON");
    let replay = format!("plan {plan}\n{lines}").parse().expect("a replay");
    let nodes = || hosting(behavior);
    let test = Regression { path: PathBuf::new(), replay };
    test.run(&Executor::new(&nodes, Mode::Strict)).expect("the nodes start").validity
}

#[test]
fn only_nodes_that_serve_requests_pass() {
    use Validity::{Invalid, Unknown, Valid};
    let all = [Behavior::Correct, Behavior::Wrong, Behavior::Silent, Behavior::NeedsQuorum];
    let operation = "at 1s client 0 echo \"a\"\n";
    let with_fault = format!("at 0s for 9s cut n0 from n1\n{operation}");
    assert_eq!(all.map(|nodes| result(&with_fault, nodes)), [Valid, Invalid, Unknown, Valid]);
    assert_eq!(all.map(|nodes| result(operation, nodes)), [Valid, Invalid, Invalid, Valid]);
}

#[test]
fn a_follower_may_refuse_the_operations_if_another_node_serves_them() {
    let operation = "at 1s client 0 echo \"a\"\n";
    let with_fault = format!("at 0s for 9s cut n0 from n1\n{operation}");
    for lines in [operation, &with_fault] {
        assert_eq!(result(lines, Behavior::Leader("n1")), Validity::Valid);
        assert_ne!(result(lines, Behavior::Leader("no node")), Validity::Valid);
    }
}

#[test]
fn a_test_without_operations_passes_if_the_nodes_start() {
    assert_eq!(result("at 1s for 1s kill n0\n", Behavior::Correct), Validity::Valid);
}

/// A test of one operation that fails in the first tenth of a second, as it is read from its file.
fn kept(has_origin: bool, max_seeds: u64) -> Regression {
    let plan = Plan { nodes: numbered_nodes(2), ..Plan::new("echo", 1) };
    let plan = serde_json::to_string(&plan).expect("a plan is JSON");
    let origin = if has_origin { format!("origin {plan}") } else { String::new() };
    let nodes = || hosting(Behavior::WrongInTenth(0));
    let executor = Executor::new(&nodes, Mode::Strict);
    let failing = (0..10).find_map(|tenth| {
        let text = format!("plan {plan}\nat 0.{tenth}s client 0 echo \"a\"\n{origin}");
        let replay: Replay = text.parse().expect("a replay");
        let run = executor.run(Job::new(replay.checked())).expect("the nodes start");
        Some((replay, run.conclusion.failure?))
    });
    let (replay, failure) = failing.expect("one of the tenths fails");
    let measured = Calibration::measure(&replay, &failure, max_seeds, &executor, &mut |_| {});
    let measured = measured.expect("the nodes start");
    assert_eq!(measured.reliability() >= 0.99, max_seeds > 0);
    assert_eq!(measured.time_limit < replay.plan().time_limit, max_seeds > 0);
    Regression {
        path: PathBuf::new(),
        replay: measured.replay.to_text("").parse().expect("a test"),
    }
}

#[test]
fn the_search_finds_a_bug_that_the_replay_misses_after_a_change_of_timing() {
    use Validity::{Invalid, Valid};
    let run = |test: &Regression, behavior| {
        let result = test.run(&Executor::new(&|| hosting(behavior), Mode::Strict));
        let result = result.expect("the nodes start");
        (result.validity, result.seed.is_some(), result.is_other_failure)
    };
    assert_eq!(run(&kept(true, 0), Behavior::WrongInTenth(5)), (Valid, false, false));
    for test in [kept(true, 100), kept(false, 100)] {
        assert_eq!(run(&test, Behavior::WrongInTenth(0)), (Invalid, false, false));
        for tenth in 1..10 {
            assert_eq!(run(&test, Behavior::WrongInTenth(tenth)), (Invalid, true, false));
        }
        assert_eq!(run(&test, Behavior::Correct), (Valid, false, false));
        let text = test.replay.to_text("").replace("wrong-echo", "lost");
        let of_other_bug = Regression { replay: text.parse().expect("a test"), ..test };
        assert_eq!(run(&of_other_bug, Behavior::WrongInTenth(0)), (Invalid, false, true));
        assert_eq!(run(&of_other_bug, Behavior::WrongInTenth(5)), (Invalid, true, true));
    }
}

#[test]
fn the_seeds_decide_if_the_faults_of_a_long_replay_leave_no_success() {
    let run = |max_seeds, behavior| {
        let mut text = kept(true, max_seeds).replay.to_text("") + "at 0s for 40s cut n0 from n1\n";
        text.extend((1..25).map(|second| format!("at {second}s client 0 echo \"a\"\n")));
        let test = Regression { path: PathBuf::new(), replay: text.parse().expect("a test") };
        let result = test.run(&Executor::new(&|| hosting(behavior), Mode::Strict));
        result.expect("the nodes start").validity
    };
    assert_eq!(run(100, Behavior::NeedsQuorum), Validity::Valid);
    assert_ne!(run(0, Behavior::NeedsQuorum), Validity::Valid);
    assert_ne!(run(100, Behavior::Silent), Validity::Valid);
}

#[test]
fn a_replay_has_the_trace_hash_of_its_run() {
    let nodes = || hosting(Behavior::NeedsQuorum);
    let executor = Executor::new(&nodes, Mode::Strict);
    let run = |plan: &CheckedPlan| executor.run(Job::new(plan).with_history()).expect("it runs");
    let faults = nemeses::all().into_iter().chain([nemeses::ADVERSARY, "clock"]);
    let test = Plan {
        nemesis: faults.map(str::to_owned).collect(),
        time_limit: Duration::from_secs(6),
        ..Plan::new("echo", 0)
    };
    let campaign = Campaign::unprobed(test, Limits::only(Swarm::ALL));
    for seed in 0..20 {
        let plan = campaign.seed(seed).expect("a valid plan").plan().clone();
        let first = run(&plan);
        let again = run(Replay::of_run(&plan, &first.history, &first.conclusion.faults).checked());
        let difference = first.history.iter().zip(&again.history).find(|(one, other)| one != other);
        assert_eq!(difference, None, "seed {seed}");
        assert_eq!(again.conclusion.trace_hash, first.conclusion.trace_hash, "seed {seed}");
    }
}
