//! Attacks on the recoveries of a Raft cluster.

use std::fs;

use serde_json::Value;

use super::{can_try, new_project};
use crate::support::{Sandbox, has_virtual_time, program};

fn stored(sandbox: &Sandbox) -> Value {
    sandbox.read("run.json").parse().expect("it is JSON")
}

#[test]
#[ignore = "takes long"]
fn a_correct_cluster_survives_several_episodes_per_boot_which_replay_exactly() {
    let Some(sandbox) = has_virtual_time().then(Sandbox::new) else { return };
    let sweep = format!("sweep lin-kv {} --strategy recovery --seed 0", program("lin-kv"));
    let ended = sandbox.glomers(sweep + " --format json");
    let results: Value = ended.expect_code(0).stdout.parse().expect("it is JSON");
    assert!(results["recoveries"]["episodes"]["tried"].as_u64() >= Some(3), "{results}");
    let faults = sandbox.read("faults.txt");
    assert!([" cut ", " stall ", " kill "].iter().all(|it| faults.contains(it)), "{faults}");
    assert!(sandbox.read("history.edn").contains(":last? true"));
    let hash = stored(&sandbox)["trace_hash"].clone();
    sandbox.glomers("replay").expect_code(0);
    assert!(hash.is_string() && stored(&sandbox)["trace_hash"] == hash);
}

/// A follower saves a catch-up in the background, and everything else before it replies.
const BACKGROUND: &str = r#"
import threading
save, savers = node.save, []
def save_catch_up_later(record):
    if len(record.get("entries", [])) < 8:
        while savers:
            savers.pop().join()
        return save(record)
    savers.append(threading.Thread(target=save, args=[record]))
    savers[-1].start()
node.save = save_catch_up_later
raft = Raft()"#;

/// A leader answers reads alone for a few ticks after each commit. A pause also stops the ticks.
const TICKS: &str = r#"
class Leased(Raft):
    ticks = lease_end = 0
    async def run_elections(self):
        node.spawn(super().run_elections())
        while True:
            await asyncio.sleep(0.05)
            self.ticks += 1
    async def submit(self, request):
        command, start = request["command"], self.ticks
        has_lease = self.role == "leader" and start < self.lease_end
        if has_lease and command["type"] == "read" and command["key"] in self.store:
            return {"result": apply(self.store, command)}
        reply = await super().submit(request)
        self.lease_end = start + 7
        return reply
raft = Leased()"#;

/// Sweeps the Python solution with a bug, and expects this text in the report.
fn find(right: &str, wrong: &str, said: &str) -> Option<Sandbox> {
    let sandbox = can_try("python3", "--version").then(Sandbox::new)?;
    let node = new_project(&sandbox, "python", "7a").join("lin_kv.py");
    let text = fs::read_to_string(&node).expect("it has a node");
    fs::write(&node, text.replace(right, wrong)).expect("it is writable");
    let options = "--strategy recovery --seeds 0..60 -x -j 1";
    let ended = sandbox.glomers(format!("sweep lin-kv {} {options}", node.display()));
    ended.expect_code(1).expect_said(&[said]);
    assert!(!sandbox.read("run.json").contains("antithesis"), "an episode aims at an assertion");
    Some(sandbox)
}

#[test]
#[ignore = "full: needs Python"]
fn a_catch_up_that_is_acknowledged_too_early_is_found() {
    find("raft = Raft()", BACKGROUND, "is killed with the leader");
}

#[test]
#[ignore = "full: needs Python"]
fn a_lease_that_outlasts_a_pause_is_found() {
    find("raft = Raft()", TICKS, "is paused and cut off");
}

#[test]
#[ignore = "full: needs Python"]
fn a_failure_shrinks_to_one_episode() {
    let right = "self.log[index:] = entries";
    let wrong = format!("{right} if len(entries) < 8 else __import__('os')._exit(3)");
    let Some(sandbox) = find(right, &wrong, "6 episodes") else { return };
    sandbox.glomers("shrink --max-runs 10 -j 1").expect_code(1);
    assert_eq!(sandbox.read("shrunk.txt").matches(r#""strike":"#).count(), 1);
}
