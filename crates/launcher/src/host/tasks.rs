//! Runs a task for each message on stdin, and reports how it ended.

use std::collections::VecDeque;
use std::io::{self, BufRead, Stdin, Write};
use std::os::fd::{AsFd, BorrowedFd};
use std::os::unix::process::ExitStatusExt;
use std::process::Stdio;
use std::time::{Duration, Instant};

use glomers_protocol::{Body, ErrorCode, RpcError};
use glomers_text::span::Span;
use glomers_world::ExitStatus;
use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use serde::Deserialize;
use serde_json::{Value, json};

use super::cases::{self, Reader, Reports};
use super::process::{Process, log};
use super::{clock, failure, stacks};
use crate::{
    Announcement, CASE, CHECK, CaseRequest, CaseStatus, EXPIRE, FailureStack, Prestart, RUN,
    ServerCommand, SuiteEnd, SuiteReport, TERMINATE,
};

/// The tasks of a host.
pub(super) struct Tasks {
    commands: Vec<ServerCommand>,
    is_root: bool,
    /// `None` if there is no task, or the input has ended.
    input: Option<Stdin>,
    /// The incomplete line at the end of the input.
    line: Vec<u8>,
    running: Vec<Execution>,
    /// The executions that wait for the name of their case, oldest first.
    prestarted: VecDeque<io::Result<Execution>>,
}

struct Execution {
    request: Value,
    process: Process,
    start: Instant,
    exact_start: Duration,
}

impl Tasks {
    pub(super) fn new(
        commands: Vec<ServerCommand>,
        is_root: bool,
        is_deployed: bool,
    ) -> io::Result<Self> {
        let input = (is_deployed || !commands.is_empty()).then(io::stdin);
        if let Some(input) = &input {
            fcntl(input, FcntlArg::F_SETFL(OFlag::O_NONBLOCK))?;
        }
        let (line, running, prestarted) = Default::default();
        Ok(Self { commands, is_root, input, line, running, prestarted })
    }

