//! Replays a run, holds its test at some moment, and reads the data later.
//!
//! A replay ends with its only reading, so `state` can't disturb what it observes.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use super::data::Data;
use super::operation::{Layout, is_own};
use super::values::Clock;
use crate::plan::Plan;
use crate::plan::test::Hold;
use crate::run::account::Account;
use crate::run::requests::MIN_WAIT;
use crate::search::judge::baselines::with_readings;

/// The times of readings are multiples of this, so that many faults share those without faults.
const GRID_S: u64 = 25;

/// A run, and the moment from which its test does nothing.
#[derive(Clone, Copy)]
pub(super) struct Cut<'a> {
    pub(super) plan: &'a Plan,
    pub(super) run: &'a Account,
    pub(super) layout: Layout,
    pub(super) at: Duration,
}

/// When the data is read.
#[derive(Debug, Clone, Copy)]
pub(super) enum Wait {
    /// At this time in every run, so that the same records have expired.
    Until(Duration),
    /// This long after the cut.
    For(Duration),
}

impl Wait {
    pub(super) fn at_least_until(time: Duration) -> Self {
        Self::Until(Duration::from_secs((time.as_secs() + 1).next_multiple_of(GRID_S)))
    }

    /// It ends safely before a test's timeout, which the test may have started long before the cut.
    pub(super) fn before(timeout: Duration) -> Self {
        Self::For(timeout / 2)
    }

    /// The wait of a run whose cut is this much later.
    pub(super) fn delayed(self, delay: Duration) -> Self {
        match self {
            Self::Until(time) => Self::Until(time + Duration::from_secs(delay.as_secs())),
            Self::For(_) => self,
        }
    }
}

impl Cut<'_> {
    /// The replay that reads the data.
    pub(super) fn plan(&self, wait: Wait) -> Plan {
        let time = match wait {
            Wait::Until(time) => time,
            Wait::For(delay) => self.at + delay,
        };
        let mut plan = with_readings(self.plan.clone(), &[time]);
        let (limit, intervention) = (plan.time_limit, &mut plan.test_rules.intervention);
        match self.layout {
            Layout::Remote => intervention.hold = Some(Hold::Frozen(self.at..self.at + limit)),
            Layout::Embedded => {
                intervention.hold = Some(Hold::Unanswered(self.at));
                intervention.timeout = Some(limit);
            }
        }
        plan
    }

    /// Whether a replay equals the run until the cut.
    pub(super) fn is_repeated_in(&self, replay: &Account) -> bool {
        replay.test.digest.before(self.at) == self.run.test.digest.before(self.at)
    }

    /// How long after the cut a test with an embedded application has stopped waiting, if it has.
    pub(super) fn timeout_in(&self, replay: &Account) -> Option<Duration> {
        let requests = replay.exchanges.iter().filter(|it| is_own(&it.request));
        let ends = replay.test.cases.iter().map(|case| case.period.end);
        let signs = requests.map(|it| it.request.at).chain(ends);
        signs.filter_map(|at| at.checked_sub(self.at)).filter(|delay| *delay > MIN_WAIT).min()
    }
}

/// The data of the stores whose `state` has succeeded in a replay. `None` if there is none.
pub(super) fn data(replay: &Account) -> Option<Data> {
    let (mut stores, mut clock) = (BTreeMap::new(), None);
    for snapshot in &replay.snapshots {
        if let Ok(lines) = &snapshot.lines {
            stores.insert(snapshot.host.clone(), Arc::clone(lines));
            clock = Some(Clock { now: snapshot.unix_time, elapsed: replay.ready + snapshot.at });
        }
    }
    Some(Data { stores, clock: clock? })
}
