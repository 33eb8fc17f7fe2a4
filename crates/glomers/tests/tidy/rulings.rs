//! Only the judge excuses a failure of a test program. Its rulings are facts of a run, so their
//! types are below it, where visibility can't say that.

use std::fs;

use super::{root, sources_of};

/// The code that makes a ruling, or names a reason that excuses a failure.
const EXCUSES: [&str; 7] = [
    "Ruling::new(",
    "Ruling {",
    "Reason::Accepted",
    "Reason::FailedRequest",
    "Reason::Late",
    "Reason::Delayed",
    "Reason::Leftovers",
];

const JUDGE: [&str; 4] = [
    "search/src/judge",
    "verdict/src/rulings",
    // It defines the types.
    "verdict/src/cases/ruling.rs",
    // It applies the user's decisions to finished results.
    "search/src/sweep/acceptance.rs",
];

#[test]
fn only_the_judge_excuses_a_failure() {
    let folder = root().join("crates");
    let (mut inside, mut outside) = (0, Vec::new());
    for path in sources_of(&["verdict", "search"]) {
        let name = path.strip_prefix(&folder).expect("it is below its folder").to_string_lossy();
        // A stored history without cases has no rulings, so its checker makes them.
        if name.ends_with("without_cases.rs") || name.ends_with("tests.rs") {
            continue;
        }
        let text = fs::read_to_string(&path).expect("a source is readable");
        let found = EXCUSES.into_iter().filter(|excuse| text.contains(excuse));
        if JUDGE.iter().any(|part| name.starts_with(part)) {
            inside += found.count();
        } else {
            outside.extend(found.map(|excuse| format!("{name}: {excuse}")));
        }
    }
    assert!(inside >= EXCUSES.len(), "the judge was not found, so nothing was checked");
    assert!(outside.is_empty(), "{outside:#?}");
}
