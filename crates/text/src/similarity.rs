//! When two lines of a program's output count as the same, apart from their numbers.

/// Lines are compared by this many of their words.
const MAX_WORDS: usize = 24;

/// The distinct words of a text that are neither numbers nor identifiers, in order.
pub fn pattern(text: &str) -> String {
    let mut words = Vec::new();
    for word in text.split(|it: char| !it.is_alphanumeric()) {
        if word.len() > 1 && words.len() < MAX_WORDS && !is_variable(word) && !words.contains(&word)
        {
            words.push(word);
        }
    }
    words.join(" ")
}

/// A message with `#` in place of its identifiers, ports and times. Unlike a [`pattern`], it keeps
/// plain numbers, since a status of 503 and a balance of 20 are different failures.
pub fn signature(message: &str) -> String {
    const PORT_DIGITS: usize = 5;
    const IDENTIFIER_DIGITS: usize = 7;
    let (mut signature, mut rest) = (String::new(), message.trim());
    while let Some(start) = rest.find(char::is_alphanumeric) {
        let (before, after) = rest.split_at(start);
        let word;
        (word, rest) =
            after.split_at(after.find(|it: char| !it.is_alphanumeric()).unwrap_or(after.len()));
        let is_joined = !signature.is_empty() && before.chars().all(|it| "-_/".contains(it));
        let is_masked = match word.bytes().all(|byte| byte.is_ascii_digit()) {
            true if before == ":" => word.len() >= PORT_DIGITS || signature.ends_with('#'),
            true => is_joined || word.len() >= IDENTIFIER_DIGITS,
            // A name may end in a version, as `psycopg2` and `int64` do.
            false => {
                let stem = word.trim_end_matches(|it: char| it.is_ascii_digit());
                is_variable(stem)
                    || stem != word && (is_joined || stem.bytes().all(|it| it.is_ascii_hexdigit()))
            }
        };
        signature.extend([before, if is_masked { "#" } else { word }]);
    }
    signature + rest
}

/// Whether a word looks like a number or a generated identifier.
pub fn is_variable(word: &str) -> bool {
    word.bytes().any(|byte| byte.is_ascii_digit())
        || (word.len() >= 4
            && word.len().is_multiple_of(2)
            && word.bytes().all(|byte| byte.is_ascii_hexdigit()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_signature_keeps_what_may_be_an_answer() {
        for kept in ["assert 503 == 200", "a_test.go:41: got -20000", "psycopg2: {\"sum\":20000}"] {
            assert_eq!(signature(kept), kept);
        }
        let message = "order-17 (0f3a9c) at 0x7f00: read 10.0.0.2:43210 after 35ms";
        assert_eq!(signature(message), "order-# (#) at #: read 10.0.0.2:# after #");
        assert_eq!(signature(&signature(message)), signature(message));
    }

    #[test]
    fn numbers_identifiers_and_the_lengths_of_lists_do_not_matter() {
        assert_eq!(pattern("lost: ['job-1', 'job-22'] of 0f3a-9c"), "lost job of");
        assert_eq!(pattern("lost: ['job-7'] of beef-1d"), "lost job of");
        assert_eq!(pattern("added -1.5 twice"), "added twice");
    }
}
