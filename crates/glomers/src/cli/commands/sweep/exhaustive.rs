//! `glomers sweep --exhaustive`: one test in every order in which its messages can arrive.

use std::collections::BTreeSet;

use glomers_protocol::text::escape_lines;
use glomers_run::CheckedPlan;
use glomers_search::exhaustive::{self, Bounds};

use super::summary::Summary;
use crate::cli::error::CliError;
use crate::cli::exit::ExitStatus;
use crate::cli::settings::Settings;
use crate::cli::terminal::output;
use crate::cli::terminal::search::SearchProgress;
use crate::cli::terminal::verdict::Format;

/// Generates the operations of a plan, tries every order of its first `deliveries` arrivals, and
/// stores the first order of each failure.
pub(super) fn run(
    plan: &CheckedPlan,
    settings: &Settings,
    deliveries: usize,
    format: Format,
    is_quiet: bool,
) -> Result<ExitStatus, CliError> {
    let executor = settings.executor(None);
    let mut progress = SearchProgress::new(&plan.workload, "order", None, is_quiet);
    let mut reported = BTreeSet::new();
    let bounds = Bounds { deliveries, ..Bounds::default() };
    let orders = exhaustive::explore(&executor, plan, bounds, &mut |orders| {
        progress.show(orders.tried);
        for (failure, _, sentence, _) in &orders.failures {
            if !is_quiet && reported.insert(failure.clone()) {
                output::note(&format!("order {}: {}", orders.tried, escape_lines(sentence)));
            }
        }
    })?;
    drop(progress);
    let mut summary = Summary::of_orders(plan, &orders);
    summary.print_details(format)?;
    if executor.check().is_ok() {
        for (index, (.., replay)) in orders.failures.iter().enumerate() {
            summary.store_order(index, format, || settings.record(replay.checked()))?;
        }
    } else if !orders.are_all {
        output::note("The sweep was interrupted; the remaining orders were not tried.");
    }
    summary.publish(summary.write_page(None), format)?;
    executor.check()?;
    Ok(ExitStatus::of(summary.validity()))
}
