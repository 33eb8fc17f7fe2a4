//! The content of a run's page, whether it is served or written to a file.
//!
//! - `trail` shows the trail of a finding, `cycle` the transactions of an anomaly, and `inevitable`
//!   when the failure became inevitable.
//! - `title` names the run.
//! - `links` turns references in sentences into links; `address` builds the URLs of files.
//! - `scripts` has the page's scripts; `columns`, `history` and `rows` encode the run for them.
//! - `one_file` is the page as one file that needs no server.

pub(crate) mod address;
pub(crate) mod columns;
mod cycle;
pub(crate) mod history;
mod inevitable;
mod links;
pub mod one_file;
pub(crate) mod rows;
pub(crate) mod scripts;
pub(crate) mod title;
mod trail;

use std::path::Path;

use askama::Template;
use glomers_check::{CompactSort, Finding, RemarkKind, Text};
use glomers_plan::Plan;
use glomers_platform::shell;
use glomers_run::replay::triggers::has_single_fault;
use glomers_store::related::Related;
use glomers_store::root_around;
use glomers_store::run_directory::manifest::RunFile;
use glomers_store::run_directory::{files, reading};
use glomers_store::summary::{RunSummary, State};
use glomers_text::size;
use jiff::Timestamp;
use jiff::fmt::strtime;
use jiff::tz::TimeZone;

use self::address::{encoded, join};
use self::cycle::Cycle;
use self::inevitable::InevitabilityView;
use self::links::{Span, linked};
use self::trail::TrailView;
use crate::pictures::axis::grouped;
use crate::pictures::cycles;
use crate::pictures::ink::Ink;
use crate::pictures::plots::PLOTS;
use crate::why;

