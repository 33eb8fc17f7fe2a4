//! The failures of a test that its user has declared harmless: the entries of the file beside the
//! cluster file, and the texts of `allow-failure`.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::plan::cases::{CaseResult, CaseVerdict};
use crate::plan::document::Mistake;
use crate::plan::suite::aliases;
use crate::similarity::signature;

/// One accepted failure. In its texts, `…` stands for any text. It displays as a table of the file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Accepted {
    cases: Vec<String>,
    message: String,
    /// Whether it also applies where control runs show that the case is wrong.
    #[serde(default)]
    even_if_wrong: bool,
}

const ANY_TEXT: char = '…';

impl Accepted {
    pub(crate) fn new(cases: Vec<String>, message: &str, verdict: CaseVerdict) -> Self {
        Self { cases, message: signature(message), even_if_wrong: verdict == CaseVerdict::Wrong }
    }

    /// Any failure with this text in its message.
    pub(super) fn containing(text: &str) -> Self {
        let message = format!("{ANY_TEXT}{text}{ANY_TEXT}");
        Self { cases: vec![ANY_TEXT.into()], message, even_if_wrong: true }
    }

    /// Reads the file.
    ///
    /// # Errors
    /// Its first mistake.
    pub fn parse(text: &str) -> Result<Vec<Self>, Mistake> {
        #[derive(Deserialize)]
        #[serde(deny_unknown_fields)]
        struct File {
            #[serde(default)]
            failure: Vec<Accepted>,
        }
        let file = toml::from_str::<File>(text);
        Ok(file
            .map_err(|it| Mistake::new(text, it.span().unwrap_or_default(), it.message()))?
            .failure)
    }

    /// Whether it excuses a failure that would otherwise have this verdict.
    pub(crate) fn covers(
        &self,
        CaseResult { case, message, .. }: &CaseResult,
        verdict: CaseVerdict,
    ) -> bool {
        (verdict == CaseVerdict::Review || verdict == CaseVerdict::Wrong && self.even_if_wrong)
            && self.cases.iter().any(|pattern| aliases(case).any(|name| matches(pattern, name)))
            && (matches(&self.message, message) || matches(&self.message, &signature(message)))
    }
}

fn matches(pattern: &str, text: &str) -> bool {
    let mut parts = pattern.split(ANY_TEXT);
    let (first, last) = (parts.next().unwrap_or_default(), parts.next_back());
    let Some(last) = last else { return pattern == text };
    let middle = text.strip_prefix(first).and_then(|rest| rest.strip_suffix(last));
    middle.and_then(|it| parts.try_fold(it, |rest, part| Some(rest.split_once(part)?.1))).is_some()
}

impl fmt::Display for Accepted {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        // A string of JSON is one of TOML, except that it may contain this character.
        let quoted =
            |text: &str| serde_json::Value::from(text).to_string().replace('\x7f', r"\u007f");
        writeln!(formatter, "[[failure]]\nmessage = {}\ncases = [", quoted(&self.message))?;
        self.cases.iter().try_for_each(|case| writeln!(formatter, "    {},", quoted(case)))?;
        writeln!(formatter, "]{}", if self.even_if_wrong { "\neven-if-wrong = true" } else { "" })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn accepting_an_error_hides_no_other_answer() {
        let entry =
            Accepted::new(vec!["pay".to_owned()], "order-1: 503 != 200", CaseVerdict::Review);
        for (case, message, verdict, is_covered) in [
            ("pay", "order-2: 503 != 200", CaseVerdict::Review, true),
            ("pay", "order-2: 503 != 200", CaseVerdict::Wrong, false),
            ("pay", "order-1: 400 != 200", CaseVerdict::Review, false),
            ("shop › pay", "order-1: 503 != 200", CaseVerdict::Review, true),
            ("pay twice", "order-1: 503 != 200", CaseVerdict::Review, false),
        ] {
            let result = CaseResult {
                case: case.into(),
                message: message.into(),
                ..CaseResult::of_overlap()
            };
            assert_eq!(entry.covers(&result, verdict), is_covered, "{result:?}");
            assert_eq!(
                Accepted::containing("503").covers(&result, verdict),
                message.contains("503")
            );
        }
    }

    #[test]
    fn any_text_is_read_as_it_was_written() {
        let text: String = ('\0'..='ÿ').collect();
        let entry = Accepted::new(vec![text.clone()], &text, CaseVerdict::Wrong);
        assert_eq!(Accepted::parse(&entry.to_string()), Ok(vec![entry]));
        assert_eq!(Accepted::parse("\n[[failure]]\nmesage = ''").expect_err("a typo").line, 3);
    }
}
