//! Reports a test program that fails before `test` or `sweep` injects any fault.

use std::path::Path;
use std::{env, fs};

use glomers_check::Validity;
use glomers_plan::Plan;
use glomers_protocol::text::{escape, list};
use glomers_run::servers::inspection::variable_names;
use glomers_search::service::baseline::ProbeError;

use super::error::CliError;
use super::exit::ExitStatus;
use super::settings::Settings;
use super::terminal::output;
use super::terminal::results::RunResults;
use super::terminal::verdict::{self, Detail, Format};

/// Every host has these, or logs them for other reasons.
const USUAL_VARIABLES: [&str; 12] = [
    "HOME",
    "HOSTNAME",
    "JAVA_HOME",
    "LANG",
    "LD_LIBRARY_PATH",
    "PATH",
    "PWD",
    "SHELL",
    "TERM",
    "TMPDIR",
    "USER",
    "VIRTUAL_ENV",
];
/// How the name or the value of a variable begins if it configures a database.
const DATABASE_NAMES: [&str; 7] =
    ["DATABASE_", "DB_", "MYSQL_", "PGHOST", "PGUSER", "POSTGRES_", "REDIS_"];
const DATABASE_VALUES: [&str; 5] = ["jdbc:", "mariadb:", "mysql", "postgres", "redis"];
const MAX_LISTED: usize = 4;

/// Stores and prints the failed run, and returns the status with which the command must end.
pub(super) fn report(
    error: ProbeError,
    settings: &Settings,
    format: Format,
) -> Result<ExitStatus, CliError> {
    let plan = match error {
        ProbeError::FailsWithoutFaults(plan) => plan,
        ProbeError::State(problem) => return Err(CliError::Arguments(escape(&problem).into())),
        ProbeError::Execute(error) => return Err(error.into()),
    };
    let (report, mut results) = (settings.record(&plan)?, RunResults::default());
    results.add("the test without faults", &report);
    verdict::print_one_of(&report, format, Detail::Screen, true)?;
    note_withheld_variables(&plan, &report.directory);
    results.publish("glomers test", format)?;
    Ok(verdict::exit_status(&report).worst(ExitStatus::of(Validity::Unknown)))
}

/// Lists the variables of the user's shell that the failed run lacked, and may have needed.
fn note_withheld_variables(plan: &Plan, run: &Path) {
    let Some(file) = &plan.cluster else { return };
    let passed = variable_names(file, &plan.nodes);
    let logs = fs::read_dir(run.join("node-logs")).into_iter().flatten().flatten();
    let logs = String::from_iter(logs.flat_map(|log| fs::read_to_string(log.path())));
    let is_logged = |name: &str| {
        let mut words = logs.split(|it: char| !it.is_ascii_alphanumeric() && it != '_');
        name.len() > 2 && words.any(|word| word == name)
    };

    let mut withheld = Vec::new();
    for (name, value) in env::vars_os() {
        let name = name.to_string_lossy();
        let value = value.to_string_lossy();
        if passed.contains(&*name) || USUAL_VARIABLES.contains(&&*name) {
            continue;
        }
        let is_address =
            value.contains("://") && DATABASE_VALUES.iter().any(|it| value.starts_with(it));
        if is_address || DATABASE_NAMES.iter().any(|it| name.starts_with(it)) || is_logged(&name) {
            withheld.push(escape(&name).into_owned());
        }
    }

    if !withheld.is_empty() {
        withheld.sort();
        output::note(&format!(
            "hint: your shell has {}, but hosts don't inherit variables. Pass them on with `env` \
             or `env-file` in the cluster file.",
            list(withheld.into_iter(), MAX_LISTED)
        ));
    }
}
