//! The real servers of `examples/`: each safe configuration is valid, and each unsafe one shows its
//! known anomaly. A test is skipped if its server or its driver is not installed.

use serde_json::Value;

use crate::support::requirements::is_installed;
use crate::support::{Ended, Sandbox, has_virtual_time};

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

#[test]
#[ignore = "needs etcd and Python"]
fn etcd_has_stale_reads_only_if_they_are_serializable() {
    let Some(etcd) = Example::new("etcd", "etcd", "http.client") else { return };
    etcd.assert_valid("--time-limit 8 --profile safe --check-determinism");
    etcd.assert_finds("not-linearizable", "--time-limit 8 --profile unsafe");
}

#[test]
#[ignore = "full: needs Redis and Python"]
fn a_redis_failover_loses_writes_unless_the_client_waits_for_all_replicas() {
    let Some(redis) = Example::new("redis", "redis-server", "redis") else { return };
    redis.assert_valid("--profile safe --check-determinism");
    redis.assert_finds("lost", "--profile unsafe");
}

#[test]
#[ignore = "full: needs NATS and Python"]
fn a_power_failure_loses_jetstream_messages_unless_each_is_synced() {
    let Some(jetstream) = Example::new("jetstream", "nats-server", "nats") else { return };
    jetstream.assert_valid("--profile safe --check-determinism");
    jetstream.assert_finds("lost", "--profile unsafe");
}

#[test]
#[ignore = "full: needs PostgreSQL and Python"]
fn postgresql_has_write_skew_at_repeatable_read_but_not_at_serializable() {
    let Some(postgresql) = Example::new("postgresql", "postgres", "psycopg2") else { return };
    postgresql.assert_valid("--profile safe --check-determinism");
    postgresql.assert_finds("G2-item", "--profile unsafe");
}

#[test]
#[ignore = "full: needs PostgreSQL and Python"]
fn a_power_failure_loses_only_asynchronous_postgresql_commits() {
    let Some(postgresql) = Example::new("postgresql", "postgres", "psycopg2") else { return };
    postgresql.assert_valid("--profile power-failure");
    postgresql.assert_finds("lost", "--profile power-failure -- synchronous_commit=off");
}
