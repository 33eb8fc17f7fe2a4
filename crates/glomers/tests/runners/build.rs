//! What a build gets from the cluster file, and how it ends.

use std::fs;
use std::os::unix::net::UnixListener;

use nix::sys::signal::Signal;

use crate::support::requirements::is_installed;
use crate::support::{Sandbox, eventually, has_virtual_time, send};

const HEAD: &str = "version = 4\n[host.db]\nrun = 'sh -c \"echo up; sleep 999\"'\n\
                    ready.log = 'up'\n[test]\ndirectory = '.'\n";
const ONE_RUN: &str = "test --nemesis none --time-limit 1";

fn project(test: &str) -> Option<Sandbox> {
    let sandbox = has_virtual_time().then(Sandbox::new)?;
    sandbox.write("cluster.toml", [HEAD, test].concat());
    Some(sandbox)
}

#[test]
fn a_build_gets_nothing_from_an_env_file() {
    let test = "run = 'true'\nbuild = 'sh -c \"env > seen\"'\nenv-file = '.env'\n\
                env = { URL = 'redis://${ADDRESS}', PLAIN = 'kept' }";
    let Some(sandbox) = project(test) else { return };
    sandbox.write(".env", "ADDRESS=real-server");
    sandbox.glomers(ONE_RUN).expect_code(0);

    let seen = fs::read_to_string(sandbox.path().join("seen")).expect("the build has run");
    assert!(seen.contains("PLAIN=kept") && !seen.contains("real-server"));
}

#[test]
fn a_signal_ends_a_build_with_its_descendants() {
    let Some(sandbox) = project("run = 'true'\nbuild = 'sh build.sh'") else { return };
    sandbox.write("build.sh", "trap '' INT TERM; (setsid sleep 9999 &); touch started; sleep 9999");
    for signal in [Signal::SIGTERM, Signal::SIGKILL] {
        let workbench = sandbox.command(ONE_RUN).spawn().expect("it starts");
        assert!(eventually(|| fs::remove_file(sandbox.path().join("started")).is_ok()));
        send(&workbench, signal);
        sandbox.wait(workbench);
    }
}

#[test]
#[ignore = "takes long"]
fn a_build_script_that_needs_a_server_fails_with_advice() {
    let Some(sandbox) = project("runner = 'cargo'") else { return };
    let _server = UnixListener::bind(sandbox.path().join("socket")).expect("the path is free");
    sandbox.write("Cargo.toml", "[package]\nname = 'bank'\nedition = '2021'");
    sandbox.write("src/lib.rs", "");
    sandbox.write(
        "build.rs",
        "fn main() { std::os::unix::net::UnixStream::connect(\"socket\").unwrap(); }",
    );
    sandbox.glomers(ONE_RUN).expect_code(254).expect_noted(&["can't use the network"]);
}

#[test]
#[ignore = "needs Go"]
fn the_flags_of_go_reach_the_compiler_and_the_tests() {
    const SUITE: &str = r#"//go:build e2e
package bank
import ("flag"; "testing")
var address = flag.String("address", "", "")
func TestFlags(t *testing.T) {
    if !testing.Short() || *address != "db:1" { t.Fatal(*address) }
}"#;
    let test = "runner = 'go'\nenv-file = '.env'\nenv.GOFLAGS = '-exec=false'\n\
                args = '-tags ${TAG} -short -address ${HOST}:1'";
    let Some(sandbox) = project(test).filter(|_| is_installed("go", "version")) else { return };
    sandbox.write(".env", "TAG=e2e\nHOST=db");
    sandbox.write("go.mod", "module bank");
    sandbox.write("bank_test.go", SUITE);
    sandbox.glomers(ONE_RUN).expect_code(0);
    assert!(sandbox.read("node-logs/test.log").contains("--- PASS: TestFlags"));
}

#[test]
#[ignore = "needs Redis and Go"]
fn init_runs_each_package_that_it_has_built() {
    // The second package fails, since it lacks the file `word`.
    let files = [
        ("go.mod", "module bank\n"),
        ("orders/bank_test.go", include_str!("bank_test.go")),
        ("orders/word", "first"),
        ("refunds/bank_test.go", include_str!("bank_test.go")),
    ];
    let Some(sandbox) = super::project(("go", "version"), &files) else { return };
    sandbox.glomers("init").expect_code(0).expect_said(&["1 case in ./orders passes"]);
}
