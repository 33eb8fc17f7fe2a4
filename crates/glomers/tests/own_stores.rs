//! The data of hosts that are no database: an application with its own files, and a mock.

use crate::support::{Ended, Sandbox, compile, has_virtual_time};

const API: &str = r#"
[host.api]
run = "{here}/payments api"
ready.port = 7000
state = "sh -c 'cat lines || true'"
"#;

const MOCK: &str = r#"
[host.mock]
run = "{here}/payments mock"
ready.port = 7000
state = "{here}/payments state"
"#;

/// `payments.c` with these traits and hosts.
fn payments(traits: &str, hosts: &str) -> Option<Sandbox> {
    let sandbox = has_virtual_time().then(Sandbox::new)?;
    let source = include_str!("nodes/payments.c");
    sandbox.write("shop.h", include_str!("nodes/shop.h"));
    sandbox.write("payments.c", format!("#define TRAITS {traits:?}\n{source}"));
    compile(sandbox.path(), "cc -w -o payments payments.c");
    let test = "[test]\nrun = '{here}/payments test'";
    sandbox.write("cluster.toml", format!("version = 4\n{hosts}\n{test}"));
    Some(sandbox)
}

fn sweep(sandbox: &Sandbox, options: &str) -> Ended {
    sandbox.glomers(format!("sweep cluster.toml --concurrency 1 {options}"))
}

#[test]
#[ignore = "takes long"]
fn an_application_is_killed_between_its_write_and_its_reply() {
    let Some(correct) = payments("", API) else { return };
    sweep(&correct, "--strategy points").expect_code(0);

    let Some(broken) = payments("keys-in-memory", API) else { return };
    let ended = sweep(&broken, "--strategy points");
    ended.expect_code(2).expect_said(&["takes effect twice", "killed receiver"]);
}

#[test]
#[ignore = "takes long"]
fn a_mock_is_judged_if_it_is_written_late_but_not_if_it_restarts() {
    let hosts = format!("{API}faults = []\n{MOCK}faults = ['kill']");
    let Some(sandbox) = payments("reports", &hosts) else { return };
    let ended = sweep(&sandbox, "--strategy outages");
    ended.expect_code(0).expect_said(&["it restarted, and is volatile or has no files"]);
    assert!(!ended.stdout.contains("shows none of the test's writes"), "{}", ended.stdout);
}

#[test]
#[ignore = "takes long"]
fn the_data_of_random_seeds_is_listed_as_not_judged() {
    let Some(sandbox) = payments("", &format!("{API}faults = ['reset']")) else { return };
    let ended = sweep(&sandbox, "");
    ended.expect_code(0).expect_said(&["random faults: it is read only after a failed assertion"]);
}
