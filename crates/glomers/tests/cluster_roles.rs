//! Cluster files of version 2: roles, and ordinary programs as tests.

use std::fs;

use serde_json::Value;

use crate::support::{Ended, Sandbox, compile, has_virtual_time};

/// A server that needs a second to start, and never syncs.
const DB: &str = "[host.db]\nrun = './set_server serve {ip}'\nready.port = 7000\n";
/// A test that does not retry, and a check that every acknowledged value is present.
const TEST: &str = "[test]\nrun = 'sh {here}/set.sh add'\ncheck = 'sh {here}/set.sh check'\n";
const SCRIPT: &str = r#"
ask() { echo '{"src":"a","dest":"b","msg_id":1'"$1}" | "${0%/*}/set_server" client db; }
if [ "$1" = add ]; then
    case $(ask ',"element":7') in
        *add_ok*) printf 7, >>acknowledged ;;
        *) echo "connection refused"; exit 3 ;;
    esac
else
    values=$(cat acknowledged)
    case $(ask) in *"[${values%,}"*) ;; *) echo "a value is missing"; exit 1 ;; esac
fi
"#;

fn project() -> Option<Sandbox> {
    has_virtual_time().then(|| {
        let sandbox = Sandbox::new();
        sandbox.write("set_server.c", include_str!("nodes/set_server.c"));
        sandbox.write("set.sh", SCRIPT);
        compile(sandbox.path(), "cc -o set_server set_server.c");
        sandbox
    })
}

fn test(sandbox: &Sandbox, tables: &str, options: &str) -> Ended {
    sandbox.write("set.toml", format!("version = 2\n{tables}"));
    sandbox.glomers(format!(
        "test --cluster set.toml --time-limit 3 --rate 3 --recovery-time 3 --seed 1 {options}"
    ))
}

fn scripted(sandbox: &Sandbox, tables: &str, faults: &str) -> Ended {
    sandbox.write("faults.txt", faults);
    test(sandbox, tables, "--nemesis-script faults.txt --nemesis-kill-storage unsynced-lost")
}

/// The kind of the latest run's first finding.
fn kind(sandbox: &Sandbox) -> Value {
    let run: Value = serde_json::from_str(&sandbox.read("run.json")).expect("it is JSON");
    run["headline"]["kind"].clone()
}

/// The lines that a program on a host has printed.
fn printed(sandbox: &Sandbox, host: &str, program: &str) -> Vec<String> {
    let (log, prefix) = (sandbox.read(&format!("node-logs/{host}.log")), format!("[{program}] "));
    log.lines().filter_map(|line| Some(line.split_once(&prefix)?.1.to_owned())).collect()
}

#[test]
fn a_role_starts_after_the_setup_that_it_needs_and_with_its_own_files() {
    let Some(sandbox) = project() else { return };
    // Each worker fails unless it can read the value that `setup` adds.
    let tables = format!(
        "[host.worker]\ncount = 2\nneeds = ['db']\nprepare = \"sh -c 'echo 7, >acknowledged'\"\n\
         bootstrap = \"sh -ec 'sh {{here}}/set.sh check; ls; exec sleep 99'\"\n\
         run = \"sh -c 'echo again; exec sleep 99'\"\n\
         {DB}prepare = 'touch of-db'\nenv.SYNC = 'always'\n\
         setup = \"sh -c 'sleep 1; echo once; sh {{here}}/set.sh add'\"\n\
         [test]\nsetup = 'test -f set.sh'\nrun = 'test -f set.sh'\ndirectory = '.'"
    );
    scripted(&sandbox, &tables, "at 1s for 100ms kill db, worker-2").expect_code(0);
    assert_eq!(printed(&sandbox, "db", "setup"), ["once"]);
    assert_eq!(printed(&sandbox, "worker-1", "worker"), ["acknowledged"]);
    assert_eq!(printed(&sandbox, "worker-2", "worker"), ["acknowledged", "again"]);
    test(&sandbox, &tables.replace("needs = ['db']", ""), "").expect_code(2);
    let broken = tables.replace("echo once;", "echo no such table; exit 1;");
    test(&sandbox, &broken, "").expect_code(2).expect_said(&["`setup`", "no such table"]);
}

#[test]
fn an_exit_is_normal_only_with_restart() {
    let Some(sandbox) = project() else { return };
    let worker = |script: &str, restart: &str| {
        let worker = format!("[host.worker]\nrun = \"sh -c '{script}'\"\nrestart = {restart}");
        test(&sandbox, &format!("{worker}\n[test]\nrun = 'true'"), "--nemesis none")
    };
    worker("echo up; sleep 1; exit 1", "false").expect_code(1).expect_said(&["`restart"]);
    worker("echo up; sleep 1; exit 0", "'1500ms'").expect_code(0);
    assert_eq!(printed(&sandbox, "worker", "worker").len(), 3, "at 0 s, 2.5 s and 5 s");
    worker("echo typo; exit 1", "true").expect_code(1).expect_said(&["typo"]);
}