    /// The files to wait for.
    pub(super) fn files(&self) -> impl Iterator<Item = BorrowedFd<'_>> {
        let outputs = self.running.iter().filter_map(|execution| execution.process.output());
        self.input.iter().map(AsFd::as_fd).chain(outputs)
    }

    /// The time until the next timeout.
    pub(super) fn time_left(&self) -> Option<Duration> {
        self.running.iter().map(Execution::time_left).min()
    }

    /// Reports the tasks that have ended, and starts the requested ones. Returns whether the
    /// servers are asked to terminate.
    pub(super) fn advance(&mut self, has_signal: bool) -> io::Result<bool> {
        let mut must_terminate = false;
        for mut execution in std::mem::take(&mut self.running) {
            if !execution.advance(has_signal)? {
                self.running.push(execution);
            }
        }
        while let Some(input) = &self.input {
            match input.lock().read_until(b'\n', &mut self.line) {
                Ok(0) => self.input = None,
                Ok(_) => {
                    let request: Value = serde_json::from_slice(&std::mem::take(&mut self.line))?;
                    if request["body"]["type"] == TERMINATE {
                        must_terminate = true;
                    } else if request["body"]["type"] == EXPIRE {
                        self.running.iter_mut().for_each(Execution::expire);
                    } else if request["body"]["type"] == Prestart::TYPE {
                        self.prestart(Prestart::deserialize(&request["body"])?)?;
                    } else {
                        self.start(request)?;
                    }
                }
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => break,
                Err(error) => return Err(error),
            }
        }
        Ok(must_terminate)
    }

    fn command(&self, name: &str) -> io::Result<&ServerCommand> {
        let command = self.commands.iter().find(|command| command.name == name);
        command.ok_or_else(|| io::Error::other(format!("there is no task {name:?}")))
    }

    fn prestart(&mut self, Prestart { results, class }: Prestart) -> io::Result<()> {
        // Otherwise the next request runs the whole suite, and says so.
        let Ok(command) = cases::select_class(self.command(CASE)?, &class) else { return Ok(()) };
        let command = ServerCommand { name: RUN.to_owned(), ..command };
        let reader = Reader::new(&command, results);
        let execution = Execution::start(command, Some(reader), self.is_root, Stdio::piped());
        self.prestarted.push_back(execution);
        Ok(())
    }

    fn start(&mut self, request: Value) -> io::Result<()> {
        let command = self.command(request["body"]["type"].as_str().unwrap_or_default())?.clone();
        let wanted: Option<CaseRequest> = serde_json::from_value(request["body"]["cases"].clone())?;
        let CaseRequest { only, results, timeout_ms } = wanted.clone().unwrap_or_default();
        let prestarted = only.as_ref().and_then(|case| Some((self.prestarted.pop_front()?, case)));
        let may_have_ended = prestarted.is_some();
        let started = match prestarted {
            Some((execution, case)) => execution.map(|execution| execution.with_input(case)),
            None => {
                let single = only.and_then(|case| self.select(&case, results.is_some()));
                let chosen = single.unwrap_or_else(|| command.clone());
                let reader = wanted.map(|_| Reader::new(&command, results));
                Execution::start(chosen, reader, self.is_root, Stdio::null())
            }
        };
        let mut execution = match started {
            Ok(execution) => Execution { request, ..execution },
            Err(error) => {
                let text = format!("could not execute {}: {error}", command.program.display());
                log(format!("[{}] {text}\n", command.name).as_bytes());
                let error = RpcError::new(ErrorCode::ABORT, text);
                return report(&request, &command.name, Some(error), None, &[]);
            }
        };
        execution.process.command.timeout =
            timeout_ms.map(Duration::from_millis).or(command.timeout);
        if !(may_have_ended && execution.advance(true)?) {
            self.running.push(execution);
        }
        Ok(())
    }

    /// The command that runs only this case in place of [`RUN`], if there is one.
    fn select(&self, case: &str, is_from_xml: bool) -> Option<ServerCommand> {
        let explain = |reason: &String| {
            let text = format!("running the whole suite instead of {case:?}, because {reason}");
            log(format!("[{RUN}] {text}\n").as_bytes());
        };
        let selected = cases::select(self.command(CASE).ok()?, case, is_from_xml);
        Some(ServerCommand { name: RUN.to_owned(), ..selected.inspect_err(explain).ok()? })
    }
}

impl Execution {
    /// It has no request yet.
    fn start(
        command: ServerCommand,
        cases: Option<Reader>,
        is_root: bool,
        stdin: Stdio,
    ) -> io::Result<Self> {
        let mut process = Process::start(command, is_root, stdin)?;
        process.cases = cases;
        Ok(Self { request: Value::Null, process, start: clock::now(), exact_start: clock::exact() })
    }

    /// Gives it all of its standard input. It may have ended without reading that.
    fn with_input(mut self, text: &str) -> Self {
        let _ = self.process.child.stdin.take().map(|mut stdin| stdin.write_all(text.as_bytes()));
        self
    }

    fn timeout(&self) -> Duration {
        self.process.command.timeout.unwrap_or_default()
    }

    fn expire(&mut self) {
        self.process.command.timeout =
            Some(Duration::from_secs((clock::now() - self.start).as_secs()));
    }

    fn time_left(&self) -> Duration {
        self.timeout().saturating_sub(clock::now() - self.start)
    }

