//! Observes a run in progress: feeds its checkers, writes its log, and updates the screen.

use std::cell::RefCell;
use std::rc::Rc;

use glomers_check::Operation;
use glomers_node::Time;
use glomers_protocol::text;
use glomers_run::{Event, Observer};
use glomers_store::run_directory::log::{Follower, Log};
use glomers_store::run_directory::{RunDirectory, StoreError};
use glomers_verdict::Analysis;
use glomers_world::{ClockKind, MessageEnd, MessageEvent, World};

use super::status::{Activity, Progress};
use super::{Request, Screen};

/// The observer of a stored run.
pub(super) struct Recorder<'a> {
    analysis: Analysis,
    activity: Activity,
    shows_operations: bool,
    log: Log,
    screen: &'a mut dyn Screen,
    directory: &'a RunDirectory,
    follower: Option<Follower>,
    /// Whether each node has a client with a log of its own.
    has_client_logs: bool,
    /// The lines of `--log-net-send` and `--log-net-recv` since the last turn, if either is set.
    message_lines: Option<Rc<RefCell<Vec<String>>>>,
    /// The first write error. It is returned after the run's teardown.
    failure: Option<StoreError>,
}

impl<'a> Recorder<'a> {
    pub(super) fn new(
        request: &Request<'_>,
        directory: &'a RunDirectory,
        screen: &'a mut dyn Screen,
    ) -> Result<Self, StoreError> {
        let plan = request.plan;
        Ok(Self {
            analysis: match request.clock {
                ClockKind::Real => Analysis::beside(plan, request.mode),
                ClockKind::Virtual => Analysis::of(plan, request.mode),
            },
            activity: Activity::new(plan),
            shows_operations: request.show_operations,
            log: Log::create(directory)?,
            screen,
            directory,
            follower: request.log_stderr.then(Follower::default),
            has_client_logs: plan.host_kind().has_servers(),
            message_lines: None,
            failure: None,
        })
    }

    /// Collects the lines of `--log-net-send` and `--log-net-recv`.
    pub(super) fn watch_messages(&mut self, world: &mut World, request: &Request<'_>) {
        let (log_sent, log_received) = (request.log_sent, request.log_received);
        if !log_sent && !log_received {
            return;
        }
        let message_lines = Rc::clone(self.message_lines.insert(Rc::default()));
        world.watch(move |event| {
            let word = match event.end {
                MessageEnd::Sent if log_sent => "send",
                MessageEnd::Delivered if log_received => "recv",
                MessageEnd::Sent | MessageEnd::Delivered => return,
            };
            let MessageEvent { message, src, dest, body, .. } = event;
            let line = format!(
                "{word} {{\"id\":{message},\"src\":\"{src}\",\"dest\":\"{dest}\",\"body\":{body}}}"
            );
            message_lines.borrow_mut().push(text::escape_lines(&line));
        });
    }

    /// Shows the nodes' last output, and returns the analysis and the log.
    pub(super) fn close(mut self) -> Result<(Analysis, Log), StoreError> {
        self.follow_logs();
        if let Some(follower) = self.follower {
            follower.finish(&mut |line| self.screen.line(line));
        }
        match self.failure {
            Some(failure) => Err(failure),
            None => Ok((self.analysis, self.log)),
        }
    }

    /// Shows the nodes' new stderr output, with `--log-stderr`.
    fn follow_logs(&mut self) {
        if let Some(follower) = &mut self.follower {
            for node in self.activity.members() {
                follower.add(self.directory.node_log(node.as_str()));
                if self.has_client_logs {
                    follower
                        .add(self.directory.node_log(glomers_world::client_name(node).as_str()));
                }
            }
            follower.follow(&mut |line| self.screen.line(line));
        }
    }

    fn flush(&mut self) {
        if let Err(error) = self.log.flush() {
            self.failure.get_or_insert(error);
        }
    }

    /// Shows an event, and writes it to the log.
    pub(super) fn announce(&mut self, line: &str) {
        self.screen.event(line);
        self.write(line);
    }

    fn write(&mut self, line: &str) {
        if let Err(error) = self.log.write(line) {
            self.failure.get_or_insert(error);
        }
    }

    fn progress(&self, world: &World, elapsed: Time) -> Progress {
        Progress {
            elapsed,
            operations: self.analysis.counts(),
            messages: world.network_statistics().all.msg_count,
            complaints: world.protocol_violations().count_by_node().values().sum(),
        }
    }
}

impl Observer for Recorder<'_> {
    fn event(&mut self, event: &Event<'_>) {
        self.analysis.observe_event(event);
        if matches!(event, Event::CasesFailed { .. } | Event::Ended(_)) {
            return;
        }
        self.activity.observe_event(event);
        self.announce(&event.to_string());
        self.flush();
    }

    fn operation(&mut self, operation: Operation) {
        self.activity.observe(&operation);
        if self.shows_operations {
            let seconds = operation.time_ns as f64 / 1e9;
            self.screen.line(&format!(
                "{seconds:.3} s  {}",
                text::escape(&operation.to_text_line().replace('\t', "  "))
            ));
        }
        self.analysis.take(operation);
    }

    fn has_failed(&self) -> bool {
        self.analysis.has_failed()
    }

    fn turn(&mut self, world: &World, elapsed: Time) {
        if let Some(lines) = &self.message_lines {
            for line in lines.take() {
                self.screen.line(&line);
                self.write(&line);
            }
        }
        if self.screen.is_status_wanted() {
            let status = self.activity.status(world, self.progress(world, elapsed));
            self.screen.status(&status);
        }
        if self.screen.is_due(elapsed) {
            self.flush();
            self.screen.progress(&self.progress(world, elapsed));
            self.follow_logs();
        }
    }
}
