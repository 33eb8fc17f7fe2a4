//! Challenges 5 and 6 prove their tasks: the Python solution fails without any one requirement.

use std::fs;

use serde_json::Value;

use super::{can_try, templates};
use crate::support::Sandbox;

/// A requirement or a design, its challenge with further options, the edits to the solution, and
/// the acceptable kinds of finding. Without any, the node must pass.
type Case<'a> = (&'a str, &'a str, &'a [(&'a str, &'a str)], Option<&'a str>);

fn check(file: &str, cases: &[Case<'_>]) {
    if !can_try("python3", "--version") {
        return;
    }
    let read = |name| fs::read_to_string(templates("python").join(name)).expect("it exists");
    let sandbox = Sandbox::new();
    sandbox.write("node.py", read("node.py"));
    sandbox.write("cut.txt", "at 0s for 1s cut n0 from n1\n");
    // Kafka clients poll nothing until they are assigned keys, which is rare.
    let rate = if file == "kafka.py" { 300 } else { 150 };
    let short = format!("--virtual --seed 1 --rate {rate} --time-limit 1");
    let mut wrong = Vec::new();
    for (name, challenge, edits, kind) in cases {
        let edit = |text: String, (old, new): &(&str, &str)| {
            assert!(text.contains(old), "{name}: {file} lacks {old:?}");
            text.replacen(old, new, 1)
        };
        sandbox.write_program(file, &edits.iter().fold(read(file), edit));
        let recovery = if challenge.contains("--recovery-time") { "" } else { "--recovery-time 2" };
        let ended = sandbox.glomers(format!("test {challenge} --bin {file} {short} {recovery}"));
        let run: Value = serde_json::from_str(&sandbox.read("run.json")).expect("it is JSON");
        let found = run["headline"]["kind"].as_str();
        let is_expected = kind.is_none_or(|kinds| kinds.split(" or ").any(|it| Some(it) == found));
        if ended.code != Some(i32::from(kind.is_some())) || !is_expected {
            wrong.push(format!("{name}: expected {kind:?}, found {found:?}\n{}", ended.stdout));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

const COMMIT: &str = "committed[key] = max(offset, committed.get(key, 0))";
const LOCAL_POLLS: (&str, &str) = ("if name == node.id:", "if True:");
const STORE: &str = "if key not in registers or registers[key][0] < timestamp:";
const READ: &str = "written[key] if key in written else ";
const RETRY: &str = "pass  # Retry in the next round.";
const PARTITIONED: &str = "6c --nemesis-script cut.txt --max-writes-per-key 4";

#[test]
#[ignore = "needs Python"]
fn each_requirement_of_challenge_5_is_checked() {
    let local_commits = [
        (
            "await node.rpc(name, {\"type\": \"commit_offsets\", \"offsets\": offsets})",
            "committed.update(offsets)",
        ),
        ("by_owner(request[\"keys\"])", "[(node.id, request[\"keys\"])]"),
    ];
    let first_commit = [(COMMIT, "committed.setdefault(key, offset)")];
    let own_logs = [("return node.node_ids[", "return node.id or node.node_ids[")];
    let gaps = [("first + 10])]", "first + 10]) if index != 1]")];
    check(
        "kafka.py",
        &[
            ("offsets increase", "5a", &[("len(log) - 1", "0")], Some("inconsistent-offsets")),
            (
                "polls start at their offset",
                "5a",
                &[("request[\"offsets\"][key]", "0")],
                Some("nonmonotonic-poll"),
            ),
            ("polls skip nothing", "5a", &gaps, Some("lost-write")),
            ("commits are recorded", "5a", &[(COMMIT, "pass")], Some("wrong-commit")),
            ("commits advance", "5a", &first_commit, Some("wrong-commit")),
            (
                "commits are exact",
                "5a",
                &[("max(offset,", "max(offset + 1,")],
                Some("wrong-commit"),
            ),
            ("offsets are unique", "5b", &own_logs, Some("inconsistent-offsets")),
            ("no message is lost", "5b", &[("first : first + 10", "first:-1")], Some("unseen")),
            ("both nodes return the logs", "5b", &[LOCAL_POLLS], Some("missing-write")),
            ("both nodes list the commits", "5c", &local_commits, Some("wrong-commit")),
        ],
    );
}

#[test]
#[ignore = "needs Python"]
fn each_requirement_of_challenge_6_is_checked() {
    let lookahead = "next((v for f, k, v in request['txn'] if f == 'w' and k == key), None) or ";
    let lookahead = format!("{READ}{lookahead}");
    let abort = "    if latest == 50 and len(done) > 1:
        raise RpcError(30, 'conflict')
    if written:";
    let wait = "await node.rpc(node.peers[0], {'type': 'replicate', 'writes': []})\n    return {";
    let one_way = [("in node.peers:", "in node.peers if node.id == 'n0' else []:")];
    let winner_per_key = [(
        STORE,
        "timestamp = [(timestamp[-1] == 'n0') == key % 2, *timestamp[-2:]]
        if key not in registers or registers[key][0] < timestamp:",
    )];
    let eager = "written[key] = value
            own.append([[latest + 1, node.id], [(key, value)]])
            apply(*own[-1])
            await asyncio.sleep(0.02)";
    let eager = [("written[key] = value", eager), ("if written:", "if False:")];
    check(
        "txn.py",
        &[
            (
                "the reply has every step",
                "6a",
                &[("\"txn\": done", "\"txn\": done[:3]")],
                Some("reply-mismatch"),
            ),
            (
                "missing keys are null",
                "6a",
                &[("(None, None)", "(None, 0)")],
                Some("unwritten-read"),
            ),
            (
                "writes overwrite",
                "6a",
                &[(STORE, "if key not in registers:")],
                Some("stale or missing-write"),
            ),
            ("reads see earlier steps", "6a", &[(READ, "")], Some("stale")),
            ("reads don't see later steps", "6a", &[(READ, &lookahead)], Some("future-read")),
            ("all transactions succeed", "6a", &[("    if written:", abort)], Some("availability")),
            (
                "writes are replicated",
                "6b",
                &[("run(start)", "run()")],
                Some("diverged or missing-write"),
            ),
            ("in both directions", "6b", &one_way, Some("diverged or missing-write")),
            (
                "nodes choose the same winner",
                "6b",
                &[(STORE, "if True:")],
                Some("diverged or missing-write"),
            ),
            (
                "one winner for all keys",
                "6b --nemesis-script cut.txt --max-writes-per-key 3 --key-count 2",
                &winner_per_key,
                Some("G0"),
            ),
            (
                "writes outlast a partition",
                PARTITIONED,
                &[(RETRY, "acknowledged = len(own)")],
                Some("diverged or missing-write"),
            ),
            (
                "a batch is sent although it is not full",
                PARTITIONED,
                &[("if writes:", "if len(writes) >= 20:")],
                Some("diverged or missing-write"),
            ),
            (
                "nodes reply in a partition",
                PARTITIONED,
                &[("return {", wait)],
                Some("availability"),
            ),
            ("no intermediate reads", "6c", &eager, Some("G1b")),
        ],
    );
}

#[test]
#[ignore = "needs Python"]
fn other_correct_designs_pass() {
    check(
        "kafka.py",
        &[
            ("the latest commit wins", "5b", &[(COMMIT, "committed[key] = offset")], None),
            ("one message per poll", "5b", &[("first + 10", "first + 1")], None),
        ],
    );
    // The first round of final reads is stale.
    let on_demand = [
        ("latest = 0", "latest, is_asked = 0, asyncio.Event()"),
        ("    done, written =", "    is_asked.set()\n    done, written ="),
        (
            "        await asyncio.sleep(",
            "        is_asked.clear()\n        await is_asked.wait()\n        await asyncio.sleep(",
        ),
    ];
    check(
        "txn.py",
        &[
            ("the solution", PARTITIONED, &[], None),
            (
                "replication takes the whole recovery time",
                "6c --nemesis-script cut.txt --recovery-time 6",
                &[("INTERVAL_MS = 50", "INTERVAL_MS = 6000")],
                None,
            ),
            ("only requests trigger replication", PARTITIONED, &on_demand, None),
        ],
    );
}

#[test]
#[ignore = "needs Python"]
fn maelstroms_command_keeps_its_verdict() {
    let maelstroms = "-w kafka --node-count 2 --concurrency 2n";
    check("kafka.py", &[("local polls", maelstroms, &[LOCAL_POLLS, (COMMIT, "pass")], None)]);
}
