use std::fs;
use std::process::Command;

use glomers_plan::cluster_file::variables::{Variables, read_env_file};
use glomers_world::exec_filter::{Disposition, Exec};
use insta::assert_snapshot;
use tempfile::TempDir;

use super::command::TestCommand;
use super::observer::Observation;
use super::*;
use crate::project::{runners, servers};

const REDIS: (&str, &str) = ("compose.yaml", "services: {cache: {image: redis}}");
const WORKFLOW: &str = ".github/workflows/ci.yml";

/// A project with a test in Go.
struct Project(TempDir);

impl Project {
    fn new(files: &[(&str, &str)]) -> Self {
        let project = Self(tempfile::tempdir().unwrap());
        project.write(&[("go.mod", ""), ("a_test.go", "func TestA")]);
        project.write(files);
        project
    }

    /// The same, with a repository that tracks these files.
    fn committed(files: &[(&str, &str)]) -> Self {
        let project = Self::new(files);
        for arguments in [["init", "-q"], ["add", "."]] {
            let status = Command::new("git").args(arguments).current_dir(project.root()).status();
            assert!(status.unwrap().success());
        }
        project
    }

    fn root(&self) -> &Path {
        self.0.path()
    }

    fn write(&self, files: &[(&str, &str)]) {
        for (path, text) in files {
            let path = self.root().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
    }

    fn recipe(&self) -> Recipe {
        read(self.root(), None, &[]).unwrap().remove(0)
    }

    fn guess(&self) -> Draft {
        self.recipe().guessed_draft().unwrap()
    }

    /// A line such as `A=b go test`, as if a command had executed it.
    fn exec(&self, line: &str) -> Exec {
        let words = shlex::split(line).unwrap();
        let variables = Variables::from_iter(
            words.iter().map_while(|it| it.split_once('=')).map(|(a, b)| (a.into(), b.into())),
        );
        let (program, arguments) = words[variables.len()..].split_first().unwrap();
        let (program, arguments) = (program.into(), arguments.to_vec());
        Exec { program, arguments, variables, directory: self.root().to_owned() }
    }

    /// The recipe after a command that has read some files, and executed these lines.
    fn observe(&self, read: &[&str], lines: &[&str]) -> Recipe {
        let mut observation = Observation::default();
        observation.add(self.exec("INHERITED=1 sh"));
        for line in lines {
            observation.add(self.exec(line));
        }
        observation.read = read.iter().map(|name| self.root().join(name)).collect();
        let mut recipe = self.recipe();
        recipe.add(TestCommand::default(), observation).unwrap();
        recipe
    }

    fn draft_after(&self, read: &[&str], lines: &[&str]) -> Draft {
        self.observe(read, lines).drafts().unwrap().remove(0)
    }
}

/// The tables of the cluster file, followed by its remarks.
fn text(draft: &Draft) -> String {
    let text = Draft { is_finished: true, ..draft.clone() }.files("cluster.toml").cluster;
    text[text.find("[host").unwrap()..].to_owned()
}

fn variable<'a>(draft: &'a Draft, name: &str) -> Option<&'a str> {
    draft.environment.variables.get(name).map(String::as_str)
}

#[test]
fn every_built_in_can_be_read() {
    assert_eq!(servers::names(), ["postgres", "redis", "valkey", "mysql", "mariadb"]);
    for name in servers::names() {
        assert_eq!(servers::named(name).unwrap().1.name, name);
    }
    for runner in runners::ALL.iter() {
        assert!(runner.files().all(|(_, text)| !text.is_empty()), "{}", runner.name);
        let runners::Detection { options, needless_options, selecting_options, tests, .. } =
            &runner.detection;
        for pattern in [options, needless_options, selecting_options, tests].into_iter().flatten() {
            assert!(paths::matcher(pattern).is_some(), "{pattern}");
        }
    }
}

