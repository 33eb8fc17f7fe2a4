//! In a project, commands run the project's program on the project's challenge.

use std::fs;

use super::{can_try, make, new_project};
use crate::support::Sandbox;

#[test]
#[ignore = "needs Python"]
fn commands_test_the_skeleton_and_not_the_bundled_node() {
    if !can_try("python3", "--version") {
        return;
    }
    let sandbox = Sandbox::new();
    sandbox.glomers("new mine 3a python --unsolved").expect_code(0);
    let glomers = |directory: &str, line: &str| {
        sandbox.run(sandbox.command(line).current_dir(sandbox.path().join(directory)))
    };
    let stub = "write the handler for `topology`";
    for line in ["challenge 3a --virtual", "challenge --virtual", "test --virtual"] {
        let ended = glomers("mine", line);
        ended.expect_code(1);
        assert_eq!(ended.stdout.matches(stub).count(), 1, "{line}: {}", ended.stdout);
    }
    glomers("mine/.github", "sweep --seeds 0..2").expect_code(1).expect_said(&[stub]);
    glomers("mine", "challenge").expect_code(0).expect_said(&["Solved: 0 of 14."]);
    glomers("mine", "challenge --hint").expect_code(0).expect_said(&["for challenge 3a"]);
    let bundled = glomers("mine", "challenge 3a --virtual --time-limit 2 --no-config");
    bundled.expect_code(0).expect_said(&["The bundled solution to challenge 3a passed."]);
}

#[test]
fn make_uses_the_configured_challenge_and_the_given_seed() {
    let sandbox = Sandbox::new();
    let project = new_project(&sandbox, "python", "3a");
    let dry_run = |arguments: &str| make(&sandbox, &project, &format!("-n {arguments}"));
    dry_run("test").expect_said(&[" challenge 3a ", " --seed 1 "]);
    let file = project.join("glomers.toml");
    let text = fs::read_to_string(&file).expect("it exists");
    fs::write(&file, text.replace(" = \"3a\"", "='3c' # was 3b")).expect("writable");
    for (target, command) in [("test", " challenge 3c "), ("run", " test 3c ")] {
        dry_run(&format!("{target} SEED=2")).expect_said(&[command, " --seed 2 "]);
    }
    fs::remove_file(&file).expect("it exists");
    dry_run("test").expect_said(&[" challenge 3a "]);
}

#[test]
#[ignore = "needs Python"]
fn the_challenge_command_and_make_test_are_the_same_run() {
    let Some(sandbox) = can_try("python3", "--version").then(Sandbox::new) else { return };
    let project = new_project(&sandbox, "python", "1");
    let history = || fs::read(project.join("store/latest/history.edn")).expect("it is stored");
    make(&sandbox, &project, "test").expect_code(0);
    let of_make = history();
    let ended = sandbox.run(sandbox.command("challenge 1").current_dir(&project));
    ended.expect_code(0).expect_said(&["2 --unsolved --language python"]);
    assert_eq!(history(), of_make);
}

#[test]
fn serve_lists_the_stores_of_the_projects_in_a_folder() {
    let sandbox = Sandbox::new();
    fs::create_dir_all(sandbox.path().join("3c/store")).expect("writable");
    sandbox.glomers("serve --port 0").expect_noted(&["serve 3c/store"]);
}

#[test]
fn a_project_that_is_not_built_says_how_to_build_it() {
    let sandbox = Sandbox::new();
    let project = new_project(&sandbox, "go", "1");
    let ended = sandbox.run(sandbox.command("challenge 1").current_dir(project));
    ended.expect_code(254).expect_noted(&["make build"]);
}
