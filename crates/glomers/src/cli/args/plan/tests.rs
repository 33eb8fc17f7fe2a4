use clap::FromArgMatches;
use glomers_workloads::{Definition, challenges};

use super::*;
use crate::cli::args::gather;
use crate::cli::commands::definition;

/// The plan of a command line, with `glomers.toml` of `directory`.
fn resolve_in(directory: &Path, words: &[&str]) -> Result<Plan, String> {
    let argv: Vec<String> = ["glomers"].iter().chain(words).map(|&word| word.to_owned()).collect();
    let root = definition();
    let matches = root.clone().try_get_matches_from(&argv).map_err(|error| error.to_string())?;
    let typed = PlanArguments::from_arg_matches(matches.subcommand().expect("there is one").1);
    let plan = gather(&root, &matches, &argv, directory).and_then(|mut sources| {
        sources.merge(typed.expect("it has parsed"))?.resolve(7, None, &mut sources)
    });
    plan.map(CheckedPlan::into_plan).map_err(|error| error.to_string())
}

fn resolve(line: &str) -> Result<Plan, String> {
    resolve_in(Path::new("/"), &line.split_whitespace().collect::<Vec<_>>())
}

fn definition_of(plan: &Plan) -> &'static Definition {
    glomers_workloads::of(plan).expect("it is built in")
}

fn plan(line: &str) -> Plan {
    resolve(line).expect(line)
}

#[test]
fn the_options_of_a_challenge_give_the_same_plan_on_every_path() {
    for challenge in challenges::course() {
        let run = &challenge.runs[0];
        let official = official(&run.all_options(), run.targets, None, 7).expect("it is valid");
        assert_eq!(official.into_plan(), plan(&format!("test {} --bin x", challenge.number)));
    }
    let runs = challenges::ALL.iter().flat_map(|challenge| challenge.runs).map(|run| run.options);
    let limit = Duration::from_millis(1500);
    for options in runs.chain(challenges::DEMONSTRATIONS.iter().map(|demo| demo.options)) {
        let official = official(options, &[], Some(limit), 7).expect("it is valid").into_plan();
        assert_eq!(official, plan(&format!("test --bin x {options} --time-limit 1.5")));
    }
}

#[test]
fn the_file_and_the_command_line_are_merged_option_by_option() {
    let directory = tempfile::tempdir().expect("a scratch directory");
    let config = "[profile.default.test]\nbin = 'x'\nworkload = 'kafka'\ntxn = true\nrate = 3\n\
        key-count = 3\nsub-via = 'assign'\nfail-fast = true\nnemesis = ['kill']";
    fs::write(directory.path().join("glomers.toml"), config).expect("writable");
    let merged = |words: &[&str]| resolve_in(directory.path(), words).expect("it is valid");
    let base = "test --bin x --nemesis kill";
    assert_eq!(
        merged(&["test", "--latency", "5", "--key-count", "4"]),
        plan(&format!(
            "{base} -w kafka --txn --rate 3 --key-count 4 --sub-via assign --fail-fast --latency 5"
        ))
    );
    // The file's options for one workload don't apply to another.
    assert_eq!(
        merged(&["test", "echo", "--no-fail-fast", "--rate", "9"]),
        plan(&format!("{base} -w echo --rate 9"))
    );
}

#[test]
fn the_defaults_are_maelstroms() {
    assert_eq!(plan("test -w echo --bin x"), Plan::new("echo", 7));
}

#[test]
fn kill_storage_is_refused_without_kills() {
    let kill = "test -w echo --bin x --nemesis kill --nemesis-kill-storage";
    assert_eq!(plan(&format!("{kill} lost")).nemesis_kill_storage, KillStorage::Lost);
    let error = resolve(&format!("{kill} half")).expect_err("refused");
    assert!(error.contains("expected kept, unsynced-lost, torn or lost"), "{error}");
    let error = resolve("test -w echo --bin x --nemesis-kill-storage lost");
    assert!(error.expect_err("refused").contains("Add --nemesis kill"));
}

#[test]
fn every_general_option_reaches_the_plan() {
    let plan = plan(
        "test --workload echo --bin x --node-count 3 --time-limit 1.5 --rate 100 --concurrency 4n \
         --latency 10 --latency-dist exponential --nemesis partition --nemesis-interval 2 \
         --availability 0.9",
    );
    assert_eq!(plan.nodes, numbered_nodes(3));
    assert_eq!(plan.time_limit, Duration::from_millis(1500));
    assert_eq!((plan.rate_hz, plan.concurrency), (100.0, 12));
    assert_eq!(
        plan.latency,
        Latency { mean_ms: 10.0, distribution: LatencyDistribution::Exponential }
    );
    assert_eq!(
        (plan.nemesis, plan.nemesis_interval),
        (vec!["partition".to_owned()], Duration::from_secs(2))
    );
    assert_eq!(plan.availability, AvailabilityGoal::Fraction(0.9));
}