#[test]
#[ignore = "needs Git"]
fn only_committed_values_reach_the_cluster_file() {
    let compose = "services:
  db: {image: mysql, environment: {MYSQL_ROOT_PASSWORD: dev_Password1, MYSQL_USER: '${NAME}'}}
  cache: {image: redis, command: --maxmemory 1gb}";
    let makefile =
        "URL = mysql://root:$(PASSWORD)@db/shop\nPASSWORD = dev_Password1\nKEY = example";
    let readme = "A sunflower is a plant.";
    let project = Project::committed(&[
        ("compose.yaml", compose),
        ("Makefile", makefile),
        ("README", readme),
    ]);
    project.write(&[
        (".env", "NAME=walrus"),
        ("local.mk", "include Makefile\nMAIL = sunflower"),
        ("Makefile", &makefile.replace("example", "edited")),
        (
            "compose.override.yaml",
            "services: {db: {environment: {MYSQL_PASSWORD: plum}},
                cache: {command: --masterauth pear}}",
        ),
    ]);
    let line = r#"URL=mysql://root:dev_Password1@db/shop MAIL=sunflower KEY=edited
        DSN=https://Kettle47@db/shop 'ODD=a"$b\c ${d}' INHERITED=1 go test -token=Teapot42"#;
    let draft = project.draft_after(&["Makefile", "local.mk"], &[line]);

    assert_snapshot!(text(&draft), @r#"
    [host.cache]
    builtin = "redis"
    args = ["--masterauth", "${ARGUMENT_1}"]
    env-file = ".glomers/env/cache.env"

    [host.db]
    builtin = "mysql"
    env-file = [".env", ".glomers/env/db.env"]
    env.MYSQL_ROOT_PASSWORD = "dev_Password1"
    env.MYSQL_USER = "${NAME}"

    [test]
    runner = "go"
    tests = ["./"]
    args = ["-token=${ARGUMENT_1}"]
    env-file = ".glomers/env/test.env"
    env.URL = "mysql://root:dev_Password1@db/shop"
    "#);
    draft.files("cluster.toml").write_private(project.root()).unwrap();
    let mut private = Variables::new();
    read_env_file(&project.root().join(".glomers/env/test.env"), &mut private).unwrap();
    let expected =
        ["Teapot42", "https://Kettle47@db/shop", "edited", "sunflower", r#"a"$b\c ${d}"#];
    assert_eq!(Vec::from_iter(private.values()), expected);
}

#[test]
fn without_a_repository_no_value_is_committed() {
    let project = Project::new(&[REDIS, ("Makefile", "test:\n\tKEY=walrus go test")]);
    let files = project.draft_after(&["Makefile"], &["KEY=walrus go test"]).files("cluster.toml");
    assert!(!files.cluster.contains("walrus") && files.private_names.contains("KEY"));
}

#[test]
fn an_env_file_is_named_only_for_the_values_that_its_reader_has_given() {
    let files = [REDIS, (".env.test", "A=1\nHASH=$2b$10$Qx"), (".env", "A=2\nOTHER=3")];
    let project = Project::new(&files);
    let draft = project.draft_after(&[".env", ".env.test"], &["A=1 'HASH=$2b$10$Qx' go test"]);
    assert_eq!(draft.environment.files, [project.root().join(".env.test")]);
    assert_eq!(Vec::from_iter(draft.environment.variables.values()), ["$2b$10$Qx"]);
}

#[test]
fn a_file_that_no_command_loads_is_only_a_later_guess() {
    let project = Project::new(&[REDIS, (".env", "A=1")]);
    let drafts = project.observe(&[], &["go test"]).drafts().unwrap();
    assert!(drafts[0].environment.files.is_empty() && drafts[0].guesses.is_empty());
    assert_eq!(drafts[1].guesses, ["that the tests need the variables of .env"]);
}

#[test]
fn a_call_is_tried_with_its_own_files_and_the_likeliest_first() {
    let files =
        [REDIS, ("unit/a_test.go", "func TestA"), ("it/a_test.go", "func TestA sql insert")];
    let lines = ["A=1 go test ./unit", "A=2 go test -tags it -run A example.com/shop/it"];
    let drafts = Project::new(&files).observe(&[], &lines).drafts().unwrap();
    let describe = |draft: &Draft| (draft.candidates.clone(), draft.arguments.to_words().join(" "));
    assert_eq!(describe(&drafts[0]), (vec!["./it".to_owned()], "-tags it".to_owned()));
    assert_eq!(describe(&drafts[1]), (vec!["./unit".to_owned()], String::new()));
    assert!(drafts[0].omissions[0].starts_with("the option -run"));
}

#[test]
fn what_precedes_the_runner_is_skipped_or_repeated() {
    let project = Project::new(&[REDIS, (".env.ci", "")]);
    for (line, expected) in [
        ("npm ci", Disposition::Skip),
        ("python3 -m pip install .", Disposition::Skip),
        ("docker compose up", Disposition::Skip),
        ("node .bin/knex migrate:latest", Disposition::Skip),
        ("npm run ci", Disposition::Run),
        ("node /usr/bin/npm run migrate", Disposition::Run),
    ] {
        assert_eq!(Observation::default().add(project.exec(line)), expected, "{line}");
    }

    let lines = [
        "cp .env.ci .env",
        "URL=a://b STEP=1 /bin/migrate -database a://b up",
        "URL=a://b go test",
    ];
    let mut draft = project.draft_after(&[], &lines);
    assert_eq!(draft.prepare.as_deref(), Some("cp .env.ci .env"));
    draft.servers.hosts[0].server = servers::named("postgres").unwrap().0;
    let change = draft.repair("cache returned an error: relation \"a\" does not exist").unwrap();
    assert!(change.contains(r#"STEP=1 migrate -database "$URL" up"#), "{change}");
}

#[test]
fn a_script_of_the_project_is_repeated_only_as_a_guess() {
    let project = Project::new(&[REDIS, ("generate.js", "")]);
    let lines = ["node /usr/bin/npm test", "/usr/bin/node ./generate.js lib", "go test"];
    let drafts = project.observe(&[], &lines).drafts().unwrap();
    assert_eq!(drafts[0].prepare, None);
    assert_eq!(drafts[1].prepare.as_deref(), Some("node ./generate.js lib"));
}

#[test]
fn the_calls_of_docker_decide_the_servers_and_the_command() {
    let compose = "services:
  db: {image: postgres}
  app: {build: ., environment: {URL: 'postgres://db', A: 1}, command: serve}";
    let project = Project::new(&[REDIS, ("ci/stack.yml", compose)]);
    let mut recipe =
        project.observe(&[], &["docker compose -f ci/stack.yml run --rm -e A=2 app make check"]);
    assert_eq!(recipe.describe(), "db (postgres) in ci/stack.yml");
    let script = recipe.next_trial("cluster.toml").unwrap().unwrap().files.cluster;
    assert!(["make check", "URL=postgres://db", "A=2"].iter().all(|it| script.contains(it)));

    let recipe = project.observe(&[], &["docker run -d --name kv -p 7000:6379 valkey/valkey"]);
    assert_eq!(recipe.describe(), "kv (valkey) in a call of `docker run`");
}

#[test]
#[ignore = "needs Git"]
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
      - run: go test ./...
        env:
          URL: postgres://postgres:Walrus-4711@localhost:${{ job.services.postgres.ports[5432] }}/shop
          SHA: ${{ github.sha }}
          FILES: ${{ github.workspace }}/files
"#;
    assert_snapshot!(text(&Project::committed(&[(WORKFLOW, workflow), REDIS]).guess()), @r#"
    [host.postgres]
    builtin = "postgres:16"
    env.POSTGRES_DB = "shop"
    env.POSTGRES_PASSWORD = "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"

    [test]
    runner = "go"
    tests = ["./"]
    env.DB = "shop"
    env.FILES = "{here}/files"
    env.URL = "postgres://postgres:Walrus-4711@localhost:5432/shop"

    # Guessed the runner go from the project's files.
    # Omitted the value of POSTGRES_PASSWORD: it is a secret, so it has a stand-in.
    # Omitted the variable SHA: only GitHub knows its value.
    "#);
}

#[test]
fn the_entry_of_a_matrix_that_uses_a_server_is_chosen() {
    let workflow = "jobs:
  test:
    strategy: {matrix: {db: [sqlite, postgresql, mariadb]}}
    services: {maria: mariadb, pg: postgres}
    steps:
      - {run: go test, if: matrix.db == 'mariadb', env: {OTHER: a}}
      - run: go test
        env:
          URL: ${{ matrix.db == 'postgresql' && 'pg://a' || 'file://a' }}";
    let draft = Project::new(&[(WORKFLOW, workflow)]).guess();
    assert_eq!((variable(&draft, "URL"), variable(&draft, "OTHER")), (Some("pg://a"), None));
    assert_eq!(Vec::from_iter(draft.host_names()), ["pg"]);
}

#[test]
fn variables_pass_through_reusable_workflows_and_actions() {
    let caller = "jobs: {all: {uses: ./.github/workflows/test.yml, with: {url: 'redis://a'}}}";
    let called = "on: {workflow_call: {inputs: {url: {default: memory}}}}
jobs:
  test:
    services: {cache: redis}
    steps: [{uses: ./action, with: {address: '${{ inputs.url }}'}}]";
    let action = "inputs: {address: {}, level: {default: 3}}
runs: {steps: [{run: go test, env: {URL: '${{ inputs.address }}/${{ inputs.level }}'}}]}";
    let files =
        [(WORKFLOW, caller), (".github/workflows/test.yml", called), ("action/action.yml", action)];
    assert_eq!(variable(&Project::new(&files).guess(), "URL"), Some("redis://a/3"));
}

#[test]
fn without_services_the_drivers_decide() {
    let draft = Project::new(&[("go.mod", "require github.com/jackc/pgx/v5 v5.7.0")]).guess();
    assert_eq!(Vec::from_iter(draft.host_names()), ["postgres"]);
    assert!(draft.guesses.iter().any(|guess| guess.starts_with("the servers")));

    let case = ("shop/tests.py", "def test_create(TransactionTestCase)");
    let draft = Project::new(&[("manage.py", ""), ("requirements.txt", "psycopg"), case]).guess();
    assert_eq!((draft.runner(), Vec::from_iter(draft.host_names())), ("django", vec!["postgres"]));
}

#[test]
fn a_job_without_services_supplies_the_address_of_its_server() {
    let workflow = "jobs:
  test-units: {env: {URL: 'sqlite://a'}, steps: [{run: go test -short}]}
  backend: {env: {URL: 'postgresql://localhost/a'}, steps: [{run: go test}]}";
    let draft = Project::new(&[(WORKFLOW, workflow), ("go.mod", "lib/pq")]).guess();
    assert_eq!(variable(&draft, "URL"), Some("postgresql://localhost/a"));
}

#[test]
fn only_a_direct_dependency_suggests_containers() {
    let advice = |line: &str| {
        Project::new(&[("go.mod", &format!("lib/pq\n{line}\n"))]).guess().container_advice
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
        let project =
            Project::new(&[("Cargo.toml", root), member, (file, "#[sqlx::test()] insert")]);
        assert_eq!(project.guess().candidates, [expected], "{file}");
    }
}

#[test]
fn a_workflow_does_not_invalidate_the_build() {
    let workflow = "jobs: {test: {services: {db: redis}, env: {RUSTFLAGS: -Dwarnings, A: b}}}";
    let suite = ("tests/a.rs", "#[test] insert");
    let draft = Project::new(&[(WORKFLOW, workflow), ("Cargo.toml", ""), suite]).guess();
    assert_eq!((variable(&draft, "A"), variable(&draft, "RUSTFLAGS")), (Some("b"), None));
}

#[test]
fn a_project_may_be_a_folder_of_its_repository() {
    let repository = Project::new(&[
        (".git", ""),
        ("compose.yaml", "services: {db: {image: postgres}}"),
        ("backend/pyproject.toml", "pytest"),
        ("backend/tests/test_a.py", "def test_a"),
    ]);
    let project = repository.root().join("backend");
    let recipe = read(&project, None, &[]).unwrap().remove(0);
    assert_eq!(recipe.describe(), "db (postgres) in ../compose.yaml");
    assert_eq!(recipe.guessed_draft().unwrap().directory, project);
}
