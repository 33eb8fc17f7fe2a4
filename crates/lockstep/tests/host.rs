//! A supervised program does not change the real machine, even as root.

use std::path::Path;
use std::process;

use glomers_lockstep::{Machine, Notice, Program};

use crate::support::{compile, run, within_limit};

fn intruder(argument: &str) -> Program {
    Program::new(compile("intrudes.c", "intrudes", &[])).arguments([argument])
}

#[test]
fn a_program_sets_only_its_own_clock() {
    within_limit(|| assert_eq!(run(&intruder("clock")).stdout, "0 2000000005\n"));
}

#[test]
fn changing_the_host_name_fails_with_a_notice() {
    within_limit(|| {
        let run = run(&intruder("name"));
        assert_eq!(run.stdout, "1\n");
        assert!(run.notices.iter().map(Notice::to_string).any(|it| it.contains("sethostname")));
    });
}

#[test]
fn temporary_files_belong_to_one_machine_and_survive_its_restart() {
    within_limit(|| {
        let scratch = tempfile::tempdir().unwrap();
        let file = format!("/tmp/glomers-private-{}", process::id());
        let existed_before_and_after = |node: &str| {
            let path = |suffix: &str| scratch.path().join(format!("{node}.{suffix}"));
            let machine = Machine::new(path("machine")).temporary_files(path("tmp"));
            run(&intruder(&file).machine(machine)).stdout
        };
        assert_eq!(["n0", "n1", "n0"].map(existed_before_and_after), ["01\n", "01\n", "11\n"]);
        assert!(!Path::new(&file).exists());
    });
}
