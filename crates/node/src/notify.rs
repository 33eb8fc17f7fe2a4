//! Waiting for a condition.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::fmt;
use std::pin::Pin;
use std::task::{Context, Poll, Waker};

/// Lets tasks wait for a condition that other tasks of the same node make true.
///
/// Keep a `Notify` next to the state that the condition reads, and call [`notify`](Self::notify)
/// after each change. Wake-ups can't be lost: the condition is tested before waiting and again
/// after each notification, in the order in which the tasks started waiting.
///
/// ```
/// use std::cell::Cell;
/// use glomers_node::{Node, NodeId, Notify, Router, RpcError, messages, testing::Harness};
///
/// messages! {
///     "await_stock" struct AwaitStock { at_least: u64 }
///         => "await_stock_ok" struct AwaitStockOk {};
///     "delivery" struct Delivery { count: u64 };
/// }
///
/// #[derive(Default)]
/// struct Store { stock: Cell<u64>, changed: Notify }
///
/// impl Store {
///     async fn await_stock(&self, request: AwaitStock) -> Result<AwaitStockOk, RpcError> {
///         self.changed.until(|| self.stock.get() >= request.at_least).await;
///         Ok(AwaitStockOk {})
///     }
///
///     async fn delivery(&self, _src: NodeId, delivery: Delivery) {
///         self.stock.set(self.stock.get() + delivery.count);
///         self.changed.notify();
///     }
/// }
///
/// let start = |_node: Node| {
///     Router::new(Store::default()).on(Store::await_stock).on_notice(Store::delivery)
/// };
/// let mut harness = Harness::new("n1", &["n1"], start);
/// harness.send_line(
///     r#"{"src":"c1","dest":"n1","body":{"type":"await_stock","msg_id":1,"at_least":5}}"#,
/// );
/// let delivery = r#"{"src":"n2","dest":"n1","body":{"type":"delivery","count":3}}"#;
/// assert!(harness.send_line(delivery).is_empty());
/// assert_eq!(harness.send_line(delivery).len(), 1);
/// ```
#[derive(Default)]
pub struct Notify {
    /// The waiting tasks, in the order in which they began to wait.
    waiting: RefCell<BTreeMap<u64, Waker>>,
    wait_count: Cell<u64>,
}

impl Notify {
    /// Creates a `Notify` with no waiting tasks.
    pub fn new() -> Self {
        Self::default()
    }

    /// Wakes every waiting task. Each tests its condition again once the running task yields.
    pub fn notify(&self) {
        for (_, waker) in self.waiting.take() {
            waker.wake();
        }
    }

    /// Waits until the condition holds. Returns at once if it already does.
    pub async fn until(&self, mut condition: impl FnMut() -> bool) {
        self.until_some(|| condition().then_some(())).await;
    }

    /// Waits until `find` returns a value, and returns that value.
    pub async fn until_some<T>(&self, find: impl FnMut() -> Option<T>) -> T {
        Until { notify: self, find, key: None }.await
    }
}

impl fmt::Debug for Notify {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Notify").field("waiting", &self.waiting.borrow().len()).finish()
    }
}

struct Until<'a, F> {
    notify: &'a Notify,
    find: F,
    /// The key of the task's waker in `waiting`, if it is registered.
    key: Option<u64>,
}

// The future holds no pointer into itself.
impl<F> Unpin for Until<'_, F> {}

impl<T, F: FnMut() -> Option<T>> Future for Until<'_, F> {
    type Output = T;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<T> {
        if let Some(found) = (self.find)() {
            return Poll::Ready(found);
        }
        let mut waiting = self.notify.waiting.borrow_mut();
        // A notification removes the task from the queue, so it rejoins at the back.
        let key = match self.key {
            Some(key) if waiting.contains_key(&key) => key,
            _ => {
                let key = self.notify.wait_count.get();
                self.notify.wait_count.set(key + 1);
                key
            }
        };
        waiting.insert(key, context.waker().clone());
        drop(waiting);
        self.key = Some(key);
        Poll::Pending
    }
}

/// A canceled wait must remove its waker.
impl<F> Drop for Until<'_, F> {
    fn drop(&mut self) {
        if let Some(key) = self.key {
            self.notify.waiting.borrow_mut().remove(&key);
        }
    }
}

#[cfg(test)]
mod tests;
