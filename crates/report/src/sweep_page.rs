//! The page of a sweep.

use std::collections::BTreeSet;

use askama::Template;
use glomers_diagnosis::additions::source_lines;
use glomers_diagnosis::source::SourceLine;
use glomers_diagnosis::trail::Step;
use glomers_search::sweep::Finding;
use glomers_search::sweep::rows::CaseRow;
use glomers_store::sweep::{NotableSeed, Sweep};

#[derive(Template)]
#[template(path = "sweep.html")]
pub(crate) struct SweepPage<'a> {
    pub(crate) sweep: &'a Sweep,
    /// The address of a run's page, before and after the run's name.
    pub(crate) around_run: [&'a str; 2],
    /// The style, if the page must work without a server.
    pub(crate) inlined: Option<String>,
}

/// The part of the page that has one finding.
struct Section<'a> {
    /// The ID of its element.
    id: String,
    finding: &'a Finding,
    /// The finding's listed seeds that no earlier section has.
    details: Vec<&'a NotableSeed>,
}

impl SweepPage<'_> {
    /// What the page counts.
    fn unit(&self) -> &'static str {
        if self.sweep.is_of_service { "run" } else { "seed" }
    }

    /// The sections of the findings that count, and those of the others.
    fn sections(&self) -> (Vec<Section<'_>>, Vec<Section<'_>>) {
        let mut seen = BTreeSet::new();
        let mut sections = Vec::new();
        for (index, finding) in (1..).zip(self.sweep.findings.ranked()) {
            let id = match finding.row() {
                Some((number, _)) => format!("row-{number}"),
                None => format!("group-{index}"),
            };
            let seeds = finding.listed_seeds().into_iter().filter(|seed| seen.insert(*seed));
            let details = seeds.filter_map(|seed| self.sweep.seeds.get(&seed)).collect();
            sections.push(Section { id, finding, details });
        }
        sections.into_iter().partition(|section| section.finding.counts())
    }

    /// The steps of a finding's run, each with its time and the lines that no earlier one has.
    fn steps(&self, finding: &Finding) -> Vec<(String, &Step, &[SourceLine])> {
        let steps = finding.run().and_then(|run| self.sweep.steps.get(run));
        let mut rows: Vec<(String, &Step, &[SourceLine])> = Vec::new();
        for step in steps.into_iter().flatten() {
            let source = source_lines(step);
            let is_new = rows.iter().all(|(.., quoted)| *quoted != source);
            let time = format!("{:.3} s", step.time.as_ns() as f64 / 1e9);
            rows.push((time, step, if is_new { source } else { &[] }));
        }
        rows
    }
}

impl Section<'_> {
    /// The finding's row, unless that is the failure of a server.
    fn row_of_cases(&self) -> Option<&CaseRow> {
        self.finding.row().map(|(_, row)| row).filter(|row| !row.is_of_server())
    }
}
