//! The real servers of `examples/`: each safe configuration is valid, and each unsafe one shows its
//! known anomaly. A test is skipped if its server or its driver is not installed.

use serde_json::Value;

use crate::support::requirements::is_installed;
use crate::support::{Ended, Sandbox, compile, has_virtual_time};

/// A project that `glomers new` has created from an example.
struct Example {
    sandbox: Sandbox,
}

impl Example {
    /// Creates the project, unless the program `server` or the Python module `driver` is missing.
    fn new(name: &str, server: &str, driver: &str) -> Option<Example> {
        let can_run = has_virtual_time()
            && is_installed(server, "--version")
            && is_installed("python3", &format!("-cimport {driver}"));
        can_run.then(|| {
            let sandbox = Sandbox::new();
            sandbox.glomers(format!("new project --cluster {name}")).expect_code(0);
            Example { sandbox }
        })
    }

    fn glomers(&self, line: &str) -> Ended {
        let mut command = self.sandbox.command(line);
        self.sandbox.run(command.current_dir(self.sandbox.path().join("project")))
    }

    #[track_caller]
    fn assert_valid(&self, options: &str) {
        self.glomers(&format!("test --seed 1 {options}")).expect_code(0);
    }

    /// Asserts that the run is invalid, and that its first finding is of the kind `anomaly`.
    #[track_caller]
    fn assert_finds(&self, anomaly: &str, options: &str) {
        self.glomers(&format!("test --seed 1 --store ../store {options}")).expect_code(1);
        let run: Value = serde_json::from_str(&self.sandbox.read("run.json")).expect("it is JSON");
        assert_eq!(run["headline"]["kind"], anomaly, "{}", run["sentence"]);
    }
}

/// The first listing below a heading of the guide to services.
fn listing(heading: &str) -> String {
    let guide = std::fs::read_to_string(concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../../docs/src/own-service.md"
    ));
    let guide = guide.expect("the page is there");
    let section = guide.split(&format!("### {heading}\n")).nth(1).expect("it has the heading");
    section.split("```").nth(1).expect("it has a listing").replacen("toml", "", 1)
}

#[test]
#[ignore = "needs PostgreSQL, Redis and MariaDB"]
fn the_databases_of_the_guide_serve_their_clients() {
    for (heading, server, client, answer) in [
        ("PostgreSQL", "initdb", "psql -h db -U app -c 'show server_encoding' app", "UTF8"),
        ("Redis", "redis-server", "redis-cli -e -h redis ping", "PONG"),
        ("MariaDB", "mariadbd", "mariadb -h db -u app -papp -e 'select user()' app", "app@"),
    ] {
        if has_virtual_time() && is_installed(server, "--version") {
            let sandbox = Sandbox::new();
            sandbox.write(
                "db.toml",
                format!("version = 4{}[test]\nrun = {client:?}", listing(heading)),
            );
            sandbox
                .glomers("test db.toml --nemesis none --time-limit 0.1 --recovery-time 0")
                .expect_code(0);
            assert!(sandbox.read("node-logs/test.log").contains(answer), "{heading}");
        }
    }
}

#[test]
#[ignore = "needs PostgreSQL, Redis and MariaDB"]
fn the_states_of_the_guide_tell_a_harmless_retry_from_a_doubled_write() {
    const SQL: [&str; 3] = [
        "'create table seen as select 1 as n, current_timestamp(6) as t; \
         create table paid (n int)'",
        "'update seen set n = 2, t = current_timestamp(6)'",
        "'insert into paid values (1)'",
    ];
    const REDIS: [&str; 3] = ["hset seen n 1", "hset seen n 2", "rpush paid 1"];
    for (heading, server, client, commands) in [
        ("PostgreSQL", "initdb", "psql -h db -U app app -c", SQL),
        ("Redis", "redis-server", "redis-cli -e -h redis", REDIS),
        ("MariaDB", "mariadbd", "mariadb -h db -u app -papp app -e", SQL),
    ] {
        if !has_virtual_time() || !is_installed(server, "--version") {
            continue;
        }
        let [setup, set, add] = commands.map(|command| format!("{client} {command}"));
        let sandbox = Sandbox::new();
        sandbox.write("test.sh", format!("{set} || {set}\n{add} || {add}\n"));
        let test = format!("[test]\nsetup = {setup:?}\nrun = 'sh {{here}}/test.sh'");
        sandbox.write("db.toml", format!("version = 4{}{test}", listing(heading)));
        let ended = sandbox.glomers("sweep db.toml --strategy points --seeds 0..2 --concurrency 1");
        ended
            .expect_code(2)
            .expect_said(&["paid takes effect twice", "1 valid, 0 invalid, 1 unknown"]);
    }
}

