//! Each strategy finds a planted bug in each kind of system to which it applies, and passes the
//! same system without the bug. The tests of `points`, `outages` and `overlap` are in
//! `planned_faults`, and those of `recovery` are in `recovery` and `projects::recoveries`.

use serde_json::Value;

use crate::support::requirements::is_installed;
use crate::support::{Sandbox, compile, has_virtual_time};

const LOAD: &str = "-w lin-kv --latency 2 --rate 30 --time-limit 6";

/// Each case has a strategy, its bug and the finding. `sweep` prepares the system with a bug, and
/// returns its command line.
fn check(sandbox: &Sandbox, cases: &[[&str; 3]], sweep: impl Fn(&str) -> String) {
    for [strategy, bug, finding] in cases {
        let run = |bug, code, seeds: u64| -> Value {
            let options = format!("--strategy {strategy} --seeds 0..{seeds} -x -j 1 --format json");
            let ended = sandbox.glomers(format!("{} {options}", sweep(bug)));
            ended.expect_code(code).stdout.parse().expect("it is JSON")
        };
        let broken = run(bug, 1, 40);
        assert!(broken["failures"][0].to_string().contains(finding), "{bug}: {broken}");
        let seeds = broken["seeds"]["count"].as_u64().expect("it counts the seeds");
        let row = &run("none", 0, seeds)["strategies"][0];
        assert!(row["name"] == *strategy && row["seeds-without-effect"] != seeds, "{row}");
    }
}

fn python() -> Option<Sandbox> {
    let sandbox =
        (has_virtual_time() && is_installed("python3", "--version")).then(Sandbox::new)?;
    sandbox.write("registers.py", include_str!("nodes/registers.py"));
    Some(sandbox)
}

#[test]
#[ignore = "needs Python"]
fn of_a_node() {
    let Some(sandbox) = python() else { return };
    let cases = [
        ["adversary", "reads-cache", "not-linearizable"],
        ["random", "denies-timeouts", "not-linearizable"],
        ["stalls", "logs-unlocked", "not-linearizable"],
        ["crashes", "recovers-in-place", "not-linearizable"],
        ["disk-errors", "ignores-sync-errors", "not-linearizable"],
    ];
    check(&sandbox, &cases, |bug| {
        let script = format!("#!/bin/sh\nexec python3 -S \"${{0%/*}}/registers.py\" {bug} node");
        sandbox.write_program("node", &script);
        format!("sweep --bin ./node --node-count 2 {LOAD}")
    });
}

#[test]
#[ignore = "needs Go"]
fn of_servers_with_a_client() {
    if !has_virtual_time() || !is_installed("go", "version") {
        return;
    }
    let sandbox = Sandbox::new();
    sandbox.write("registers.go", include_str!("nodes/registers.go"));
    compile(sandbox.path(), "go build -tags netgo -o registers registers.go");
    let cases = [
        ["adversary", "reads-cache", "not-linearizable"],
        ["random", "denies-timeouts", "not-linearizable"],
        ["stalls", "relocks", "not-linearizable"],
        ["crashes", "skips-syncs", "not-linearizable"],
        ["disk-errors", "ignores-write-errors", "not-linearizable"],
        ["commands", "compacts-in-place", "not-linearizable"],
    ];
    check(&sandbox, &cases, |bug| {
        let run = |mode| format!("'./registers {bug} {mode} {{node}}'");
        let [serve, compact, client] = ["serve", "compact", "client"].map(run);
        let file = format!(
            "version = 4\n[host.db]\ncount = 2\nrun = {serve}\nready.port = 7000\n\
             operator.compact = {compact}\n[client]\nrun = {client}"
        );
        sandbox.write("cluster.toml", file);
        format!("sweep cluster.toml {LOAD}")
    });
    // The second crash test kills nodes during stalls between instructions.
    sandbox
        .glomers(format!("sweep cluster.toml {LOAD} --strategy crashes --seed 1"))
        .expect_code(0);
    let faults = sandbox.read("faults.txt");
    let mut pairs = faults.lines().zip(faults.lines().skip(1));
    assert!(pairs.any(|it| it.0.contains(" at 0x") && it.1.contains(" kill ")), "{faults}");
}

#[test]
#[ignore = "needs Python"]
fn of_a_service_with_a_test() {
    let Some(sandbox) = python() else { return };
    sandbox.write("client.c", include_str!("nodes/registers_client.c"));
    compile(sandbox.path(), "cc -o client client.c");
    let cases = [
        ["random", "dies-of-resets", "exited"],
        ["stalls", "logs-unlocked", "a register is lost"],
        ["crashes", "recovers-in-place", "a register is lost"],
        ["disk-errors", "ignores-sync-errors", "a register is lost"],
        ["commands", "compacts-in-place", "a register is lost"],
    ];
    check(&sandbox, &cases, |bug| {
        let file = format!(
            "version = 4\n[host.db]\nrun = 'python3 -S {{here}}/registers.py {bug} serve'\n\
             ready.port = 7000\noperator.compact = './client compact'\n\
             [test]\nrun = './client test'"
        );
        sandbox.write("cluster.toml", file);
        "sweep cluster.toml".to_owned()
    });
}
