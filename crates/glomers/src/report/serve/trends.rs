//! Trends over the runs of one program on one workload: their verdicts, and a line for each metric.

use crate::report::page::address::encoded;
use crate::report::pictures::axis::grouped;
use crate::store::overview::Overview;

/// A trend shows at most this many of the newest runs.
const MAX_RUNS: usize = 40;
/// The maximum number of trends on a page. Those with the newest runs are shown.
const MAX_TRENDS: usize = 12;
/// The size of a line, in pixels.
const WIDTH: f64 = 240.0;
const HEIGHT: f64 = 26.0;

/// The runs of one program on one workload, the oldest first.
pub(super) struct Trend {
    pub(super) workload: String,
    pub(super) program: String,
    pub(super) runs: Vec<Mark>,
    pub(super) lines: Vec<Line>,
}

/// A run as a small square.
pub(super) struct Mark {
    pub(super) address: String,
    pub(super) state: &'static str,
    pub(super) title: String,
}

/// The trend of one metric.
pub(super) struct Line {
    pub(super) name: &'static str,
    /// The newest value, and the range of all values.
    pub(super) last: String,
    pub(super) range: String,
    /// The points of a line in SVG.
    pub(super) points: String,
    /// The last point.
    pub(super) end: [String; 2],
}

/// A metric of a run.
type Metric = (&'static str, fn(&Overview) -> Option<f64>);

const METRICS: [Metric; 3] = [
    ("messages per operation", |run| run.messages_per_operation),
    ("operations", |run| run.operations.map(|count| count as f64)),
    ("percent of operations ok", |run| run.ok_share.map(|share| share * 100.0)),
];

/// The runs of one program on one workload, the newest first, each with its path.
type Group<'a> = ((&'a str, &'a str), Vec<(&'a str, &'a Overview)>);

/// The trends of some runs, which must be sorted newest first. A trend needs at least two runs.
pub(super) fn trends<'a>(runs: impl IntoIterator<Item = (&'a str, &'a Overview)>) -> Vec<Trend> {
    let mut groups: Vec<Group<'a>> = Vec::new();
    for (path, run) in runs {
        let Some(program) = run.program.as_deref() else { continue };
        let key = (run.workload.as_str(), program);
        match groups.iter_mut().find(|(other, _)| *other == key) {
            Some((_, runs)) if runs.len() < MAX_RUNS => runs.push((path, run)),
            Some(_) => {}
            None => groups.push((key, vec![(path, run)])),
        }
    }
    groups.retain(|(_, runs)| runs.len() > 1);
    groups.truncate(MAX_TRENDS);
    groups
        .into_iter()
        .map(|((workload, program), runs)| Trend::new(workload, program, runs))
        .collect()
}

impl Trend {
    fn new(workload: &str, program: &str, mut runs: Vec<(&str, &Overview)>) -> Self {
        runs.reverse();
        let marks = runs.iter().map(|(path, run)| Mark {
            address: encoded(path),
            state: run.state.name(),
            title: format!("{}: {}", path.rsplit('/').next().unwrap_or(path), run.state.name()),
        });
        let line = |(name, metric): Metric| {
            Line::new(name, &runs.iter().map(|(_, run)| metric(run)).collect::<Vec<_>>())
        };
        Self {
            workload: workload.to_owned(),
            program: program.to_owned(),
            runs: marks.collect(),
            lines: METRICS.into_iter().filter_map(line).collect(),
        }
    }
}

impl Line {
    /// A line through the runs that have the metric. `None` if fewer than two have it, or if it is
    /// always 0.
    fn new(name: &'static str, metrics: &[Option<f64>]) -> Option<Self> {
        let known: Vec<(usize, f64)> = metrics
            .iter()
            .enumerate()
            .filter_map(|(index, metric)| Some((index, (*metric)?)))
            .collect();
        let (min, max) =
            known.iter().fold((f64::INFINITY, f64::NEG_INFINITY), |(min, max), (_, metric)| {
                (min.min(*metric), max.max(*metric))
            });
        if known.len() < 2 || max == 0.0 {
            return None;
        }
        let step = WIDTH / (metrics.len() - 1) as f64;
        // A metric that does not change is a line in the middle.
        let share = |metric: f64| if max > min { (metric - min) / (max - min) } else { 0.5 };
        let point = |(index, metric): &(usize, f64)| {
            [
                format!("{:.1}", *index as f64 * step),
                format!("{:.1}", HEIGHT - 3.0 - share(*metric) * (HEIGHT - 6.0)),
            ]
        };
        let points: Vec<[String; 2]> = known.iter().map(point).collect();
        let text = |metric: f64| grouped((metric * 100.0).round() / 100.0);
        Some(Self {
            name,
            last: text(known[known.len() - 1].1),
            range: if max > min {
                format!("(range {} to {})", text(min), text(max))
            } else {
                "(unchanged)".to_owned()
            },
            points: points.iter().map(|point| point.join(",")).collect::<Vec<_>>().join(" "),
            end: points[points.len() - 1].clone(),
        })
    }
}

#[cfg(test)]
mod tests {
    use glomers_check::Validity;

    use super::*;
    use crate::store::summary::State;

    fn run(program: &str, messages_per_operation: Option<f64>) -> Overview {
        Overview {
            state: State::Finished(Validity::Valid),
            workload: "broadcast".to_owned(),
            program: Some(program.to_owned()),
            seed: None,
            command: None,
            sentence: String::new(),
            operations: Some(100),
            ok_share: Some(1.0),
            messages_per_operation,
        }
    }

    #[test]
    fn runs_of_one_program_are_one_trend_the_oldest_first() {
        let runs = [run("a", Some(9.0)), run("b", Some(1.0)), run("a", None), run("a", Some(3.0))];
        let paths = ["broadcast/4", "broadcast/3", "broadcast/2", "broadcast/1"];
        let found = trends(paths.into_iter().zip(&runs));
        let [trend] = &found[..] else { panic!("{} trends", found.len()) };
        let addresses: Vec<&str> = trend.runs.iter().map(|run| run.address.as_str()).collect();
        assert_eq!(addresses, ["broadcast/1", "broadcast/2", "broadcast/4"]);
        let line = &trend.lines[0];
        assert_eq!((line.last.as_str(), line.range.as_str()), ("9", "(range 3 to 9)"));
        assert_eq!(line.points, "0.0,23.0 240.0,3.0");
        assert_eq!(trend.lines[1].range, "(unchanged)");
    }
}
