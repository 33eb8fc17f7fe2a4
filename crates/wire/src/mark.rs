//! A *mark* is an exchange of HTTP that a test has with itself, around a direct call.
//!
//! The mark of a test client has the request and the status that a socket would have had. That of
//! any other call is `CALL /FUNCTION`, and its reply says how the call has ended.

const HEADER: &[u8] = b"\nGlomers-Mark:";
const CALL: &[u8] = b"CALL /";
const MAX_NAME_BYTES: usize = 96;

/// A driver's error about its connection has one of these in its type or its message.
const OF_CONNECTION: [&str; 22] = [
    "broken pipe",
    "brokenpipe",
    "closed",
    "connect",
    "deadline",
    "econn",
    "eof",
    "epipe",
    "gone away",
    "interfaceerror",
    "max retries",
    "maxretries",
    "network",
    "operationalerror",
    "operror",
    "refused",
    "reset",
    "socket",
    "timed out",
    "timedout",
    "timeout",
    "unavailable",
];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mark {
    /// A test client calls the application in place of a socket.
    Client,
    /// Test code calls a function of the project.
    Call,
}

/// How a call has ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CallEnd {
    Returned,
    /// It has returned without waiting for its requests, as any function does in Node.js unless it
    /// returns a promise.
    Detached,
    LostConnection,
    /// It has failed otherwise, with this message.
    Failed(String),
}

impl Mark {
    /// The mark that the head of a request begins, if it begins one.
    pub fn of(head: &[u8]) -> Option<Self> {
        let has_header = head.windows(HEADER.len()).any(|it| it.eq_ignore_ascii_case(HEADER));
        has_header.then(|| if head.starts_with(CALL) { Self::Call } else { Self::Client })
    }
}

/// Whether a write begins the mark of a call.
pub fn begins_call(data: &[u8]) -> bool {
    data.starts_with(CALL) && Mark::of(data).is_some()
}

/// `Queue.publish()`, from the head of that call's mark.
pub(crate) fn name_of_call(head: &[u8]) -> String {
    let name = head[CALL.len()..].iter().take(MAX_NAME_BYTES).map(|byte| char::from(*byte));
    name.take_while(|it| it.is_ascii_alphanumeric() || "._".contains(*it)).collect::<String>()
        + "()"
}

/// Whether an operation with this name is a call.
pub fn is_call(name: &str) -> bool {
    name.ends_with("()") && !name.contains(' ')
}

impl CallEnd {
    /// Reads a whole reply. After an error, its body has that error's message, and then a line for
    /// its type and for each of its causes.
    pub fn of(reply: &[u8]) -> Self {
        let reply = String::from_utf8_lossy(reply);
        let (head, error) = reply.split_once("\r\n\r\n").unwrap_or((&reply, ""));
        let lowercase = error.to_ascii_lowercase();
        match head.split(' ').nth(1) {
            Some("200") => Self::Returned,
            Some("202") => Self::Detached,
            _ if OF_CONNECTION.iter().any(|word| has_word(&lowercase, word)) => {
                Self::LostConnection
            }
            _ => Self::Failed(error.lines().next().unwrap_or_default().to_owned()),
        }
    }
}

/// Short words are also parts of others, as in `thereof` and `preset`.
fn has_word(text: &str, word: &str) -> bool {
    let begins_word = |at: usize| !text[..at].ends_with(|it: char| it.is_ascii_alphabetic());
    text.match_indices(word).any(|(at, _)| word.len() > "closed".len() || begins_word(at))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_marked_request_with_the_method_call_is_a_call() {
        let head = b"CALL /Queue.publish HTTP/1.1\r\nglomers-mark: 1\r\n\r\n";
        assert!(begins_call(head) && is_call(&name_of_call(head)));
        assert_eq!(name_of_call(head), "Queue.publish()");
        assert_eq!(Mark::of(b"POST /pay HTTP/1.1\r\nGlomers-Mark: 1\r\n\r\n"), Some(Mark::Client));
        assert!(!begins_call(b"CALL /pay HTTP/1.1\r\n\r\n"));
    }

    #[test]
    fn an_error_is_that_of_the_connection_if_it_or_a_cause_says_so() {
        let end = |error: &str| CallEnd::of(format!("HTTP/1.1 500 \r\n\r\n{error}").as_bytes());
        for error in [
            "read tcp 10.0.0.1:4->10.0.0.2:6379: read: connection reset by peer\n*net.OpError",
            "unexpected EOF",
            "conn closed",
            "the order was not saved\nOrderError\nOperationalError: terminated",
            "read ECONNRESET",
            "Reached the max retries per request limit",
        ] {
            assert_eq!(end(error), CallEnd::LostConnection, "{error}");
        }
        for error in ["already registered", "no such preset, or parts thereof"] {
            assert_eq!(end(&format!("{error}\nConflict")), CallEnd::Failed(error.to_owned()));
        }
    }
}
