//! The ways in which a project may create its schema. One is used only if a table is missing
//! without it, since many suites migrate by themselves.

use std::path::Path;

use glomers_platform::shell;

use super::call::Layer;
use super::suite;
use crate::project::paths;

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
/// The programs that only start a migration's tool, or only handle its files.
const GO_BETWEENS: [&str; 3] = [
    "{sh,bash,dash,*.sh,env,just,make,sudo,task,xargs}",
    "{corepack,cross-env*,dotenv*,npm*,npx*,pdm,pipenv,pnpm,poetry,pyenv*,rbenv*,uv,yarn}",
    "{basename,cat,chmod,cp,dirname,find,git,grep,ls,mkdir,mv,readlink,rm,sed,sort,tar,wget,which}",
];

#[derive(Debug, Clone, PartialEq)]
pub(super) enum Migration {
    /// The test's key `migrate`.
    Command(String),
    /// A pattern for the database's key `init`.
    Scripts(String),
}

/// The most likely comes first. `observed` is the line that precedes the tests in the project's own
/// command, and `commands` are the lines of its workflow.
pub(super) fn candidates(
    root: &Path,
    directory: &Path,
    observed: Option<&str>,
    commands: &[String],
) -> Vec<Migration> {
    let scripts = suite::scripts(directory);
    let has = |pattern: &str| !paths::glob(directory, pattern).is_empty();
    let tools = TOOLS.iter().filter(|(file, _)| has(file)).map(|(_, line)| command(line));
    let seed =
        scripts.get("test").and_then(|line| line.split(" && ").find(|it| it.contains("seed")));
    let with_seed =
        |line: String| command(&Vec::from_iter([&*line].into_iter().chain(seed)).join(" && "));
    let of_setup = commands.iter().filter(|it| is_migration(it)).map(|it| before_tests(it));
    let of_setup = of_setup.map(with_seed);
    let scripts = scripts.keys().filter(|name| is_migration(name)).take(1);
    let scripts = scripts.map(|name| with_seed(format!("npm run {}", shell::quoted(name))));

    let in_folders =
        SQL_FOLDERS.iter().flat_map(|it| paths::glob(directory, it)).flat_map(|folder| {
            SQL_FILES.map(|files| format!("{}/{files}", paths::relative(root, &folder)))
        });
    let schemas = SCHEMAS.iter().flat_map(|pattern| paths::glob(directory, pattern));
    let mut patterns = in_folders.chain(schemas.map(|path| paths::relative(root, &path)));
    let sql = patterns.find(|it| !it.contains("node_modules") && !paths::glob(root, it).is_empty());

    let mut all = Vec::new();
    let guessed = tools.chain(sql.map(Migration::Scripts)).chain(of_setup).chain(scripts);
    for migration in observed.map(command).into_iter().chain(guessed) {
        if !all.contains(&migration) {
            all.push(migration);
        }
    }
    all
}

/// The words that Glomers itself puts into a command.
pub(super) fn own_words() -> String {
    TOOLS.map(|(_, line)| line).join(" ") + " sh -c cd cp npm run"
}

/// Whether a command line is that of a tool which changes a schema.
pub(super) fn is_tool(layers: &[Layer<'_>]) -> bool {
    let Some(Layer { name, arguments, .. }) = layers.last() else { return false };
    let line = format!("{name} {}", arguments.join(" "));
    let loads_file = ["mariadb", "mysql", "psql"].contains(name) && line.contains(".sql");
    loads_file || is_migration(&line) && !GO_BETWEENS.iter().any(|it| paths::matches(it, name))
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
        "create", "echo", "sudo", "which",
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
    Migration::Command(as_command(line))
}

/// A shell's line as a command of the cluster file.
pub(super) fn as_command(line: &str) -> String {
    let program = line.split(' ').next().unwrap_or_default();
    let needs_shell =
        program.contains(['/', '=']) || line.contains(['$', '|', '&', ';', '<', '>', '*', '#']);
    if needs_shell { format!("sh -c {}", shell::quoted(line)) } else { line.to_owned() }
}
