use std::fs;

use insta::assert_snapshot;

use super::service::parse_ports;
use super::*;

/// The draft of a project with these files and a test in Go, or its error.
fn draft_of(files: &[(&str, &str)]) -> String {
    try_draft(files).map_or_else(|error| error, |draft| draft.to_string())
}

fn try_draft(files: &[(&str, &str)]) -> Result<Draft, String> {
    let project = tempfile::tempdir().unwrap();
    for (path, text) in [("go.mod", ""), ("a_test.go", "func TestA")].iter().chain(files) {
        let path = project.path().join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }
    draft(project.path(), None)
}

#[test]
fn every_built_in_can_be_read() {
    assert_eq!(servers::names(), ["postgres", "redis", "valkey", "mysql", "mariadb"]);
    for name in servers::names() {
        assert_eq!(servers::named(name).unwrap().1.name, name);
    }
    for runner in runners::ALL.iter() {
        assert!(runner.files().all(|(_, text)| !text.is_empty()), "{}", runner.name);
    }
}

#[test]
fn the_ports_of_the_specification_are_read() {
    for (text, expected) in [
        ("3000", &[(3000, 3000)][..]),
        ("3000-3001", &[(3000, 3000), (3001, 3001)]),
        ("9090-9091:8080-8081", &[(9090, 8080), (9091, 8081)]),
        ("49100:22", &[(49100, 22)]),
        ("8000-9000:80", &[(8000, 80)]),
        ("127.0.0.1:8001:8001", &[(8001, 8001)]),
        ("127.0.0.1:5000-5001:5000-5001", &[(5000, 5000), (5001, 5001)]),
        ("::1:6000:6000", &[(6000, 6000)]),
        ("[::1]:6001:6001", &[(6001, 6001)]),
        ("6060:6060/udp", &[]),
    ] {
        assert_eq!(parse_ports(text).as_deref(), Some(expected), "{text}");
    }
    assert_eq!(parse_ports("http"), None);
}

