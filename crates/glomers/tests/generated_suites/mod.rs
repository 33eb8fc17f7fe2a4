//! Tests the verdicts of sweeps on small services whose bugs and test suites are generated from a
//! seed. The bank's suites vary in how they report a failure, and the shop's operations in what a
//! fault does to their data.

mod bank;
#[expect(dead_code, reason = "only the selection of seeds is needed here")]
#[path = "../../../check/tests/support/cases.rs"]
mod cases;
mod choices;
mod format;
mod project;
mod seeds;
mod shop;
