//! A correct node for the echo workload.

use std::io::{self, Write};

use serde_json::{Value, json};

/// The correct part of the node.
#[derive(Default)]
pub(crate) struct Server {
    pub(crate) id: String,
}

impl Server {
    /// The body of the correct reply.
    pub(crate) fn answer(&self, request: &Value) -> Value {
        let body = &request["body"];
        let reply = if body["type"] == "init" {
            json!({"type": "init_ok"})
        } else {
            json!({"type": "echo_ok", "echo": body["echo"]})
        };
        in_reply_to(reply, &body["msg_id"])
    }

    pub(crate) fn send(&self, dest: &str, body: &Value) -> io::Result<()> {
        print(format!("{}\n", json!({"src": self.id, "dest": dest, "body": body})).as_bytes())
    }

    /// Answers a request with this body.
    pub(crate) fn reply(&self, request: &Value, body: Value) -> io::Result<()> {
        let body = in_reply_to(body, &request["body"]["msg_id"]);
        self.send(request["src"].as_str().unwrap_or_default(), &body)
    }

    /// The line of the correct reply, without its newline.
    pub(crate) fn reply_line(&self, request: &Value) -> String {
        json!({"src": self.id, "dest": request["src"], "body": self.answer(request)}).to_string()
    }
}

/// A body with another `in_reply_to`.
pub(crate) fn in_reply_to(mut body: Value, msg_id: &Value) -> Value {
    body["in_reply_to"] = msg_id.clone();
    body
}

pub(crate) fn print(bytes: &[u8]) -> io::Result<()> {
    let mut stdout = io::stdout().lock();
    stdout.write_all(bytes)?;
    stdout.flush()
}

/// Prints a diagnostic line to stderr.
pub(crate) fn report(line: &str) {
    // The workbench may have ended.
    let _ = writeln!(io::stderr(), "{line}");
}
