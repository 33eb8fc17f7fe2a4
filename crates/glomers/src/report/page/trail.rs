//! A trail as a sequence diagram: one row per step, with its sentence and its arrows, and time
//! running down the page.

use glomers_check::Text;
use glomers_protocol::NodeId;
use glomers_workbench::diagnosis::trail::{Step, Trail};

use super::links::{Span, linked};
use crate::report::escape::shortened;
use crate::report::pictures::axis::grouped;

/// Results are untrusted. The trails that we write are far shorter.
const MAX_LINES: usize = 200;
/// The maximum number of nodes and services with a lane of their own. The others share one.
const MAX_HOSTS: usize = 8;
/// The distance between lanes, in pixels.
const LANE: usize = 46;
/// The maximum length of a lane's name, in characters.
const NAME_CHARS: usize = 7;
/// How many steps are emphasized: as many as a terminal shows.
const KEY_STEPS: usize = 6;

/// A trail, with links into the drawing of the whole run.
pub(super) struct TrailView {
    pub(super) subject: String,
    pub(super) cause: Option<Vec<Span>>,
    /// The experiment and the other conclusions.
    pub(super) evidence: Vec<Vec<Span>>,
    /// The name and the x coordinate of each lane.
    pub(super) lanes: Vec<(String, usize)>,
    pub(super) width: usize,
    pub(super) rows: Vec<Row>,
    pub(super) left_out: Option<String>,
    /// The numbers of the messages that the script highlights, separated by spaces.
    pub(super) messages: String,
}

/// A row of the diagram.
pub(super) struct Row {
    pub(super) time: String,
    /// The step's time in nanoseconds, and the number of its entry in the journal.
    pub(super) position: (u64, u64),
    pub(super) message: Option<u64>,
    pub(super) text: Vec<Span>,
    /// The step in a few words, for the cluster view.
    pub(super) summary: String,
    pub(super) arrows: Vec<Arrow>,
    /// The x coordinate of an event that has no arrow, such as a crash.
    pub(super) spot: Option<usize>,
    pub(super) is_key: bool,
    pub(super) is_dropped: bool,
}

/// A message from one lane to another, in pixels.
pub(super) struct Arrow {
    pub(super) from: usize,
    pub(super) to: usize,
    pub(super) head: String,
}

impl TrailView {
    /// `nodes` are the run's nodes, or `None` if there is no journal and so no drawing to link to.
    pub(super) fn new(trail: &Trail, nodes: Option<&[String]>) -> Self {
        let steps = &trail.steps[..trail.steps.len().min(MAX_LINES)];
        let key_steps = trail.key_steps(KEY_STEPS);
        let lanes = Lanes::new(key_steps.iter().copied().chain(steps), nodes.unwrap_or_default());
        let is_key = |step: &Step| key_steps.iter().any(|key| std::ptr::eq(*key, step));
        let spans = |text: &Text| linked(text, nodes);
        // The cause is also the first conclusion.
        let others = trail.conclusion_pieces().skip(trail.cause().iter().len()).take(MAX_LINES);
        let names = lanes.names();
        // A step that summarizes many reads is represented by its first message.
        let messages = steps.iter().flat_map(|step| {
            step.messages.iter().take(if is_key(step) { MAX_LINES } else { 1 }).map(u64::to_string)
        });
        Self {
            messages: messages.collect::<Vec<_>>().join(" "),
            subject: trail.subject.clone(),
            cause: trail.cause().map(spans),
            evidence: trail
                .experiment()
                .cloned()
                .into_iter()
                .chain(others)
                .map(|text| spans(&text))
                .collect(),
            width: LANE * names.len(),
            lanes: names.into_iter().zip((LANE / 2..).step_by(LANE)).collect(),
            rows: steps.iter().flat_map(|step| rows(step, is_key(step), &lanes, nodes)).collect(),
            left_out: (trail.left_out > 0).then(|| grouped(trail.left_out as f64)),
        }
    }
}

/// The lanes, from left to right: all clients, nodes, services, and all remaining hosts.
struct Lanes<'a> {
    has_clients: bool,
    hosts: Vec<&'a NodeId>,
    has_others: bool,
}

impl<'a> Lanes<'a> {
    /// Hosts get lanes in the order in which `steps` name them.
    fn new(steps: impl Iterator<Item = &'a Step>, nodes: &[String]) -> Self {
        let mut lanes = Self { has_clients: false, hosts: Vec::new(), has_others: false };
        for host in steps.flat_map(|step| &step.hosts) {
            match host {
                host if host.is_client() => lanes.has_clients = true,
                host if lanes.hosts.contains(&host) => {}
                host if lanes.hosts.len() < MAX_HOSTS => lanes.hosts.push(host),
                _ => lanes.has_others = true,
            }
        }
        // Shorter names first, so that n2 comes before n10.
        let is_service = |name: &str| !nodes.iter().any(|node| node == name);
        lanes
            .hosts
            .sort_by_key(|host| (is_service(host.as_str()), host.as_str().len(), host.as_str()));
        lanes
    }

    fn names(&self) -> Vec<String> {
        let hosts = self.hosts.iter().map(|host| shortened(host.as_str(), NAME_CHARS));
        let clients = self.has_clients.then(|| "clients".to_owned());
        clients
            .into_iter()
            .chain(hosts)
            .chain(self.has_others.then(|| "others".to_owned()))
            .collect()
    }

    /// The x coordinate of a host's lane.
    fn x(&self, host: &NodeId) -> usize {
        let index = self.hosts.iter().position(|other| *other == host).unwrap_or(self.hosts.len());
        let lane = if host.is_client() { 0 } else { index + usize::from(self.has_clients) };
        LANE * lane + LANE / 2
    }
}

