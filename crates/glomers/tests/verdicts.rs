//! Every command decides from the same facts, and says what a run did not test.

use std::fs;

use glomers_node::Random;
use serde_json::Value;

use crate::support::{Ended, Sandbox, compile, has_virtual_time, program};

const ECHO: &str = "-w echo --bin ./node --node-count 2 --rate 20";

/// A project with an echo node, which runs `hook.sh` at its start.
fn project(hook: &str) -> Option<Sandbox> {
    const NODE: &str = r#"#!/bin/sh
        . "${0%/*}/hook.sh"
        exec ECHO"#;
    let sandbox = has_virtual_time().then(Sandbox::new)?;
    sandbox.write_program("node", &NODE.replace("ECHO", &program("echo")));
    sandbox.write("hook.sh", hook);
    Some(sandbox)
}

fn assertion(condition: &str) -> String {
    let fields = r#""hit":true,"assert_type":"always","message":"m","location":null"#;
    let line = format!(r#"{{"antithesis_assert":{{{fields},"condition":{condition}}}}}"#);
    format!("echo '{line}' >>$ANTITHESIS_SDK_LOCAL_OUTPUT")
}

/// Runs a script on a host that restarts. The cluster file has Windows' line ends.
fn restarting(sandbox: &Sandbox, script: &str, faults: &str, options: &str) -> Ended {
    let file = format!(
        "version = 2\n[host.app]\nfiles.start = \"\"\"\n{script}\n\"\"\"\nrun = 'sh -e start'\n\
         restart = true\n[test]\nrun = 'sleep 0.1'"
    );
    sandbox.write("app.toml", file.replace('\n', "\r\n"));
    sandbox.write("faults.txt", faults);
    sandbox
        .glomers(format!("test --cluster app.toml --nemesis-script faults.txt --seed 1 {options}"))
}

/// Asserts that `check` and `replay` agree with the latest run.
#[track_caller]
fn assert_agreement(sandbox: &Sandbox, run: &Ended) {
    let code = run.code.filter(|code| *code <= 2).unwrap_or_else(|| panic!("{}", run.stderr));
    let stored = || serde_json::from_str::<Value>(&sandbox.read("run.json")).expect("it is JSON");
    let original = stored();
    sandbox.glomers("check store/latest").expect_code(code);
    sandbox.glomers("replay store/latest").expect_code(code);
    assert_eq!(stored()["trace_hash"], original["trace_hash"], "{}", original["argv"]);
    sandbox.glomers("check store/latest").expect_code(code);
}

#[test]
#[ignore = "full: takes long"]
fn check_and_replay_agree_with_random_runs() {
    let Some(sandbox) = project("") else { return };
    sandbox.write("set_server.c", include_str!("nodes/set_server.c"));
    compile(sandbox.path(), "cc -o set_server set_server.c");
    let db = "version = 2\n[host.db]\nrun = './set_server serve {ip}'\nready.port = 7000\n";
    sandbox.write(
        "ask.sh",
        r#"echo '{"src":"a","dest":"b","msg_id":1}' | "${0%/*}/set_server" client db | grep _ok"#,
    );
    sandbox.write("test.toml", format!("{db}[test]\nrun = 'sh {{here}}/ask.sh'"));
    sandbox.write(
        "client.toml",
        format!("{db}[client]\nrun = './set_server client db'\nfaults = ['slow', 'reset']"),
    );
    let node =
        |name, more| format!("--virtual -w {name} --bin {} --node-count 3 {more}", program(name));
    let subjects = [
        "--cluster test.toml".to_owned(),
        "--cluster client.toml -w g-set".to_owned(),
        node("broadcast", ""),
        node("kafka", "--checks challenge"),
        node("lin-kv", ""),
        node("txn-rw-register", "--consistency-models read-committed"),
    ];
    let faults = ["partition", "kill", "pause,slow", "kill,partition,loss", "one-way,clock"];
    let rules = [
        "",
        "--compat",
        "--fail-fast",
        "--availability total",
        "--expect stats.count<5",
        "--expect workload.nothing<1",
    ];
    let cases = std::env::var("GLOMERS_CASES").map_or(18, |cases| cases.parse().unwrap());
    let mut seen = [false; 3];
    for (seed, subject) in (0..cases).zip(subjects.iter().cycle()) {
        let mut random = Random::derive(seed, "agreement");
        let [faults, rules] =
            [&faults[..], &rules].map(|it| it[random.below(it.len() as u64) as usize]);
        let reset = if subject.starts_with("--cluster") { ",reset" } else { "" };
        let run = sandbox.glomers(format!(
            "test {subject} --seed {seed} --time-limit 3 --rate 10 --latency 5 --recovery-time 3 \
             --nemesis {faults}{reset} --nemesis-interval 0.7 {rules}"
        ));
        assert_agreement(&sandbox, &run);
        seen[run.code.unwrap() as usize] = true;
    }
    assert_eq!(seen, [true; 3], "the runs must have every verdict");
}

#[test]
fn facts_that_the_history_lacks_decide_for_every_command() {
    let conditions = [("[0]", 0), ("0", 1), ("null", 1), ("{}", 1), ("NaN", 2)];
    let hooks = conditions.map(|(condition, code)| (assertion(condition), code));
    let unfinished = assertion("false").replace("echo", "printf");
    for (hook, code) in hooks.into_iter().chain([(unfinished, 1), ("exit 3".to_owned(), 1)]) {
        let Some(sandbox) = project(&hook) else { return };
        let run = sandbox.glomers(format!("test --virtual {ECHO} --time-limit 1"));
        assert_agreement(&sandbox, run.expect_code(code));
        let facts = sandbox.run_directory().join("facts.json");
        fs::write(&facts, "{").unwrap();
        sandbox.glomers("check store/latest").expect_code(2);
        // Earlier versions stored only the results.
        fs::remove_file(facts).unwrap();
        sandbox.glomers("check store/latest").expect_code(if hook == "exit 3" { 2 } else { code });
    }
}

#[test]
#[ignore = "takes long"]
fn a_restart_excuses_only_what_a_fault_explains() {
    let Some(sandbox) = project("") else { return };
    for (script, code) in [
        ("sleep 0.5", 0),
        ("sleep 0.5; kill -KILL $$", 1),
        ("mkdir once && sleep 0.5 && exit 1; sleep 99", 1),
        ("mkdir lock || { rmdir lock; exit 1; }; sleep 99", 0),
        ("mkdir lock; sleep 99", 1),
    ] {
        let run = restarting(&sandbox, script, "at 2s for 1s kill app", "");
        assert_agreement(&sandbox, run.expect_code(code));
    }
}

#[test]
#[ignore = "takes long"]
fn a_script_happens_in_full_or_the_run_says_what_is_missing() {
    let Some(sandbox) = project("") else { return };
    // The kill begins while the host waits for its restart.
    let (script, outage) = ("echo up; sleep 0.5", "at 1s for 15s kill app");
    restarting(&sandbox, script, outage, "").expect_code(0);
    assert_eq!(sandbox.read("faults.txt").trim(), outage);
    assert_eq!(sandbox.read("node-logs/app.log").matches("] up").count(), 12);
    for (faults, warning) in [
        (outage, "ended `at 1s for 15s kill app` after 2s"),
        ("at 4s kill app", "came before `at 4s kill app`"),
        ("at 1s for 1s pause app", "did not hold app"),
        ("when app syncs kill app", "never triggered"),
    ] {
        let run = restarting(&sandbox, script, faults, "--time-limit 3");
        assert_agreement(&sandbox, run.expect_code(0).expect_said(&[warning]));
    }
    sandbox.write("faults.txt", "at 1s for 5s pause n0; at 4s kill n1");
    let line = format!("sweep {ECHO} --time-limit 2 --seeds 0..2 --nemesis-script faults.txt");
    sandbox.glomers(line).expect_said(&["2 seeds left out a part of the script"]);
}

#[test]
fn a_sweep_that_tested_nothing_is_unknown() {
    let Some(sandbox) = project("") else { return };
    let options = format!("{ECHO} --time-limit 2 --nemesis");
    for (faults, code) in [("pause", 0), ("partition,loss", 2), ("kill --nemesis-delay 60", 2)] {
        sandbox
            .glomers(format!("sweep --seeds 0..3 --out out {options} {faults}"))
            .expect_code(code);
        sandbox.glomers("merge out").expect_code(code);
        fs::remove_file(sandbox.path().join("out")).unwrap();
    }
    let single = sandbox.glomers(format!("test --virtual {options} partition"));
    single.expect_code(0).expect_said(&["`partition` had no effect"]);
    let file = "version = 2\n[host.app]\nrun = \"sh -c 'echo up; sleep 999'\"\nready.log = 'up'\n\
        [test]\nrun = 'sleep 0.1'";
    sandbox.write("app.toml", file);
    sandbox.glomers("test app.toml --nemesis none").expect_code(0).expect_said(&["never reached"]);
    sandbox
        .glomers("sweep --cluster app.toml --seeds 0..2")
        .expect_code(2)
        .expect_said(&["never reached"]);
}

#[test]
fn results_are_reused_only_while_the_programs_files_are_unchanged() {
    let hook = r#"test ! -e "${0%/*}/off" || exit; for part in "${0%/*}"/*.part; do . "$part"; done
        for file in "${0%/*}"/* "${0%/*}/.git/HEAD"; do test -f "$file" || :; done"#;
    for changed in ["hook.sh", "off", "1.part", "2.part"] {
        let Some(sandbox) = project(hook) else { return };
        for name in ["1.part", "README.md", "hook.sh~", ".git/HEAD"] {
            sandbox.write(name, "");
        }
        let sweep = |seeds| sandbox.glomers(format!("sweep {ECHO} --time-limit 1 {seeds}"));
        sweep("--seeds 0..1 --out a.jsonl").expect_code(0);
        for unread in ["notes.txt", "README.md", "NEWS.md", ".#1.part", ".git/HEAD"] {
            sandbox.write(unread, "changed");
        }
        fs::remove_file(sandbox.path().join("hook.sh~")).expect("it was written");
        sweep("--seeds 0..2 --out a.jsonl").expect_code(0).expect_said(&["Reused 1 of 2"]);
        sandbox.write(changed, ":");
        sweep("--seeds 0..2 --out a.jsonl").expect_code(254).expect_noted(&["has changed"]);
        sweep("--seeds 2..3 --out b.jsonl");
        sandbox.glomers("merge a.jsonl b.jsonl").expect_code(254);
    }
}

#[test]
fn results_are_reused_only_while_the_files_of_the_cluster_are_unchanged() {
    let Some(sandbox) = project("") else { return };
    sandbox.write(
        "app.toml",
        "version = 4\nvolumes = ['media']\n[host.app]\nrun = 'sleep 99'\nenv-file = '.env'\n\
         [test]\nrun = 'true'\nenv-file = 'test.env'\n",
    );
    let names = [".env", "test.env", "media/a/b"];
    for name in names {
        sandbox.write(name, "SAFE=yes");
    }
    let sweep = |out| sandbox.glomers(format!("sweep --cluster app.toml --seeds 0..1 --out {out}"));
    sweep("a.jsonl");
    for name in names {
        sandbox.write(name, "SAFE=no");
        let declared = name.trim_end_matches("/a/b");
        sweep("a.jsonl").expect_code(254).expect_noted(&[&format!("{declared:?}, which has")]);
        sandbox.write(name, "SAFE=yes");
    }
    sweep("a.jsonl").expect_said(&["Reused 1 of 1"]);
}

#[test]
fn files_keep_their_numbers_across_power_failures() {
    let Some(sandbox) = project("") else { return };
    let script = "test -f c || { touch b a c; ls -i a b c >old; sync; }\n\
        touch new; ls -i a b c | cmp old; test $(stat -c %i * | sort -u | wc -l) = 6\n\
        rm a; sleep 99";
    let faults = "at 1s for 1s kill app; at 3s for 1s kill app";
    restarting(&sandbox, script, faults, "--nemesis-kill-storage unsynced-lost").expect_code(0);
    assert!(sandbox.read("facts.json").contains(r#""restarts":[]"#));
}

#[test]
fn a_shortage_of_descriptors_is_not_the_programs_fault() {
    let hook = "set -e; for name in $(seq 60); do echo a >$name; done; sync .";
    let Some(sandbox) = project(hook) else { return };
    sandbox.write("faults.txt", "at 500ms for 100ms kill n0");
    for limit in 64..68 {
        sandbox.write("limited", format!("ulimit -n {limit}; exec \"$@\""));
        let line = format!(
            "limited {} test --virtual {ECHO} --time-limit 1 --seed 1 --nemesis-script faults.txt \
             --nemesis-kill-storage torn",
            env!("CARGO_BIN_EXE_glomers")
        );
        sandbox.run(&mut sandbox.workbench("sh".as_ref(), line)).expect_code(2);
    }
}

#[test]
fn a_sanitizers_report_fails_a_run_under_either_clock() {
    let hook = r"printf 'WARNING: DATA RACE\n  main.add()\n\n  main.read()\n======\n' >&2";
    let Some(sandbox) = project(hook) else { return };
    let test = |options| sandbox.glomers(format!("test {ECHO} --time-limit 0.5 {options}"));
    test("").expect_code(1).expect_said(&["main.add()", "main.read()"]);
    assert_agreement(&sandbox, test("--virtual").expect_code(1));
    assert_agreement(&sandbox, test("--virtual --compat").expect_code(0));
}
