//! Finds the first system call at which two runs differ.
//!
//! Some results differ in all runs, such as the inode of a pipe, and few programs use them. So the
//! runs differ only once a program makes another call. Earlier results are its possible causes.

use std::collections::BTreeMap;
use std::path::Path;
use std::{fmt, io};

use glomers_node::Time;
use glomers_plan::Plan;
use glomers_platform::scratch::Scratch;
use glomers_protocol::text::excerpt;
use glomers_store::run_directory::StoreError;
use glomers_store::run_directory::journal::Journal;
use glomers_trace::rows;
use glomers_world::{CallLog, HostCall};

use super::TestError;
use super::determinism::timestamp;
use super::virtual_run::scratch_directory;

/// How many of a host's different results are listed.
const MAX_RESULTS: usize = 3;
/// How much of a call is shown, in characters.
const CALL_CHARS: usize = 200;
const LABELS: [&str; 2] = ["first run ", "second run"];

/// The temporary logs of two runs.
pub(crate) struct CallLogs {
    pub(crate) first: CallLog,
    pub(crate) second: CallLog,
    _directory: Scratch,
}

/// The first call that differs in its time, its thread, its name or its arguments.
#[derive(Debug)]
pub(crate) struct CallDifference {
    /// The call in each run. `None` if that run made no more calls.
    calls: [Option<HostCall>; 2],
    /// The latest calls of their hosts that differed only in their results, oldest first.
    results: Vec<[HostCall; 2]>,
    /// The end of the first run's startup.
    origin: Time,
}

impl CallLogs {
    pub(crate) fn new(plan: &Plan) -> Result<Self, TestError> {
        let directory = scratch_directory(plan)?;
        let create = |name| {
            let path = directory.path().join(name);
            CallLog::create(&path).map_err(|error| StoreError::new("write", path, error))
        };
        let (first, second) = (create("first.calls")?, create("second.calls")?);
        Ok(Self { first, second, _directory: directory })
    }

    /// `None` if the programs made the same calls in both runs.
    pub(crate) fn compare(self, first_run: &Path) -> io::Result<Option<CallDifference>> {
        let (origin, _) = Journal::open(first_run)?.read(|it| rows::origin(&mut it.records()));
        first_difference(self.first.read()?, self.second.read()?, origin)
    }
}

fn first_difference(
    mut first: impl Iterator<Item = io::Result<HostCall>>,
    mut second: impl Iterator<Item = io::Result<HostCall>>,
    origin: Time,
) -> io::Result<Option<CallDifference>> {
    let mut results: BTreeMap<String, Vec<[HostCall; 2]>> = BTreeMap::new();
    loop {
        match [first.next().transpose()?, second.next().transpose()?] {
            [None, None] => return Ok(None),
            [Some(one), Some(other)] if is_same_call(&one, &other) => {
                if one.logged.result != other.logged.result {
                    remember(results.entry(one.host.clone()).or_default(), [one, other]);
                }
            }
            calls => {
                let of_hosts = calls.iter().flatten().filter_map(|it| results.remove(&it.host));
                let results = of_hosts.flatten().collect();
                return Ok(Some(CallDifference { calls, results, origin }));
            }
        }
    }
}

fn is_same_call(one: &HostCall, other: &HostCall) -> bool {
    (one.time, &one.host) == (other.time, &other.host)
        && (&one.logged.thread, &one.logged.call) == (&other.logged.thread, &other.logged.call)
}

/// Keeps only the latest result per file, so that frequent ones don't displace all others.
fn remember(latest: &mut Vec<[HostCall; 2]>, pair: [HostCall; 2]) {
    latest.retain(|[known, _]| subject(known) != subject(&pair[0]));
    if latest.len() == MAX_RESULTS {
        latest.remove(0);
    }
    latest.push(pair);
}

fn subject(HostCall { logged, .. }: &HostCall) -> &str {
    if logged.file.is_empty() { &logged.call } else { &logged.file }
}

fn caller(HostCall { time, host, logged }: &HostCall, origin: Time) -> String {
    format!("{}: {host}, {}", timestamp(*time, Some(origin)), logged.thread)
}

fn describe(HostCall { logged, .. }: &HostCall) -> String {
    let call = excerpt(logged.call.as_bytes(), CALL_CHARS);
    if logged.file.is_empty() {
        return call;
    }
    format!("{call} on {}", excerpt(logged.file.as_bytes(), CALL_CHARS))
}

impl fmt::Display for CallDifference {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(formatter, "The first system call that differs:")?;
        for (label, call) in LABELS.iter().zip(&self.calls) {
            let Some(call) = call else {
                writeln!(formatter, "  {label}  (no further call)")?;
                continue;
            };
            writeln!(formatter, "  {label}  {}", caller(call, self.origin))?;
            writeln!(formatter, "  {:1$}  {2}", "", label.len(), describe(call))?;
        }
        if !self.results.is_empty() {
            writeln!(
                formatter,
                "The latest results that differed before it, which may be the cause:"
            )?;
        }
        for pair in &self.results {
            writeln!(formatter, "  {}: {}", caller(&pair[0], self.origin), describe(&pair[0]))?;
            for (label, HostCall { logged, .. }) in LABELS.iter().zip(pair) {
                let result = if logged.result.is_empty() { "(waits)" } else { &logged.result };
                writeln!(formatter, "    {label}  {result}")?;
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use glomers_world::LoggedCall;

    use super::*;

    /// Each call has a host, a thread, a name and a result.
    fn compare(first: &str, second: &str) -> Option<CallDifference> {
        let parse = |text: &str| {
            let words = Vec::from_iter(text.split(' ').map(str::to_owned));
            let [host, thread, call, result] = words.try_into().unwrap();
            let logged = LoggedCall { thread, call, result, file: String::new() };
            Ok(HostCall { time: Time::ZERO, host, logged })
        };
        let [first, second] = [first, second].map(|calls| calls.split(", ").map(parse));
        first_difference(first, second, Time::ZERO).unwrap()
    }

    #[test]
    fn a_result_alone_is_not_a_difference() {
        assert!(compare("n0 a stat 1", "n0 a stat 2").is_none());
        for other in ["n1 a stat 1", "n0 b stat 1", "n0 a read 1", "n0 a stat 1, n0 a stat 1"] {
            assert!(compare("n0 a stat 1", other).is_some(), "{other}");
        }
    }

    #[test]
    fn the_possible_causes_are_the_latest_results_of_the_same_host() {
        let calls = "n0 a open #, n0 a read #, n1 a recv #, n0 a poll #, n0 a stat #, \
                     n0 a stat #, n0 a sync 0, n0 a write(#) 0, n0 a wait #";
        let difference = compare(&calls.replace('#', "1"), &calls.replace('#', "2")).unwrap();
        assert_eq!(difference.calls.map(|it| it.unwrap().logged.call), ["write(1)", "write(2)"]);
        let causes = Vec::from_iter(difference.results.iter().map(|[it, _]| subject(it)));
        assert_eq!(causes, ["read", "poll", "stat"]);
    }
}
