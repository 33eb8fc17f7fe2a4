//! The ways in which a project may create its schema. One is used only if a table is missing
//! without it, since many suites migrate by themselves.

use std::path::Path;

use super::service::Setup;
use super::suite::Suite;
use crate::project::paths;
use crate::text::shell;

/// A file in the test's directory, and the command of the tool that it configures.
const TOOLS: [(&str, &str); 7] = [
    ("alembic.ini", "alembic upgrade head"),
    ("migrations/env.py", "flask db upgrade"),
    ("knexfile.*", "knex migrate:latest"),
    (".sequelizerc", "sequelize-cli db:migrate"),
    ("drizzle.config.*", "drizzle-kit migrate"),
    ("db/schema.rb", "ruby bin/rails db:test:prepare"),
    ("db/structure.sql", "ruby bin/rails db:test:prepare"),
];
/// Migrations in plain SQL need no tool. The first pattern that matches is taken.
const SQL_FILES: [&str; 4] = ["*up.sql", "*/up.sql", "*/migration.sql", "*.sql"];
const SQL_FOLDERS: [&str; 5] =
    ["migration*", "*/migration*", "*/*/migration*", "sql/schema", "schema"];
const SCHEMAS: [&str; 3] = ["schema.sql", "*/schema.sql", "*/init.sql"];
/// These would install packages first, and the project's programs are in the `PATH` anyway.
const WRAPPERS: [&str; 6] =
    ["uv run ", "poetry run ", "pipenv run ", "pdm run ", "npx ", "pnpm exec "];

#[derive(Debug, Clone, PartialEq)]
pub(super) enum Migration {
    /// The test's key `migrate`.
    Command(String),
    /// A pattern for the database's key `init`.
    Scripts(String),
}

/// The most likely comes first.
pub(super) fn candidates(root: &Path, suite: &Suite, setup: &Setup) -> Vec<Migration> {
    let directory = &suite.directory;
    let has = |pattern: &str| !paths::glob(directory, pattern).is_empty();
    let tools = TOOLS.iter().filter(|(file, _)| has(file)).map(|(_, line)| command(line));
    let seed = suite
        .scripts
        .get("test")
        .and_then(|line| line.split(" && ").find(|it| it.contains("seed")));
    let with_seed =
        |line: String| command(&Vec::from_iter([&*line].into_iter().chain(seed)).join(" && "));
    let of_setup = setup.commands.iter().filter(|it| is_migration(it)).map(|it| before_tests(it));
    let of_setup = of_setup.map(with_seed);
    let scripts = suite.scripts.keys().filter(|name| is_migration(name)).take(1);
    let scripts = scripts.map(|name| with_seed(format!("npm run {}", shell::quoted(name))));

    let in_folders =
        SQL_FOLDERS.iter().flat_map(|it| paths::glob(directory, it)).flat_map(|folder| {
            SQL_FILES.map(|files| format!("{}/{files}", paths::relative(root, &folder)))
        });
    let schemas = SCHEMAS.iter().flat_map(|pattern| paths::glob(directory, pattern));
    let mut patterns = in_folders.chain(schemas.map(|path| paths::relative(root, &path)));
    let sql = patterns.find(|it| !it.contains("node_modules") && !paths::glob(root, it).is_empty());

    let mut all = Vec::new();
    for migration in tools.chain(sql.map(Migration::Scripts)).chain(of_setup).chain(scripts) {
        if !all.contains(&migration) {
            all.push(migration);
        }
    }
    all
}

fn is_migration(line: &str) -> bool {
    let has = |words: &[&str]| words.iter().any(|word| line.contains(word));
    has(&[
        "migrat",
        "upgrade head",
        "db:schema:load",
        "db:prepare",
        "db:setup",
        "db push",
        "prestart",
    ]) && !has(&[
        "install", "docker", "curl", "make", "down", "revert", "rollback", "undo", "generate",
        "create", "echo",
    ])
}

/// A line may go on to run the tests.
fn before_tests(line: &str) -> String {
    let commands = Vec::from_iter(line.split(" && "));
    let last = commands.iter().rposition(|command| is_migration(command)).unwrap_or_default();
    commands[..=last].join(" && ")
}

fn command(line: &str) -> Migration {
    let line = WRAPPERS.iter().find_map(|wrapper| line.strip_prefix(wrapper)).unwrap_or(line);
    let program = line.split(' ').next().unwrap_or_default();
    let needs_shell =
        program.contains(['/', '=']) || line.contains(['$', '|', '&', ';', '<', '>', '*', '#']);
    Migration::Command(if needs_shell {
        format!("sh -c {}", shell::quoted(line))
    } else {
        line.to_owned()
    })
}
