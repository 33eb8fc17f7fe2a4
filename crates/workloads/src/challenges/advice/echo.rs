//! The task and hints of challenge 1.

use super::Advice;

pub(in crate::challenges) const ECHO: Advice = Advice {
    asks: "Reply to each `echo` request with the value that it contains.",
    details: "\
A node is a program that reads messages from stdin and writes messages to stdout, one line of JSON per message. Your
project's library does this, and replies to the first message, `init`. You write a handler for each request type. (To
work without a library, see `glomers doc protocol`.)

The test starts one node and sends it requests for 10 seconds. Each reply must contain the value of its request.",
    messages: r#"client: {"type": "echo", "echo": "Please echo 59"}
node:   {"type": "echo_ok", "echo": "Please echo 59"}"#,
    first: "The handler receives the request. Its reply needs one field besides the type.",
    more: &[
        "The reply needs the field `echo`. The library adds `in_reply_to` for you.",
        "Copy the request's `echo` field into an `echo_ok` reply.",
    ],
    further: "Run `glomers test` with `--rate 10000`. Does the latency stay low?",
};
