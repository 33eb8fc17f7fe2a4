//! Assertions across all runs of a node: conditions that must always hold, and events that must
//! happen in at least one run.
//!
//! An ordinary `assert!` aborts the handler, and can't report that something never happened. With
//! these macros, the handler continues and Glomers receives a report:
//!
//! - [`assert_always!`] fails a run in which the condition is ever false, and a sweep in which it
//!   is never evaluated.
//! - [`assert_always_or_unreachable!`] fails a run in which the condition is ever false.
//! - [`assert_unreachable!`] fails a run that reaches it.
//! - [`assert_sometimes!`] fails a sweep in which the condition is never true.
//! - [`assert_reachable!`] fails a sweep that never reaches it.
//! - [`assert_same!`] fails a run in which two nodes report different values for one key.
//!
//! The names, semantics and report format of the first five are those of [Antithesis's
//! SDKs](https://antithesis.com/docs/using_antithesis/sdk/). Like the SDKs for other languages,
//! [`run`](crate::run) appends each report to the file in `ANTITHESIS_SDK_LOCAL_OUTPUT`. A test
//! that uses [`testing`](crate::testing) panics if an assertion fails.
//!
//! ```
//! use glomers_node::{
//!     Node, Router, RpcError, assert_always, assert_sometimes, messages, testing::Harness,
//! };
//! use std::cell::Cell;
//!
//! messages! { "withdraw" struct Withdraw { amount: u64 } => "withdraw_ok" struct WithdrawOk {}; }
//!
//! struct Account { balance: Cell<u64> }
//!
//! impl Account {
//!     async fn withdraw(&self, request: Withdraw) -> Result<WithdrawOk, RpcError> {
//!         let left = self.balance.get().checked_sub(request.amount);
//!         assert_sometimes!(left.is_none(), "a client asks for more than there is");
//!         self.balance.set(left.unwrap_or(0));
//!         assert_always!(left.is_some(), "only what is there is paid out", &request);
//!         Ok(WithdrawOk {})
//!     }
//! }
//!
//! let start = |_: Node| Router::new(Account { balance: Cell::new(5) }).on(Account::withdraw);
//! let mut harness = Harness::new("n1", &["n1"], start);
//! harness
//!     .send_line(r#"{"src":"c1","dest":"n1","body":{"type":"withdraw","msg_id":1,"amount":3}}"#);
//! let panic = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| {
//!     harness.send_line(
//!         r#"{"src":"c1","dest":"n1","body":{"type":"withdraw","msg_id":2,"amount":3}}"#,
//!     )
//! }));
//! let text = *panic
//!     .expect_err("3 of 2 were paid out")
//!     .downcast::<String>()
//!     .expect("it says what is wrong");
//! assert!(text.contains(r#"n1: "only what is there is paid out" was false"#), "{text}");
//! ```
//!
//! An assertion about one node is reported at most twice until the node restarts: the first time
//! its condition is true, and the first time it is false. Any other evaluation costs a lookup in a
//! small set. Details are serialized only for a report.

pub(crate) mod agreement;
pub(crate) mod assertion;
#[cfg_attr(target_family = "wasm", path = "assertions/no_catalog.rs")]
mod catalog;
mod macros;
pub(crate) mod report;

use std::cell::RefCell;
use std::collections::BTreeSet;

pub use catalog::*;
use glomers_protocol::RawValue;
use serde::Serialize;

use self::agreement::KeyedValue;
use self::assertion::{AssertType, Assertion, Location};
use self::report::Report;
// Macros are exported from the crate root.
#[doc(no_inline)]
pub use crate::{
    assert_always, assert_always_or_unreachable, assert_reachable, assert_same, assert_sometimes,
    assert_unreachable,
};

/// The source location and properties of one assertion. The macros create it.
#[derive(Debug)]
pub struct Site {
    /// The kind of assertion as Antithesis displays it, such as `Always`.
    pub display_type: &'static str,
    /// When the condition must hold.
    pub assert_type: AssertType,
    /// Whether some run must evaluate it.
    pub must_hit: bool,
    /// The message that identifies it.
    pub message: &'static str,
    /// The path of its module.
    pub module: &'static str,
    /// Returns the path of a function inside the function that has the assertion.
    pub here: fn() -> &'static str,
    /// Its source file.
    pub file: &'static str,
    /// Its line, from 1.
    pub line: u32,
    /// Its column, from 1.
    pub column: u32,
}

