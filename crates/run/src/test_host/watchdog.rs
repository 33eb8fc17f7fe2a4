//! Ends an execution that a fault has left waiting beside a busy poller. Some workers poll every
//! millisecond, so the test's own timeout would take many minutes of real time.

use std::cell::Cell;
use std::rc::Rc;

use glomers_launcher::EXPIRE;
use glomers_plan::cluster_file::TEST;
use glomers_plan::test::TestPlan;
use glomers_world::{Side, World};
use serde_json::json;

/// After the faults, an execution may cause this many requests, besides twice the usual ones.
const SPARE_REQUESTS: u64 = 12_000;

pub(super) struct Watchdog {
    /// The requests since the last fault, or the start of the last execution.
    requests: Rc<Cell<u64>>,
    /// `None` outside a sweep, and in a replay that waits for a reading.
    limit: Option<u64>,
    has_expired: bool,
}

impl Watchdog {
    pub(super) fn new(rules: &TestPlan, world: &mut World) -> Self {
        let requests = Rc::<Cell<u64>>::default();
        let count = Rc::clone(&requests);
        world.watch_payloads(move |payload| {
            count.set(
                count.get() + u64::from(!matches!(payload.connection, Some((_, Side::Acceptor)))),
            );
        });
        let applies = rules.is_lenient && rules.intervention.max_requests.is_none();
        let limit = applies.then_some(SPARE_REQUESTS + 2 * rules.habits.requests);
        Self { requests, limit, has_expired: false }
    }

    /// Call it after each turn. An execution `is_late` if it is still running after all faults.
    pub(super) fn act(&mut self, is_late: bool, world: &mut World) {
        if !is_late {
            self.requests.set(0);
        } else if !self.has_expired
            && self.limit.is_some_and(|limit| self.requests.get() > limit)
            && let Some(host) = world.find(&TEST.into())
        {
            world.write_to_console(host, &json!({ "body": { "type": EXPIRE } }).to_string());
            self.has_expired = true;
        }
    }

    /// Call it when an execution has ended. Returns whether it was cut short.
    pub(super) fn reset(&mut self) -> bool {
        self.requests.set(0);
        std::mem::take(&mut self.has_expired)
    }
}
