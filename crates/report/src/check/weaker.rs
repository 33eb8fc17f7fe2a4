//! The built-in models that are weaker than a guessed one.

use glomers_check::registry;

use super::Question;

/// The usual isolation levels below the default. None is implied by a later one.
const MODELS: [&str; 5] = [
    "strong-session-serializable",
    "serializable",
    "snapshot-isolation",
    "repeatable-read",
    "read-committed",
];

/// The questions to try if the `guessed` checker rejects a history, the strictest first. Each comes
/// with the option that asks it.
pub(super) fn questions(guessed: &str, asked: &Question) -> Vec<(String, Question)> {
    let with_checker = |name: &str| {
        (format!("--checker {name}"), Question { checker: Some(name.to_owned()), ..asked.clone() })
    };
    let with_model = |name: &str| {
        let models = vec![name.parse().expect("it is a model")];
        (format!("--consistency-models {name}"), Question { models, ..asked.clone() })
    };
    let takes_models = registry::find(guessed).is_some_and(|entry| entry.takes_models);
    match guessed {
        "queue" => ["total-queue", "unordered-queue"].map(with_checker).into(),
        "causal" => {
            ["read-atomic", "monotonic-atomic-view", "read-committed"].map(with_checker).into()
        }
        _ if takes_models && asked.models.is_empty() => MODELS.map(with_model).into(),
        _ => Vec::new(),
    }
}