#[test]
fn compose_files_are_merged_and_no_secret_is_copied() {
    let base = r#"
x-defaults: &defaults
  environment: &variables
    POSTGRES_USER: ${DB_USER:-app}
    POSTGRES_PASSWORD: Walrus-4711
services:
  db:
    <<: *defaults
    image: docker.io/library/postgres:${TAG:-17.2}-alpine@sha256:00
    command: postgres -c fsync=off -c max_connections=200 -c config_file=/etc/pg.conf
    ports: [8080:80]
    volumes: [data:/var/lib/postgresql/data, "./sql:/docker-entrypoint-initdb.d:ro"]
  test:
    image: redis
    command: [--requirepass, "${PASSWORD:?set it}", --appendonly, "no"]
  my.sql:
    image: mysql:8
    environment: [MYSQL_ROOT_PASSWORD=Kettle-4711, MYSQL_DATABASE, TZ=UTC, MYSQL_USER=old]
  queue:
    image: rabbitmq:4
    environment: {A: "${MISSING:?}"}
  debug: {image: redis, profiles: [debug]}
  web: {build: ., extends: {service: queue}}
"#;
    let changes = r#"
services:
  db:
    ports: !override [{target: 5432, published: "5433", host_ip: 127.0.0.1}]
    environment: {POSTGRES_DB: "{name}"}
  my.sql:
    environment: {MYSQL_USER: !reset null}
"#;
    let text = draft_of(&[
        ("compose.yaml", base),
        ("compose.override.yaml", changes),
        (".env", "PASSWORD=letmein\r\nMYSQL_DATABASE=shop\r\n"),
        ("sql/1.sql", ""),
    ]);
    assert!(["Walrus", "Kettle", "letmein"].iter().all(|secret| !text.contains(secret)), "{text}");
    assert_snapshot!(text, @r#"
    # From compose.yaml and compose.override.yaml.
    # For the keys, run `glomers doc cluster-file`.
    version = 4

    [host.db]
    builtin = "postgres:17"
    args = ["-c", "max_connections=200"]
    init = ["sql"]
    ports = ["5433:5432"]
    env.POSTGRES_DB = "{{name}}"
    env.POSTGRES_USER = "app"

    [host.my-sql]
    builtin = "mysql:8"
    env-file = ".env"
    env.MYSQL_ROOT_PASSWORD = "aaaaaaaaaaa"

    [host.test-server]
    builtin = "redis"
    args = ["--requirepass", "${PASSWORD}"]
    env-file = ".env"

    [test]
    runner = "go"
    tests = ["./"]
    env-file = ".env"

    # Omitted what the service web `extends`: to resolve it, pass the output of `docker compose config`
    # with --from.
    # Omitted the option fsync of db: a sweep needs the data to survive a kill.
    # Omitted the argument config_file of db: it is a path in the container.
    # Omitted the service debug: it runs only in the profile debug.
    # Omitted the variable TZ of my.sql: the built-in server does not read it.
    # Omitted the service queue: rabbitmq is not a built-in server.
    # Omitted the option appendonly of test: a sweep needs the data to survive a kill.
    # Omitted the service web: it is built from the project.
    # Omitted the credential in MYSQL_ROOT_PASSWORD: it has a stand-in.
    "#);
}

#[test]
fn the_job_that_tests_is_preferred_to_compose() {
    let workflow = r#"
env: {DB: shop}
jobs:
  lint:
    steps: [{run: go vet}]
  test:
    strategy: {matrix: {pg: [16, 17]}}
    services:
      postgres:
        image: postgres:${{ matrix.pg }}
        env: {POSTGRES_DB: "${{ env.DB }}", POSTGRES_PASSWORD: "${{ secrets.DB }}"}
        ports: [5432]
    steps:
      - run: go install example.com/lint
        env: {UNRELATED: 1}
      - run: echo "API_KEY=$(openssl rand -hex 8)" >> $GITHUB_ENV
      - run: |
          go test -race \
            -tags integration ./...
        env:
          URL: postgres://postgres:Walrus-4711@localhost:${{ job.services.postgres.ports[5432] }}/shop
          SHA: ${{ github.sha }}
"#;
    let compose = "services: {cache: {image: redis}}";
    let text = draft_of(&[(".github/workflows/ci.yml", workflow), ("compose.yaml", compose)]);
    assert_snapshot!(text, @r#"
    # From the job test in .github/workflows/ci.yml.
    # For the keys, run `glomers doc cluster-file`.
    version = 4

    [host.postgres]
    builtin = "postgres:16"
    env.POSTGRES_DB = "shop"

    [test]
    runner = "go"
    tests = ["./"]
    args = ["-tags", "integration"]
    env.API_KEY = "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
    env.DB = "shop"
    env.URL = "postgres://postgres:aaaaaaaaaaa@localhost:5432/shop"

    # Omitted the value of POSTGRES_PASSWORD: it is a secret, so it has a stand-in.
    # Omitted the variable SHA: only GitHub knows its value.
    # Omitted the credential in URL: it has a stand-in.
    "#);
}

#[test]
fn without_services_the_drivers_decide() {
    let text = draft_of(&[("go.mod", "require github.com/jackc/pgx/v5 v5.7.0")]);
    assert!(text.contains("builtin = \"postgres\"") && !text.contains("redis"), "{text}");

    let case = ("shop/tests.py", "def test_create(TransactionTestCase)");
    let text = draft_of(&[("manage.py", ""), ("requirements.txt", "psycopg"), case]);
    assert!(text.contains("builtin = \"postgres\"") && text.contains("django"), "{text}");
}

#[test]
fn a_job_without_services_supplies_the_address_of_its_server() {
    let workflow = "jobs:
  test-units: {env: {URL: 'sqlite://a'}, steps: [{run: go test -short}]}
  backend: {env: {URL: 'postgresql://localhost/a'}, steps: [{run: go test}]}";
    let text = draft_of(&[(".github/workflows/ci.yml", workflow), ("go.mod", "lib/pq")]);
    assert!(text.contains("env.URL = \"postgresql://localhost/a\""), "{text}");
}

#[test]
fn only_a_direct_dependency_suggests_containers() {
    let advice = |line: &str| {
        try_draft(&[("go.mod", &format!("lib/pq\n{line}\n"))]).unwrap().container_advice
    };
    assert!(advice("github.com/moby/moby/client v0.5.0").is_some());
    assert_eq!(advice("github.com/docker/docker v28.0.0 // indirect"), None);
}

#[test]
fn cargo_is_given_the_target_of_a_file() {
    const PACKAGE: &str = "[package] # postgres\n[[test]]\nname = 'all'\npath = 'src/it/mod.rs'";
    for (root, file, expected) in [
        (PACKAGE, "src/it/routes/users.rs", "--test=all"),
        (PACKAGE, "src/users.rs", "--bins"),
        (PACKAGE, "tests/users.rs", "--test=users"),
        ("[workspace] # postgres", "crates/api/tests/http/users.rs", "--test=http"),
        ("[workspace] # postgres", "crates/api/src/lib.rs", "--lib"),
    ] {
        let member = ("crates/api/Cargo.toml", "[package]");
        let draft = try_draft(&[("Cargo.toml", root), member, (file, "#[sqlx::test()] insert")]);
        assert_eq!(draft.unwrap().candidates, [expected], "{file}");
    }
}

#[test]
fn a_workflow_does_not_invalidate_the_build() {
    let workflow = "jobs: {test: {services: {db: redis}, env: {RUSTFLAGS: -Dwarnings, A: b}}}";
    let suite = ("tests/a.rs", "#[test] insert");
    let text = draft_of(&[(".github/workflows/ci.yml", workflow), ("Cargo.toml", ""), suite]);
    assert!(text.contains("env.A = ") && !text.contains("env.RUSTFLAGS"), "{text}");
}

#[test]
fn a_project_may_be_a_folder_of_its_repository() {
    let repository = tempfile::tempdir().unwrap();
    let write = |path: &str, text: &str| fs::write(repository.path().join(path), text).unwrap();
    let project = repository.path().join("backend");
    fs::create_dir_all(project.join("tests")).unwrap();
    write(".git", "");
    write("compose.yaml", "services: {db: {image: postgres}}");
    write("backend/pyproject.toml", "pytest");
    write("backend/tests/conftest.py", "");
    write("backend/tests/test_a.py", "def test_a");

    let draft = draft(&project, None).unwrap();
    assert_eq!((&*draft.source, &*draft.directory), ("../compose.yaml", "."));
}

#[test]
fn a_reserved_name_gets_a_suffix() {
    for name in ["test", "glomers", "db-client", "c1", "lin-kv"] {
        assert_eq!(hosts::host_name(name), format!("{name}-server"));
    }
}

#[test]
fn a_malformed_or_oversized_file_has_its_line() {
    let level =
        |index: usize| format!("l{}: &l{0} [{}]\n", index + 1, format!("*l{index}, ").repeat(9));
    let doubling = format!("l0: &l0 a\n{}", String::from_iter((0..30).map(level)));
    let service = |keys: &str| format!("services:\n  db:\n    image: redis\n    {keys}");
    for (text, expected) in [
        (service("ports: [80"), "line 5: "),
        (service("ports: [http]"), "line 4: expected a port"),
        (
            service("command: ${A:?set it in .env}"),
            "line 4: the variable A is required: set it in .env",
        ),
        (service("ports: *absent"), "line 4: "),
        ("services: [a]".to_owned(), "line 1: `services` must be a map"),
        ("a: &a [*a]".to_owned(), "line 1: this alias is inside its own anchor"),
        (doubling, "line 7: the aliases expand to more than 16 MiB"),
        ("- ".repeat(100), "line 1: the values are nested more than 64 levels deep"),
        ("#\n".repeat(1 << 20), "line 524289: the file is larger than 1 MiB"),
    ] {
        let error = draft_of(&[("compose.yaml", &text)]);
        assert!(error.starts_with(&format!("compose.yaml, {expected}")), "{error}");
    }
}
