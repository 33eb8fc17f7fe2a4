//! A trail as a list of steps, which the cluster view plays.

use glomers_check::Text;
use glomers_diagnosis::additions::source_lines;
use glomers_diagnosis::source::SourceLine;
use glomers_diagnosis::trail::{Step, Trail};

use super::links::{Span, linked};
use crate::pictures::axis::grouped;

/// Results are untrusted. The trails that we write are far shorter.
const MAX_LINES: usize = 200;
/// The maximum number of steps that are played, and listed at first.
const KEY_STEPS: usize = 8;

/// A trail, with links into the drawing of the whole run.
pub(super) struct TrailView {
    pub(super) subject: String,
    pub(super) cause: Option<Vec<Span>>,
    /// The experiment and the other conclusions.
    pub(super) evidence: Vec<Vec<Span>>,
    pub(super) rows: Vec<Row>,
    pub(super) left_out: Option<String>,
}

/// A step in the list.
pub(super) struct Row {
    pub(super) time: String,
    /// The step's time in nanoseconds, and the number of its entry in the journal.
    pub(super) position: (u64, u64),
    /// The numbers of its messages, separated by spaces.
    pub(super) messages: String,
    /// The first host that is not a client.
    pub(super) node: String,
    pub(super) route: Option<String>,
    /// The step in a few words, and in full.
    pub(super) summary: String,
    pub(super) text: String,
    /// The lines of the project at which it happened, unless an earlier key step has them.
    pub(super) source: Vec<SourceLine>,
    pub(super) is_key: bool,
    pub(super) is_witness: bool,
    pub(super) is_dropped: bool,
}

impl TrailView {
    /// `nodes` are the run's nodes, or `None` if there is no journal and so no drawing to link to.
    pub(super) fn new(trail: &Trail, nodes: Option<&[String]>) -> Self {
        let key_steps = trail.key_steps(KEY_STEPS);
        let is_key = |step: &Step| key_steps.iter().any(|key| std::ptr::eq(*key, step));
        let spans = |text: &Text| linked(text, nodes);
        // The cause is also the first conclusion.
        let others = trail.conclusion_pieces().skip(trail.cause().iter().len()).take(MAX_LINES);
        // The ring shows the states.
        let others = others.filter(|text| nodes.is_none() || Some(text) != trail.states());
        let evidence =
            trail.experiment().into_iter().chain(trail.needed_values()).cloned().chain(others);
        let mut rows: Vec<Row> = Vec::new();
        for step in trail.steps.iter().take(MAX_LINES) {
            let mut row = Row::new(step, is_key(step));
            if rows.iter().any(|earlier| earlier.is_key && earlier.source == row.source) {
                row.source.clear();
            }
            rows.push(row);
        }
        Self {
            subject: trail.subject.clone(),
            cause: trail.cause().map(spans),
            evidence: evidence.map(|text| spans(&text)).collect(),
            rows,
            left_out: (trail.left_out > 0).then(|| grouped(trail.left_out as f64)),
        }
    }
}

impl Row {
    fn new(step: &Step, is_key: bool) -> Self {
        let messages = step.messages.iter().take(MAX_LINES).map(u64::to_string);
        let node = step.hosts.iter().find(|host| !host.is_client());
        Self {
            time: format!("{:.3} s", step.time.as_ns() as f64 / 1e9),
            position: (step.time.as_ns(), step.sequence),
            messages: messages.collect::<Vec<_>>().join(" "),
            node: node.map(|node| node.as_str().to_owned()).unwrap_or_default(),
            route: step.route().map(|route| route.to_string()),
            summary: step.summary().to_string(),
            text: step.text.clone(),
            source: source_lines(step).to_vec(),
            is_key,
            is_witness: step.is_witness(),
            is_dropped: !step.lost.is_empty(),
        }
    }
}
