//! A sweep that is sharded across processes. Every file on the page about sharding is run as its
//! engine would run it, and the merged report must equal that of a single process.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use glomers_search::sweep::GENERATION;

use crate::support::requirements::{is_installed, ran_in_own_process, skip};
use crate::support::{Ended, Sandbox, has_virtual_time, program, workbench_program};

/// The options on the page, and their replacement in these tests.
const TEST: (&str, &str) = (
    "-w broadcast --bin ./my-node --nemesis partition --seeds 0..10000",
    "-w echo --bin ./my-node --nemesis partition --seeds 0..16 --time-limit 1",
);

fn page_file(name: &str) -> String {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/src/shards").join(name);
    let text =
        fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    assert!(text.contains(TEST.0), "{name} does not have the same test as the other files");
    text.replace(TEST.0, TEST.1).replace("/results/", "")
}

/// A directory with `glomers` and a broken echo node, `./my-node`.
fn sandbox_with_node() -> Sandbox {
    let sandbox = Sandbox::new();
    sandbox
        .write_program("my-node", &format!("#!/bin/sh\nexec {} wrong-echo\n", program("hostile")));
    std::os::unix::fs::symlink(workbench_program(), sandbox.path().join("glomers"))
        .expect("it is new");
    sandbox
}

/// Runs a shell script that finds the sandbox's programs, with variables such as an engine sets.
fn shell(sandbox: &Sandbox, script: &str, variables: &[(&str, String)]) -> Ended {
    let path = std::env::var("PATH").expect("there is one");
    let mut command = sandbox.workbench("sh".as_ref(), "-c");
    command.arg(script);
    // This test may itself be started by one of the engines.
    for engine in ["CI_NODE_INDEX", "BUILDKITE_PARALLEL_JOB", "TEST_SHARD_INDEX", "PARALLEL_SEQ"] {
        command.env_remove(engine);
    }
    command.env("PATH", format!("{}:{path}", sandbox.path().display()));
    command.envs(variables.iter().map(|(name, value)| (name, value)));
    sandbox.run(&mut command)
}

/// Has the system kill the second shard, once, as soon as its file has 2 KB: in the middle of a
/// line.
fn kill_second_shard_once(sandbox: &Sandbox) {
    let killed = "#!/bin/sh\ncase \"$*\" in *2.jsonl*) [ -e killed ] || { : >killed; ulimit -c 0; \
        ulimit -f 4; } ;; esac";
    let wrapper = format!("{killed}\nexec {} \"$@\"\n", workbench_program().display());
    fs::remove_file(sandbox.path().join("glomers")).expect("it is there");
    sandbox.write_program("glomers", &wrapper);
}

/// Asserts that a merged report lacks the shard that was killed.
#[track_caller]
fn assert_lacks_a_shard(merged: &Ended) {
    merged.expect_code(1).expect_noted(&["1 line could not be read", "warning: no result for "]);
}

/// The report of one process on all seeds.
fn report_of_one_process(sandbox: &Sandbox) -> String {
    let ended = shell(sandbox, &format!("glomers sweep {} --out all.jsonl", TEST.1), &[]);
    ended.expect_code(1).expect_said(&[
        "16 seeds: ",
        " failed with `",
        "To replay and store seed ",
    ]);
    ended.stdout
}

#[test]
#[ignore = "needs Ruby"]
fn shards_started_by_any_engine_make_the_report_of_one_process() {
    if !has_virtual_time() || !is_installed("ruby", "--version") {
        return;
    }
    let sandbox = sandbox_with_node();
    let expected = report_of_one_process(&sandbox);
    // All texts of a YAML file, as the engine reads them.
    let texts = "def texts(value) = case value when Hash then value.values.flat_map { texts(_1) } \
                 when Array then value.flat_map { texts(_1) } else [value.to_s] end; \
                 puts texts(YAML.load_stream(STDIN.read)).grep(/glomers (sweep|merge)/)";
    for (file, number, first) in [
        ("github-actions.yml", "", 1),
        ("gitlab-ci.yml", "CI_NODE_INDEX", 1),
        ("kubernetes.yaml", "JOB_COMPLETION_INDEX", 0),
        ("slurm.sh", "SLURM_ARRAY_TASK_ID", 1),
    ] {
        let text = page_file(file);
        fs::write(sandbox.path().join("page"), &text).expect("writable");
        let script = if file.ends_with(".sh") {
            text
        } else {
            let read = shell(&sandbox, &format!("ruby -ryaml -e '{texts}' < page"), &[]);
            read.expect_code(0);
            read.stdout
        };
        let (sweeps, merge): (Vec<&str>, Vec<&str>) =
            script.lines().partition(|line| !line.starts_with("glomers merge"));
        for shard in first..first + 4 {
            let script = sweeps.join("\n").replace("${{ matrix.shard }}", &shard.to_string());
            let mut variables = vec![("SLURM_ARRAY_TASK_MIN", "1".to_owned())];
            variables.push(("SLURM_ARRAY_TASK_COUNT", "4".to_owned()));
            variables.push(("CI_NODE_TOTAL", "4".to_owned()));
            if !number.is_empty() {
                variables.push((number, shard.to_string()));
            }
            shell(&sandbox, &script, &variables).expect_code(1);
        }
        let merge = merge.first().unwrap_or(&"glomers merge [0-4].jsonl");
        let merged = shell(&sandbox, merge, &[]);
        merged.expect_code(1);
        assert_eq!(merged.stdout, expected, "{file}");
        assert_eq!(merged.stderr, "Report: store/sweep.html\n", "{file}");
        shell(&sandbox, "rm [0-4].jsonl", &[]).expect_code(0);
    }
}

