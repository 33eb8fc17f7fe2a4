//! JSON whose numbers keep all their digits.

use std::collections::BTreeMap;

use serde_json::value::RawValue;

/// A value that is nested deeper than this stays one literal.
const MAX_DEPTH: usize = 32;

pub(super) enum Json {
    Object(BTreeMap<String, Json>),
    Array(Vec<Json>),
    Text(String),
    /// A number, a Boolean or null.
    Literal(String),
}

impl Json {
    /// `None` unless the text is an object or an array.
    pub(super) fn collection(text: &str) -> Option<Self> {
        text.starts_with(['{', '[']).then(|| Self::parse(text, 0))?
    }

    fn parse(text: &str, depth: usize) -> Option<Self> {
        let child = |raw: &RawValue| Self::parse(raw.get(), depth + 1);
        Some(match text.as_bytes().first()? {
            b'{' if depth < MAX_DEPTH => {
                let entries: BTreeMap<String, &RawValue> = serde_json::from_str(text).ok()?;
                let entries = entries.into_iter().map(|(name, raw)| Some((name, child(raw)?)));
                Self::Object(entries.collect::<Option<_>>()?)
            }
            b'[' if depth < MAX_DEPTH => {
                let items: Vec<&RawValue> = serde_json::from_str(text).ok()?;
                Self::Array(items.into_iter().map(child).collect::<Option<_>>()?)
            }
            b'"' => Self::Text(serde_json::from_str(text).ok()?),
            _ => Self::Literal(without_trailing_zeros(text).to_owned()),
        })
    }
}

/// In SQL, adding and subtracting 0.5 turns 100 into 100.0.
fn without_trailing_zeros(literal: &str) -> &str {
    match literal.contains('.') && !literal.contains(['e', 'E']) {
        true => literal.trim_end_matches('0').trim_end_matches('.'),
        false => literal,
    }
}
