//! A timer that can be rescheduled.

use std::cell::Cell;

use crate::{Node, Notify, Time};

/// A timer that can be set, rescheduled and cleared at any time.
///
/// Use it to drive a state machine that has a deadline: set the alarm to that deadline after every
/// event, and let one task call the state machine whenever the alarm fires. At most one timer is
/// armed, no matter how often the alarm is rescheduled.
///
/// ```
/// use std::{cell::Cell, rc::Rc, time::Duration};
/// use glomers_node::{Alarm, Node, Router, testing::Harness};
///
/// let rings = Rc::new(Cell::new(0));
/// let counted = Rc::clone(&rings);
/// let mut harness = Harness::new("n1", &["n1"], move |node: Node| {
///     let alarm = Alarm::new(&node);
///     alarm.set(node.now() + Duration::from_millis(50));
///     alarm.set(node.now() + Duration::from_millis(20));
///     node.spawn(async move {
///         loop {
///             alarm.rings().await;
///             counted.set(counted.get() + 1);
///         }
///     });
///     Router::new(())
/// });
/// harness.advance(Duration::from_millis(20));
/// assert_eq!(rings.get(), 1);
/// harness.advance(Duration::from_secs(1));
/// assert_eq!(rings.get(), 1, "the alarm was moved, and goes off once");
/// ```
#[derive(Debug)]
pub struct Alarm {
    node: Node,
    due: Cell<Option<Time>>,
    changed: Notify,
}

impl Alarm {
    /// Creates an alarm that is not set.
    pub fn new(node: &Node) -> Self {
        Self { node: node.clone(), due: Cell::new(None), changed: Notify::new() }
    }

    /// Sets the alarm to `due`, replacing any earlier setting. If `due` has passed, the alarm fires
    /// immediately.
    pub fn set(&self, due: Time) {
        if self.due.replace(Some(due)) != Some(due) {
            self.changed.notify();
        }
    }

    /// Sets the alarm to `due`, unless it is already set to an earlier time.
    pub fn set_no_later_than(&self, due: Time) {
        if self.due.get().is_none_or(|earlier| due < earlier) {
            self.set(due);
        }
    }

    /// Clears the alarm, so that it does not fire until it is set again.
    pub fn clear(&self) {
        self.due.set(None);
    }

    /// When the alarm will fire, or `None` if it is not set.
    pub fn due(&self) -> Option<Time> {
        self.due.get()
    }

    /// Waits until the alarm fires, which also clears it. If several tasks are waiting, only one of
    /// them wakes each time.
    pub async fn rings(&self) {
        // Yield, so that an alarm that keeps being set to the past hits the executor's poll limit
        // instead of looping here forever.
        yield_now().await;
        loop {
            let due = self.changed.until_some(|| self.due.get()).await;
            if self.node.now() >= due {
                self.due.set(None);
                return;
            }
            let is_moved = || self.due.get() != Some(due);
            // The alarm was either rescheduled or is due. The next iteration checks which.
            let _ = self.node.timeout_at(due, self.changed.until(is_moved)).await;
        }
    }
}

/// Lets all other ready tasks run.
pub(crate) async fn yield_now() {
    let mut has_yielded = false;
    std::future::poll_fn(|context| {
        if has_yielded {
            return std::task::Poll::Ready(());
        }
        has_yielded = true;
        context.waker().wake_by_ref();
        std::task::Poll::Pending
    })
    .await;
}