/// The row of a step. In runs of earlier versions, one step can hold both delivered and dropped
/// messages; the dropped ones then get a second row.
fn rows(step: &Step, is_key: bool, lanes: &Lanes<'_>, nodes: Option<&[String]>) -> Vec<Row> {
    let from = step.hosts.first().map(|host| lanes.x(host));
    let arrows = |is_dropped: bool| -> Vec<Arrow> {
        let recipients =
            step.hosts.iter().skip(1).filter(|to| step.lost.contains(to) == is_dropped);
        recipients.filter_map(|to| Arrow::new(from?, lanes.x(to), is_dropped)).collect()
    };
    let row = |text: &Text, arrows: Vec<Arrow>, is_dropped: bool| Row {
        time: format!("{:.3} s", step.time.as_ns() as f64 / 1e9),
        position: (step.time.as_ns(), step.sequence),
        message: step.messages.first().copied().filter(|_| nodes.is_some()),
        text: linked(text, nodes),
        summary: match step.route() {
            Some(route) => format!("{route}: {}", step.summary()),
            None => text.to_string(),
        },
        spot: from.filter(|_| arrows.is_empty()),
        arrows,
        is_key,
        is_dropped,
    };
    let (delivered, dropped) = (arrows(false), arrows(true));
    match (delivered.is_empty(), step.lost.is_empty()) {
        (_, true) => vec![row(&step.pieces(), delivered, false)],
        (true, false) => vec![row(&step.pieces(), dropped, true)],
        (false, false) => {
            let lost = glomers_protocol::text::list(&step.lost, 3);
            let text = Text::from(format!("not delivered to {lost}"));
            vec![row(&step.pieces(), delivered, false), row(&text, dropped, true)]
        }
    }
}

impl Arrow {
    /// `None` within one lane. The arrow of a dropped message ends in a cross before its recipient.
    fn new(from: usize, to: usize, is_dropped: bool) -> Option<Self> {
        let (tip, back) = if from < to { (to - 1, -7) } else { (to + 1, 7) };
        let cross = if from < to { to - LANE / 3 } else { to + LANE / 3 };
        (from != to).then(|| match is_dropped {
            true => Self { from, to: cross, head: format!("M{} 9l8 8m0 -8l-8 8", cross - 4) },
            false => Self { from, to: tip, head: format!("M{tip} 13l{back} -4v8z") },
        })
    }
}

#[cfg(test)]
mod tests {
    use glomers_check::Value;

    use super::*;

    fn view(steps: &str) -> TrailView {
        let json = format!(r#"{{"subject":"7","steps":[{steps}],"left-out":0,"conclusions":[]}}"#);
        let trail = Trail::from_value(&Value::from_json(&json).expect("JSON")).expect("a trail");
        let nodes: Vec<String> = (0..25).map(|number| format!("n{number}")).collect();
        TrailView::new(&trail, Some(&nodes))
    }

    fn message(from: &str, to: &str) -> String {
        format!(r#"{{"time-ns":1,"sequence":1,"hosts":["{from}","{to}"],"messages":[],"text":""}}"#)
    }

    fn names(view: &TrailView) -> Vec<&str> {
        view.lanes.iter().map(|(name, _)| name.as_str()).collect()
    }

    #[test]
    fn a_dropped_message_has_a_row_of_its_own() {
        let view = view(
            r#"{"time-ns":1,"sequence":1,"hosts":["c9","n10"],"messages":[4],"text":"c9 asks n10: {}",
                "pieces":["c9 asks ",{"node":"n10","text":"n10"},": ",{"value":"{}"}]},
               {"time-ns":2,"sequence":2,"hosts":["n10","n2","n1"],"lost":["n1"],"messages":[5,6],"text":"n10 sends 7 to n2, n1"},
               {"time-ns":3,"sequence":3,"hosts":["n2"],"messages":[],"text":"n2 is killed"},
               {"time-ns":4,"sequence":4,"hosts":[],"messages":[],"text":"a fault ends"}"#,
        );
        assert_eq!(names(&view), ["clients", "n1", "n2", "n10"]);
        let lanes = |row: &Row| -> Vec<(usize, usize)> {
            row.arrows.iter().map(|arrow| (arrow.from / LANE, arrow.to / LANE)).collect()
        };
        let rows: Vec<_> = view.rows.iter().map(|row| (lanes(row), row.is_dropped)).collect();
        let drawn = [(vec![(0, 3)], false), (vec![(3, 2)], false), (vec![(3, 1)], true)];
        assert_eq!(rows[..3], drawn);
        let links = view.rows[0].text.iter().map(|span| (span.link.as_deref(), span.is_code));
        assert_eq!(
            links.collect::<Vec<_>>(),
            [(None, false), (Some("#host-n10"), false), (None, false), (None, true)]
        );
        assert_eq!(view.rows[1].text.len(), 1, "a step of an earlier version is a single piece");
        assert_eq!(view.rows[3].spot, Some(2 * LANE + LANE / 2));
        assert_eq!((view.rows[4].arrows.len(), view.rows[4].spot), (0, None));
    }

    #[test]
    fn every_host_has_a_lane_however_many_there_are() {
        let requests = (0..20).map(|number| message(&format!("c{number}"), &format!("n{number}")));
        let steps: Vec<String> = std::iter::once(message("n0", "kv")).chain(requests).collect();
        let view = view(&steps.join(","));
        let names = names(&view);
        assert_eq!((names[0], &names[MAX_HOSTS..]), ("clients", &["kv", "others"][..]));
        assert!(view.rows.iter().all(|row| row.arrows.len() == 1 && row.arrows[0].to < view.width));
    }
}
