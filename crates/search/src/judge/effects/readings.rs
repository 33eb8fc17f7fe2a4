//! Replays a run, holds its test at some moment, and reads the data later.
//!
//! A replay ends with its only reading, so `state` can't disturb what it observes.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use glomers_data::reading::Data;
use glomers_data::values::Clock;
use glomers_plan::Plan;
use glomers_plan::test::Hold;
use glomers_run::account::Account;
use glomers_run::requests::MIN_WAIT;

use super::operation::{Layout, is_to_application, mock_ports};
use crate::judge::baselines::with_readings;

/// The times of readings are multiples of this, so that many faults share those without faults.
const GRID_S: u64 = 25;
/// A wait ends early if the hosts send more requests than this per second of it, on average. Some
/// workers poll every millisecond, which would make each reading take minutes.
const MAX_REQUESTS_PER_SECOND: u64 = 40;
/// That limit is never lower than in a wait of this length.
const MIN_LIMITED_WAIT_S: u64 = 100;

/// A run, and the moment from which its test does nothing.
#[derive(Clone, Copy)]
pub(super) struct Cut<'a> {
    pub(super) plan: &'a Plan,
    pub(super) run: &'a Account,
    pub(super) layout: Layout,
    pub(super) at: Duration,
    /// When its faults have ended. The limit on requests applies only afterward.
    pub(super) healed_at: Duration,
    /// How long an embedded application runs after that, if its test would stop waiting for it.
    pub(super) grace: Option<Duration>,
}

/// When the data is read.
#[derive(Debug, Clone, Copy)]
pub(super) enum Wait {
    /// At this time in every run, so that the same records have expired.
    Until(Duration),
    /// At the cut.
    None,
}

impl Wait {
    pub(super) fn at_least_until(time: Duration) -> Self {
        Self::Until(Duration::from_secs((time.as_secs() + 1).next_multiple_of(GRID_S)))
    }

    /// The wait of a run whose cut is this much later.
    pub(super) fn delayed(self, delay: Duration) -> Self {
        match self {
            Self::Until(time) => Self::Until(time + Duration::from_secs(delay.as_secs())),
            Self::None => self,
        }
    }
}

impl Cut<'_> {
    /// The replay that reads the data.
    pub(super) fn plan(&self, wait: Wait) -> Plan {
        let mut plan = with_readings(self.plan.clone(), &[self.end_of(wait)]);
        // The test's launcher may be told this limit, so it should be the same in many replays.
        let limit = Duration::from_secs((plan.time_limit.as_secs() + 1).next_power_of_two());
        self.hold(&mut plan, limit, wait);
        plan
    }

    /// The replay that ends a held test after the wait. Only then does the launcher report the
    /// cases, one of which may have timed out in a process that is still running.
    pub(super) fn plan_of_report(&self, wait: Wait) -> Plan {
        let mut plan = self.plan.clone();
        self.hold(&mut plan, self.end_of(wait) + MIN_WAIT, wait);
        plan
    }

    fn hold(&self, plan: &mut Plan, limit: Duration, wait: Wait) {
        let intervention = &mut plan.test_rules.intervention;
        let since = self.at.max(self.healed_at);
        let seconds = self.end_of(wait).saturating_sub(since).as_secs().max(MIN_LIMITED_WAIT_S);
        intervention.max_requests = Some((seconds * MAX_REQUESTS_PER_SECOND, since));
        match self.layout {
            Layout::Remote => intervention.hold = Some(Hold::Frozen(self.at..self.at + limit)),
            Layout::Embedded => {
                let mocks = mock_ports(&self.run.exchanges);
                let frozen = self.grace.map(|grace| self.at + grace..self.at + grace + limit);
                intervention.hold = Some(Hold::Unanswered { at: self.at, mocks, frozen });
                intervention.timeout = Some(limit);
            }
        }
    }

    fn end_of(&self, wait: Wait) -> Duration {
        match wait {
            Wait::Until(time) => time,
            Wait::None => self.at,
        }
    }

    /// Whether a replay equals the run until the cut.
    pub(super) fn is_repeated_in(&self, replay: &Account) -> bool {
        replay.test.digest.before(self.at) == self.run.test.digest.before(self.at)
    }

    /// How long after the cut a test with an embedded application has stopped waiting, if it has.
    pub(super) fn timeout_in(&self, replay: &Account, wait: Wait) -> Option<Duration> {
        let mocks = mock_ports(&self.run.exchanges);
        let requests = replay.exchanges.iter().filter(|it| is_to_application(it, &mocks));
        let ends = replay.test.cases.iter().map(|case| case.period.end);
        let signs = requests.map(|it| it.request.at).chain(ends);
        let first = signs.filter(|at| (self.at + MIN_WAIT..self.end_of(wait)).contains(at)).min();
        first.map(|at| at.saturating_sub(self.at))
    }
}

/// The data of the stores whose `state` has succeeded in a replay. `None` if there is none.
pub(super) fn data(replay: &Account) -> Option<Data> {
    let mut stores = BTreeMap::new();
    let mut clock = None;
    for snapshot in &replay.snapshots {
        if let Ok(lines) = &snapshot.lines {
            stores.insert(snapshot.host.clone(), Arc::clone(lines));
            clock = Some(Clock { now: snapshot.unix_time, elapsed: replay.ready + snapshot.at });
        }
    }
    Some(Data { stores, clock: clock? })
}
