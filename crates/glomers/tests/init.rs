//! `glomers init` in an existing project. `runners` tries it with each runner.

use std::fs;
use std::process::Command;

use nix::sys::signal::Signal;

use crate::support::requirements::is_installed;
use crate::support::{Sandbox, compile, eventually, has_virtual_time, send};

const COMPOSE: &str = "services:\n  db:\n    image: postgres\n    ports: ['5433:5432']\n    \
    environment:\n      POSTGRES_PASSWORD: ${PASSWORD}\n";
const ADDRESS: &str = "'host=localhost port=5433 user=postgres'";
const CREATE: &str = "create table if not exists users (id int); ";

/// A case that inserts a user, with an expression for its address and a statement before that.
fn suite(address: &str, statement: &str) -> String {
    format!(
        "import os, psycopg2\n\
         def test_signup():\n    \
         db = psycopg2.connect({address})\n    \
         db.cursor().execute('{statement}insert into users values (1)')\n    \
         db.commit()\n"
    )
}

fn cluster_file(sandbox: &Sandbox) -> String {
    fs::read_to_string(sandbox.path().join("cluster.toml")).expect("it is written")
}

fn project_in_python(suite: &str) -> Option<Sandbox> {
    let is_ready =
        is_installed("initdb", "--version") && is_installed("python3", "-cimport pytest, psycopg2");
    let sandbox = (is_ready && has_virtual_time()).then(Sandbox::new)?;
    sandbox.write("docker-compose.yml", COMPOSE);
    sandbox.write("requirements.txt", "pytest");
    sandbox.write("tests/test_users.py", suite);
    Some(sandbox)
}

