use std::fs;

use glomers_platform::shell;
use glomers_store::run_directory::files;

use super::*;
use crate::cli::commands::definition;

/// A directory with a program, a subdirectory, and a store with one run.
struct Project(tempfile::TempDir);

impl Project {
    fn new(config: Option<&str>) -> Self {
        let root = tempfile::tempdir().expect("a scratch directory");
        let path = |name: &str| root.path().join(name);
        let run = path("runs/echo/20260101T000000.000Z");
        fs::create_dir_all(&run).expect("writable");
        fs::create_dir(path("inner")).expect("writable");
        fs::write(run.join(files::RUN), "{}").expect("writable");
        fs::write(path("node"), "").expect("writable");
        for link in ["runs/latest", "runs/echo/latest"] {
            std::os::unix::fs::symlink(&run, path(link)).expect("writable");
        }
        if let Some(text) = config {
            fs::write(path("glomers.toml"), text).expect("writable");
        }
        Self(root)
    }

    /// The resolved command line, or the error. `./` stands for the project's directory.
    fn read(&self, line: &str) -> String {
        self.read_in("", line)
    }

    fn read_in(&self, inner: &str, line: &str) -> String {
        let directory = self.0.path().canonicalize().expect("it exists");
        let prefix = format!("{}/", directory.display());
        let line = format!("glomers {line}").replace("./", &prefix);
        let root = definition();
        let argv = words::respell(&root, line.split(' ').map(str::to_owned).collect());
        let sources = argv.and_then(|argv| {
            let matches = root.clone().try_get_matches_from(&argv).expect(&line);
            gather(&root, &matches, &argv, &directory.join(inner))
        });
        let text = match sources.map(|sources| sources.to_argv()) {
            Ok(argv) => {
                root.try_get_matches_from(&argv).expect("a printed command line parses");
                argv[1..].join(" ")
            }
            Err(error) => format!("error: {error}").replace(&shell::own_name(), "glomers"),
        };
        text.replace(&prefix, "./")
    }
}

#[test]
fn bare_words_set_the_corresponding_options() {
    let project = Project::new(None);
    let official = "-w broadcast --node-count 5 --time-limit 20 --rate 10 --nemesis partition";
    let run = "./runs/echo/20260101T000000.000Z";
    let table = [
        ("test echo ./node", "test -w echo --bin ./node"),
        ("test ./node echo", "test --bin ./node -w echo"),
        ("test echo --bin ./node", "test -w echo --bin ./node"),
        ("test --bin ./node echo", "test -w echo --bin ./node"),
        ("run unique_ids ./node -- one", "test -w unique-ids --bin ./node -- one"),
        ("sweep 3c --bin ./node", &format!("sweep {official} --bin ./node")),
        (
            "test 3C ./node --rate=9 -n a",
            "test -w broadcast --time-limit 20 --nemesis partition --bin ./node --rate 9 -n a",
        ),
        (
            "test 3e ./node -n 1 --expect stats.count<1",
            "test -w broadcast --time-limit 20 --rate 100 --latency 100 --bin ./node -n 1 --expect \
             net.servers.msgs-per-op<20 --expect stable-latency.p50<1s --expect \
             stable-latency.max<2s --expect stats.count<1",
        ),
        ("diff echo ./node ./node", "diff -w echo ./node ./node"),
        ("diff echo kafka -w echo", "diff echo kafka -w echo"),
        (
            "diff ./node ./node 3a",
            "diff -w broadcast --node-count 1 --time-limit 20 --rate 10 ./node ./node",
        ),
        ("test -w echo --bin ./node one echo -- -x", "test -w echo --bin ./node -- one echo -x"),
        ("test --bin ./node --rate 5 verbose", "test --bin ./node --rate 5 -- verbose"),
        ("test --bin ./node", "test --bin ./node"),
        ("sweep --exhaustive 4 echo ./node", "sweep -w echo --bin ./node --exhaustive=4"),
        ("sweep --exhaustive echo ./node", "sweep -w echo --bin ./node --exhaustive=20"),
        ("sweep echo ./node --seed 9 --report", "sweep -w echo --bin ./node --seed 9"),
        ("sweep shop.toml -x -j2", "sweep --stop-at-first --jobs 2 --cluster shop.toml"),
        ("list", "store list"),
        ("challenges 1", "challenge 1"),
        ("stores list", "store list"),
        ("new 3c python", "new 3c --language python"),
        ("new JavaScript 3c", "new --language JavaScript 3c"),
        ("new gossip 3c", "new gossip -c 3c"),
        ("new python", "new python"),
        ("init --language go gossip", "init --language go gossip"),
        ("challenge 1 ./node", "challenge 1 --bin ./node"),
        ("challenge ./node 3C", "challenge --bin ./node 3c"),
        ("challenge echo", "challenge 1"),
        ("challenge all", "challenge all"),
        ("why ./runs", &format!("why {run}")),
        ("replay --fast ./runs/latest --node n0", &format!("replay --fast --node n0 {run}")),
        ("shrink --store ./runs", &format!("shrink --store ./runs {run}")),
    ];
    for (line, expected) in table {
        assert_eq!(project.read(line), expected, "{line}");
    }
}

