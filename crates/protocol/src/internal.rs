//! What only Glomers' own crates need. Any version may change it.

use std::borrow::Cow;

use serde::Deserialize;

/// The `type` of a body that is known to be JSON, if it is a string. Unlike [`crate::Header`], this
/// does not check the other reserved keys.
pub fn message_type(body: &str) -> Option<Cow<'_, str>> {
    #[derive(Deserialize)]
    struct Peek<'a> {
        #[serde(borrow, rename = "type")]
        kind: Cow<'a, str>,
    }
    // Most libraries write the type first, which saves parsing the body.
    if let Some(rest) = body.strip_prefix(r#"{"type":""#)
        && let Some(end) = rest.bytes().position(|byte| matches!(byte, b'"' | b'\\'))
        && rest.as_bytes()[end] == b'"'
    {
        return Some(Cow::Borrowed(&rest[..end]));
    }
    serde_json::from_str::<Peek<'_>>(body).ok().map(|peek| peek.kind)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_type_is_found_anywhere_in_the_body() {
        for (body, expected) in [
            (r#"{"type":"gossip","values":[1]}"#, Some("gossip")),
            (r#"{"entry":{"type":"inner"}, "type": "append"}"#, Some("append")),
            (r#"{"type":"a\"b"}"#, Some("a\"b")),
            (r#"{"type":["read"]}"#, None),
            (r#"{"entry":{"type":"inner"}}"#, None),
        ] {
            assert_eq!(message_type(body).as_deref(), expected, "{body}");
        }
    }
}