/// The assertion reports of one node.
#[derive(Debug, Default)]
pub(crate) struct Reports {
    /// The address of each assertion that was evaluated, with the value of its condition.
    seen: BTreeSet<(usize, bool)>,
    new: Vec<Report>,
}

thread_local! {
    /// The reports of the node that is being stepped on this thread. Reports made outside any node
    /// are never read.
    static REPORTS: RefCell<Reports> =
        const { RefCell::new(Reports { seen: BTreeSet::new(), new: Vec::new() }) };
}

impl Reports {
    /// Swaps these reports with the thread's current reports. A second call swaps them back.
    pub(crate) fn swap(&mut self) {
        REPORTS.with_borrow_mut(|current| std::mem::swap(current, self));
    }

    pub(crate) fn take(&mut self) -> Vec<Report> {
        std::mem::take(&mut self.new)
    }
}

/// Reports the assertions declared in a server's crate. `server` is the name of the server's type.
/// Other servers in the same program may have different assertions.
pub(crate) fn report_catalog_of(server: &str) {
    let crates: BTreeSet<&str> = server
        .split(|character: char| !(character.is_alphanumeric() || "_:".contains(character)))
        .filter_map(|path| path.split("::").next())
        .collect();
    let is_of_server =
        |site: &&&Site| crates.contains(site.module.split("::").next().unwrap_or_default());
    let listed = CATALOGUE.iter().filter(is_of_server);
    let listed = listed.map(|site| site.assertion(false, false, Box::<RawValue>::default()));
    let listed: Vec<Report> = listed.map(Box::new).map(Report::Assertion).collect();
    REPORTS.with_borrow_mut(|reports| reports.new.extend(listed));
}

impl Site {
    /// Whether the condition has this value for the first time since the node started.
    pub fn is_new(&self, condition: bool) -> bool {
        let address = std::ptr::from_ref(self).addr();
        REPORTS.with_borrow_mut(|reports| reports.seen.insert((address, condition)))
    }

    /// Reports the condition, with its details.
    pub fn report(&self, condition: bool, details: &impl Serialize) {
        let details = serde_json::value::to_raw_value(details).unwrap_or_else(|error| {
            let text = format!("the details cannot be serialized as JSON: {error}");
            serde_json::value::to_raw_value(&text).expect("a text is JSON")
        });
        let assertion = self.assertion(true, condition, details);
        if assertion.is_violated() {
            tracing::error!("{assertion}");
        }
        REPORTS.with_borrow_mut(|reports| reports.new.push(Report::Assertion(Box::new(assertion))));
    }

    fn assertion(&self, hit: bool, condition: bool, details: Box<RawValue>) -> Assertion {
        let function = (self.here)();
        Assertion {
            hit,
            must_hit: self.must_hit,
            assert_type: self.assert_type,
            display_type: self.display_type.to_owned(),
            message: self.message.to_owned(),
            condition,
            id: self.message.to_owned(),
            location: Location {
                class: self.module.to_owned(),
                function: function.strip_suffix("::here").unwrap_or(function).to_owned(),
                file: self.file.to_owned(),
                begin_line: self.line,
                begin_column: self.column,
            },
            details,
        }
    }
}

/// Reports an evaluation of [`assert_same!`].
#[track_caller]
pub fn report_same(key: &impl Serialize, value: &impl Serialize, message: &str) {
    let texts = serde_json::value::to_raw_value(key)
        .and_then(|key| Ok((key, serde_json::value::to_raw_value(value)?)));
    let (key, value) = match texts {
        Ok(texts) => texts,
        Err(error) => panic!("the key or value of \"{message}\" is not JSON: {error}"),
    };
    let report = Report::Same(KeyedValue { message: message.to_owned(), key, value });
    REPORTS.with_borrow_mut(|reports| reports.new.push(report));
}

#[cfg(test)]
#[expect(
    unsafe_code,
    reason = "the macros name a section of the linker; in other crates the lint knows that the \
        code is not theirs"
)]
mod tests;
