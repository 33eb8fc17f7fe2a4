//! The paragraphs above the last screen of a search.

use glomers_check::Validity;
use glomers_protocol::text::{count, escape, list};
use glomers_search::sweep::Report;
use glomers_search::sweep::report::Unit;

use super::{Search, Seeds, Summary};

/// How many seeds of a row the terminal lists.
const MAX_LISTED_SEEDS: usize = 8;

const NONDETERMINISTIC: &str = "The runs don't repeat: two runs with the same seed differed, so a \
    failure may not replay. `glomers test --virtual --check-determinism` shows where they \
    differ.\n\n";

impl Summary<'_> {
    /// Text from programs is escaped.
    pub(super) fn details(&self) -> String {
        let seeds = match &self.search {
            Search::Orders(orders) => return orders.details(),
            Search::Seeds(seeds) => seeds,
        };

        let mut text = String::new();
        if seeds.is_nondeterministic {
            text += NONDETERMINISTIC;
        }
        text += &self.describe_results(seeds);
        text += &self.describe_coverage();
        if self.sweep.is_of_service && seeds.is_verbose {
            text += &self.describe_seeds(&seeds.report);
        }
        text.extend(seeds.acceptance_notes.as_deref());
        text.extend(seeds.suspects().map(|suspects| suspects.describe()));
        text
    }

    fn describe_results(&self, Seeds { report, reused, .. }: &Seeds<'_>) -> String {
        let unit = if self.shows_seeds() { Unit::Seed } else { Unit::Run };
        let mut text = report.details(self.findings(), unit);
        if *reused > 0 {
            let all = report.results().len();
            let ran = all - reused;
            text += &format!("Reused {reused} of {all} results from the file, and ran {ran}.\n");
        }
        if !text.is_empty() && !text.ends_with("\n\n") {
            text.push('\n');
        }
        text
    }

    /// The strategies, and the totals of the cases. A report without seeds only says what a sweep
    /// without a bug has omitted, and how much it has shown.
    fn describe_coverage(&self) -> String {
        let coverage = &self.sweep.coverage;
        let strategies = if self.shows_seeds() {
            coverage.effects.to_string()
        } else if self.validity() == Validity::Invalid {
            return String::new();
        } else {
            let unused = coverage.effects.describe_unused();
            unused.map(|sentence| format!("{}\n\n", escape(&sentence))).unwrap_or_default()
        };
        strategies + &coverage.cases.describe_totals().unwrap_or_default()
    }

    /// A paragraph with the seeds of each row, and the results of all seeds.
    fn describe_seeds(&self, report: &Report) -> String {
        let mut text = String::new();
        for (number, row) in self.findings().rows() {
            text += &format!("Seeds of finding {number}: {}\n", list(&row.seeds, MAX_LISTED_SEEDS));
        }
        let tally = report.tally();
        let done = report.results().len() as u64;
        text + &format!("{}: {tally}\n\n", count(done.saturating_add(tally.skipped), "seed"))
    }
}
