use std::fs;

use super::*;
use crate::project::init::hosts::{self, Host};

/// The hosts and the omissions of a project with these files.
fn translate(files: &[(&str, &str)], shell: &[(&str, &str)]) -> (Vec<Host>, Vec<String>) {
    let project = project(files);
    try_translate(project.path(), shell).unwrap()
}

fn project(files: &[(&str, &str)]) -> tempfile::TempDir {
    let project = tempfile::tempdir().unwrap();
    for (path, text) in files {
        let path = project.path().join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }
    project
}

fn try_translate(root: &Path, shell: &[(&str, &str)]) -> Result<(Vec<Host>, Vec<String>), String> {
    let shell = shell.iter().map(|(name, value)| ((*name).into(), (*value).into())).collect();
    let Setup { services, mut omissions, .. } = read_in_shell(root, &files(root), &shell)?;
    Ok((hosts::of_services(root, &services, &mut omissions), omissions))
}

/// The host and the omissions of the service `db`, which has these keys.
fn service(keys: &str, files: &[(&str, &str)]) -> (Host, Vec<String>) {
    let text = format!("services:\n  db: {{{keys}}}\nsecrets: {{word: {{file: word.txt}}}}");
    let (mut hosts, omissions) = translate(&[&[("compose.yaml", &*text)], files].concat(), &[]);
    (hosts.remove(0), omissions)
}

fn assignments(host: &Host) -> Vec<String> {
    host.variables.iter().map(|(name, value)| format!("{name}={value}")).collect()
}