#[test]
fn ssh_options_are_accepted_and_do_nothing() {
    let line = "test -w echo --bin x --no-ssh --ssh-private-key k --username u --password p \
        --leave-db-running --logging-json";
    assert_eq!(plan(line), Plan::new("echo", 7));
}

#[test]
fn invalid_values_are_refused() {
    for wrong in [
        "--rate -1",
        "--rate fast",
        "--rate NaN",
        "--time-limit -1",
        "--time-limit x",
        "--concurrency 0",
        "--concurrency n",
        "--latency -5",
        "--latency-dist normal",
        "--nemesis meteor",
        "--nemesis-interval 0",
        "--availability 2",
        "--node-count 0",
        "--test-count 0",
        "--seed x",
        "--format xml",
        "--topologie grid",
        "--recovery-time never",
        "--time-limit 10y",
        "--latency 5mins",
    ] {
        assert!(resolve(&format!("test -w echo --bin x {wrong}")).is_err(), "{wrong} was accepted");
    }
}

#[test]
fn without_a_workload_it_is_lin_kv() {
    assert_eq!(plan("test --bin x").workload, "lin-kv");
}

#[test]
fn options_of_a_workload_reach_it_and_are_refused_by_others() {
    let line = "test -w txn-list-append --bin x --key-count 3 --consistency-models \
        read-committed,serializable";
    let plan = resolve(line).expect("it is valid");
    assert_eq!(plan.settings.models(definition_of(&plan).settings[0]).len(), 2);
    let refused = resolve("test -w echo --bin x --sub-via assign").expect_err("means nothing");
    assert!(refused.contains("--sub-via") && refused.contains("kafka"), "{refused}");
    let wrong = resolve("test -w txn-list-append --bin x --key-count none");
    assert!(wrong.expect_err("no number").contains("--key-count"));
}

#[test]
fn maelstroms_options_are_accepted_with_every_workload_and_affect_only_their_own() {
    let options = "--topology line --consistency-models serializable --key-count 3 \
        --max-txn-length 4 --max-writes-per-key 9";
    assert_eq!(plan(&format!("test -w echo --bin x {options}")), Plan::new("echo", 7));
    assert!(resolve("test -w echo --bin x --topology ring").is_err());
    // Maelstrom's kafka has no transactions, whatever their length.
    let length = |options: &str| {
        let plan = resolve(&format!("test -w kafka --bin x {options}")).expect("it is valid");
        let setting =
            definition_of(&plan).settings.iter().find(|setting| setting.name == "max-txn-length");
        plan.settings.count(setting.expect("it is there"))
    };
    assert_eq!(["--max-txn-length 3", "--txn", "--txn --max-txn-length 3"].map(length), [1, 4, 3]);
}

#[test]
fn nodes_are_named_or_counted() {
    for line in ["--nodes 3", "-n 3", "--node-count 3"] {
        assert_eq!(
            plan(&format!("test -w echo --bin x {line}")).nodes,
            numbered_nodes(3),
            "{line}"
        );
    }
    let directory = tempfile::tempdir().expect("a scratch directory");
    let file = directory.path().join("nodes");
    fs::write(&file, "f1\n\n f2\n").expect("writable");
    let file = file.to_str().expect("it is UTF-8");
    let words = ["test", "--bin", "x", "-n", "d", "--nodes", "b, 3", "--nodes-file", file];
    let plan = resolve_in(Path::new("/"), &words).expect("it is valid");
    assert_eq!(plan.nodes, ["f1", "f2", "b", "3", "d"]);
}

#[test]
fn names_that_would_mislead_the_network_are_refused() {
    for wrong in ["c1", "n1,n1", "a/b", "..", "", "lin-kv"] {
        let line = format!("test -w echo --bin x --nodes={wrong}");
        assert!(resolve(&line).is_err(), "{wrong:?} was accepted");
    }
    assert_eq!(plan("test -w echo --bin x --nodes a,b --node c").nodes.len(), 3);
}

#[test]
fn a_script_of_faults_is_checked_before_the_run() {
    let directory = tempfile::tempdir().expect("a scratch directory");
    let file = directory.path().join("faults.txt");
    let line = format!("test -w echo --bin x --node-count 2 --nemesis-script {}", file.display());
    let planned = || resolve(&line);
    assert!(planned().expect_err("no file").contains("can't read --nemesis-script"));
    fs::write(&file, "at 1s kill n1\nat 2s kill n2\n").expect("writable");
    let refused = planned().expect_err("no such node");
    assert!(
        refused.contains("faults.txt, line 2, column 12: expected a node of this run (n0, n1)"),
        "{refused}"
    );
    fs::write(&file, "at 1s kill n1\n").expect("writable");
    assert_eq!(
        planned().expect("it is valid").nemesis_script.as_ref().expect("is there").to_string(),
        "at 1s kill n1\n"
    );
}
