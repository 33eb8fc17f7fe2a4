//! The network of a cluster file: private addresses, and `localhost` for the test.

use crate::support::{Ended, Sandbox, compile, has_virtual_time};

fn project() -> Option<Sandbox> {
    has_virtual_time().then(|| {
        let sandbox = Sandbox::new();
        sandbox.write("host_name.c", include_str!("nodes/host_name.c"));
        compile(sandbox.path(), "cc -o host_name host_name.c");
        sandbox
    })
}

/// The start of a file whose role `db` listens on an address.
fn db(version: u8, address: &str) -> String {
    format!(
        "version = {version}\n[host.db]\nrun = './host_name serve {address}'\n\
         ready.log = 'listening'\n"
    )
}

fn test(sandbox: &Sandbox, hosts: &str, test: &str, options: &str) -> Ended {
    sandbox.write("a.toml", format!("{hosts}[test]\nrepeat = false\n{test}"));
    sandbox.glomers(format!("test a.toml --seed 1 {options}"))
}

fn ask(sandbox: &Sandbox, hosts: &str, arguments: &str) -> Ended {
    test(sandbox, hosts, &format!("run = './host_name ask {arguments}'"), "--nemesis none")
}

#[test]
fn a_test_reaches_a_host_by_its_address_and_through_localhost() {
    let Some(sandbox) = project() else { return };
    for (version, bound, asked) in [
        (2, "{ip}", "127.0.1.0"),
        (2, "0.0.0.0", "localhost"),
        (3, "{ip}", "10.77.1.1"),
        (3, "{ip}", "::1"),
        (3, "::", "127.0.0.1"),
        (3, "::", "::ffff:127.0.0.1"),
    ] {
        ask(&sandbox, &db(version, bound), &format!("{asked} 7000 db")).expect_code(0);
    }
}

#[test]
fn a_listener_on_the_host_of_the_test_wins() {
    let Some(sandbox) = project() else { return };
    let script = "cd ${0%/*}; ./host_name ask 127.0.0.1 7000 db || exit
        ./host_name serve 127.0.0.1 & sleep 1
        ./host_name ask 127.0.0.1 7000 test || exit
        kill $!; wait; ./host_name ask 127.0.0.1 7000 db";
    sandbox.write("own.sh", script);
    test(&sandbox, &db(3, "{ip}"), "run = 'sh {here}/own.sh'", "--nemesis none").expect_code(0);
}

#[test]
fn a_host_that_is_down_is_the_same_through_localhost_as_by_its_name() {
    let Some(sandbox) = project() else { return };
    let script = "sleep 2; timeout 1 ${0%/*}/host_name ask $1 7000 db; echo status $?
        sleep 9; ${0%/*}/host_name ask $1 7000 db";
    sandbox.write("late.sh", script);
    for (fault, storage, status) in [
        ("kill db", "kept", "status 1\n"),
        ("kill db", "unsynced-lost", "status 124\n"),
        ("cut db from test", "kept", "status 124\n"),
    ] {
        sandbox.write("faults.txt", format!("at 1s for 4s {fault}"));
        let options =
            format!("--nemesis-script faults.txt --nemesis-kill-storage {storage} --time-limit 20");
        let run = "run = 'sh {here}/late.sh localhost'";
        test(&sandbox, &db(3, "{ip}"), run, &options).expect_code(0);
        assert!(sandbox.read("node-logs/test.log").contains(status), "{fault}, {storage}");
    }
}

#[test]
fn the_test_must_choose_among_several_hosts() {
    let Some(sandbox) = project() else { return };
    let (hosts, run) = (db(3, "{ip}") + "count = 2\n", "run = './host_name ask ::1 7000 db-2'\n");
    test(&sandbox, &hosts, run, "").expect_code(2).expect_said(&["db-1 and db-2", "`localhost ="]);
    let choose =
        |host| test(&sandbox, &hosts, &format!("{run}localhost = ['{host}']"), "--nemesis none");
    choose("db-2").expect_code(0);
    choose("db-3").expect_noted(&["there is no host `db-3`"]);
}

#[test]
fn a_refused_connection_to_localhost_is_explained() {
    let Some(sandbox) = project() else { return };
    let closed = ["localhost:7001", "no host listens"];
    ask(&sandbox, &db(3, "{ip}"), "localhost 7001 db").expect_code(2).expect_said(&closed);
    let setup = "run = 'true'\nsetup = './host_name ask localhost 7001 db'";
    test(&sandbox, &db(3, "{ip}"), setup, "--nemesis none").expect_code(2).expect_said(&closed);
    let unreachable = ["listens on 127.0.0.1:7000", "`{ip}`"];
    ask(&sandbox, &db(3, "127.0.0.1"), "localhost 7000 db")
        .expect_code(2)
        .expect_said(&unreachable);
}
