//! `glomers logs`: the timeline of a run, one row per line.

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::time::Duration;

use anstyle::{AnsiColor, Style};
use clap::Args;
use glomers_platform::shell;
use glomers_protocol::NodeId;
use glomers_protocol::text::{escape, list};
use glomers_store::run_directory::files;
use glomers_store::run_directory::manifest::RunFile;
use glomers_store::run_directory::timeline::Timeline;
use glomers_trace::rows::{Mark, Row, RowKind};

use crate::cli::args::values;
use crate::cli::error::CliError;
use crate::cli::exit::ExitStatus;
use crate::cli::terminal::output;

/// The colors of the hosts. Red is for faults.
const COLORS: [AnsiColor; 5] =
    [AnsiColor::Cyan, AnsiColor::Yellow, AnsiColor::Green, AnsiColor::Magenta, AnsiColor::Blue];

/// The options of `glomers logs`.
#[derive(Debug, Args)]
pub(crate) struct LogsArguments {
    /// The hosts or roles to show [default: all]. Faults are always shown.
    #[arg(value_name = "HOST")]
    hosts: Vec<String>,

    /// Directory of a run, or its path in the store.
    #[arg(long, value_name = "RUN", default_value = "store/latest")]
    run: PathBuf,

    /// Also show what the hosts sent and received.
    #[arg(long)]
    traffic: bool,

    /// Mark what differs from the same run without faults. A line with + is added, and a line
    /// with - did not happen.
    #[arg(long)]
    compare: bool,

    /// Begin at this time of the run. In seconds, as in reports, or with a unit.
    #[arg(long, value_name = "TIME", value_parser = values::seconds)]
    since: Option<Duration>,

    /// End at this time of the run.
    #[arg(long, value_name = "TIME", value_parser = values::seconds)]
    until: Option<Duration>,

    /// Show only this many of each host's last lines.
    #[arg(short = 'n', long, value_name = "NUMBER", default_value = "all", value_parser = tail)]
    tail: u64,

    /// Print only the hosts' own text, without times, names and faults.
    #[arg(long, conflicts_with = "compare")]
    no_log_prefix: bool,

    /// Docker Compose's name for `NO_COLOR=1`.
    #[arg(long, hide = true)]
    no_color: bool,

    /// Docker Compose's option for the times, which are the default here.
    #[arg(short, long, hide = true)]
    timestamps: bool,
}

impl LogsArguments {
    pub(crate) fn run(mut self) -> Result<ExitStatus, CliError> {
        // A word with a slash is the run.
        self.hosts.retain(|word| !word.contains('/'));
        let timeline = self.timeline()?;
        let unreadable = |error: io::Error| {
            self.refused(&format!("its {} can't be read: {error}", files::JOURNAL))
        };
        // For each host, how many of its rows are still to come.
        let mut left = BTreeMap::<Option<NodeId>, u64>::new();
        if self.tail < u64::MAX {
            let mut count = |row: Row| *left.entry(row.host).or_default() += 1;
            timeline
                .read(&mut |rows| self.select(rows).for_each(&mut count))
                .map_err(unreadable)?;
        }
        let mut is_in_tail = |row: &Row| {
            left.get_mut(&row.host).is_none_or(|left| {
                *left = left.saturating_sub(1);
                *left < self.tail
            })
        };
        let (layout, mut printed) = (Layout::new(&self, timeline.hosts()), Ok(()));
        let notes = timeline.read(&mut |rows| {
            let rows = self.select(rows).filter(&mut is_in_tail);
            printed = output::print_lines(&mut rows.map(|row| layout.line(&row)));
        });
        for note in notes.map_err(unreadable)? {
            output::note(&format!("note: {}", escape(&note)));
        }
        printed?;
        Ok(ExitStatus::Valid)
    }

