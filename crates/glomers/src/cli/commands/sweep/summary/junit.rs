//! The results of a search for `--format junit`.

use glomers_report::junit::Case;
use glomers_search::sweep::cases::CaseTally;

use super::Summary;
use crate::cli::error::CliError;
use crate::cli::terminal::output;

impl Summary<'_> {
    /// Prints the whole search as one test, and one more for each case that met a fault.
    pub(super) fn print_junit(&self, name: &str, text: &str) -> Result<(), CliError> {
        let whole = Case {
            name,
            class: self.workload,
            validity: self.validity(),
            sentence: &self.sweep.verdict,
            findings: &[],
            output: text,
            time: None,
        };
        let tallies = &self.sweep.coverage.cases.tallies;
        let texts = Vec::from_iter(tallies.iter().map(|tally| self.describe_case(tally)));
        let cases = tallies.iter().zip(&texts).filter_map(|(tally, (sentence, output))| {
            Some(Case {
                name: &tally.name,
                validity: tally.worst()?.validity(),
                sentence,
                output,
                ..whole
            })
        });
        output::print_junit("glomers sweep", [whole].into_iter().chain(cases))
    }

    /// The headline of a case's first row, and the case's counts with all its rows.
    fn describe_case(&self, tally: &CaseTally) -> (String, String) {
        let mut headline = None;
        let mut output = tally.counts();
        for (number, row) in self.findings().rows() {
            if row.cases.contains(&tally.name) {
                headline.get_or_insert_with(|| row.headline());
                output += &format!("\n{}", row.paragraph(number));
            }
        }
        (headline.unwrap_or_default(), output)
    }
}
