use super::*;

/// The log after a client sent two requests, the second timed out, and these bodies arrived.
fn log(bodies: &[&str]) -> ReplyLog {
    let shared = Rc::default();
    let client = ClientLog::new(&shared);
    client.sent("read");
    let second = client.sent("read");
    client.timed_out("read", second, &"n1".into(), Duration::from_secs(5));
    for body in bodies {
        client.unexpected("n1", serde_json::from_str(body).expect("valid JSON"));
    }
    shared.take()
}

fn fault(body: &str) -> (ReplyFault, String) {
    let log = log(&[body]);
    let replies = log.unusable().next().expect("the reply is unusable");
    assert_eq!(replies.body, body);
    (replies.fault, replies.detail.clone())
}

#[test]
fn every_kind_of_unusable_reply_is_classified() {
    for (body, expected, detail) in [
        (r#"{"type":"read_ok"}"#, ReplyFault::NoInReplyTo, ""),
        (r#"{"type":"read_ok","in_reply_to":null}"#, ReplyFault::NoInReplyTo, ""),
        (
            r#"{"type":"read_ok","in_reply_to":"1"}"#,
            ReplyFault::InReplyToNotAnInteger,
            r#"was "1""#,
        ),
        (r#"{"type":"read_ok","in_reply_to":1.0}"#, ReplyFault::InReplyToNotAnInteger, "was 1.0"),
        (r#"{"type":"read_ok","in_reply_to":3}"#, ReplyFault::UnknownRequest, "requests 1 to 2"),
        (r#"{"type":"read_ok","in_reply_to":-1}"#, ReplyFault::UnknownRequest, "was -1"),
        (r#"{"type":"read_ok","in_reply_to":0}"#, ReplyFault::UnknownRequest, "was 0"),
        (r#"{"in_reply_to":1}"#, ReplyFault::NoType, "missing"),
        (r#"{"in_reply_to":1,"type":7}"#, ReplyFault::NoType, "was 7"),
        (r#"{"type":"a","type":"b","in_reply_to":1}"#, ReplyFault::RepeatedKey, "duplicate field"),
        (r#"{"type":"read_ok","in_reply_to":1}"#, ReplyFault::SecondReply, "request 1"),
        (r#"{"type":"read_ok","in_reply_to":2}"#, ReplyFault::Late, "`read` request 2"),
    ] {
        let (found, found_detail) = fault(body);
        assert_eq!(found, expected, "{body}");
        assert!(found_detail.contains(detail), "{found_detail}");
    }
}

#[test]
fn replies_are_counted_and_the_first_is_truncated() {
    let long = format!(r#"{{"type":"x","text":"{}"}}"#, "y".repeat(1 << 20));
    let log = log(&[&long, r#"{"type":"read_ok"}"#]);
    let replies = log.unusable().next().expect("two of one kind");
    assert_eq!((replies.count, replies.nodes.len()), (2, 1));
    assert!(
        replies.body.len() < 2 * QUOTE_CHARS && replies.body.ends_with("bytes)"),
        "{replies:?}"
    );
    assert_eq!(log.requests()[0].timed_out, 1);
}

#[test]
fn errors_are_tallied_by_code_with_the_first_text() {
    let shared = Rc::default();
    let client = ClientLog::new(&shared);
    for text in ["no leader yet", "still none"] {
        client.sent("read");
        client.failed(
            "read",
            &"n2".into(),
            &RpcError::new(ErrorCode::TEMPORARILY_UNAVAILABLE, text),
        );
    }
    for code in 0..100 {
        client.failed("read", &"n2".into(), &RpcError::new(ErrorCode(1000 + code), ""));
    }
    let log = shared.take();
    let errors = &log.requests()[0].errors;
    let first = &errors[&ErrorCode::TEMPORARILY_UNAVAILABLE];
    assert_eq!((first.count, first.text.as_str()), (2, "no leader yet"));
    assert_eq!(
        (errors.len(), errors.values().map(|tally| tally.count).sum::<u64>()),
        (MAX_CODES, 102)
    );
}

#[test]
fn only_an_init_ok_counts_as_a_second_reply_to_init() {
    let log = reply_log_of(|client| {
        client.sent("init");
        for body in
            [r#"{"type":"init_ok","in_reply_to":1}"#, r#"{"type":"echo_ok","in_reply_to":1}"#]
        {
            client.unexpected("n1", serde_json::from_str(body).expect("valid JSON"));
        }
    });
    assert_eq!(log.second_init_replies().values().sum::<u64>(), 1);
    assert_eq!(log.unusable().map(|replies| replies.count).sum::<u64>(), 1);
}