#[test]
#[ignore = "takes long"]
fn the_requests_to_an_application_inside_the_test_have_points() {
    let Some(sandbox) = project() else { return };
    sandbox.write("own.c", include_str!("nodes/own_application.c"));
    compile(sandbox.path(), "cc -pthread -o own own.c");
    let tables = format!("{DB}[test]\nrun = \"./own 'sleep 0.1; sh {{here}}/set.sh add'\"");
    let request = "when test requests point \"POST /add\" from test";

    let spared = format!("{request} after 1ms reset test\n{request} for 50ms cut test from db");
    scripted(&sandbox, &tables, &spared).expect_code(0);
    let lost = scripted(&sandbox, &tables, &format!("{request} reset this connection"));
    lost.expect_code(1).expect_said(&["test → test", "no reply"]);

    sandbox.glomers("sweep --cluster set.toml --strategy points").expect_code(0);
    let page = fs::read_to_string(sandbox.store().join("sweep.html")).expect("it is written");
    assert!(page.contains("test → test &quot;POST /add"), "{page}");

    let isolated = test(&sandbox, &format!("{DB}[test]\nrun = './own true'"), "--nemesis none");
    isolated.expect_said(&["never reached a server"]);
}

/// A service that logs "up" after this shell command, unless that fails.
fn service(name: &str, start: &str, keys: &str) -> String {
    format!("[host.{name}]\nrun = \"sh -ec '{start}; echo up; exec sleep 99'\"\n{keys}\n")
}

/// Fails unless `db` answers.
const ASK_DB: &str = "sh {here}/set.sh add";
const NEEDS_DB: &str = "needs = ['db']\nready.log = 'up'";
const IDLE_TEST: &str = "[test]\nrun = 'sh {here}/set.sh add'\nallow-failure = true\n";
const EXCUSE: &str = "api exited after a fault had disturbed its start";

#[test]
fn a_service_may_exit_at_a_start_that_a_fault_disturbs() {
    let Some(sandbox) = project() else { return };
    let impatient = format!("timeout 0.5 {ASK_DB}");
    for (keys, faults) in [
        (NEEDS_DB, "at 500ms for 2s kill db\nat 500ms for 100ms kill api"),
        (NEEDS_DB, "at 500ms for 2s pause db\nat 500ms for 100ms kill api"),
        (NEEDS_DB, "at 500ms for 2s cut api from db\nat 500ms for 100ms kill api"),
        // No fault is active anymore, but `db` is still starting.
        (NEEDS_DB, "at 500ms for 100ms kill db, api"),
        ("needs = ['db']", "at 500ms for 100ms kill db, api"),
    ] {
        let tables = [DB, &service("api", &impatient, keys), IDLE_TEST].concat();
        scripted(&sandbox, &tables, faults).expect_code(0).expect_said(&[EXCUSE]);
        let starts = printed(&sandbox, "api", "api").into_iter().filter(|line| line == "up");
        assert_eq!(starts.count(), 2, "{faults}");
    }
}

#[test]
#[ignore = "takes long"]
fn an_exit_that_no_fault_explains_is_a_failure() {
    let Some(sandbox) = project() else { return };
    let (corrupt, both) = ("mkdir lock", "at 500ms for 100ms kill api, worker");
    let late = "test -e old && { echo up; sleep 0.1; exit 1; }; touch old; sync";
    let crash = "test -e old && kill -SEGV $$; touch old; sync";
    let outage = "at 500ms for 2s kill db\nat 500ms for 100ms kill api";
    for (api, worker, faults) in [
        (corrupt, "true", "at 500ms for 100ms kill api"),
        (corrupt, "true", "at 500ms for 10s deploy api"),
        (corrupt, "true", outage),
        // They don't excuse each other forever.
        (corrupt, corrupt, both),
        (late, "true", outage),
        (crash, "true", outage),
    ] {
        let services = [service("api", api, NEEDS_DB), service("worker", worker, NEEDS_DB)];
        sandbox.write("faults.txt", faults);
        let tables = [DB, &services.concat(), IDLE_TEST].concat();
        test(&sandbox, &tables, "--nemesis-script faults.txt").expect_code(1);
        assert!(
            ["node-exited", "node-killed"].contains(&kind(&sandbox).as_str().unwrap()),
            "{api}"
        );
        let is_excused = sandbox.read("facts.json").contains(EXCUSE);
        assert_eq!(
            is_excused,
            api == corrupt && [outage, both].contains(&faults),
            "{api}: {faults}"
        );
    }
}

#[test]
fn a_test_that_fails_without_faults_has_no_verdict() {
    let Some(sandbox) = project() else { return };
    for (keys, expected) in [
        ("run = \"sh -c 'echo typo; exit 1'\"", "typo"),
        ("run = 'true'\ncheck = \"sh -c 'echo typo; exit 1'\"", "the check exited"),
        ("run = 'false'\ncheck = 'true'\nallow-failure = true", "status 1"),
        ("run = 'sleep 9'\ntimeout = '2s'", "within 2s"),
        ("run = \"sh -c 'sleep 4; mkdir slowly'\"\ncheck = 'true'", "`repeat"),
        ("run = 'mkdir only-once'", "`repeat"),
    ] {
        test(&sandbox, &format!("{DB}[test]\n{keys}"), "").expect_code(2).expect_said(&[expected]);
    }
    sandbox.glomers("sweep --cluster set.toml").expect_code(2).expect_said(&["Without any fault"]);
    test(&sandbox, &format!("{DB}[test]\nrun = 'mkdir once'\nrepeat = false"), "").expect_code(0);
}

