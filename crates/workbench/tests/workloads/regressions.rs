//! The three results of a regression test.

use std::future::pending;
use std::path::PathBuf;

use glomers_check::{Mode, Validity};
use glomers_node::{ErrorCode, Node, Router, RpcError, messages};
use glomers_workbench::executor::Executor;
use glomers_workbench::plan::{Plan, numbered_nodes};
use glomers_workbench::regressions::Regression;
use glomers_workbench::run::cluster::Hosting;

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
}

async fn echo(state: &(Node, Behavior), Echo { echo }: Echo) -> Result<EchoOk, RpcError> {
    match state {
        (_, Behavior::Correct) => {}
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

fn result(lines: &str, behavior: Behavior) -> Validity {
    let plan = Plan { nodes: numbered_nodes(2), ..Plan::new("echo", 1) };
    let plan = serde_json::to_string(&plan).expect("a plan is JSON");
    let replay = format!("plan {plan}\n{lines}").parse().expect("a replay");
    let nodes = || {
        Hosting::in_process(move |node| {
            let ping = async |_: &(Node, Behavior), _: Ping| Ok::<_, RpcError>(PingOk {});
            Router::new((node, behavior)).on(echo).on(ping)
        })
    };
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
