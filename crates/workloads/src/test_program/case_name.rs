//! The names of the cases that no runner reports.

/// The case that stands for a whole execution of the test.
pub const WHOLE: &str = "the test";
/// The case that stands for an execution of the check.
pub const CHECK: &str = "the check";

/// Whether a case has its name from the test's runner.
pub fn is_named(case: &str) -> bool {
    case != WHOLE && case != CHECK
}