    /// Copies its output. Returns whether it has ended.
    fn advance(&mut self, has_signal: bool) -> io::Result<bool> {
        let status = if has_signal { self.process.child.try_wait()? } else { None };
        if let Some(cases) = &mut self.process.cases {
            cases.now_us = (clock::exact() - self.exact_start).as_micros() as u64;
        }
        self.process.copy_output()?;
        if status.is_none() && !self.time_left().is_zero() {
            return Ok(false);
        }
        let timeout = Span(self.timeout());
        self.process.end_line();
        let Process { command, lines, child, cases, .. } = &mut self.process;
        let mut stacks = Vec::new();
        let mut error = match status {
            Some(status) if status.success() => None,
            Some(status) => {
                let output = lines.make_contiguous();
                let text = failure::describe(&ExitStatus::from(status), output);
                if [RUN, CHECK].contains(&command.name.as_str()) {
                    stacks.extend(failure::stack(&text, output));
                }
                Some(RpcError::new(ErrorCode::ABORT, text))
            }
            None => {
                // The task may have left its group.
                let _ = killpg(Pid::from_raw(child.id().cast_signed()), Signal::SIGKILL);
                child.kill().and_then(|()| child.wait())?;
                let outcome = format!("did not end within {timeout}");
                log(format!("[{}] {outcome}\n", command.name).as_bytes());
                let text = failure::describe(&outcome, lines.make_contiguous());
                Some(RpcError::new(ErrorCode::TIMEOUT, text))
            }
        };
        let mut suite = None;
        if let Some(reader) = cases.take() {
            let (elapsed_us, reports) = (reader.now_us, reader.finish());
            error = error.or_else(|| hidden_failure(&reports));
            let end = match status {
                None => SuiteEnd::TimedOut,
                Some(status) if status.signal().is_some() => SuiteEnd::Killed,
                Some(_) if reports.truncation.is_some() => SuiteEnd::Truncated,
                Some(_) if reports.lacks_plan => SuiteEnd::Unplanned,
                Some(_) => SuiteEnd::Complete,
            };
            // The last trace in the output may be that of any failed case.
            if reports.cases.iter().any(|case| case.status != CaseStatus::Passed) {
                stacks = stacks::of_cases(&reports.cases);
            }
            suite = Some(SuiteReport { cases: reports.cases, elapsed_us, end });
        }
        report(&self.request, &command.name, error, suite, &stacks).map(|()| true)
    }
}

/// The error of a runner whose status of 0 does not reflect its results.
fn hidden_failure(reports: &Reports) -> Option<RpcError> {
    let failure = reports.cases.iter().find_map(|case| {
        // In Go, the earlier entries may be mere logs.
        let marked = case.messages.iter().find(|message| message.logged_from.is_none());
        let message = marked.or(case.messages.last())?;
        matches!(case.status, CaseStatus::Failed | CaseStatus::Unfinished)
            .then(|| format!("{} failed: {}", case.name, message.summary))
    });
    let problem = failure.or_else(|| reports.truncation.clone())?;
    Some(RpcError::new(ErrorCode::ABORT, format!("exited with status 0, but {problem}")))
}

/// Announces the end of a task, and replies if its request expects that.
fn report(
    request: &Value,
    task: &str,
    error: Option<RpcError>,
    suite: Option<SuiteReport>,
    stacks: &[FailureStack],
) -> io::Result<()> {
    // The stacks share the write of the announcement, so that they add no call to the run.
    let end = if error.is_none() { Announcement::Succeeded } else { Announcement::Failed };
    log(format!("{}{}\n", stacks::to_log(stacks), end(task)).as_bytes());
    let Some(id) = request["body"].get("msg_id") else { return Ok(()) };
    let mut body = match error {
        Some(error) => json!({ "type": "error", "code": error.code, "text": error.text }),
        None => json!({ "type": format!("{task}_ok") }),
    };
    if let Some(SuiteReport { cases, elapsed_us, end }) = suite {
        (body["cases"], body["elapsed_us"], body["end"]) =
            (json!(cases), json!(elapsed_us), json!(end));
    }
    body["in_reply_to"] = id.clone();
    let reply = json!({ "src": request["dest"], "dest": request["src"], "body": body });
    io::stdout().write_all(format!("{reply}\n").as_bytes())
}
