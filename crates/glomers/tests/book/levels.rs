//! The histories on the page of consistency models: each breaks its model, and none of the weaker
//! ones.

use std::fs;
use std::path::Path;

use glomers_check::registry::{self, CheckOptions};
use glomers_check::{Checker, History, Validity};

/// The models on the page, each stronger than the one before it.
const LEVELS: [&str; 7] = [
    "read-uncommitted",
    "read-committed",
    "read-atomic",
    "causal",
    "snapshot-isolation",
    "serializable",
    "strict-serializable",
];

#[test]
fn each_history_breaks_its_model_and_no_weaker_one() {
    for (index, name) in LEVELS.iter().enumerate() {
        let path =
            Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("../../docs/src/levels/{name}.edn"));
        let text = fs::read_to_string(&path).expect("the history is there");
        let history = History::from_edn(&text).expect("a history");
        for (other, model) in LEVELS[..=index].iter().enumerate() {
            let models = vec![model.parse().expect("a model")];
            let entry = registry::find("list-append").expect("a checker");
            let mut checker = entry.build(&CheckOptions { models, ..CheckOptions::default() });
            history.operations().iter().for_each(|operation| checker.observe(operation));
            let verdict = Box::new(checker).finish();
            let expected = if other == index { Validity::Invalid } else { Validity::Valid };
            assert_eq!(verdict.validity, expected, "{name}.edn at {model}: {:?}", verdict.findings);
        }
    }
}
