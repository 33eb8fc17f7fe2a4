//! A message with `<*>` in place of the values that vary from run to run.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::joined;
use crate::similarity::is_variable;

const MASK: &str = "<*>";
/// Under another seed, a fault may also give another answer. But an assertion has few answers,
/// whereas an identifier or a time is new in each run.
const MIN_DISTINCT: usize = 3;

/// Its lines are trimmed, and their words are separated by single spaces.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(from = "String")]
pub struct Template(String);

impl From<String> for Template {
    fn from(text: String) -> Self {
        let lines = text.lines().map(|line| joined(line.split_whitespace(), " "));
        Self(joined(lines.filter(|line| !line.is_empty()), "\n"))
    }
}

impl Template {
    pub fn as_str(&self) -> &str {
        &self.0
    }

    pub fn mask_count(&self) -> usize {
        self.0.matches(MASK).count()
    }

    /// Whether the other message is equal, apart from the masked values.
    pub fn matches(&self, message: &Self) -> bool {
        let mut parts = self.0.split(MASK);
        let first = parts.next().unwrap_or_default();
        let mut rests = BTreeSet::from_iter(message.0.strip_prefix(first));
        for part in parts {
            let candidates = rests.into_iter().flat_map(after_value);
            rests = candidates.filter_map(|rest| rest.strip_prefix(part)).collect();
        }
        rests.contains("")
    }

    /// The number of values in which another message differs, and its counterpart of each line.
    /// `None` if more than values differ. The lines of a diff may be sorted by identifiers, so
    /// their order does not matter.
    pub fn align(&self, other: &Self) -> Option<(usize, Self)> {
        let candidates = Vec::from_iter(other.0.lines().map(values));
        let closest = self.0.lines().map(values).enumerate().map(|(index, own)| {
            let similar = candidates.iter().enumerate().filter(|it| has_same_shape(&own, it.1));
            let ranked = similar.map(|(position, line)| {
                let distance = own.iter().zip(line).filter(|(own, other)| own != other).count();
                (distance, position.abs_diff(index), line)
            });
            ranked.min().map(|(distance, _, line)| (distance, line.concat()))
        });
        let (distances, lines): (Vec<usize>, Vec<String>) = closest.collect::<Option<_>>()?;
        Some((distances.iter().sum(), Self(lines.join("\n"))))
    }

    /// Masks what varies among this message and others, which are [aligned](Self::align) with it.
    pub fn generalize(&self, others: &[Self]) -> Self {
        let all = Vec::from_iter([self].into_iter().chain(others).map(|it| values(&it.0)));
        Self(columns(&all).map(|variants| mask_value(&variants)).collect())
    }

    /// Masks all that looks like a number or an identifier, for a failure that is too rare to be
    /// compared with another run.
    pub fn without_numbers(&self) -> Self {
        let words = words(&self.0).into_iter().map(|it| if is_variable(it) { MASK } else { it });
        Self(join_masks(words.collect()))
    }
}

/// Whether a mask may stand for this character.
fn is_in_value(character: char) -> bool {
    character.is_alphanumeric() || "-_+/=.:".contains(character)
}

/// What may remain of a text if a mask stands for its beginning.
fn after_value(text: &str) -> impl Iterator<Item = &str> {
    let value = text.char_indices().take_while(|(_, character)| is_in_value(*character));
    value.map(|(index, last)| &text[index + last.len_utf8()..]).chain(text.strip_prefix(MASK))
}

/// Splits a text into pieces, which may be empty, and the single characters between them.
fn split(text: &str, is_separator: impl Fn(usize, char) -> bool) -> Vec<&str> {
    let (mut pieces, mut start) = (Vec::new(), 0);
    for (index, separator) in text.char_indices().filter(|it| is_separator(it.0, it.1)) {
        let end = index + separator.len_utf8();
        pieces.extend([&text[start..index], &text[index..end]]);
        start = end;
    }
    pieces.push(&text[start..]);
    pieces
}

fn values(text: &str) -> Vec<&str> {
    split(text, |_, character| !is_in_value(character))
}

