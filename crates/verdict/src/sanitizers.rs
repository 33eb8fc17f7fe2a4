//! The verdict of the sanitizers that the programs were built with.

use std::io::ErrorKind;

use glomers_check::{Finding, FindingKind, Validity, Verdict};
use glomers_run::account::Logs;
use glomers_world::SanitizerReport;

use crate::nodes;

/// `:sanitizers` of the results, with the first report of each kind. `None` if no log has one.
pub(crate) fn judge(logs: &Logs) -> Option<Verdict> {
    let (mut findings, mut seen, mut unreadable) = (Vec::new(), Vec::new(), None);
    for (host, path, offset) in logs {
        match SanitizerReport::first_in_file(path, *offset) {
            Ok(Some(SanitizerReport { tool, error, lines })) if !seen.contains(&error) => {
                let text = format!(
                    "{tool} found an error on {host}: {error}.\n    {}",
                    lines.join("\n    ")
                );
                findings.push(Finding::of(FindingKind::Sanitizer, text, []).of_node(host.as_str()));
                seen.push(error);
            }
            // A program may remove or replace its log.
            Err(error)
                if !matches!(error.kind(), ErrorKind::NotFound | ErrorKind::InvalidInput) =>
            {
                unreadable =
                    Some(Verdict::unknown(format!("The log of {host} can't be read: {error}.")));
            }
            _ => {}
        }
    }
    if findings.is_empty() { unreadable } else { Some(nodes::verdict(findings, Validity::Invalid)) }
}
