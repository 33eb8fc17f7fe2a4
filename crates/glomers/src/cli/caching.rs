//! Runs a command with the caches of hosts, and again without them if they turn out to be wrong.

use std::num::NonZero;
use std::thread;

use glomers_platform::signals;
use glomers_protocol::text::{count, escape};
use glomers_world::cache::Usage;

use super::args::Sources;
use super::commands::Command;
use super::terminal::output;
use super::{CliError, ExitStatus};
use crate::execution::caches;

/// `reread` returns the command again.
pub(super) fn run(
    command: Command,
    sources: &mut Sources,
    reread: impl FnOnce() -> Option<Command>,
) -> Result<ExitStatus, CliError> {
    if !sources.has("no-cache") {
        let jobs = sources.value("jobs").and_then(|jobs| jobs.parse().ok());
        caches::open(
            jobs.or_else(|| thread::available_parallelism().ok()).unwrap_or(NonZero::<usize>::MIN),
        );
    }
    let result = command.run(sources);
    let usage = caches::close();
    if sources.has("verbose") {
        describe(&usage).iter().for_each(|line| output::note(line));
    }
    let Some(flaw) = usage.flaw.filter(|_| !signals::cancel().is_canceled()) else { return result };
    let Some(command) = reread() else { return result };
    output::note(&format!(
        "warning: {}. Glomers discards the results so far, and repeats all runs with --no-cache.",
        escape(&flaw)
    ));
    command.run(sources)
}

/// What the caches have done, and why they have not done more. Empty if they had no host.
fn describe(usage: &Usage) -> Vec<String> {
    let Usage { runs, audits, boots, copies, failed_copies, templates, .. } = *usage;
    let mut lines = Vec::new();
    if boots > 0 {
        let [new, repeated, copying] =
            [usage.new, usage.repeated, usage.copying].map(|time| time.as_secs_f64());
        let hosts = format!("{boots} booted, {copies} copied, {failed_copies} failed copies");
        let steps = format!("{new:.1} s new steps, {repeated:.1} s repeated steps");
        lines.extend([
            "The cache of hosts:".to_owned(),
            format!("  runs    {runs} shortened, {audits} repeated from a boot"),
            format!("  hosts   {hosts}, {templates} templates"),
            format!("  time    {steps}, {copying:.1} s copying"),
        ]);
    }
    let refusal = |(sentence, times): (&String, &u64)| {
        format!("  {} ({}).", escape(sentence), count(*times, "time"))
    };
    lines.extend(usage.refusals.iter().map(refusal));
    lines
}
