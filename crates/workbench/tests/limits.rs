//! Message loops end a run under virtual time, and heavy but finite traffic does not.

use std::time::Duration;

use glomers_node::{Node, NodeId, RawValue, Router, RpcError, messages};
use glomers_workbench::{Outcome, Simulation};
use glomers_world::LatencyDistribution;
use serde::{Deserialize, Serialize};

#[derive(Clone, Serialize, Deserialize)]
struct Echo {
    echo: Box<RawValue>,
}
#[derive(Clone, Serialize, Deserialize)]
struct EchoOk {
    echo: Box<RawValue>,
}
#[derive(Clone, Serialize, Deserialize)]
struct Gossip {
    hops: u32,
}
messages! { "echo" Echo => "echo_ok" EchoOk; "gossip" Gossip; }

/// Gossips to all peers for each request, and forwards gossip to all peers up to `max_hops`.
struct Forwarder {
    node: Node,
    max_hops: u32,
}

impl Forwarder {
    async fn echo(&self, request: Echo) -> Result<EchoOk, RpcError> {
        self.send_to_peers(1);
        Ok(EchoOk { echo: request.echo })
    }

    async fn gossip(&self, _: NodeId, gossip: Gossip) {
        if gossip.hops < self.max_hops {
            self.send_to_peers(gossip.hops + 1);
        }
    }

    fn send_to_peers(&self, hops: u32) {
        for peer in self.node.peers() {
            self.node.send(peer, &Gossip { hops });
        }
    }
}

fn run(simulation: &Simulation, max_hops: u32) -> Outcome {
    simulation.run(move |node| {
        Router::new(Forwarder { node, max_hops }).on(Forwarder::echo).on_notice(Forwarder::gossip)
    })
}

fn simulation(node_count: usize, time_limit_s: u64) -> Simulation {
    Simulation::new("echo").node_count(node_count).time_limit(Duration::from_secs(time_limit_s))
}

#[test]
fn an_endless_exchange_ends_the_run_early() {
    // Two nodes keep a constant number of messages in flight; five multiply them.
    for (node_count, latency_ms) in [(2, 0.0), (5, 0.0), (5, 100.0)] {
        let simulation =
            simulation(node_count, 60).latency(latency_ms, LatencyDistribution::Constant);
        let outcome = run(&simulation, u32::MAX);
        assert_eq!(outcome.failure.expect("it is invalid").signs(), ["endless-exchange"]);
        let sentence = outcome.sentence;
        assert!(sentence.contains("`gossip`") && sentence.contains("n1"), "{sentence}");
        assert!(outcome.virtual_time < Duration::from_secs(3), "{:?}", outcome.virtual_time);
    }
}

#[test]
fn flooding_25_nodes_at_100_operations_per_second_is_within_the_limit() {
    run(&simulation(25, 2).rate_hz(100.0), 2).assert_valid();
}

#[test]
fn the_limit_grows_with_the_rate() {
    run(&simulation(5, 1).rate_hz(5_000.0).concurrency(20), 2).assert_valid();
}

#[test]
fn a_plan_can_raise_the_limit() {
    let stopped = run(&simulation(2, 1).rate_hz(1.0), u32::MAX);
    assert!(stopped.failure.is_some());
    let replay = stopped.replay.to_string();
    let revision = format!(r#","revision":{}"#, stopped.replay.plan().revision);
    assert!(replay.contains(&revision), "{replay}");
    let raised = replay.replace(&revision, &format!(r#","message_limit":200000{revision}"#));
    run(&Simulation::replay(&raised), u32::MAX).assert_valid();
}
