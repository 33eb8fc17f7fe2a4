//! The built-in servers with the real programs, and the keys that came with them: `ports`,
//! `env-file`, `build` and `migrate`.

use std::fs;
use std::process::Command;

use crate::support::requirements::is_installed;
use crate::support::{Ended, Sandbox, has_virtual_time};

const POSTGRES: &str = "[host.db]\nbuiltin = 'postgres'\nenv.POSTGRES_USER = 'app'\n";
const REDIS: &str = "[host.db]\nbuiltin = 'redis'\n";
const MARIADB: &str = "[host.db]\nbuiltin = 'mariadb'\n\
    env = { MYSQL_DATABASE = 'app', MYSQL_USER = 'app', MYSQL_PASSWORD = \"it's\" }\n";
const PSQL: &str = "psql -XAt -v ON_ERROR_STOP=1 -h db -U app";
const MARIADB_CLIENT: &str = "mariadb -h db -u app \"-pit's\" app";

/// `None` if one of these servers is missing.
fn with_servers(servers: &[&str]) -> Option<Sandbox> {
    let is_ready = has_virtual_time() && servers.iter().all(|it| is_installed(it, "--version"));
    is_ready.then(Sandbox::new)
}

/// Runs the test of a cluster file without faults.
fn run(sandbox: &Sandbox, tables: &str) -> Ended {
    sandbox.write("cluster.toml", format!("version = 4\n{tables}"));
    sandbox.glomers("test --nemesis none --time-limit 0.1 --recovery-time 0")
}

#[track_caller]
fn assert_prints(sandbox: &Sandbox, tables: &str, expected: &str) {
    run(sandbox, tables).expect_code(0);
    let log = sandbox.read("node-logs/test.log");
    assert!(log.contains(expected), "{log}");
}

/// Asserts that the test has printed each of these lines.
#[track_caller]
fn assert_prints_lines(sandbox: &Sandbox, tables: &str, lines: &[&str]) {
    run(sandbox, tables).expect_code(0);
    let log = sandbox.read("node-logs/test.log");
    for line in lines {
        assert!(log.contains(&format!("] {line}\n")), "{line} is missing from:\n{log}");
    }
}

/// What the built-in `state` of the latest run prints. No log has that, so the stored command runs
/// again as an operator's, in a cluster file with these keys of `db` and this test.
fn state_log(sandbox: &Sandbox, host: &str, test: &str) -> String {
    let stored: serde_json::Value = serde_json::from_str(&sandbox.read("run.json")).expect("JSON");
    let expansion = stored["plan"]["cluster"]["expansion"].as_str().expect("the plan has it");
    let state = &expansion.parse::<toml::Table>().expect("TOML")["host"]["db"]["state"];
    sandbox.write("cluster.toml", format!("version = 4\n{host}operator.dump = {state}\n{test}"));
    sandbox.write("faults.txt", "at 0s run dump on db");
    sandbox
        .glomers("test --nemesis-script faults.txt --time-limit 1 --recovery-time 0")
        .expect_code(0);
    sandbox.read("node-logs/db.log")
}