    /// The timeline, if the run has what the options ask for.
    fn timeline(&self) -> Result<Timeline, CliError> {
        let mut timeline = Timeline::of(&self.run);
        let known = timeline.hosts();
        if let Some(name) =
            self.hosts.iter().find(|name| !known.iter().any(|it| is_named(it, name)))
        {
            let hosts = list(known.iter().map(|host| escape(host.as_str())), 12);
            return Err(self.refused(&format!("it has no host {name:?}. Its hosts are {hosts}")));
        }
        if self.compare && timeline.without_faults.is_none() {
            return Err(self.refused(
                "--compare needs the same run without faults, which is stored only when a test \
                 program fails under faults",
            ));
        }
        let has_sockets = RunFile::read(&self.run).is_ok_and(|run| run.plan.has_tcp());
        if self.traffic && has_sockets && !self.run.join(files::PAYLOADS).exists() {
            output::note(
                "note: This run has only the sizes of its traffic. Replay it to get the content.",
            );
        }
        timeline.without_faults.take_if(|_| !self.compare);
        timeline.has_messages = self.traffic;
        Ok(timeline)
    }

    fn select(&self, rows: impl Iterator<Item = Row>) -> impl Iterator<Item = Row> {
        rows.filter(|row| {
            // A bound that is copied from a line includes that line.
            let is_within = row.time_us.map(|it| i128::from(it) * 1_000).is_none_or(|time_ns| {
                let offset_ns = |bound: Duration| time_ns - bound.as_nanos().cast_signed();
                self.since.is_none_or(|it| offset_ns(it) >= -500_000)
                    && self.until.is_none_or(|it| offset_ns(it) <= 500_000)
            });
            let is_chosen = |host| self.hosts.iter().any(|name| is_named(host, name));
            let is_of_host =
                self.hosts.is_empty() || row.host.iter().chain(&row.peer).any(is_chosen);
            is_within
                && match row.kind {
                    RowKind::Log => is_of_host,
                    kind if kind.is_traffic() => is_of_host && self.traffic,
                    RowKind::Operation => is_of_host && !self.no_log_prefix,
                    _ => !self.no_log_prefix,
                }
        })
    }

    fn refused(&self, reason: &str) -> CliError {
        CliError::Arguments(format!("can't show the logs of {}: {reason}.", shell::path(&self.run)))
    }
}

/// The columns of the output.
struct Layout<'a> {
    options: &'a LogsArguments,
    hosts: Vec<NodeId>,
    /// The width of the column of hosts.
    width: usize,
}

impl<'a> Layout<'a> {
    fn new(options: &'a LogsArguments, hosts: Vec<NodeId>) -> Self {
        let longest = hosts.iter().rev().take(if options.traffic { 2 } else { 1 });
        let width = longest.map(|host| host.as_str().len()).reduce(|one, other| one + 3 + other);
        Self { options, hosts, width: width.unwrap_or(0) }
    }

    fn line(&self, row: &Row) -> String {
        let Self { options, width, .. } = self;
        let (time, text) = (
            row.time_us.map(|it| format!("{:.3}", it as f64 / 1e6)).unwrap_or_default(),
            &row.text,
        );
        if options.no_log_prefix {
            return if options.timestamps { format!("{time} {text}") } else { text.clone() };
        }
        let is_event = row.kind != RowKind::Log && !row.kind.is_traffic();
        let sign = match row.mark.map(Mark::is_absent) {
            Some(true) => '-',
            Some(false) => '+',
            None if is_event => '!',
            None => ' ',
        };
        let style = match self.hosts.iter().position(|host| Some(host) == row.host.as_ref()) {
            _ if options.no_color => Style::new(),
            _ if matches!(row.kind, RowKind::Fault | RowKind::Exit) => {
                AnsiColor::Red.on_default().bold()
            }
            index => Style::new().fg_color(index.map(|index| COLORS[index % COLORS.len()].into())),
        };
        let route: Vec<_> =
            row.host.iter().chain(&row.peer).map(|it| escape(it.as_str())).collect();
        format!("{style}{sign} {time:>7} {:width$} |{style:#} {text}", route.join(" → "))
    }
}

/// Whether a name is that of a host, or of its role: `api` also stands for `api-2`.
fn is_named(host: &NodeId, name: &str) -> bool {
    let numbered =
        host.as_str().rsplit_once('-').filter(|(_, number)| number.parse::<u32>().is_ok());
    host.as_str() == name || numbered.is_some_and(|(role, _)| role == name)
}

fn tail(text: &str) -> Result<u64, String> {
    let number = if text == "all" { Ok(u64::MAX) } else { text.parse() };
    number.map_err(|_| "expected a number of lines, or `all`".to_owned())
}
