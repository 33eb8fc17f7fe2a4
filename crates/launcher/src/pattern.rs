//! Regular expressions that select a test by its name.

/// Escapes only what is special in every dialect, since some reject any other escape.
pub(crate) fn escape(text: &str) -> String {
    let escaped =
        |character| [r"\^$.|?*+()[]{}".contains(character).then_some('\\'), Some(character)];
    text.chars().flat_map(escaped).flatten().collect()
}

/// Go matches each level of a subtest's name with an expression of its own.
pub fn for_go(name: &str) -> String {
    let levels = name.split('/').map(|level| format!("^{}$", escape(level)));
    Vec::from_iter(levels).join("/")
}