#[test]
#[ignore = "needs PostgreSQL"]
fn the_state_of_postgresql_prints_any_database_and_any_json() {
    const SCHEMA: &str = r#"
        create table docs as select '{"a": "\u0000"}'::json as body;
        create database "a=b 'c'";
        \c postgres:///a%3Db%20%27c%27
        create table items as select 1 as n;"#;
    if !has_virtual_time() || !is_installed("initdb", "--version") {
        return;
    }
    let sandbox = Sandbox::new();
    sandbox.write("schema.sql", SCHEMA);
    let host = listing("PostgreSQL").replace("\nstate = ", "\noperator.state = ");
    let setup = "env PGHOST=db PGUSER=app psql -v ON_ERROR_STOP=1 -f {here}/schema.sql";
    let test = format!("[test]\nsetup = '{setup}'\nrun = 'psql -h db -U app -c select'");
    sandbox.write("db.toml", format!("version = 4{host}{test}"));
    sandbox.write("faults.txt", "at 0s run state on db");
    sandbox
        .glomers(
            "test db.toml --nemesis-script faults.txt --time-limit 1 --rate 1 --recovery-time 0",
        )
        .expect_code(0);

    let log = sandbox.read("node-logs/db.log");
    for record in [r#"app|docs|{"body": {"a": "\u001a"}}"#, r#"a=b 'c'|items|{"n": 1}"#] {
        assert!(log.contains(record), "{log}");
    }
}

#[test]
#[ignore = "needs Redis, Go and Python"]
fn the_runners_of_the_guide_run_one_case_for_a_fault() {
    const PYTHON: &str = "import socket\ndef test_idle(): pass\ndef test_ping():
    link = socket.create_connection(('redis', 6379)); link.send(b'PING\\n'); assert link.recv(9)";
    const GO: &str = r#"package a; import ("net"; "testing"); func TestIdle(t *testing.T) {}
        func TestPing(t *testing.T) {
            t.Log("dialing"); link, _ := net.Dial("tcp", "redis:6379"); link.Write([]byte("PING\n"))
            if _, err := link.Read(make([]byte, 9)); err != nil { t.Fatal(err) }
        }"#;
    let needs = [("redis-server", "--version"), ("go", "version"), ("python3", "-cimport pytest")];
    if !has_virtual_time() || !needs.iter().all(|it| is_installed(it.0, it.1)) {
        return;
    }
    let sandbox = Sandbox::new();
    sandbox.write("tests/test_a.py", PYTHON);
    sandbox.write("a_test.go", GO);
    compile(sandbox.path(), "go test -c -o app.test a_test.go");
    for (heading, both) in [("pytest", "1 passed"), ("Go", "TestIdle")] {
        sandbox.write("a.toml", format!("version = 4{}{}", listing("Redis"), listing(heading)));
        let ended = sandbox.glomers("sweep a.toml --seed 0");
        ended.expect_code(0).expect_said(&["1 of 2 cases: 1 interrupted", "reset by peer"]);
        assert!(!sandbox.read("node-logs/test.log").contains(both), "{heading}");
    }
}

#[test]
#[ignore = "needs etcd and Python"]
fn etcd_has_stale_reads_only_if_they_are_serializable() {
    let Some(etcd) = Example::new("etcd", "etcd", "http.client") else { return };
    etcd.assert_valid("--time-limit 8 --profile safe --check-determinism");
    etcd.assert_finds("not-linearizable", "--time-limit 8 --profile unsafe");
}

#[test]
#[ignore = "needs Redis and Python"]
fn a_redis_failover_loses_writes_unless_the_client_waits_for_all_replicas() {
    let Some(redis) = Example::new("redis", "redis-server", "redis") else { return };
    redis.assert_valid("--profile safe --check-determinism");
    redis.assert_finds("lost", "--profile unsafe");
}

#[test]
#[ignore = "needs NATS and Python"]
fn a_power_failure_loses_jetstream_messages_unless_each_is_synced() {
    let Some(jetstream) = Example::new("jetstream", "nats-server", "nats") else { return };
    jetstream.assert_valid("--profile safe --check-determinism");
    jetstream.assert_finds("lost", "--profile unsafe");
}

#[test]
#[ignore = "needs PostgreSQL and Python"]
fn postgresql_has_write_skew_at_repeatable_read_but_not_at_serializable() {
    let Some(postgresql) = Example::new("postgresql", "postgres", "psycopg2") else { return };
    postgresql.assert_valid("--profile safe --check-determinism");
    postgresql.assert_finds("G2-item", "--profile unsafe");
}

#[test]
#[ignore = "needs PostgreSQL and Python"]
fn a_power_failure_loses_only_asynchronous_postgresql_commits() {
    let Some(postgresql) = Example::new("postgresql", "postgres", "psycopg2") else { return };
    postgresql.assert_valid("--profile power-failure");
    postgresql.assert_finds("lost", "--profile power-failure -- synchronous_commit=off");
}