#[test]
#[ignore = "needs PostgreSQL"]
fn postgresql_keeps_the_contract_of_its_image() {
    const HOST: &str = "[host.db]\nbuiltin = 'postgres'\nports = ['5433:7']\n\
        args = '-p 7 -c max_connections=17 -c log_min_messages=panic'\n\
        env = { POSTGRES_USER_FILE = 'user.txt', FIRST = '4711', TZ = 'Asia/Tokyo' }\n\
        init = ['up/*.sql', 'data:more', 'rows.txt:rows.sql', 'init']\n";
    let Some(sandbox) = with_servers(&["initdb", "bash", "gzip"]) else { return };
    sandbox.write("user.txt", "app\n");
    sandbox.write("up/2.sql", "create table a (n text);\n-- +goose Down\ndrop table a;");
    sandbox.write("up/10.sql", "insert into a select current_setting('max_connections');");
    sandbox.write("data/rows.csv", "copied");
    sandbox.write("rows.txt", r"\copy a from /docker-entrypoint-initdb.d/more/rows.csv");
    sandbox.write("init/a.sh", "SECOND=$((FIRST + 1))");
    sandbox.write("init/B.sh", r#""${psql[@]}" <<< "insert into a values ($SECOND)""#);
    sandbox.write("init/c.sql", "insert into a values ('unpacked')");
    assert!(
        Command::new("gzip").arg(sandbox.path().join("init/c.sql")).status().unwrap().success()
    );

    let query = "-p 5433 -h localhost -c 'table a' -c 'show timezone'";
    let tables = format!("{HOST}[test]\nrun = \"{PSQL} {query}\"");
    assert_prints_lines(&sandbox, &tables, &["17", "copied", "4712", "unpacked", "Asia/Tokyo"]);
}

#[test]
#[ignore = "needs MariaDB"]
fn mariadb_keeps_the_contract_of_its_image() {
    const KEYS: &str = "init = 'init'\nstate-exclude = 'app.log*'\nargs = '--log-error=errors.log \
        --collation-server=utf8mb4_0900_ai_ci --authentication-policy x --port=7'\n";
    const SCHEMA: &str = "create table a (n text); create table logs as select 'noise';
        insert into a values ('お茶'), (convert_tz('2020-01-01', 'UTC', 'Asia/Tokyo'));";
    let Some(sandbox) = with_servers(&["mariadbd", "bash"]) else { return };
    sandbox.write("root.txt", "plum\n");
    sandbox.write("init/1.sql", SCHEMA);
    sandbox.write(
        "init/2.sh",
        r#"mariadb -uroot "-p$MARIADB_ROOT_PASSWORD" app -e 'insert into a values (@@port)'"#,
    );

    let host = MARIADB.replace("'mariadb'", "'mariadb:99'");
    let host = host.replace(" }", ", MYSQL_ROOT_PASSWORD_FILE = 'root.txt' }") + KEYS;
    let query = "-P 7 -u root -pplum --default-character-set=utf8mb4 -e 'select n from a'";
    let test = format!("[test]\nrun = \"mariadb -h db app {query}\"");
    assert_prints_lines(&sandbox, &format!("{host}{test}"), &["お茶", "2020-01-01 09:00:00"]);

    let host = host.replace(" }", ", MYSQL_INITDB_SKIP_TZINFO = '1' }");
    let log = state_log(&sandbox, &host, &test);
    assert!(log.contains(r#"app|a|{"n": "お茶"}"#) && !log.contains("noise"), "{log}");
}

#[test]
#[ignore = "needs Redis"]
fn a_quiet_redis_becomes_ready_and_takes_its_password_from_a_file() {
    let Some(sandbox) = with_servers(&["redis-server"]) else { return };
    sandbox.write(".env", "PASSWORD='plum tree $1'");
    let keys =
        "env-file = '.env'\nargs = ['--requirepass', '${PASSWORD}', '--loglevel', 'warning']";
    let test =
        "[test]\nrun = 'redis-cli -e ping'\nenv-file = '.env'\nenv.REDISCLI_AUTH = '${PASSWORD}'";
    assert_prints(&sandbox, &format!("{REDIS}{keys}\n{test}"), "PONG");
    assert!(!sandbox.read("run.json").contains("plum tree"));
}

#[test]
#[ignore = "needs Redis"]
fn excluded_data_is_neither_read_nor_reported_as_compared() {
    let Some(sandbox) = with_servers(&["redis-server"]) else { return };
    sandbox
        .write("fill.lua", "for i = 1, 3 do redis.call('setrange', 'big:' .. i, 999999, 'a') end");
    let test = "[test]\nmigrate = 'redis-cli -e --eval {here}/fill.lua'\nrun = 'redis-cli set a 1'";
    let sweep = |keys: &str| {
        sandbox.write("cluster.toml", format!("version = 4\n{REDIS}{keys}\n{test}"));
        sandbox.glomers("sweep --strategy points --seeds 0..1 --concurrency 1")
    };
    sweep("").expect_code(254).expect_noted(&["`state-exclude`"]);
    sweep("state-exclude = ['big:*']")
        .expect_said(&["not judged", "the data in `state-exclude` of db: big:*"]);
}

#[test]
#[ignore = "needs PostgreSQL, Redis and MariaDB"]
fn each_state_tells_a_harmless_retry_from_a_doubled_write() {
    const SQL: [&str; 3] = [
        "'create table seen as select 1 as n, current_timestamp(6) as t; \
         create table paid (n int)'",
        "'update seen set n = 2, t = current_timestamp(6)'",
        "'insert into paid values (1)'",
    ];
    const COMMANDS: [&str; 3] = ["hset seen n 1", "hset seen n 2", "rpush paid 1"];
    for (server, host, client, commands) in [
        ("initdb", POSTGRES, format!("{PSQL} -c"), SQL),
        (
            "redis-server",
            &format!("{REDIS}args = '--requirepass a --port 7'\n"),
            "redis-cli -e -h db -p 7 -a a".into(),
            COMMANDS,
        ),
        ("mariadbd", MARIADB, format!("{MARIADB_CLIENT} -e"), SQL),
    ] {
        let Some(sandbox) = with_servers(&[server]) else { continue };
        let [migrate, set, add] = commands.map(|command| format!("{client} {command}"));
        sandbox.write("test.sh", format!("{set} || {set}\n{add} || {add}\n"));
        let test = format!("[test]\nmigrate = {migrate:?}\nrun = 'sh {{here}}/test.sh'");
        sandbox.write("cluster.toml", format!("version = 4\n{host}{test}"));

        let ended = sandbox.glomers("sweep --strategy points --seeds 0..2 --concurrency 1");
        ended.expect_code(2).expect_said(&["paid takes effect twice", "1 survived, 1 to review"]);
    }
}

#[test]
#[ignore = "full: needs PostgreSQL"]
fn the_state_of_postgresql_prints_any_database_and_any_json() {
    const SCHEMA: &str = r#"
        create table docs as select '{"a": "\u0000"}'::json as body;
        create table audit_log (n text) partition by list (n);
        create table part partition of audit_log default;
        insert into audit_log values ('noise');
        create database "a=b 'c'";
        \c postgres:///a%3Db%20%27c%27
        create table items as select 1 as n;"#;
    let Some(sandbox) = with_servers(&["initdb"]) else { return };
    sandbox.write("schema.sql", SCHEMA);
    let host =
        format!("{POSTGRES}init = 'schema.sql'\nstate-exclude = ['public.audit_*', 'd_cs']\n");
    let test = format!("[test]\nrun = '{PSQL} -c select'");
    run(&sandbox, &format!("{host}{test}")).expect_code(0);

    let log = state_log(&sandbox, &host, &test);
    assert!(!log.contains("noise"), "{log}");
    for record in [r#"app|docs|{"body": {"a": "\u001a"}}"#, r#"a=b 'c'|items|{"n": 1}"#] {
        assert!(log.contains(record), "{log}");
    }
}

#[test]
#[ignore = "needs PostgreSQL, Redis and MariaDB"]
fn each_state_keeps_what_its_database_knows() {
    const TABLES: &str = "create table users (id serial primary key);
        create table notes (owner bigint unsigned, n decimal(30, 2), body blob,
            foreign key (owner) references users (id));
        insert into users values (default);
        insert into notes values (1, 5000000000000000000010, 'ab');";
    const OF_POSTGRESQL: &str = "create table events (n int) partition by list (n);
        create table events_odd partition of events for values in (1);
        insert into events values (1);
        create materialized view totals as select 7 as n;
        select lo_create(0);";
    let postgresql = TABLES.replace(" unsigned", "").replace("blob", "bytea") + OF_POSTGRESQL;
    let redis = "setup = \"sh -c 'redis-cli zadd due 5 7; redis-cli -n 3 rpush jobs b a; \
        redis-cli set code 1 exat 4000000000'\"\n";
    let cases: [(_, _, _, &[&str]); 3] = [
        (
            "initdb",
            format!("{POSTGRES}init = 'schema.sql'\n"),
            postgresql.as_str(),
            &[
                r#"glomers:table|app|users|{"key": ["id"], "sequences": ["id"], "#,
                r#""references": {"owner": ["users", "id"]}"#,
                r#"app|notes|{"n": 5000000000000000000010.00, "#,
                r#"app|events|{"n": 1}"#,
                r#"app|totals|{"n": 7}"#,
                "glomers:omitted|large objects",
            ],
        ),
        (
            "mariadbd",
            MARIADB.replace(" }", ", MYSQL_INITDB_SKIP_TZINFO = '1' }") + "init = 'schema.sql'\n",
            TABLES,
            &[
                r#"glomers:table|app|users|{"key":["id"],"sequences":["id"],"references":{}}"#,
                r#""references":{"owner":["users","id"]}"#,
                r#"app|notes|{"owner": "1", "n": "5000000000000000000010.00", "body": "6162"}"#,
            ],
        ),
        (
            "redis-server",
            format!("{REDIS}{redis}"),
            "",
            &[
                r#"["0","due",["7","5"],"zset"]"#,
                r#"["3","jobs",["b","a"],"list"]"#,
                r#"["0","code:expires",4000000000000]"#,
            ],
        ),
    ];
    for (server, host, schema, lines) in cases {
        let Some(sandbox) = with_servers(&[server]) else { continue };
        sandbox.write("schema.sql", schema);
        let test = "[test]\nrun = 'true'";
        run(&sandbox, &format!("{host}{test}"));
        let log = state_log(&sandbox, &host, test);
        lines.iter().for_each(|line| assert!(log.contains(line), "{line} is missing from:\n{log}"));
    }
}

#[test]
#[ignore = "needs Redis"]
fn the_build_and_the_migration_run_once_per_command_and_a_run_replays() {
    let Some(sandbox) = with_servers(&["redis-server"]) else { return };
    let test = "[test]\nbuild = \"sh -c 'echo >> builds'\"\nmigrate = 'redis-cli incr version'\n\
        run = \"sh -c 'echo version $(redis-cli get version)'\"";
    assert_prints(&sandbox, &format!("{REDIS}{test}"), "version 1");
    assert_eq!(fs::read_to_string(sandbox.path().join("builds")).unwrap(), "\n");

    let hash = |sandbox: &Sandbox| {
        serde_json::from_str::<serde_json::Value>(&sandbox.read("run.json")).unwrap()["trace_hash"]
            .clone()
    };
    let first = hash(&sandbox);
    sandbox.glomers("replay store/latest").expect_code(0);
    assert!(!first.is_null() && hash(&sandbox) == first);
}

#[test]
#[ignore = "needs Redis"]
fn a_published_port_leads_every_host_to_its_server() {
    let Some(sandbox) = with_servers(&["redis-server"]) else { return };
    let rest = "[host.app]\nrun = 'sleep 1000'\nneeds = ['db']\n\
        setup = 'redis-cli -e -p 6380 set a 4711'\n\
        [test]\nrun = 'redis-cli -e -p 6380 get a'";
    assert_prints(&sandbox, &format!("{REDIS}ports = ['6380:6379']\n{rest}"), "4711");

    let ended = run(&sandbox, &format!("{REDIS}{rest}"));
    assert!(
        ended.stdout.contains("localhost:6380 refused a connection from app"),
        "{}",
        ended.stdout
    );
}

#[test]
#[ignore = "needs Redis"]
fn a_failure_without_faults_has_the_error_of_redis() {
    let Some(sandbox) = with_servers(&["redis-server"]) else { return };
    let quiet = "\"sh -c 'redis-cli -e absent > /dev/null 2>&1'\"";
    let error = "db returned an error to test: ERR unknown command";

    run(&sandbox, &format!("{REDIS}[test]\nrun = {quiet}")).expect_code(2).expect_said(&[error]);
    let ended = run(&sandbox, &format!("{REDIS}[test]\nrun = 'true'\nmigrate = {quiet}"));
    ended.expect_code(254).expect_noted(&["the command `migrate` failed", error]);
}

#[test]
#[ignore = "full: needs PostgreSQL"]
fn a_failure_without_faults_has_the_error_of_the_database() {
    let Some(sandbox) = with_servers(&["initdb"]) else { return };
    let quiet = format!("\"sh -c '{PSQL} -c \\\"table users\\\" 2> /dev/null'\"");
    let error = r#"db returned an error to test: relation "users" does not exist"#;

    run(&sandbox, &format!("{POSTGRES}[test]\nrun = {quiet}")).expect_code(2).expect_said(&[error]);
    let ended = run(&sandbox, &format!("{POSTGRES}[test]\nrun = 'true'\nmigrate = {quiet}"));
    ended.expect_code(254).expect_noted(&["the command `migrate` failed", error]);
}

#[test]
fn a_failure_without_faults_has_its_likely_causes() {
    let Some(sandbox) = has_virtual_time().then(Sandbox::new) else { return };
    for (script, expected) in [
        (
            "getent hosts postgres",
            "test looked up the name `postgres`, but the hosts are db and test",
        ),
        ("echo Is the docker daemon running?; false", "A test can't start containers"),
    ] {
        let tables = format!("[host.db]\nrun = 'sleep 1000'\n[test]\nrun = \"sh -c '{script}'\"");
        run(&sandbox, &tables).expect_code(2).expect_said(&[expected]);
    }

    let ended = sandbox.run(sandbox.command("test").env("SHOP_URL", "postgres://app:plum@db/a"));
    ended.expect_noted(&["SHOP_URL", "hosts don't inherit variables"]);
    assert!(!ended.stderr.contains("plum"), "{}", ended.stderr);
}

#[test]
fn a_mistake_in_a_built_in_has_its_line() {
    let Some(sandbox) = has_virtual_time().then(Sandbox::new) else { return };
    sandbox.write("bad.env", "A=1\nplum tree");
    let host = "[host.db]\nrun = 'true'\n";
    for (tables, expected) in [
        (
            "[host.db]\nbuiltin = 'postgress'",
            "line 3, column 11: `postgress` is not a built-in server. Did you mean `postgres`?",
        ),
        (&format!("{host}args = '-v'"), "line 4, column 1: `args` needs the key `builtin`"),
        (&format!("{host}[test]\nrunner = 'jets'"), "Did you mean `jest`?"),
        (
            &format!("{host}ports = [1, '1:2']\n[test]\nrun = 'true'"),
            "localhost:1 already leads to db",
        ),
        (&format!("{host}[test]\nrun = 'true'\nmigrate = 'true'"), "`migrate` needs a host with"),
        (
            &format!("{host}[test]\nrun = 'true'\nenv-file = 'bad.env'"),
            "bad.env, line 2: expected NAME=value",
        ),
        (
            &format!("{host}[test]\nrun = 'true'\nbuild = 'ls absent'"),
            "the build of the tests failed",
        ),
    ] {
        run(&sandbox, tables).expect_code(254).expect_noted(&[expected]);
    }

    sandbox.write("cluster.toml", "version = 4\nhost.db.builtin = 'valkey'");
    let ended = sandbox.run(sandbox.command("test").env("PATH", "/absent"));
    ended.expect_code(254).expect_noted(&["\n  sudo apt-get install valkey-server\n", "pixi add"]);
}
