//! Programs start as people start them, and virtual time does not blame them for its own ways.

use std::fs;

use crate::support::requirements::is_installed;
use crate::support::{Ended, Sandbox, compile, has_virtual_time};

/// Its ids are times. It needs a module, which `python3 -m compileall` would cache.
const NODE: &str = r#"
import json, sys, time, helper
for line in sys.stdin:
    request = json.loads(line)
    assert time.time_ns() < time.time_ns()
    body = {"type": request["body"]["type"] + "_ok", "in_reply_to": request["body"]["msg_id"]}
    body |= {"id": [time.time_ns(), id(helper.__spec__)]} if body["type"] != "init_ok" else {}
    print(json.dumps({"src": request["dest"], "dest": request["src"], "body": body}), flush=True)
"#;
const TEST: &str = "test --virtual -w unique-ids --node-count 1 --time-limit 2 --seed 1";

fn project() -> Option<Sandbox> {
    let sandbox =
        (has_virtual_time() && is_installed("python3", "--version")).then(Sandbox::new)?;
    sandbox.write("node.py", NODE);
    compile(sandbox.path(), "python3 -m venv --without-pip venv");
    Some(sandbox)
}

fn run_node(sandbox: &Sandbox, interpreter: &str) -> String {
    let script = sandbox.path().join("node.py");
    sandbox.glomers(format!("{TEST} --bin {interpreter} -- {}", script.display())).expect_code(0);
    sandbox.read("history.edn")
}

#[test]
#[ignore = "needs Python"]
fn a_fresh_checkout_gives_the_runs_of_a_used_one() {
    let Some(sandbox) = project() else { return };
    sandbox.write("helper.py", "SQUARES = [number**2 for number in range(9)]");
    let fresh = run_node(&sandbox, "venv/bin/python");
    assert!(!sandbox.path().join("__pycache__").exists());
    compile(sandbox.path(), "venv/bin/python -Em helper");
    assert!(sandbox.path().join("__pycache__").exists());
    assert_eq!(run_node(&sandbox, "venv/bin/python"), fresh);
}

#[test]
#[ignore = "needs Python"]
fn bytecode_does_not_depend_on_the_modules_that_were_compiled_before() {
    let Some(sandbox) = project() else { return };
    sandbox.write("broken.py", "def");
    // A name interns its string, and bytecode records whether a constant is interned.
    sandbox.write("name.py", "é = 1");
    sandbox.write("constant.py", "TEXT = 'é'; FOUND = TEXT in {'one', 'two', 'three', 'four'}");
    let bytecode_after = |imports: &str| {
        let print = "import sys, constant\n\
            print('bytecode', open(constant.__spec__.cached, 'rb').read().hex(), file=sys.stderr)";
        sandbox.write("helper.py", format!("{imports}\n{print}"));
        run_node(&sandbox, "venv/bin/python");
        let log = sandbox.read("node-logs/n0.log");
        log.lines().find_map(|line| line.split_once("bytecode ")).unwrap().1.to_owned()
    };
    let alone = bytecode_after("");
    assert_eq!(bytecode_after("try: import broken\nexcept SyntaxError: import name"), alone);
}

#[test]
#[ignore = "needs Python"]
fn an_interpreter_keeps_its_virtual_environment_also_behind_a_shim() {
    let Some(sandbox) = project() else { return };
    let library = fs::read_dir(sandbox.path().join("venv/lib")).unwrap().next().unwrap().unwrap();
    fs::write(library.path().join("site-packages/helper.py"), "").unwrap();
    fs::create_dir(sandbox.path().join("shims")).unwrap();
    sandbox.write_program("shims/python3", "#!/bin/sh\nexec venv/bin/python \"$@\"");
    assert_eq!(run_node(&sandbox, "shims/python3"), run_node(&sandbox, "venv/bin/python"));
}

/// Runs a script on two hosts, under these faults.
fn run_hosts(sandbox: &Sandbox, script: &str, faults: &str) -> Ended {
    let host = "count = 2\nrun = 'sh -e {here}/run.sh'";
    let test = "run = 'sleep 2'\nrepeat = false";
    sandbox.write("cluster.toml", format!("version = 4\n[host.db]\n{host}\n[test]\n{test}"));
    sandbox.write("run.sh", format!("{script}\nexec sleep 99"));
    sandbox.write("faults.txt", faults);
    sandbox.glomers("test --cluster cluster.toml --nemesis-script faults.txt")
}

#[test]
fn after_a_disk_error_a_host_may_exit_or_abort_but_not_crash() {
    let Some(sandbox) = has_virtual_time().then(Sandbox::new) else { return };
    for (reaction, code) in [("exit 1", 0), ("kill -ABRT $$", 0), ("kill -SEGV $$", 1)] {
        let script = format!("echo 1 >file; sleep 0.5; echo | tee file || {reaction}");
        run_hosts(&sandbox, &script, "# Lines end in CR.\rat 200ms for 1s fail write 1 on db-1")
            .expect_code(code);
    }
}

#[test]
fn space_that_a_file_has_does_not_run_out() {
    let Some(sandbox) = has_virtual_time().then(Sandbox::new) else { return };
    for (write, error) in [("shred -xn1", "Input/output error"), ("echo | tee -a", "No space left")]
    {
        let script = format!("echo 1 >file; sleep 0.5; {write} file || true");
        run_hosts(&sandbox, &script, "at 200ms for 1s fail write 1 on db-1").expect_code(0);
        assert!(sandbox.read("node-logs/db-1.log").contains(error), "{error}");
    }
}

#[test]
fn absolute_names_and_the_names_of_roles_resolve() {
    let Some(sandbox) = has_virtual_time().then(Sandbox::new) else { return };
    let script = "getent ahostsv4 db-2. | grep 10.77.1.2; getent ahostsv4 db | grep 10.77.1.1";
    run_hosts(&sandbox, script, "at 1s for 1ms pause db-1").expect_code(0);
}

#[test]
fn a_node_that_replies_late_has_not_stopped_serving() {
    const SLOW: &str = r#"#!/bin/sh
        while read -r line; do
            sleep 0.5
            echo "$line" | sed -E 's/"src"/"to"/; s/"dest"/"src"/; s/"to"/"dest"/
                s/msg_id/in_reply_to/; s/"type":"[a-z]+/&_ok/'
        done"#;
    let Some(sandbox) = has_virtual_time().then(Sandbox::new) else { return };
    sandbox.write_program("slow", SLOW);
    sandbox.write("faults.txt", "at 1s for 1s pause n0");
    let load = "-w echo -n 1 --concurrency 40 --rate 30 --time-limit 15 --recovery-time 10";
    let line = format!("sweep {load} --bin ./slow --nemesis-script faults.txt --seed 1");
    sandbox.glomers(line).expect_code(2).expect_said(&["may be overloaded"]);
}
