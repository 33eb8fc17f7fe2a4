//! Lets services accept requests with any kind of `msg_id`, which the reply repeats exactly, or
//! with none.
//!
//! Maelstrom's services echo whatever id they were sent, and null if there was none. A
//! [`NodeCore`](glomers_node::sans_io::NodeCore) is stricter, which is right for a node: it refuses
//! an id that is a fraction, a list or an object, does not answer a message without an id, and
//! treats one with `in_reply_to` as a reply. So an unusual request reaches the core with a stand-in
//! id, and the original id is restored in the reply. Likewise, if a request has a key twice, the
//! last value counts, as with most JSON parsers.

use std::borrow::Cow;
use std::collections::BTreeMap;

use glomers_node::RawValue;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::value::to_raw_value;

/// Usual requests have smaller ids, so a reply to this one is unambiguous.
const STAND_IN_ID: u64 = 1 << 63;

/// How a message to a service is handled.
#[derive(Debug)]
pub(crate) enum Request {
    /// Handled as it is.
    Usual,
    /// Handled with a stand-in id.
    Unusual(UnusualRequest),
    /// Not handled, for this reason.
    Unanswerable(&'static str),
}

/// A request whose id was replaced.
#[derive(Debug)]
pub(crate) struct UnusualRequest {
    /// The body to handle.
    pub(crate) body: Box<RawValue>,
    /// The original id, as JSON, for the reply.
    msg_id: Box<str>,
}

impl Request {
    /// Classifies the body of a message to a service. Costs one pass over it, plus a copy if it is
    /// unusual.
    pub(crate) fn read(body: &RawValue) -> Self {
        #[derive(Deserialize)]
        struct UsualKeys<'a> {
            #[serde(borrow, rename = "type")]
            _kind: Cow<'a, str>,
            msg_id: u64,
            in_reply_to: Option<IgnoredAny>,
        }
        if let Ok(keys) = serde_json::from_str::<UsualKeys<'_>>(body.get())
            && keys.msg_id < STAND_IN_ID
            && keys.in_reply_to.is_none()
        {
            return Self::Usual;
        }
        // If a key occurs twice, the last value counts.
        let Ok(mut members) = serde_json::from_str::<BTreeMap<String, &RawValue>>(body.get())
        else {
            return Self::Unanswerable("its body is not an object with string keys");
        };
        let mut take = |key: &str| members.remove(key).filter(|value| value.get() != "null");
        let (msg_id, in_reply_to) = (take("msg_id"), take("in_reply_to"));
        if msg_id.is_none() && in_reply_to.is_some() {
            return Self::Unanswerable(
                "it has `in_reply_to` and no `msg_id`, but services send no requests",
            );
        }
        // A line break between tokens would cut the reply's line in two.
        let msg_id =
            msg_id.map_or("null".into(), |value| value.get().replace(['\n', '\r'], " ").into());
        let stand_in = to_raw_value(&STAND_IN_ID).expect("a number is JSON");
        members.insert("msg_id".into(), &stand_in);
        let body = to_raw_value(&members).expect("members with text as keys are JSON");
        Self::Unusual(UnusualRequest { body, msg_id })
    }
}

impl UnusualRequest {
    /// Restores the request's original id in the service's reply.
    pub(crate) fn restore(&self, reply: &str) -> String {
        // The reserved keys come first, so the first match can't be in the payload.
        reply.replacen(
            &format!("\"in_reply_to\":{STAND_IN_ID}"),
            &format!("\"in_reply_to\":{}", self.msg_id),
            1,
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(body: &str) -> Request {
        Request::read(&RawValue::from_string(body.to_owned()).expect("the text is JSON"))
    }

    #[test]
    fn usual_requests_are_left_as_they_are() {
        for body in [
            r#"{"type":"read","key":1,"msg_id":0}"#,
            r#"{"msg_id":9223372036854775807,"type":"ts","in_reply_to":null}"#,
        ] {
            assert!(matches!(read(body), Request::Usual), "{body}");
        }
    }

    #[test]
    fn any_other_id_is_echoed_exactly() {
        let table = [
            (r#""an id","#, r#""an id""#),
            ("-1,", "-1"),
            ("9223372036854775808,", "9223372036854775808"),
            ("123456789012345678901234567890,", "123456789012345678901234567890"),
            ("1.50e1,", "1.50e1"),
            ("1e400,", "1e400"),
            (r#"{"a":[1,"\u00e9"]},"#, r#"{"a":[1,"\u00e9"]}"#),
            ("[1,\n2],", "[1, 2]"),
            ("null,", "null"),
            (r#"1,"msg_id":"twice","#, r#""twice""#),
        ];
        for (member, expected) in table {
            let Request::Unusual(request) =
                read(&format!(r#"{{"msg_id":{member}"type":"read","key":1}}"#))
            else {
                panic!("{member} is usual")
            };
            assert_eq!(
                request.body.get(),
                r#"{"key":1,"msg_id":9223372036854775808,"type":"read"}"#
            );
            let reply = r#"{"type":"read_ok","in_reply_to":9223372036854775808,"value":"\"in_reply_to\":9223372036854775808"}"#;
            let expected = format!(
                r#"{{"type":"read_ok","in_reply_to":{expected},"value":"\"in_reply_to\":9223372036854775808"}}"#
            );
            assert_eq!(request.restore(reply), expected);
        }
    }

    #[test]
    fn unanswerable_requests_are_recognized() {
        assert!(
            matches!(read(r#"{"type":"read"}"#), Request::Unusual(_)),
            "upstream answers to null"
        );
        assert!(matches!(
            read(r#"{"type":"read","msg_id":1,"in_reply_to":2}"#),
            Request::Unusual(_)
        ));
        assert!(matches!(read(r#"{"type":7,"msg_id":1}"#), Request::Unusual(_)));
        assert!(matches!(read(r#"{"type":"error","in_reply_to":2}"#), Request::Unanswerable(_)));
        assert!(matches!(read(r#"{"\ud800":1}"#), Request::Unanswerable(_)));
    }
}
