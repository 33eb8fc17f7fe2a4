//! Published histories that expose database bugs, each checked at the claimed level and at the next
//! weaker one.
//!
//! They are not part of the repository. The test reads `databases` in the folder of recorded
//! verdicts, with files by these names:
//!
//! - `isovista-pg_ser_bug.txt`, `isovista-dgraph_si.txt`, `isovista-yugabyte_tcc.txt`: from
//!   `history/bugs` of hengxin/IsoVista.
//! - `polysi-galera.txt`, `polysi-yugabyte.txt`: from `artifact/PolySIHistories/violations` of
//!   hengxin/PolySI-PVLDB2023-Artifacts.

use std::path::Path;

use crate::support::requirements::recorded_verdicts;
use crate::support::{Ended, Sandbox};

/// The file, what is known of it, a level that holds, and the level that does not.
const BUGS: [(&str, &str, &str, &str); 5] = [
    ("isovista-pg_ser_bug.txt", "--initial-transaction", "snapshot-isolation", "serializable"),
    ("isovista-dgraph_si.txt", "--initial-transaction", "read-atomic", "snapshot-isolation"),
    ("isovista-yugabyte_tcc.txt", "--initial-transaction", "read-atomic", "causal"),
    ("polysi-galera.txt", "", "causal", "strong-session-snapshot-isolation"),
    ("polysi-yugabyte.txt", "", "read-atomic", "strong-session-snapshot-isolation"),
];

fn check(file: &Path, options: &str, level: &str) -> Ended {
    // The weak levels have checkers of their own, which decide them exactly.
    let checker = match level {
        "read-atomic" | "causal" => level.to_owned(),
        model => format!("rw-register --consistency-models {model}"),
    };
    Sandbox::new().glomers(format!("check {} {options} --checker {checker}", file.display()))
}

#[test]
#[ignore = "needs recorded verdicts"]
fn bugs_of_databases_are_found_at_the_level_that_was_claimed() {
    let Some(folder) = recorded_verdicts("databases") else { return };
    for (name, options, holds, broken) in BUGS {
        check(&folder.join(name), options, holds).expect_code(0);
        check(&folder.join(name), options, broken).expect_code(1);
    }
}

/// Two transactions that each read what the other writes, after one that writes the initial values.
const WRITE_SKEW: &str = "w(1,7,0,0)\nw(2,8,0,0)\nr(1,7,1,1)\nw(2,9,1,1)\nr(2,8,2,2)\nw(1,9,2,2)\n";

#[test]
fn the_first_transaction_may_write_the_initial_values() {
    let sandbox = Sandbox::new();
    let check = |text: &str, level: &str| {
        check(&sandbox.write("history.txt", text), "--initial-transaction", level)
    };
    check(WRITE_SKEW, "snapshot-isolation").expect_code(0);
    check(WRITE_SKEW, "serializable").expect_code(1).expect_said(&["G2-item"]);
    for (text, reason) in [
        ("r(1,0,0,0)\nw(1,2,1,1)\n", "steps other than writes"),
        ("w(1,2,0,0)\nw(1,3,0,0)\nr(1,3,1,1)\n", "writes key 1 twice"),
        ("w(1,2,0,0)\nw(1,2,1,1)\n", "writes 2 to key 1 again"),
    ] {
        check(text, "serializable").expect_code(2).expect_said(&[reason]);
    }
}
