//! Two programs that are connected by a socket never wait for a timer of the kernel.

use glomers_lockstep::{Output, Process, Program};

use crate::support::{compile, run, within_limit};

fn program(role: &str, address: &str) -> Program {
    Program::new(compile("sockets.c", "sockets", &[])).arguments([role, address])
}

fn start(role: &str, address: &str) -> (Process, Output) {
    let (mut process, mut output) =
        (Process::start(&program(role, address)).expect("it starts"), Output::default());
    process.step(0, b"", &mut output).expect("it runs");
    (process, output)
}

/// Steps a server and a client until neither has news, and returns what each printed. Without a
/// path, they use TCP.
fn converse(path: Option<&str>) -> [String; 2] {
    let (server, mut output) = start("server", path.unwrap_or("0"));
    let port = String::from_utf8(std::mem::take(&mut output.stdout)).expect("it is text");
    let mut both = [(server, output), start("client", path.unwrap_or(port.trim()))];
    while let Some((process, output)) =
        both.iter_mut().find(|(process, _)| process.is_networked() && process.has_news())
    {
        process.step(0, b"", output).expect("it runs");
    }
    both.map(|(_, output)| String::from_utf8(output.stdout).expect("it is text"))
}

#[test]
fn tcp_delivers_bursts_at_once_and_reports_nodelay_as_set() {
    within_limit(|| {
        assert_eq!(converse(None), ["inherited 1\ndone\n", "default 0, on 1, off 0\ndone\n"]);
    });
}

#[test]
fn a_unix_socket_connects_two_programs() {
    within_limit(|| {
        let directory = tempfile::tempdir().unwrap();
        for printed in converse(directory.path().join("socket").to_str()) {
            assert!(printed.ends_with("done\n"), "{printed}");
        }
    });
}

#[test]
fn a_unix_socket_that_fails_to_connect_is_not_noticed() {
    within_limit(|| {
        let directory = tempfile::tempdir().unwrap();
        let client = run(&program("client", directory.path().join("absent").to_str().unwrap()));
        assert_eq!((client.status.unwrap().code(), client.notices), (Some(1), vec![]));
    });
}