#[test]
#[ignore = "needs PostgreSQL and pytest"]
fn what_the_database_misses_is_added_and_only_useful_tests_are_selected() {
    let suite = suite("os.environ['DATABASE_URL']", "");
    let Some(sandbox) = project_in_python(&suite) else { return };
    sandbox.write(
        ".env",
        "PASSWORD=plum4711\nDATABASE_URL=postgres://shop:${PASSWORD}@localhost:5433/shop_test",
    );
    sandbox.write("migrations/1_users.up.sql", "create table users (id int primary key);");
    sandbox.write("migrations/1_users.down.sql", "drop table users;");
    sandbox.write("Makefile", "test:\n\tset -a; . ./.env; pytest --cov -q");
    sandbox.write("tests/test_math.py", "def test_sum(): pass");
    sandbox.write("tests/test_wrong.py", "def test_sum(): assert False");

    compile(sandbox.path(), "git init -q");
    compile(sandbox.path(), "git add docker-compose.yml Makefile tests");

    sandbox.glomers("init").expect_code(0).expect_said(&["1 case in tests/test_users.py"]);
    insta::assert_snapshot!(cluster_file(&sandbox), @r#"
    # From docker-compose.yml.
    # For the keys, run `glomers doc cluster-file`.
    version = 4

    [host.db]
    builtin = "postgres"
    init = ["migrations/*up.sql"]
    ports = ["5433:5432"]
    env-file = [".env", ".glomers/env/db.env"]
    env.POSTGRES_PASSWORD = "${PASSWORD}"

    [test]
    runner = "pytest"
    tests = ["tests/test_users.py"]
    repeat = false # A second execution fails on the first one's data.
    env-file = ".env"

    # Guessed that `make test` runs the tests.
    # Omitted the tests in tests/test_wrong.py: they fail without faults.
    # Omitted the tests in tests/test_math.py: they reach no database.
    "#);
    sandbox.glomers("init").expect_code(254).expect_noted(&["cluster.toml already exists"]);
}

#[test]
#[ignore = "full: needs PostgreSQL and pytest"]
fn a_suite_that_rolls_back_is_told_which_tests_to_choose() {
    let Some(sandbox) = project_in_python(&suite(ADDRESS, CREATE).replace("commit", "rollback"))
    else {
        return;
    };
    sandbox.glomers("init").expect_code(0).expect_said(&["no case commits", "TransactionTestCase"]);
    let ended = sandbox.glomers("sweep --strategy points --seeds 0..1");
    ended.expect_said(&["shows none of the test's writes", "TransactionTestCase"]);
}

#[test]
#[ignore = "needs Redis and pytest"]
fn a_failing_suite_leaves_the_file_and_reports_its_cause() {
    let Some(sandbox) = project_that_counts_at("cache.example", 6379) else { return };
    sandbox.glomers("init").expect_code(2).expect_said(&["looked up the name `cache.example`"]);
    assert!(cluster_file(&sandbox).contains("test_count.py"));
}

#[test]
#[ignore = "needs Redis and pytest"]
fn a_server_gets_the_name_or_the_port_that_the_tests_use() {
    for (host, port, expected) in
        [("counters", 6379, "[host.counters]"), ("localhost", 16379, "\"16379:6379\"")]
    {
        let Some(sandbox) = project_that_counts_at(host, port) else { return };
        sandbox.glomers("init").expect_code(0);
        assert!(cluster_file(&sandbox).contains(expected), "{}", cluster_file(&sandbox));
    }
}

#[test]
#[ignore = "full: needs PostgreSQL and pytest"]
fn the_address_that_the_tests_use_is_made_to_work() {
    for (address, expected) in [
        ("host=database", "[host.database]"),
        ("host=localhost port=15432", "\"15432:5432\""),
        ("", "env.PGHOST = \"localhost\""),
    ] {
        let address = format!("'{address} user=postgres'");
        let suite = suite(&address, CREATE);
        let Some(sandbox) = project_in_python(&suite) else { return };
        sandbox.glomers("init").expect_code(0);
        assert!(cluster_file(&sandbox).contains(expected), "{}", cluster_file(&sandbox));
    }
}

#[test]
#[ignore = "needs Redis and pytest"]
fn a_suite_that_starts_containers_gets_advice_that_works() {
    const START: &str = "raise OSError('Cannot connect to the Docker daemon')";
    let Some(sandbox) = project_that_counts_at("cache", 6379) else { return };
    sandbox.write("requirements.txt", "pytest\ntestcontainers");
    sandbox.write("conftest.py", format!("def pytest_runtest_setup(): {START}"));
    sandbox.glomers("init").expect_code(2).expect_noted(&[
        "This project uses testcontainers",
        "test_count.py: fails to start a container",
        "instead of containers",
    ]);

    fs::remove_file(sandbox.path().join("cluster.toml")).expect("it is written");
    let helper = format!("import os\nif 'DATABASE_URL' not in os.environ: {START}");
    sandbox.write("conftest.py", &helper);
    sandbox.write(".env", "DATABASE_URL=unused");
    let suite = format!("# Uses testcontainers.\n{}", suite_that_counts_at("cache", 6379));
    sandbox.write("test_count.py", suite);
    sandbox.glomers("init").expect_code(0);
}

/// A project whose test writes to Redis only if it has the right variables.
fn project_with_redis() -> Option<Sandbox> {
    const TEST: &str = "import os, redis\n\
        def test_count():\n    \
        if url := os.environ.get('URL'):\n        \
        assert os.environ['HASH'] == '$2b$10$Qx7'\n        \
        assert os.environ['KEY'] == os.environ['OTHER']\n        \
        redis.from_url(url).incr('count')\n";
    let is_ready = is_installed("redis-server", "--version")
        && is_installed("python3", "-cimport pytest, redis");
    let sandbox = (is_ready && has_virtual_time()).then(Sandbox::new)?;
    sandbox.write("compose.yaml", "services: {cache: {image: redis}}");
    sandbox.write("pytest.ini", "");
    sandbox.write("test_count.py", TEST);
    Some(sandbox)
}

/// A case that writes to Redis. It uses no driver, whose import would take most of the time.
fn suite_that_counts_at(host: &str, port: u16) -> String {
    format!(
        "import socket\n\
         def test_count():\n    \
         cache = socket.create_connection(('{host}', {port}))\n    \
         cache.sendall(b'INCR count\\r\\n')\n    \
         assert cache.recv(9)\n"
    )
}

fn project_that_counts_at(host: &str, port: u16) -> Option<Sandbox> {
    let sandbox = project_with_redis()?;
    sandbox.write("test_count.py", suite_that_counts_at(host, port));
    Some(sandbox)
}

#[test]
#[ignore = "needs Redis, pytest and Git"]
fn the_command_of_a_project_gives_the_tests_their_variables_and_changes_nothing() {
    const MAKEFILE: &str = "include local.mk\n\
        export URL = redis://cache:$(PORT)\nPORT = 6379\n\
        check:\n\tdocker compose up -d\n\tpip install .\n\tabsent-linter\n\trm pytest.ini\n\
        \tuntil redis-cli -h cache ping; do sleep 1; done\n\
        \tHASH='$$2b$$10$$Qx7' OTHER=$(OF_SHELL) python3 -m pytest -x --junitxml=out.xml\n";
    let Some(sandbox) = project_with_redis() else { return };
    sandbox.write("Makefile", MAKEFILE);
    compile(sandbox.path(), "git init -q");
    compile(sandbox.path(), "git add .");
    sandbox.write("local.mk", "export KEY = sunflower\nunused:");

    let mut command = sandbox.command("init -- make check");
    let ended = sandbox.run(command.env("OF_SHELL", "sunflower").env("UNUSED_KEY", "walrus"));
    ended.expect_code(0).expect_noted(&["KEY and OTHER", ".glomers/env"]);
    assert!(sandbox.path().join("pytest.ini").exists());
    insta::assert_snapshot!(cluster_file(&sandbox), @r#"
    # From compose.yaml.
    # For the keys, run `glomers doc cluster-file`.
    version = 4

    [host.cache]
    builtin = "redis"

    [test]
    runner = "pytest"
    tests = ["test_count.py"]
    env-file = ".glomers/env/test.env"
    env.HASH = "$2b$10$Qx7"
    env.URL = "redis://cache:6379"
    "#);

    fs::remove_file(sandbox.path().join("local.mk")).expect("it is written");
    compile(sandbox.path(), "git add .");
    let search = Command::new("git")
        .args(["grep", "--cached", "sunflower"])
        .current_dir(sandbox.path())
        .status();
    assert_eq!(search.expect("Git runs").code(), Some(1));
    let private =
        fs::read_to_string(sandbox.path().join(".glomers/env/test.env")).expect("it is written");
    assert_eq!(private, "KEY=\"sunflower\"\nOTHER=\"sunflower\"\n");
}

#[test]
#[ignore = "needs Redis and pytest"]
fn tests_that_pass_without_a_server_are_no_success() {
    let Some(sandbox) = project_with_redis() else { return };
    let ended = sandbox.glomers("init -- true");
    ended.expect_code(2).expect_noted(&["starts no built-in runner", "Guessed the runner pytest"]);
    let output = [ended.stdout, ended.stderr].concat();
    assert!(!output.contains("looks good") && !output.contains(":valid?"), "{output}");
}

#[test]
#[ignore = "needs Redis and pytest"]
fn an_interruption_leaves_the_draft() {
    let Some(sandbox) = project_with_redis() else { return };
    sandbox.write("busy.sh", "while :; do sleep 0.001; done");
    let child = sandbox.command("init -- sh busy.sh").spawn().expect("it starts");
    let has_draft = eventually(|| sandbox.path().join("cluster.toml").exists());
    send(&child, Signal::SIGINT);
    sandbox.wait(child);
    let text = cluster_file(&sandbox);
    assert!(has_draft && text.contains("test_count.py") && text.contains("not finished"), "{text}");
}

#[test]
fn a_project_that_cannot_be_translated_gets_no_file() {
    if !has_virtual_time() {
        return;
    }
    let suite = [("go.mod", "module a"), ("a_test.go", "func TestA")];
    for (files, expected) in [
        (&[("notes.txt", "")][..], "has no tests of a known runner"),
        (&suite, "no built-in server"),
        (&[suite[1], ("go.mod", "require modernc.org/sqlite")], "SQLite is not enough"),
        (&[("compose.yaml", "services:\n  db:\n   image: a\n  - b")], "compose.yaml, line 4: "),
    ] {
        let sandbox = Sandbox::new();
        for (path, text) in files {
            sandbox.write(path, text);
        }
        sandbox.glomers("init").expect_code(254).expect_noted(&[expected]);
        assert!(!sandbox.path().join("cluster.toml").exists());
    }
}

#[test]
fn a_compose_file_is_not_taken_for_a_program() {
    let sandbox = Sandbox::new();
    sandbox.write("compose.yaml", COMPOSE);
    sandbox
        .glomers("sweep compose.yaml")
        .expect_code(254)
        .expect_noted(&["init --from compose.yaml"]);
    sandbox
        .glomers("init --from absent.yaml")
        .expect_code(254)
        .expect_noted(&["can't read absent.yaml"]);
    sandbox.glomers("sweep").expect_code(254).expect_noted(&["glomers init"]);
}
