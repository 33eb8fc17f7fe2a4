//! The operator commands of a cluster file: in scripts, in sweeps, and in reports.

use serde_json::Value;

use crate::support::{Ended, Sandbox, compile, has_virtual_time};

pub(crate) const COMPACT: &str = "operator.compact = './journal_server compact'";
pub(crate) const CLIENT: &str = "[client]\nrun = './set_server client {node}'";
/// A test that retries its add, and a check that the set has as many values as were acknowledged.
const TEST: &str = "[test]\nrun = 'sh {here}/set.sh add'\ncheck = 'sh {here}/set.sh check'";
const SCRIPT: &str = r#"
ask() { echo '{"src":"a","dest":"b","msg_id":1'"$1}" | "${0%/*}/set_server" client db; }
if [ "$1" = add ]; then
    until case $(ask ',"element":7') in *add_ok*) ;; *) false ;; esac; do sleep 1; done
    printf 7, >>acknowledged
else
    read -r values <acknowledged
    case $(ask) in *"[${values%,}"*) ;; *) echo "a value is missing"; exit 1 ;; esac
fi
"#;

pub(crate) fn project() -> Option<Sandbox> {
    has_virtual_time().then(Sandbox::new).inspect(|sandbox| {
        sandbox.write("set_server.c", include_str!("nodes/set_server.c"));
        sandbox.write("journal_server.c", include_str!("nodes/journal_server.c"));
        sandbox.write("set.sh", SCRIPT);
        compile(sandbox.path(), "cc -o set_server set_server.c");
        compile(sandbox.path(), "cc -pthread -o journal_server journal_server.c");
    })
}

pub(crate) fn describe(sandbox: &Sandbox, traits: &str, keys: &str, driver: &str) {
    let file = format!(
        "version = 2\n[host.db]\nrun = './journal_server serve'\nready.port = 7000\n\
         env.TRAITS = '{traits}'\n{keys}\n{driver}"
    );
    sandbox.write("set.toml", file);
}

pub(crate) fn sweep(sandbox: &Sandbox, options: &str) -> Ended {
    sandbox.glomers(format!("sweep --cluster set.toml --stop-at-first {options}"))
}

fn scripted(sandbox: &Sandbox, script: &str) -> Ended {
    sandbox.write("faults.txt", script);
    sandbox.glomers("test --cluster set.toml -w g-set --time-limit 4 --nemesis-script faults.txt")
}

pub(crate) fn assert_replays_exactly(sandbox: &Sandbox, code: i32) {
    let hash = || {
        let run: Value = sandbox.read("run.json").parse().expect("it is JSON");
        run["trace_hash"].as_str().expect("a run has a hash").to_owned()
    };
    let original = hash();
    sandbox.glomers("replay").expect_code(code);
    assert_eq!(hash(), original);
}

#[test]
fn a_script_runs_commands_and_their_failures_are_no_findings() {
    let Some(sandbox) = project() else { return };
    let keys = "operator.greet = \"sh -c 'echo hello {node} $TRAITS'\"\n\
        operator.fail = \"sh -c 'echo no quorum; exit 1'\"\noperator.wait = 'sleep 60'";
    describe(&sandbox, "friendly", keys, CLIENT);
    let script = "at 0.1s run greet on db; at 0.2s run fail on db; at 0.3s run wait on db\n\
        at 1s for 1s kill db; at 1.5s run greet on db; at 3s run wait on db";
    scripted(&sandbox, script).expect_code(0).expect_said(&["`fail` never succeeded", "was down"]);
    let rows = ["hello db friendly", "db runs `greet`", "`fail` fails on db", "is interrupted"];
    sandbox.glomers("logs").expect_said(&rows).expect_said(&["`wait` is still running"]);
    assert_replays_exactly(&sandbox, 0);
    scripted(&sandbox, "at 1s run gret on db").expect_code(254).expect_noted(&["greet, fail"]);
}

#[test]
#[ignore = "full: takes long"]
fn a_kill_in_a_compaction_is_found_replayed_and_shrunk() {
    let Some(sandbox) = project() else { return };
    describe(&sandbox, "compacts-in-place", COMPACT, CLIENT);
    sweep(&sandbox, "-w g-set --seeds 0..30").expect_code(1).expect_said(&["`lost`"]);
    assert_replays_exactly(&sandbox, 1);
    let steps = ["db runs `compact`", "stalls before write(journal)", "db is killed"];
    sandbox.glomers("shrink").expect_code(1).expect_said(&steps);
}

#[test]
#[ignore = "full: takes long"]
fn a_sweep_of_a_test_plans_faults_in_commands() {
    let Some(sandbox) = project() else { return };
    describe(&sandbox, "compacts-in-place", COMPACT, TEST);
    sweep(&sandbox, "--strategy commands --seeds 0..60")
        .expect_code(1)
        .expect_said(&["a value is missing"]);
    describe(&sandbox, "", COMPACT, TEST);
    sweep(&sandbox, "--seeds 0..12").expect_code(0).expect_said(&["succeeded: compact"]);
}

#[test]
#[ignore = "full: takes long"]
fn a_correct_server_passes_and_a_command_that_never_succeeds_is_reported() {
    let Some(sandbox) = project() else { return };
    let keys = "operator.typo = \"sh -c 'echo no such flag; exit 2'\"\noperator.wait = 'sleep 60'";
    describe(&sandbox, "", &format!("{COMPACT}\n{keys}"), CLIENT);
    let said = ["`typo` never succeeded", "no such flag", "succeeded: compact"];
    let ended = sweep(&sandbox, "-w g-set --seeds 0..16");
    assert!(!ended.expect_code(0).expect_said(&said).stdout.contains("`compact` never"));
    let ended = sweep(&sandbox, "-w g-set --seeds 0..2 --nemesis none");
    assert!(!ended.expect_code(0).stdout.contains("compact"));
}
