//! The files that people share have no credentials from traffic, from `env` or from an env file.

use std::fs;
use std::path::Path;

use crate::support::requirements::is_installed;
use crate::support::{Sandbox, compile, has_virtual_time};

const CLUSTER: &str = "version = 4
[host.db]
run = 'python3 -S {here}/app.py serve'
ready.port = 7000
[test]
run = 'python3 -S {here}/app.py test'
env-file = '.env'
env.DATABASE_URL = 'db://app:walrus-4711@db'";

/// The server exits at a reset, and the test prints its address.
const APP: &str = r#"
import os, socket, sys
if sys.argv[1] == "serve":
    listener = socket.create_server(("", 7000))
    while peer := listener.accept()[0]:
        while peer.recv(99):
            peer.sendall(b"ok")
print("error: using", os.environ["DATABASE_URL"], os.environ["HOOK"], flush=True)
server = socket.create_connection(("db", 7000))
server.sendall(b"AUTH plumtree\n")
server.recv(2, socket.MSG_WAITALL)
"#;

fn files_with(text: &str, path: &Path) -> Vec<String> {
    let name = path.file_name().expect("it has a name").to_string_lossy().into_owned();
    match fs::read_dir(path) {
        Ok(entries) => entries.flatten().flat_map(|it| files_with(text, &it.path())).collect(),
        Err(_) => {
            let content = fs::read(path).unwrap_or_default();
            Vec::from_iter(String::from_utf8_lossy(&content).contains(text).then_some(name))
        }
    }
}

#[test]
#[ignore = "needs Python and Git"]
fn only_the_files_for_a_replay_have_credentials() {
    let Some(sandbox) =
        (has_virtual_time() && is_installed("python3", "--version")).then(Sandbox::new)
    else {
        return;
    };
    sandbox.write("cluster.toml", CLUSTER);
    sandbox.write("app.py", APP);
    sandbox.write(".env", "HOOK=https://hooks.example/Kettle42");
    compile(sandbox.path(), "git init -q");
    let sweep = "sweep --cluster cluster.toml --strategy points --seeds 0..2";
    let mut printed = String::new();
    for (line, code) in [
        (&*format!("{sweep} --out results"), 1),
        (&*format!("{sweep} --format junit"), 1),
        ("export --to otlp", 0),
        ("keep", 0),
        ("replay regressions", 1),
    ] {
        let mut command = sandbox.command(line);
        command.env("GITHUB_ACTIONS", "true").env("GITHUB_STEP_SUMMARY", "summary.md");
        let ended = sandbox.run(&mut command);
        printed.extend([ended.expect_code(code).stdout.as_str(), &ended.stderr]);
    }
    assert!(printed.contains("Share its report.html"), "{printed}");
    assert!(sandbox.read("node-logs/test.log").contains("app:***********@db"));
    sandbox.write("printed", printed);
    for (secret, allowed) in [
        ("walrus", &["cluster.toml", "run.json", "shrunk.txt"][..]),
        ("Kettle", &[".env"]),
        ("plumtree", &["app.py", "run.payloads"]),
    ] {
        let mut files = files_with(secret, sandbox.path());
        files.retain(|name| !allowed.contains(&name.as_str()));
        assert!(files.is_empty(), "{secret} is in {files:?}");
    }
}
