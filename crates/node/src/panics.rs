//! Catches the panics of a node's tasks, and reports each distinct panic only once.
//!
//! A node survives a panic in a handler, so one bug can cause the same panic for every message.

use std::any::Any;
use std::cell::{Cell, RefCell};
use std::panic::{self, AssertUnwindSafe};
use std::sync::Once;
use std::thread;

/// How many distinct panics are remembered.
const REMEMBERED: usize = 64;

thread_local! {
    static IS_IN_TASK: Cell<bool> = const { Cell::new(false) };
    /// Per thread, so that each test that fails shows the panic in its own output.
    static PRINTED: RefCell<RecentPanics> = RefCell::default();
}

/// The most recent distinct panics.
#[derive(Default)]
pub(crate) struct RecentPanics(Vec<String>);

impl RecentPanics {
    /// Records a panic, and returns whether it is new.
    pub(crate) fn insert(&mut self, description: &str) -> bool {
        if self.0.iter().any(|known| known == description) {
            return false;
        }
        if self.0.len() == REMEMBERED {
            self.0.remove(0);
        }
        self.0.push(description.to_owned());
        true
    }
}

/// Wraps the process's panic hook, so that it skips a task's panic if it has already printed one
/// with the same location and message. Panics outside of tasks are not affected.
pub(crate) fn install_hook() {
    static INSTALL: Once = Once::new();
    if thread::panicking() {
        // A panicking thread may not change the hook.
        return;
    }
    INSTALL.call_once(|| {
        let previous = panic::take_hook();
        panic::set_hook(Box::new(move |info| {
            let is_new = || PRINTED.with_borrow_mut(|printed| printed.insert(&info.to_string()));
            if !IS_IN_TASK.get() || is_new() {
                previous(info);
            }
        }));
    });
}

/// Polls a task. Returns the message of its panic, if it panics.
pub(crate) fn catch_in_task<T>(poll: impl FnOnce() -> T) -> Result<T, String> {
    let was_in_task = IS_IN_TASK.replace(true);
    let result = panic::catch_unwind(AssertUnwindSafe(poll));
    IS_IN_TASK.set(was_in_task);
    result.map_err(|payload| panic_text(payload.as_ref()))
}

/// The message of a panic. Payloads other than strings are rare.
pub(crate) fn panic_text(payload: &(dyn Any + Send)) -> String {
    if let Some(text) = payload.downcast_ref::<&str>() {
        (*text).to_owned()
    } else if let Some(text) = payload.downcast_ref::<String>() {
        text.clone()
    } else {
        "no message".to_owned()
    }
}

#[cfg(test)]
mod tests {
    use std::env;
    use std::process::Command;

    use glomers_protocol::NodeId;

    use crate::logging::init_logging;
    use crate::node_core::{CoreOptions, Input, NodeCore};
    use crate::outputs::Outputs;
    use crate::{Random, Router, Time};

    const IS_CHILD: &str = "GLOMERS_TEST_PANICS";

    /// Panics are printed to the process's stderr, so the test runs itself in a child process.
    #[test]
    fn each_distinct_panic_of_a_task_is_printed_and_logged_once() {
        if env::var_os(IS_CHILD).is_some() {
            init_logging();
            let (options, id) = (CoreOptions::new(Random::derive(1, "n1")), NodeId::from("n1"));
            let mut core = NodeCore::started(options, id, Vec::new(), |_| Router::new(()));
            for number in 0..20 {
                core.node().spawn(async move { panic!("task bug {}", number % 2) });
                core.step(Time::ZERO, Input::Tick, &mut Outputs::new());
                assert!(std::panic::catch_unwind(|| panic!("other bug")).is_err());
            }
            return;
        }
        let name = "panics::tests::each_distinct_panic_of_a_task_is_printed_and_logged_once";
        let mut child = Command::new(env::current_exe().unwrap());
        child.args(["--exact", name, "--nocapture"]).env(IS_CHILD, "1").env("GLOMERS_LOG", "info");
        let stderr = String::from_utf8(child.output().unwrap().stderr).unwrap();
        let counts = ["task bug 0", "task bug 1", "other bug"].map(|it| stderr.matches(it).count());
        assert_eq!(counts, [2, 2, 20], "{stderr}");
    }
}