#[derive(Template)]
#[template(path = "run.html")]
pub(crate) struct RunPage {
    address: String,
    /// The path of the run, quoted for a shell.
    path: String,
    /// The path of its store, likewise, unless that is the default.
    store: Option<String>,
    title: String,
    related: Related,
    workload: String,
    state: &'static str,
    /// Key facts about the run, in a few words each.
    facts: Vec<String>,
    sentence: Vec<Span>,
    /// The operations that the sentence is about, if it has no links of its own.
    operations: Vec<u64>,
    /// The part of the finding that the sentence omits, such as the last lines that a node wrote.
    details: Option<Vec<Span>>,
    hint: Option<Vec<Span>>,
    trouble: Option<String>,
    command: Option<String>,
    /// Whether the command reproduces the run exactly.
    is_deterministic: bool,
    /// When clients stop and all faults end, in nanoseconds.
    time_limit_ns: Option<u128>,
    metrics: Vec<(&'static str, String)>,
    functions: Vec<(String, [String; 4])>,
    /// The transactions that the sentence is about.
    cycle: Option<Cycle>,
    findings: Vec<FindingView>,
    trail: Option<TrailView>,
    /// When the failure of a shrunk run became inevitable.
    inevitability: Option<InevitabilityView>,
    warnings: Vec<Vec<Span>>,
    documents: Vec<(&'static str, &'static str, String)>,
    /// The address and the name of each picture. Only a page without a journal shows them.
    pictures: Vec<(String, String)>,
    /// The address of each node's log, its name, and its length.
    logs: Vec<(String, String, String)>,
    /// The name of the log that is shown first.
    first_log: String,
    has_timeline: bool,
    /// Whether the run executed a test program. Its page opens on the rows.
    is_service: bool,
    /// Whether shrinking would have nothing to remove.
    has_single_fault: bool,
    has_payloads: bool,
    /// Whether the run has a journal, which the scripts draw.
    pub(crate) has_journal: bool,
    refresh: bool,
    /// The previous run of the same workload, for a comparison.
    pub(crate) earlier: Option<String>,
    /// The embedded content, if the page must work without a server.
    inlined: Option<Inlined>,
}

/// A finding that is not the headline.
struct FindingView {
    sentence: Vec<Span>,
    /// The operations that the sentence does not name.
    operations: Vec<u64>,
    cycle: Option<Cycle>,
}

/// The content that is embedded in a single-file page.
#[derive(Default)]
struct Inlined {
    /// The content security policy, which allows only this style and this script.
    policy: String,
    style: String,
    script: String,
    /// The data for the script: the name of each part, and its bytes in base64.
    sections: Vec<(&'static str, String)>,
    /// Descriptions of the parts that did not fit.
    left_out: Vec<String>,
}

/// The views of a run that has a journal.
const TABS: [&str; 6] = ["Cluster", "Details", "Timeline", "History", "Logs", "Files"];
/// The same for a service. The other views are about messages and operations.
const TABS_OF_SERVICE: [&str; 3] = ["Logs", "Details", "Files"];

/// What a run's page links to: file, name, and the kind of page that shows it.
const DOCUMENTS: [(&str, &str, &str); 9] = [
    ("timeline.html", "Timeline of operations", "files"),
    ("messages.svg", "Message diagram", "files"),
    ("history.txt", "History, one entry per line", "text"),
    ("history.edn", "History, as EDN", "text"),
    ("results.edn", "Results", "text"),
    ("jepsen.log", "Log of Glomers", "text"),
    ("run.journal", "Journal of all events", "files"),
    ("faults.txt", "Faults, as a script", "text"),
    ("workload.toml", "Workload", "text"),
];

impl RunPage {
    pub(crate) fn read(relative: &str, directory: &Path) -> RunPage {
        let (mut summary, results) = RunSummary::read_with_results(directory);
        // The details are also stored as a separate finding, for programs that read only the
        // sentences.
        let is_details = |finding: &Finding| finding.remark == Some(RemarkKind::Details);
        let details = summary.findings.iter().position(is_details);
        let details = details.map(|index| summary.findings.remove(index));
        let hint = why::hint(&summary.findings, summary.trail.as_ref(), &[]);
        summary.findings.retain(|finding| !why::is_hint(finding));
        let cycle = |finding: &Finding| Cycle::of(finding, results.as_ref()?);
        let exists = |name: &str| reading::open_regular(&directory.join(name)).is_ok();
        let has_journal = exists(files::JOURNAL);
        // The page's own timeline replaces these two.
        let is_drawn = |file| has_journal && [files::TIMELINE, files::MESSAGES].contains(&file);
        let plan = RunFile::read(directory).ok().map(|run| run.plan);
        let is_service = plan.as_ref().is_some_and(Plan::has_test);
        // The history of a service has only the executions of its test.
        let is_useless = |file: &str| is_service && file.starts_with("history.");
        let documents = DOCUMENTS.into_iter();
        let documents =
            documents.filter(|(file, ..)| exists(file) && !is_drawn(*file) && !is_useless(file));
        let plots = PLOTS.into_iter().map(|plot| format!("{plot}.svg")).filter(|it| exists(it));
        let plots = plots.map(|name| (encoded(&join(relative, &name)), name));
        let cycles = files_in(cycles::DIRECTORY, relative, directory).into_iter();
        let pictures = plots.chain(cycles.map(|(address, name, _)| (address, name)));
        let related = Related::read(directory);
        let mut metrics: Vec<(&'static str, String)> = Vec::new();
        metrics.extend(summary.version.clone().map(|version| ("version", version)));
        metrics.extend(summary.operations.map(|count| ("operations", grouped(count as f64))));
        let outcomes = summary.outcomes.map(|outcomes| outcomes.map(|count| grouped(count as f64)));
        metrics
            .extend(outcomes.map(|[ok, info, fail]| {
                ("outcomes", format!("{ok} ok, {fail} fail, {info} info"))
            }));
        // The other metrics are about messages and their latencies.
        if !is_service {
            metrics.extend(summary.figures.iter().map(|(name, value)| (*name, grouped(*value))));
        }
        let logs = files_in(files::NODE_LOGS, relative, directory);
        let first_log = first_log(summary.headline.as_ref(), &logs);
        let state = summary.state.name();
        let nodes = has_journal.then_some(summary.nodes.as_slice());
        let sentence = linked(&verdict(&summary), nodes);
        let has_links = sentence.iter().any(|span| span.link.is_some());
        let unlinked = summary.headline.as_ref().filter(|_| !has_links);
        RunPage {
            address: encoded(relative),
            path: shell::path(directory),
            store: root_around(directory).map(shell::path).filter(|store| store != "store"),
            title: title::title(&summary.clone().into(), &related),
            related,
            facts: facts(&summary),
            sentence,
            cycle: summary.headline.as_ref().and_then(cycle),
            operations: unlinked.map(unnamed).unwrap_or_default(),
            details: details.map(|finding| linked(&finding.text(), nodes)),
            hint: hint.map(|hint| linked(&hint, nodes)),
            command: summary.command(),
            is_deterministic: summary.clock.as_deref() == Some("virtual"),
            time_limit_ns: plan.as_ref().map(|plan| plan.time_limit.as_nanos()),
            is_service,
            has_single_fault: plan.as_ref().is_some_and(has_single_fault),
            has_payloads: exists(files::PAYLOADS),
            state,
            workload: summary.workload.unwrap_or_default(),
            trouble: summary.trouble,
            metrics,
            functions: summary
                .functions
                .into_iter()
                .map(|(name, counts)| (name, counts.map(|count| grouped(count as f64))))
                .collect(),
            findings: summary
                .findings
                .iter()
                .map(|finding| FindingView {
                    sentence: linked(&finding.text(), nodes),
                    operations: unnamed(finding),
                    cycle: cycle(finding),
                })
                .collect(),
            trail: summary.trail.as_ref().map(|trail| TrailView::new(trail, nodes)),
            inevitability: InevitabilityView::read(directory, nodes),
            warnings: summary
                .warnings
                .into_iter()
                .map(|warning| linked(&Text::from(warning), nodes))
                .collect(),
            documents: documents
                .map(|(file, name, page)| {
                    (file, name, format!("/{page}/{}", encoded(&join(relative, file))))
                })
                .collect(),
            pictures: pictures.filter(|(_, name)| name.ends_with(".svg")).collect(),
            logs: logs
                .into_iter()
                .map(|(address, name, bytes)| (address, name, size(bytes)))
                .collect(),
            first_log,
            has_timeline: exists("timeline.html"),
            has_journal,
            refresh: state == State::Running.name(),
            earlier: None,
            inlined: None,
        }
    }

    /// Turns the page into a single file in the run's directory.
    fn with(mut self, inlined: Inlined) -> Self {
        let above = format!("{}/", self.address);
        let beside = |link: &str| link.strip_prefix(&above).unwrap_or(link).to_owned();
        for (file, _, link) in &mut self.documents {
            *link = encoded(file);
        }
        for (link, _, _) in &mut self.logs {
            *link = beside(link);
        }
        self.inlined = Some(inlined);
        self
    }

    /// The first one is open.
    fn tabs(&self) -> &'static [&'static str] {
        if self.is_service { &TABS_OF_SERVICE } else { &TABS }
    }

