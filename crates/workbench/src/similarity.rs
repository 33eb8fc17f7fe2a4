//! When two lines of a program's output count as the same, apart from their numbers.

/// Lines are compared by this many of their words.
const MAX_WORDS: usize = 24;

/// The distinct words of a text that are neither numbers nor identifiers, in order.
pub(crate) fn pattern(text: &str) -> String {
    let mut words = Vec::new();
    for word in text.split(|it: char| !it.is_alphanumeric()) {
        if word.len() > 1 && words.len() < MAX_WORDS && !is_variable(word) && !words.contains(&word)
        {
            words.push(word);
        }
    }
    words.join(" ")
}

/// Whether a word looks like a number or a generated identifier.
pub(crate) fn is_variable(word: &str) -> bool {
    word.bytes().any(|byte| byte.is_ascii_digit())
        || (word.len() >= 4
            && word.len().is_multiple_of(2)
            && word.bytes().all(|byte| byte.is_ascii_hexdigit()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_identifiers_and_the_lengths_of_lists_do_not_matter() {
        assert_eq!(pattern("lost: ['job-1', 'job-22'] of 0f3a-9c"), "lost job of");
        assert_eq!(pattern("lost: ['job-7'] of beef-1d"), "lost job of");
        assert_eq!(pattern("added -1.5 twice"), "added twice");
    }
}
