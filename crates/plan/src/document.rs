//! TOML input files: their entries in file order, and errors with line and column.

use std::ops::Range;

use glomers_check::CompactSort;
use toml::Spanned;
use toml::de::{DeString, DeTable, DeValue};

/// A key with its position.
pub type Key<'a> = Spanned<DeString<'a>>;
/// A value with its position.
pub type Item<'a> = Spanned<DeValue<'a>>;

/// The similarity, from 0 to 1, above which a name is suggested for a misspelled one.
const MIN_SIMILARITY: f64 = 0.7;

/// An error in a text, with its position.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("line {line}, column {column}: {problem}")]
pub struct Mistake {
    /// The line, from 1.
    pub line: usize,
    /// The column, in characters from 1.
    pub column: usize,
    /// What was expected.
    pub problem: String,
}

impl Mistake {
    /// An error at this byte range of a text.
    pub fn new(text: &str, span: Range<usize>, problem: impl Into<String>) -> Self {
        let before = text.get(..span.start).unwrap_or(text);
        let line_start = before.rfind('\n').map_or(0, |end| end + 1);
        Self {
            line: before.matches('\n').count() + 1,
            column: before[line_start..].chars().count() + 1,
            problem: problem.into(),
        }
    }

    /// An error for a value of the wrong kind.
    pub fn unexpected(text: &str, found: &Item<'_>, expected: &str) -> Self {
        let shown = text.get(found.span()).unwrap_or_default();
        let shown = glomers_protocol::text::excerpt(shown.as_bytes(), 60);
        Self::new(text, found.span(), format!("expected {expected}, found {shown}"))
    }
}

/// The entries of a table in the order of the file, so that mistakes are reported in that order.
pub fn entries<'a>(table: &'a DeTable<'a>) -> Vec<(&'a Key<'a>, &'a Item<'a>)> {
    let mut entries: Vec<(&Key<'a>, &Item<'a>)> = table.iter().collect();
    entries.compact_sort_by_key(|(key, _)| key.span().start);
    entries
}

/// The known name that is most similar to `name`, if any is similar enough.
pub fn most_alike<'a>(name: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let alike = known.into_iter().map(|known| (strsim::jaro(name, known), known));
    alike
        .filter(|(alike, _)| *alike > MIN_SIMILARITY)
        .max_by(|(one, _), (other, _)| one.total_cmp(other))
        .map(|(_, name)| name)
}

/// A sentence that suggests the most similar name, or else lists all known names.
pub fn advice(name: &str, known: &[&str]) -> String {
    match most_alike(name, known.iter().copied()) {
        Some(meant) => format!("Did you mean `{meant}`?"),
        None => format!("Expected one of {}.", known.join(", ")),
    }
}
