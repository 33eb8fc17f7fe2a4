//! The manual and the completions cover everything in `--help`.

use std::fs;
use std::process::Command;

use crate::support::Sandbox;
use crate::support::requirements::is_installed;

/// The words of a help page that begin with two dashes.
fn options_of(help: &str) -> Vec<&str> {
    let words = help.split(|next: char| !next.is_ascii_alphanumeric() && next != '-');
    let mut options: Vec<&str> =
        words.filter(|word| word.starts_with("--") && word.len() > 2).collect();
    options.sort_unstable();
    options.dedup();
    options
}

#[test]
fn without_arguments_one_screen_names_every_command() {
    let sandbox = Sandbox::new();
    let ended = sandbox.glomers("");
    ended.expect_code(254).expect_noted(&super::subcommands(&sandbox.glomers("--help").stdout));
    // The last line has the program's path.
    let fits = ended.stderr.lines().rev().skip(1).all(|line| line.len() <= 80);
    assert!(fits && ended.stderr.lines().count() <= 22, "{}", ended.stderr);
}

#[test]
fn the_help_of_a_sweep_describes_only_its_main_options() {
    let help = Sandbox::new().glomers("sweep --help").stdout;
    let (described, named) = help.split_once("Options of single").expect("it names the others");
    for heading in ["Options:", "Workloads:", "Network and faults:", "CI:"] {
        assert!(described.lines().any(|line| line == heading), "no {heading} in:\n{help}");
    }
    for option in ["--nemesis-loss-probability", "--topology", "--nodes-file"] {
        assert!(!described.contains(option) && named.contains(option), "{option}:\n{help}");
    }
}

#[test]
fn the_manual_covers_every_command_and_option() {
    let sandbox = Sandbox::new();
    sandbox.glomers("man man").expect_code(0);
    let mut count = 0;
    for name in super::subcommands(&sandbox.glomers("--help").stdout) {
        let page = fs::read_to_string(sandbox.path().join(format!("man/glomers-{name}.1")));
        let page = page.unwrap_or_else(|error| panic!("{name}: {error}")).replace("\\-", "-");
        let help = sandbox.glomers(format!("{name} --help")).stdout;
        for option in options_of(&help) {
            assert!(page.contains(option), "the manual page of {name} has no {option}");
            count += 1;
        }
        // This option is missing from `-h`.
        assert!(name != "test" || page.contains("partial order sampling"));
    }
    assert!(count > 100, "only {count} options were compared");
}

#[test]
#[ignore = "needs Bash"]
fn a_shell_completes_commands_options_and_values() {
    if !is_installed("bash", "--version") {
        return;
    }
    let sandbox = Sandbox::new();
    // The words so far, of which the last is to be completed.
    let script = r#"
        source <("$GLOMERS" completions bash)
        try() {
            COMP_WORDS=("$@") COMP_CWORD=$(($# - 1)) COMPREPLY=()
            _glomers glomers "${COMP_WORDS[COMP_CWORD]}" "${COMP_WORDS[COMP_CWORD - 1]}"
            echo "${COMPREPLY[*]}"
        }
        try glomers swe
        try glomers test --nemesis-int
        try glomers test --workload kaf
    "#;
    let mut shell = Command::new("bash");
    shell.args(["-c", script]).env("GLOMERS", env!("CARGO_BIN_EXE_glomers"));
    let ended = sandbox.run(&mut shell);
    assert_eq!(
        ended.expect_code(0).stdout,
        "sweep\n--nemesis-interval\nkafka\n",
        "{}",
        ended.stderr
    );
    for shell in ["zsh", "fish", "elvish", "powershell"] {
        let script = sandbox.glomers(format!("completions {shell}")).stdout;
        assert!(script.contains("nemesis-interval"), "{shell}: {script}");
    }
}
