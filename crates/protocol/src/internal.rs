//! What only Glomers' own crates need. Any version may change it.

use std::borrow::Cow;

use serde::Deserialize;

/// The word before a name at the start of a sentence. Nodes are numbered, as in `n0`, but a cluster
/// file names its hosts. Other text may follow the name.
///
/// ```
/// use glomers_protocol::internal::node_or_host;
///
/// assert_eq!(["n0", "n12-client", "c3"].map(node_or_host), ["Node"; 3]);
/// assert_eq!(["api", "db1", "nats0"].map(node_or_host), ["Host"; 3]);
/// ```
pub fn node_or_host(name: &str) -> &'static str {
    match name.as_bytes() {
        [b'n' | b'c', b'0'..=b'9', ..] => "Node",
        _ => "Host",
    }
}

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
