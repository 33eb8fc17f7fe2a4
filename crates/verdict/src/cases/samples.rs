//! Failures that need review, for tests.

use std::path::Path;

use glomers_data::{Effect, Extent, Site, Write, WriteOutcome};
use glomers_run::test_host::Assertion;

use super::{CaseResult, Cause, Reason};

pub fn failure(case: &str, message: &str) -> CaseResult {
    CaseResult {
        message: message.to_owned(),
        assertion: (!message.is_empty()).then(|| Assertion::new(message, Path::new("/shop"))),
        ..CaseResult::new(case, Reason::Undecided)
    }
}

pub fn after_request(case: &str, message: &str, request: &str) -> CaseResult {
    CaseResult { cause: Some(Cause::Request(request.to_owned())), ..failure(case, message) }
}

pub fn half_done(case: &str, message: &str, missing: &[&str]) -> CaseResult {
    let missing = missing.iter().map(|name| Write::new(name, WriteOutcome::Missing));
    let effect = Effect {
        operation: "POST /transfer".to_owned(),
        extent: Extent::Part,
        is_acknowledged: false,
        writes: [Write::new("debit", WriteOutcome::Committed)].into_iter().chain(missing).collect(),
        differences: Vec::new(),
        remains: Vec::new(),
        site: Site::default(),
    };
    CaseResult { cause: Some(Cause::Effect(effect)), ..failure(case, message) }
}
