//! Reads the results that an execution has written in JUnit XML.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use glomers_workbench::internal::CaseReport;
use roxmltree::{Document, Node};

use super::{SEPARATOR, message};

/// Runners round the time of each case to this.
const RESOLUTION_US: f64 = 1_000.0;

/// The file or the folder of the key `results`.
pub(in crate::execution::launcher) struct Results {
    name: String,
    path: PathBuf,
    /// The files that were there before the execution, with the times of their last change.
    stale: BTreeSet<(SystemTime, PathBuf)>,
}

impl Results {
    pub(in crate::execution::launcher) fn watch(directory: Option<&Path>, name: String) -> Self {
        let path = directory.unwrap_or(Path::new("")).join(&name);
        Self { stale: files(&path), name, path }
    }

    /// The cases of an execution that has taken this long, or the end of a sentence on the problem.
    pub(in crate::execution::launcher) fn read(
        &self,
        total_us: u64,
    ) -> Result<Vec<CaseReport>, String> {
        let mut cases = Vec::new();
        for (_, path) in files(&self.path).difference(&self.stale) {
            let unreadable =
                |cause: String| format!("its results in {} can't be read: {cause}", self.name);
            let bytes = fs::read(path).map_err(|error| unreadable(error.to_string()))?;
            cases.extend(
                parse(&String::from_utf8_lossy(&bytes)).map_err(|it| unreadable(it.to_string()))?,
            );
        }
        if cases.is_empty() {
            return Err(format!(
                "wrote no test case to {}, which the key `results` names",
                self.name
            ));
        }
        Ok(with_spans(cases, total_us))
    }
}

fn files(path: &Path) -> BTreeSet<(SystemTime, PathBuf)> {
    let paths = match fs::read_dir(path) {
        Ok(entries) => entries
            .flatten()
            .map(|entry| entry.path())
            .filter(|it| it.extension().is_some_and(|it| it == "xml"))
            .collect(),
        Err(_) => vec![path.to_owned()],
    };
    paths
        .into_iter()
        .filter_map(|path| Some((path.metadata().ok()?.modified().ok()?, path)))
        .collect()
}

/// Each case with its duration. A skipped one has no report.
pub(super) fn parse(xml: &str) -> Result<Vec<(Option<CaseReport>, u64)>, roxmltree::Error> {
    // Some runners write the escape sequences of colors, which XML forbids.
    let xml = anstream::adapter::strip_str(xml).to_string();
    let document = Document::parse(xml.trim_start())?;
    let case = |node: Node<'_, '_>| {
        let [class, name, time] =
            ["classname", "name", "time"].map(|key| node.attribute(key).unwrap_or_default().trim());
        let name = name.strip_suffix("()").unwrap_or(name);
        let has_class = !class.is_empty() && class != name;
        let name = if has_class { [class, SEPARATOR, name].concat() } else { name.to_owned() };
        let child = |tags: &[&str]| node.children().find(|it| tags.contains(&it.tag_name().name()));
        let failure = child(&["failure", "error"]).map(|failure| {
            let texts = [failure.attribute("message"), failure.text(), failure.attribute("type")];
            message(
                texts
                    .into_iter()
                    .flatten()
                    .find(|it| !it.trim().is_empty())
                    .unwrap_or_default()
                    .lines(),
            )
        });
        let has_run = failure.is_some() || child(&["skipped"]).is_none();
        let seconds: f64 =
            time.replace(',', if time.contains('.') { "" } else { "." }).parse().unwrap_or(0.0);
        (
            has_run.then_some(CaseReport { name, failure, ..CaseReport::default() }),
            (seconds * 1e6) as u64,
        )
    };
    Ok(document.descendants().filter(|node| node.has_tag_name("testcase")).map(case).collect())
}

/// The format has no start times. A case began after the earlier ones, and left time for the later
/// ones, unless they took so long that they must have run in parallel.
pub(super) fn with_spans(cases: Vec<(Option<CaseReport>, u64)>, total_us: u64) -> Vec<CaseReport> {
    let sum = cases.iter().fold(0_u64, |sum, case| sum.saturating_add(case.1));
    let margin = (RESOLUTION_US * (cases.len() as f64).sqrt()) as u64;
    let (mut before, mut reports) = (0, Vec::<CaseReport>::new());
    for (report, duration) in cases {
        let mut span_us = (0, total_us);
        if sum <= total_us + margin {
            let after = sum - before - duration;
            span_us = (before.saturating_sub(margin), total_us - after.saturating_sub(margin));
            before += duration;
        }
        match (report, reports.last_mut()) {
            // pytest lists a failed case again if its teardown fails too.
            (Some(report), Some(last)) if last.name == report.name && last.failure.is_some() => {
                last.span_us.1 = span_us.1;
            }
            (report, _) => reports.extend(report.map(|report| CaseReport { span_us, ..report })),
        }
    }
    reports
}
