//! Reports a test program that fails before `test` or `sweep` injects any fault.

use glomers_check::Validity;
use glomers_protocol::text::escape;
use glomers_workbench::internal::ProbeError;

use super::error::CliError;
use super::exit::ExitStatus;
use super::settings::Settings;
use super::terminal::results::RunResults;
use super::terminal::verdict::{self, Detail, Format};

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
    results.publish("glomers test", format)?;
    Ok(verdict::exit_status(&report).worst(ExitStatus::of(Validity::Unknown)))
}