#[test]
#[ignore = "needs GNU parallel"]
fn gnu_parallel_resumes_after_a_shard_was_killed() {
    if !has_virtual_time() || !is_installed("parallel", "--version") {
        return;
    }
    let sandbox = sandbox_with_node();
    kill_second_shard_once(&sandbox);
    let expected = report_of_one_process(&sandbox);
    let page = page_file("parallel.sh");
    let (function, steps) =
        page.split_once("\n}\n").expect("the page has a function, and calls it");
    let steps: Vec<&str> = steps.lines().collect();
    assert_eq!(steps, ["sweep", "sweep --resume-failed", "glomers merge [1-4].jsonl"]);
    let home = [("PARALLEL_HOME", sandbox.path().display().to_string())];
    let step =
        |number: usize| shell(&sandbox, &format!("{function}\n}}\n{}", steps[number]), &home);
    let swept = step(0);
    let log = fs::read_to_string(sandbox.path().join("sweep.log")).expect("GNU parallel writes it");
    // Its status and signal, or the status that a shell in between makes of the signal.
    let is_killed = log.contains("\t0\t25\t") || log.contains("\t153\t0\t");
    assert!(is_killed, "SIGXFSZ has killed no shard:\n{log}\n{}", swept.stderr);
    assert_lacks_a_shard(&step(2));
    step(1);
    let merged = step(2);
    merged.expect_code(1);
    assert_eq!(merged.stdout, expected);
}

#[test]
#[ignore = "needs Slurm"]
fn slurm_resumes_after_a_task_was_killed() {
    if !has_virtual_time() || !is_installed("slurmctld", "-V") || !is_installed("slurmd", "-V") {
        return;
    }
    let own_process = fs::metadata("/proc/self").expect("Linux has this");
    if own_process.uid() != 0 {
        return skip("Slurm's daemons need root");
    }
    // Other tests would mistake the daemons for leftovers of their runs.
    if ran_in_own_process() {
        return;
    }
    let sandbox = sandbox_with_node();
    kill_second_shard_once(&sandbox);
    let expected = report_of_one_process(&sandbox);
    fs::write(sandbox.path().join("page.sh"), page_file("slurm.sh")).expect("writable");
    let cluster = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/virtual_time/slurm-cluster.sh");
    // By default, Slurm waits two minutes before it restarts a task. On a busy machine `squeue` may
    // fail, or miss a job that is being requeued.
    let commands = "finish() {
            idle=0
            for try in $(seq 600); do
                if jobs=$(squeue --noheader) && [ -z \"$jobs\" ]; then idle=$((idle + 1)); else idle=0; fi
                [ $idle -lt 5 ] || return 0
                sleep 0.1
            done
        }
        job=$(sbatch --parsable page.sh)
        finish
        glomers merge [1-4].jsonl >partial.txt 2>partial-errors.txt
        echo $? >partial-status.txt
        scontrol requeue ${job}_2 && scontrol update JobId=${job}_2 StartTime=now
        finish
        exec glomers merge [1-4].jsonl";
    let merged =
        shell(&sandbox, &format!("exec sh {} sh -c '{}'", cluster.display(), commands), &[]);
    let read =
        |name: &str| fs::read_to_string(sandbox.path().join(name)).expect("the commands wrote it");
    let code = read("partial-status.txt").trim().parse().ok();
    assert_lacks_a_shard(&Ended {
        code,
        stdout: read("partial.txt"),
        stderr: read("partial-errors.txt"),
    });
    merged.expect_code(1);
    assert_eq!(merged.stdout, expected, "{}", merged.stderr);
}

#[test]
fn files_of_different_tests_are_not_mixed() {
    if !has_virtual_time() {
        return;
    }
    let sandbox = sandbox_with_node();
    let sweep = |options: &str| {
        shell(
            &sandbox,
            &format!("glomers sweep -w echo --bin ./my-node --time-limit 1 {options}"),
            &[],
        )
    };
    sweep("--seeds 0..2 --out a.jsonl").expect_code(1);
    sweep("--seeds 0..2 --rate 20 --out b.jsonl").expect_code(1);
    let refused = shell(&sandbox, "glomers merge a.jsonl b.jsonl", &[]);
    refused.expect_code(254);
    let difference =
        "b.jsonl, line 1, belongs to a different test: its drawn.rate is false, not true";
    assert!(refused.stderr.contains(difference), "{}", refused.stderr);
    let refused = sweep("--seeds 0..2 --rate 20 --out a.jsonl");
    refused.expect_code(254).expect_noted(&["a.jsonl, line 1, belongs to a different test"]);
    let refused = shell(&sandbox, "glomers merge my-node", &[]);
    refused.expect_code(254).expect_noted(&["it has no header"]);
    // The seeds of another generation give other runs, so its results can only be read alone.
    let current = fs::read_to_string(sandbox.path().join("a.jsonl")).expect("it was written");
    let generation = format!("\"generation\":{GENERATION},");
    assert!(current.contains(&generation), "{current}");
    fs::write(sandbox.path().join("old.jsonl"), current.replace(&generation, ""))
        .expect("writable");
    let refused = shell(&sandbox, "glomers merge old.jsonl a.jsonl", &[]);
    refused.expect_code(254).expect_noted(&["the versions of Glomers differ"]);
    sweep("--seeds 0..2 --out old.jsonl").expect_code(254);
    let old = shell(&sandbox, "glomers merge old.jsonl", &[]);
    old.expect_code(1).expect_noted(&["another version of Glomers"]);
    assert!(!old.stdout.contains("To replay"), "{}", old.stdout);
    // More seeds of the same test are added to the same file.
    sweep("--seeds 0..3 --out a.jsonl").expect_code(1).expect_said(&["3 seeds: "]);
}