#[test]
fn invalid_words_are_refused_with_a_suggested_command() {
    let project = Project::new(None);
    for (line, expected) in [
        ("test ./node", "glomers test echo ./node"),
        ("sweep ./node", "glomers sweep echo ./node"),
        ("test brodcast ./node", "Did you mean broadcast?\n  glomers test broadcast ./my-node"),
        ("test --bin ./node brodcast", "Did you mean broadcast?"),
        ("test gossip --bin ./node", "Arguments for the nodes go after `--`"),
        ("test 3 ./node", "3a, 3b, 3c, 3d, 3e"),
        ("test echo ./missing", "can't run ./missing: the file does not exist"),
        ("challenge ./node", "glomers challenge 1 ./node"),
        ("challenge broadcast ./node", "3a, 3b, 3c, 3d, 3e"),
        ("challenge 1 ./missing", "can't run ./missing: the file does not exist"),
        ("test echo --rate 5 -- one", "glomers test -w echo --rate 5 --bin ./my-node"),
        ("brodcast", "glomers test broadcast ./my-node"),
        ("test echo sh ./node", "--bin \"$(command -v sh)\" -- ./node"),
        ("test echo sh -- ./node", "PATH is not searched, so pass the full path:\n  --bin /"),
        ("challenge 1 sh ./node", "--bin \"$(command -v sh)\" -- ./node"),
        ("challenge --bin ./node", "glomers challenge 1 ./node"),
        ("why ./missing", "there is no run \"./missing\""),
        ("keep", "store yet. Run a test first"),
        ("challenge 1 ./node extra", "unexpected argument \"extra\""),
        ("new one two", "unexpected argument \"two\""),
        ("3c", "glomers challenge 3c ./my-node"),
        ("kafka", "glomers test kafka ./my-node"),
        ("./node", "glomers test echo ./node"),
    ] {
        let said = project.read(line);
        assert!(said.starts_with("error: ") && said.contains(expected), "{line}: {said}");
    }
}

const FILE: &str = r#"
[profile.default.test]
bin = "target/node"
workload = "broadcast"
rate = 10.5
node-count = 3
fail-fast = true
nemesis = ["partition", "kill"]
arguments = ["--interval", "50"]

[profile.default.sweep]
seeds = "0..20"

[profile.ci.test]
rate = 100
nodes = ["a", "b"]
fail-fast = false

[store]
directory = "runs"
max-age = "30d"
"#;

#[test]
fn the_command_line_overrides_the_challenge_the_profile_and_the_default_profile() {
    let project = Project::new(Some(FILE));
    let head = "--no-config --store runs --bin target/node -w broadcast";
    let (faults, tail) = ("--nemesis partition,kill", "-- --interval 50");
    let default = format!("{head} --rate 10.5 --node-count 3 --fail-fast {faults}");
    let table = [
        ("test", format!("test {default} {tail}")),
        ("test --", format!("test {default}")),
        ("sweep", format!("sweep {default} --seeds 0..20 {tail}")),
        (
            "test --profile ci",
            format!("test {head} {faults} --rate 100 --nodes a,b --no-fail-fast {tail}"),
        ),
        (
            "test --profile=ci --rate 7 -n x --fail-fast",
            format!("test {head} {faults} --rate 7 -n x --fail-fast {tail}"),
        ),
        (
            "test 1 --no-fail-fast --nemesis pause --bin other -- 9",
            "test --no-config --store runs --rate 10.5 -w echo --node-count 1 --time-limit 10 \
             --no-fail-fast --nemesis pause --bin other -- 9"
                .to_owned(),
        ),
        ("test --no-config --bin x", "test --no-config --bin x".to_owned()),
        ("store list", "store list --store runs".to_owned()),
        ("check a.edn", "check a.edn".to_owned()),
    ];
    for (line, expected) in table {
        assert_eq!(project.read(line), expected, "{line}");
    }
}