#[test]
fn files_are_merged() {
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
    let files = [
        ("compose.yaml", base),
        ("compose.override.yaml", changes),
        (".env", "PASSWORD=letmein\r\nMYSQL_DATABASE=shop\r\n"),
        ("sql/1.sql", ""),
    ];
    let (hosts, omissions) = translate(&files, &[]);

    let names = hosts.iter().map(|host| format!("{} {}", host.name, host.builtin));
    assert_eq!(Vec::from_iter(names), ["db postgres:17", "my-sql mysql:8", "test-server redis"]);
    let [postgres, mysql, redis] = &hosts[..] else { panic!("{hosts:?}") };
    assert_eq!(postgres.arguments, ["-c", "max_connections=200"]);
    assert_eq!(postgres.init, ["sql"]);
    assert_eq!(postgres.ports, [(5433, 5432)]);
    assert_eq!(
        assignments(postgres),
        ["POSTGRES_DB={name}", "POSTGRES_PASSWORD=Walrus-4711", "POSTGRES_USER=app"]
    );
    assert_eq!(
        assignments(mysql),
        ["MYSQL_DATABASE=${MYSQL_DATABASE}", "MYSQL_ROOT_PASSWORD=Kettle-4711", "TZ=UTC"]
    );
    assert_eq!(redis.arguments, ["--requirepass", "${PASSWORD}"]);
    assert!(postgres.env_files.is_empty() && mysql.env_files == [".env"]);
    assert_eq!(redis.env_files, [".env"]);
    insta::assert_snapshot!(omissions.join("\n"), @r"
    the key `extends` of web: only `docker compose config` resolves it, and that is not installed or has failed
    the option fsync of db: a sweep needs the data to survive a kill
    the argument config_file of db: it is a path in the container
    the service debug: it runs only in the profile debug
    the service queue: rabbitmq is not a built-in server
    the option appendonly of test: a sweep needs the data to survive a kill
    the service web: it is built from the project
    ");
}

#[test]
fn the_shell_overrides_dotenv_which_only_interpolates() {
    let compose = "services: {db: {image: postgres, environment: \
        [A=$A, B=$B, 'C=${C:-$$C}', 'POSTGRES_USER=${OWNER}']}}";
    let files = [("compose.yaml", compose), (".env", "A=file\nB=file\nPOSTGRES_DB=other")];
    let (hosts, omissions) = translate(&files, &[("A", "shell")]);
    assert_eq!(
        assignments(&hosts[0]),
        ["A=shell", "B=${B}", "C=$C", "POSTGRES_DB=", "POSTGRES_USER="]
    );
    assert_eq!(omissions, ["the value of $OWNER in db: neither the shell nor .env defines it"]);
}

#[test]
fn a_file_variable_leads_to_its_secret() {
    let compose = "
services:
  db:
    image: mariadb
    secrets: [root, {source: user, target: name}, absent]
    configs: [{source: database, target: /database}]
    environment:
      MYSQL_ROOT_PASSWORD_FILE: /run/secrets/root
      MYSQL_USER_FILE: /run/secrets/name
      MYSQL_PASSWORD_FILE: /run/secrets/absent
      MYSQL_DATABASE_FILE: /database
secrets: {root: {file: ./db/root.txt}, user: {environment: OWNER}, absent: {file: absent.txt}}
configs: {database: {content: shop}}";
    let files = [("compose.yaml", compose), ("db/root.txt", "")];
    let (hosts, omissions) = translate(&files, &[("OWNER", "app")]);
    assert_eq!(
        assignments(&hosts[0]),
        ["MYSQL_DATABASE=shop", "MYSQL_ROOT_PASSWORD_FILE=db/root.txt", "MYSQL_USER=app"]
    );
    assert_eq!(omissions, ["the variable MYSQL_PASSWORD_FILE of db: absent.txt does not exist"]);
}

#[test]
fn scripts_have_their_names_and_their_order_in_the_container() {
    let files = [("a.txt", "\\copy t from /rows.csv"), ("rows.csv", ""), ("sql/B.sql", "")];
    let files = [&files[..], &[("sql/a.sql", ""), ("my.cnf", "")]].concat();
    let translate = |image: &str, volumes: &str| {
        let volumes = volumes.replace('~', "/docker-entrypoint-initdb.d");
        service(&format!("image: '{image}', volumes: [{volumes}]"), &files)
    };

    let volumes = "./sql/a.sql:~/2.sql, ./a.txt:~/1.sql, ./sql:~/more, ./absent.sql:~/3.sql, \
        ./rows.csv:/rows.csv, ./my.cnf:/etc/mysql/my.cnf, ./sql:/var/lib/mysql";
    let (host, omissions) = translate("mysql", volumes);
    assert_eq!(host.init, ["a.txt:1.sql", "sql/a.sql:2.sql", "sql:more", "rows.csv:/rows.csv"]);
    assert_eq!(
        omissions,
        [
            "the script absent.sql of db: it does not exist",
            "the mount /etc/mysql/my.cnf of db: the built-in server reads only `args`"
        ]
    );

    assert_eq!(translate("postgres", "./sql:~/").0.init, ["sql"]);
    assert_eq!(translate("postgres:alpine", "./sql:~").0.init, ["sql/B.sql", "sql/a.sql"]);
    assert!(translate("postgres", "sql:~").0.init.is_empty());
}

#[test]
fn the_password_of_redis_is_found_wherever_it_is_set() {
    let files = [("word.txt", "it's a/b\n"), ("redis.conf", "# it's\nbind ::1\nrequirepass \"c\"")];
    for (keys, expected, omitted) in [
        ("image: redis, command: redis-server --requirepass /a", "/a", 0),
        (r#"image: redis, command: "sh -c \"redis-server --requirepass 'a$$b'\"""#, "a$b", 0),
        (
            r#"image: redis, environment: [P=a],
              command: [/bin/sh, -c, 'exec redis-server --requirepass "$${P:?}"']"#,
            "${P}",
            0,
        ),
        (
            r#"image: redis, secrets: [word], entrypoint: [bash, -ec],
              command: ['rm -f a && redis-server --requirepass "$$(cat /run/secrets/word)"']"#,
            "it's a/b",
            1,
        ),
        ("image: redis, volumes: [./redis.conf:/r.conf], command: redis-server /r.conf", "c", 1),
        ("image: bitnami/redis, environment: [REDIS_PASSWORD=a]", "${REDIS_PASSWORD}", 0),
        ("image: redis/redis-stack, environment: [REDIS_ARGS=--requirepass a]", "a", 0),
    ] {
        let (host, omissions) = service(keys, &files);
        assert_eq!(host.arguments, ["--requirepass", expected], "{keys}");
        assert_eq!(omissions.len(), omitted, "{omissions:?}");
    }

    // The official image does not read this variable.
    assert!(service("image: redis, environment: [REDIS_PASSWORD=a]", &[]).0.arguments.is_empty());
}

#[test]
#[cfg(unix)]
fn compose_itself_resolves_extends() {
    let project = project(&[
        ("compose.yaml", "services: {db: {extends: {file: base.yaml, service: db}}}"),
        ("compose", "echo 'services: {db: {image: redis}}'"),
    ]);
    // As a link to a shell, the stand-in runs the script `compose`.
    let root = project.path();
    std::os::unix::fs::symlink("/bin/sh", root.join("docker")).unwrap();

    let (hosts, omissions) = try_translate(root, &[("PATH", root.to_str().unwrap())]).unwrap();
    assert!(hosts[0].builtin == "redis" && omissions.is_empty(), "{omissions:?}");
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
        let error = try_translate(project(&[("compose.yaml", &text)]).path(), &[]).unwrap_err();
        assert!(error.starts_with(&format!("compose.yaml, {expected}")), "{error}");
    }
}