/// A decimal number or a time of day is one word, since its first digits seldom change.
fn words(text: &str) -> Vec<&str> {
    split(text, |index, character| {
        let before = || text[..index].bytes().rev().take_while(u8::is_ascii_digit).count();
        let after = || text[index + 1..].bytes().take_while(u8::is_ascii_digit).count();
        match character {
            '.' => before() == 0 || after() == 0,
            ':' => before() != 2 || after() != 2,
            _ => !character.is_alphanumeric(),
        }
    })
}

/// Whether two results of [`split`] have the same separators and the same empty pieces.
fn has_same_shape(one: &[&str], other: &[&str]) -> bool {
    let is_alike = |(index, (one, other)): (usize, (&&str, &&str))| {
        one == other || index.is_multiple_of(2) && !one.is_empty() && !other.is_empty()
    };
    one.len() == other.len() && one.iter().zip(other).enumerate().all(is_alike)
}

/// The first pieces of all texts, then their second pieces, until the shortest text ends.
fn columns<'a>(texts: &[Vec<&'a str>]) -> impl Iterator<Item = Vec<&'a str>> {
    let length = texts.iter().map(Vec::len).min().unwrap_or(0);
    (0..length).map(|index| texts.iter().map(|pieces| pieces[index]).collect())
}

fn distinct(variants: &[&str]) -> usize {
    BTreeSet::from_iter(variants).len()
}

/// The first variant of a value, with a mask for the words that vary.
fn mask_value(variants: &[&str]) -> String {
    if distinct(variants) < MIN_DISTINCT {
        return variants[0].to_owned();
    }
    let all = Vec::from_iter(variants.iter().map(|value| words(value)));
    if all.iter().all(|words| has_same_shape(&all[0], words)) {
        let words = columns(&all).map(|it| if distinct(&it) < MIN_DISTINCT { it[0] } else { MASK });
        return join_masks(words.collect());
    }
    let prefix = columns(&all).take_while(|it| distinct(it) == 1).map(|it| it[0]);
    prefix.chain([MASK]).collect()
}

/// Gives a UUID or a date one mask.
fn join_masks(mut text: String) -> String {
    let pair = format!("{MASK}-{MASK}");
    while text.contains(&pair) {
        text = text.replace(&pair, MASK);
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    fn template(text: &str) -> Template {
        text.to_owned().into()
    }

    #[test]
    fn only_what_is_new_in_each_run_is_masked() {
        for (runs, expected) in [
            (["ann has 20", "bob has 20", "eve has 20"], "<*> has 20"),
            (["1000000 == 0f3a"; 3], "1000000 == 0f3a"),
            (["got 7", "got 102", "got 7"], "got 7"),
            (["got 7", "got no answer", "got 102"], "got 7"),
            (["[job-a1-b2:2]", "[job-c3-d4:2]", "[job-e5-f6:2]"], "[job-<*>:2]"),
            (["00:39:43 +3.06", "00:39:44 +3.1", "00:12:45 +3.07"], "<*> +<*>"),
            (["key=a+b/c", "key=de", "key=f/g"], "key=<*>"),
            (["pay a1\nship a2", "ship b2\npay b1", "pay c1\nship c2"], "pay <*>\nship <*>"),
        ] {
            let [own, others @ ..] = runs.map(template);
            let others = Vec::from_iter(others.iter().filter_map(|it| Some(own.align(it)?.1)));
            let learned = own.generalize(&others);
            assert_eq!(learned.as_str(), expected);
            assert!(learned.matches(&own) && learned.matches(&learned), "{expected}");
        }
    }

    #[test]
    fn a_mask_stands_for_one_value() {
        let entry = template("  jobs:\r\n\n[<*>]\u{a0} of <*>:2");
        assert!(entry.matches(&template("jobs:\n[é-1] of a:b:2")));
        for other in ["[] of a:2", "[a, b] of a:2", "[a] of a:3", "[a] of a:2\nand more"] {
            assert!(!entry.matches(&template(&format!("jobs:\n{other}"))), "{other}");
        }
    }
}