#[test]
fn an_option_overrides_one_in_the_file_that_conflicts_with_it() {
    let project = Project::new(Some("[profile.default.test]\nbin = 'x'\nquiet = true"));
    assert_eq!(project.read("test -v"), "test --no-config --bin x --verbose");
}

#[test]
fn a_sweep_inherits_only_the_options_that_it_obeys() {
    let project = Project::new(Some("[profile.default.test]\nbin = 'x'\nvirtual = true\nseed = 1"));
    assert_eq!(project.read("sweep"), "sweep --no-config --bin x");
}

#[test]
fn paths_and_runs_are_relative_to_the_file() {
    let project = Project::new(Some(FILE));
    let test = project.read_in("inner", "test");
    assert!(test.contains("--store ./runs --bin ./target/node"), "{test}");
    for line in ["why", "why echo", "why echo/latest"] {
        assert_eq!(project.read_in("inner", line), "why ./runs/echo/20260101T000000.000Z");
    }
}

#[test]
fn an_error_in_the_file_has_its_location_and_a_suggestion() {
    let table = [
        (
            "[profile.default.test]\nrate = \"fast\"",
            "line 2, column 8: expected operations per second",
        ),
        ("[profile.default.test]\nworkload = \"ecko\"", "(did you mean echo?), found \"ecko\""),
        (
            "[profile.default.test]\n  rat = 3",
            "line 2, column 3: `rat` is not an option of `glomers test`. Did you mean `rate`?",
        ),
        ("[profile.ci.sweep]\nfail-fast = 1", "column 13: expected true or false, found 1"),
        ("[profile.default.test]\nprofile = \"ci\"", "`profile` is not an option"),
        ("[profile.default]\nrate = 3", "move this one under [profile.default.test]"),
        (
            "[profile.default.tets]\n",
            "column 18: `tets` is not a configurable command. Did you mean `test`?",
        ),
        ("[profil.default.test]\n", "column 2: `profil` is not a table. Did you mean `profile`?"),
        (
            "[store]\nmax-age = 30",
            "line 2, column 11: expected a duration such as 30d, 2w or 12h, found 30",
        ),
        ("[store]\nmax-agee = \"30d\"", "Did you mean `max-age`?"),
        ("[profile.default.test\nrate = 3", "line 1, column 22"),
        ("[profile.default.test]\nrate = { a = 1 }", "expected a string or a number"),
    ];
    for (text, expected) in table {
        let error = Project::new(Some(text)).read("test --bin x");
        assert!(
            error.starts_with("error: glomers.toml, line ") && error.contains(expected),
            "{text}: {error}"
        );
    }
}

#[test]
fn a_missing_profile_is_an_error() {
    let error = Project::new(Some(FILE)).read("test --profile cii");
    assert!(error.contains("Did you mean ci?") && error.contains("after `--`"), "{error}");
    let error = Project::new(None).read("test --profile ci --bin x");
    assert!(error.contains("needs a glomers.toml"), "{error}");
}

#[test]
fn the_project_sets_only_what_no_other_source_does() {
    let project = Project::new(Some(
        "[project]\nchallenge = 1\nbin = 'mine'\narguments = [50]\n\
         [profile.short.test]\ntime-limit = 2",
    ));
    let echo = "-w echo --node-count 1";
    for (line, expected) in [
        ("test", format!("--bin mine {echo} --time-limit 10 -- 50")),
        ("sweep --profile short -- 7", format!("--bin mine {echo} --time-limit 2 -- 7")),
        ("test ./node", format!("{echo} --time-limit 10 --bin ./node")),
        ("test kafka", "--bin mine -w kafka -- 50".to_owned()),
        ("challenge 2", "--bin mine 2 -- 50".to_owned()),
        ("challenge all", "all".to_owned()),
    ] {
        let resolved = project.read(line);
        assert!(resolved.ends_with(&format!(" --no-config {expected}")), "{line}: {resolved}");
    }
    let error = Project::new(Some("[project]\nchallenge = '3z'")).read("test");
    assert!(error.contains("glomers.toml, line 2") && error.contains("a challenge"), "{error}");
}
