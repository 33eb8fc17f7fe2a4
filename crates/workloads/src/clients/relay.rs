//! What the reply of a cluster file's client says about the server behind it.
//!
//! Such a client replies even if its server is dead, because it has a timeout of its own.

use std::time::Duration;

use glomers_check::REFUSALS;
use glomers_plan::{HostKind, Plan};
use glomers_protocol::{Body, ErrorCode, RpcError};
use serde::Deserialize;

/// The words with which libraries report a timeout, as lowercase letters alone. So they also match
/// `ETIMEDOUT` and `TIMED_OUT`.
const TIMEOUT_WORDS: [&str; 3] = ["timeout", "timedout", "deadline"];
/// An error that arrives sooner is a refusal, whatever it says.
const MIN_TIMEOUT: Duration = Duration::from_millis(50);
/// The same for an indefinite error that does not mention a timeout.
const MIN_UNNAMED_TIMEOUT: Duration = Duration::from_millis(400);
/// A refusal may also take this many mean latencies, for a new connection and its handshake.
const REFUSAL_LATENCIES: f64 = 10.0;

/// The clients of a cluster file.
#[derive(Debug, Clone, Copy)]
pub struct Relay {
    /// How long the network may delay a refusal.
    network_delay: Duration,
}

/// What a server has done with a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Response {
    /// It has executed the request, or rejected it because of the data.
    Served,
    /// It has turned the client away, as a correct follower may.
    Refused,
    /// The client has given up waiting.
    Missing,
}

impl Relay {
    /// `None` if every reply of this plan counts as the node's own.
    pub fn of(plan: &Plan) -> Option<Self> {
        let delay_s = REFUSAL_LATENCIES * plan.latency.mean_ms / 1e3;
        let network_delay = Duration::try_from_secs_f64(delay_s).unwrap_or(Duration::MAX);
        let has_clients = plan.host_kind() == HostKind::ServersWithClients;
        has_clients.then_some(Self { network_delay })
    }

    /// Interprets the body of a reply that arrived this long after its request.
    pub(super) fn response(self, body: &str, waited: Duration) -> Response {
        #[derive(Deserialize)]
        struct Typed {
            r#type: String,
        }
        if serde_json::from_str::<Typed>(body).is_ok_and(|it| it.r#type != RpcError::TYPE) {
            return Response::Served;
        }
        let Ok(RpcError { code, text, .. }) = serde_json::from_str(body) else {
            return Response::Refused;
        };
        if code.name().is_some_and(|name| REFUSALS.contains(&name)) {
            return Response::Served;
        }

        if self.has_given_up(code, &text, waited) { Response::Missing } else { Response::Refused }
    }

    /// Whether an error that arrived this long after its request is the client's own timeout.
    pub fn has_given_up(self, code: ErrorCode, text: &str, waited: Duration) -> bool {
        let letters = text.to_lowercase().replace(|it: char| !it.is_alphabetic(), "");
        let is_named =
            code == ErrorCode::TIMEOUT || TIMEOUT_WORDS.iter().any(|it| letters.contains(it));
        let waited = waited.saturating_sub(self.network_delay);
        // A timeout is definite if it strikes before the request is sent, as in a handshake.
        match is_named {
            true => waited >= MIN_TIMEOUT,
            false => waited >= MIN_UNNAMED_TIMEOUT && !code.is_definite(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Response::{Missing, Refused, Served};
    use super::*;

    #[test]
    fn only_an_error_after_a_wait_is_a_timeout() {
        let relay = Relay { network_delay: Duration::from_millis(100) };
        for (code, text, waited_ms, expected) in [
            (22, "expected 1", 3_000, Served),
            (13, "no response", 900, Missing),
            (13, "TimeoutError", 200, Missing),
            (0, "", 200, Missing),
            (11, "connection timed out", 2_000, Missing),
            (11, "connect ETIMEDOUT", 900, Missing),
            (11, "not the leader", 2_000, Refused),
            (13, "not the leader", 450, Refused),
            (11, "wait for the election timeout", 100, Refused),
        ] {
            let body = format!(r#"{{"type":"error","code":{code},"text":"{text}"}}"#);
            assert_eq!(relay.response(&body, Duration::from_millis(waited_ms)), expected, "{body}");
        }
        assert_eq!(relay.response(r#"{"type":"read_ok","code":13}"#, Duration::MAX), Served);
    }
}