#[test]
fn allow_failure_excuses_a_failed_request_but_not_the_check() {
    let Some(sandbox) = project() else { return };
    let (strict, tolerant) = (format!("{DB}{TEST}"), format!("{DB}{TEST}allow-failure = true"));
    let pause = "at 1s for 2s pause db";
    scripted(&sandbox, &strict, pause).expect_code(1).expect_said(&["`allow-failure", "paused"]);
    assert_eq!(kind(&sandbox), "test-connection-error");
    scripted(&sandbox, &tolerant, pause).expect_code(0);
    sandbox
        .glomers("sweep --cluster set.toml --seeds 0..3 --nemesis-kill-storage kept")
        .expect_code(0);
    let lost = scripted(&sandbox, &tolerant, "at 1s for 100ms kill db");
    lost.expect_code(1).expect_said(&["a value is missing", "db is killed"]);
    assert_eq!(kind(&sandbox), "check-failed");
    sandbox.write("faults.txt", "at 0s kill db");
    test(&sandbox, &tolerant, "--nemesis-script faults.txt").expect_code(2);
    assert_eq!(kind(&sandbox), "nothing-succeeded");
}

#[test]
fn a_violated_assertion_fails_a_test_that_exits_with_0() {
    let Some(sandbox) = project() else { return };
    let report = r#"{"antithesis_assert":{"hit":true,"must_hit":true,"assert_type":"always",
        "display_type":"Always","id":"sums match","message":"sums match","condition":false}}"#;
    let report = report.replace('\n', "");
    sandbox.write("assert.sh", format!("echo '{report}' >>$ANTITHESIS_SDK_LOCAL_OUTPUT"));
    test(&sandbox, &format!("{DB}[test]\nrun = 'sh {{here}}/assert.sh'"), "").expect_code(1);
    assert_eq!(kind(&sandbox), "assertion: sums match");
}

#[test]
fn random_faults_choose_only_the_hosts_that_allow_them() {
    let Some(sandbox) = project() else { return };
    let hosts =
        format!("[host.idle]\nrun = 'sleep 99'\nfaults = ['kill']\n{DB}faults = ['partition']\n");
    let client = "[client]\nhosts = ['db']\nrun = './set_server client {node}'\nfaults = true";
    for (driver, name, workload) in [(TEST, "test", ""), (client, "db-client", "-w g-set")] {
        let options = format!("--nemesis kill,partition --nemesis-interval 0.3 {workload}");
        test(&sandbox, &format!("{hosts}{driver}"), &options).expect_code(0);
        let script = sandbox.read("faults.txt");
        let (kills, cuts): (Vec<_>, Vec<_>) =
            script.lines().filter(|it| it.starts_with("at")).partition(|it| it.contains("kill"));
        assert!(!kills.is_empty() && kills.iter().all(|it| it.ends_with("kill idle")), "{script}");
        assert!(
            !cuts.is_empty() && cuts.iter().all(|it| it.contains(name) && !it.contains("idle")),
            "{script}"
        );
        sandbox.glomers("replay").expect_code(0);

        sandbox.write("cut.txt", format!("at 0s for 2s cut {name} from db"));
        let options = format!("--nemesis-script cut.txt --expect latency.max<1s {workload}");
        test(&sandbox, &format!("{hosts}{driver}"), &options).expect_code(1);
        assert!(kind(&sandbox).as_str().is_some_and(|kind| kind.starts_with("limit")));
    }
}

#[test]
#[ignore = "takes long"]
fn a_failure_can_be_inspected_and_is_kept_until_it_is_fixed() {
    let Some(sandbox) = project() else { return };
    let tables = |sync| format!("{DB}env.SYNC = '{sync}'\n{TEST}allow-failure = true");
    scripted(&sandbox, &tables("never"), "at 1s for 100ms kill db").expect_code(1);
    let set_at = |time: &str| {
        sandbox.glomers(format!("replay --until {time} --keep-files at-{time}")).expect_code(0);
        fs::read_to_string(sandbox.path().join(format!("at-{time}/db/set"))).unwrap_or_default()
    };
    assert!(set_at("0.9").starts_with(",7"));
    assert_eq!(set_at("1.5"), "");
    sandbox.glomers("replay --keep-files at-0.9").expect_code(254).expect_noted(&["not empty"]);

    sandbox.glomers("shrink --max-runs 12").expect_code(1).expect_said(&["1 fault"]);
    sandbox.glomers("keep").expect_code(0);
    sandbox.glomers("replay regressions").expect_code(1);
    // A fix may add a role.
    sandbox.write(
        "set.toml",
        format!("version = 2\n[host.new]\nrun = 'sleep 99'\n{}", tables("always")),
    );
    sandbox.glomers("replay regressions").expect_code(0);
}
