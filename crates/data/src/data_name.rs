//! The name of a table or a field, such as `orders.price`. Its parts are separated by dots.
//!
//! A program may put any data into the field of a Redis hash, or the key of a JSON value. So a name
//! has only a short digest of such a part, as in `users.#5c1e`. The user may write either form.

use sha1::{Digest, Sha1};

/// What a name has in place of a part that may be data. It is too short to identify that data.
pub(crate) fn digest(part: &str) -> String {
    let hash = Sha1::digest(part);
    format!("#{:02x}{:02x}", hash[0], hash[1])
}

/// Whether `written` is this name, with or without its digests.
pub fn matches(name: &str, written: &str) -> bool {
    strip_prefix(name, written) == Some("")
}

/// The rest of a name that begins with `written`, with or without its digests.
pub fn strip_prefix<'a>(name: &'a str, written: &str) -> Option<&'a str> {
    let mut rest = name;
    for (index, part) in written.split('.').enumerate() {
        if index > 0 {
            rest = rest.strip_prefix('.')?;
        }
        rest = rest.strip_prefix(part).or_else(|| rest.strip_prefix(&digest(part)))?;
    }
    Some(rest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_digest_matches_itself_and_its_text() {
        let name = format!("job:*.{}.{}", digest("retry"), digest("count"));
        assert!(matches(&name, &name) && matches(&name, "job:*.retry.count"));
        assert!(!matches(&name, "job:*.retry.delay") && !matches(&name, "job:*.retry"));
        assert_eq!(strip_prefix(&name, "job:*.retry"), Some(&*format!(".{}", digest("count"))));
    }
}