    /// The name and the address of each related page.
    fn relations(&self) -> impl Iterator<Item = (&'static str, String)> {
        let Related { original, shrunk, sweep, .. } = &self.related;
        let (before, after, of_sweep) = match self.inlined {
            Some(_) => ("../", "/report.html", "sweep.html".to_owned()),
            None => ("./", "", format!("/sweeps/{}", self.address)),
        };
        let run = |name: &Option<String>| Some(format!("{before}{}{after}", name.as_ref()?));
        let links = [
            ("Original run", run(original)),
            ("Shrunk run", run(shrunk)),
            ("Sweep", sweep.is_some().then_some(of_sweep)),
        ];
        links.into_iter().filter_map(|(name, link)| Some((name, link?)))
    }
}

/// The style of all pages.
pub(crate) fn style_sheet() -> Result<String, askama::Error> {
    Ok(Style { inks: Ink::OF_PAGES }.render()? + include_str!("../templates/sweep.css"))
}

#[derive(Template)]
#[template(path = "style.css", escape = "none")]
struct Style<'a> {
    inks: &'a [Ink],
}

/// The key facts about a run, in a few words each.
fn facts(summary: &RunSummary) -> Vec<String> {
    let mut facts = Vec::new();
    let started =
        summary.started.as_ref().map(|started| date(started).unwrap_or_else(|| started.clone()));
    facts.extend(started);
    let node_count = summary.nodes.len();
    facts
        .extend((node_count > 0).then(|| glomers_protocol::text::count(node_count as u64, "node")));
    facts.extend((summary.clock.as_deref() == Some("virtual")).then(|| "virtual time".to_owned()));
    facts
}

/// Formats the start time in `run.json`: `18 Dec 2026, 15:07:29 UTC`.
fn date(started: &str) -> Option<String> {
    let moment = started.parse::<Timestamp>().ok()?.to_zoned(TimeZone::UTC);
    strtime::format("%-d %b %Y, %H:%M:%S UTC", &moment).ok()
}

/// The verdict's sentence. For a finished run, this is the first line of the headline, whose
/// references become links.
fn verdict(summary: &RunSummary) -> Text {
    /// The stored sentence shortens a longer line, and the details have all of it.
    const MAX_BYTES: usize = 1200;
    let headline =
        summary.headline.as_ref().filter(|_| matches!(summary.state, State::Finished(_)));
    let line = headline.map(|headline| headline.text().split_line().0);
    line.filter(|line| line.to_string().len() <= MAX_BYTES)
        .unwrap_or_else(|| summary.sentence().into())
}

/// The operations of a finding that its sentence does not name.
fn unnamed(finding: &Finding) -> Vec<u64> {
    let text = finding.text();
    finding
        .operations
        .iter()
        .copied()
        .filter(|index| !text.names_operation(*index))
        .take(12)
        .collect()
}

/// The log of the node that the verdict is about, or else the first one with text.
fn first_log(headline: Option<&Finding>, logs: &[(String, String, u64)]) -> String {
    let blamed =
        headline.and_then(|headline| headline.node.as_ref()).map(|node| format!("{node}.log"));
    let with_text = || logs.iter().filter(|(_, _, bytes)| *bytes > 0).map(|(_, name, _)| name);
    let of_blamed = with_text().find(|name| Some(*name) == blamed.as_ref());
    of_blamed.or_else(|| with_text().next()).cloned().unwrap_or_default()
}

/// The files of a folder of the run: address, name and size.
fn files_in(folder: &str, relative: &str, directory: &Path) -> Vec<(String, String, u64)> {
    let folder_path = directory.join(folder);
    // A node may have replaced the folder by a link.
    let is_folder = std::fs::symlink_metadata(&folder_path).is_ok_and(|metadata| metadata.is_dir());
    let entries =
        is_folder.then(|| std::fs::read_dir(folder_path)).into_iter().flatten().flatten().flatten();
    let mut files: Vec<(String, u64)> = entries
        .filter_map(|entry| {
            Some((
                entry.file_name().into_string().ok()?,
                entry.metadata().ok().filter(std::fs::Metadata::is_file)?.len(),
            ))
        })
        .collect();
    // Shorter names first, so that n2 comes before n10.
    files.compact_sort_by_key(|(name, _)| (name.len(), name.clone()));
    let address = |name: &str| encoded(&join(relative, &format!("{folder}/{name}")));
    files.into_iter().map(|(name, bytes)| (address(&name), name, bytes)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_log_is_that_of_the_node_in_the_verdict_if_it_has_text() {
        let log = |name: &str, bytes| (String::new(), name.to_owned(), bytes);
        let logs = [log("n0.log", 0), log("n1.log", 5), log("n2.log", 7)];
        let shown = |node: &str| {
            let mut finding = Finding::remark("A node ended.", []);
            finding.node = Some(node.to_owned());
            first_log(Some(&finding), &logs)
        };
        assert_eq!(
            [shown("n2"), shown("n0"), first_log(None, &logs)],
            ["n2.log", "n1.log", "n1.log"]
        );
        assert_eq!(first_log(None, &logs[..1]), "");
    }
}
