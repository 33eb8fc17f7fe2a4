//! Drives a single node in a test.

use std::time::Duration;

use glomers_protocol::{Envelope, Header, NodeId, Request, RpcError, write_body, write_envelope};

use super::violations::expect_no_violation;
use crate::assertions::agreement::Agreements;
use crate::incoming::{Incoming, Reply};
use crate::node_core::{CoreOptions, Input, NodeCore};
use crate::outputs::Outputs;
use crate::{Node, Random, Router, Time, rpc};

/// Drives a single node in a test. Time passes only when the test calls [`advance`](Self::advance).
///
/// ```
/// use std::time::Duration;
/// use glomers_node::testing::Harness;
/// use glomers_node::{Node, Router, RpcError, messages};
/// use serde::{Deserialize, Serialize};
///
/// #[derive(Clone, Serialize, Deserialize)]
/// struct Nap {}
/// #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
/// struct NapOk {}
/// messages! { "nap" Nap => "nap_ok" NapOk; }
///
/// struct Sleeper { node: Node }
///
/// impl Sleeper {
///     async fn nap(&self, _request: Nap) -> Result<NapOk, RpcError> {
///         self.node.sleep(Duration::from_millis(20)).await;
///         Ok(NapOk {})
///     }
/// }
///
/// let mut harness =
///     Harness::new("n1", &["n1"], |node| Router::new(Sleeper { node }).on(Sleeper::nap));
/// let sent = harness.send_line(r#"{"src":"c1","dest":"n1","body":{"type":"nap","msg_id":1}}"#);
/// assert!(sent.is_empty());
/// let sent = harness.advance(Duration::from_millis(20));
/// assert_eq!(sent, [r#"{"src":"n1","dest":"c1","body":{"type":"nap_ok","in_reply_to":1}}"#]);
/// ```
#[derive(Debug)]
pub struct Harness {
    core: NodeCore,
    name: NodeId,
    now: Time,
    outputs: Outputs,
    /// The lines that the node sent at startup. The next call returns them.
    unseen: Vec<String>,
    last_msg_id: u64,
    agreements: Agreements,
}

impl Harness {
    /// Creates a node and sends it `init`. The next call returns any lines other than `init_ok`
    /// that the node sent at startup.
    ///
    /// # Panics
    /// If the node does not reply with `init_ok`.
    pub fn new<S: 'static>(
        id: &str,
        node_ids: &[&str],
        start: impl FnOnce(Node) -> Router<S> + 'static,
    ) -> Self {
        let mut harness = Self::before_init(id, start);
        let init = serde_json::json!({
            "src": "c0", "dest": id,
            "body": {"type": "init", "msg_id": 0, "node_id": id, "node_ids": node_ids},
        });
        let mut lines = harness.send_line(&init.to_string());
        let init_ok =
            format!(r#"{{"src":"{id}","dest":"c0","body":{{"type":"init_ok","in_reply_to":0}}}}"#);
        let position = lines.iter().position(|line| *line == init_ok);
        lines.remove(position.unwrap_or_else(|| {
            panic!("expected {id} to reply to init with init_ok, but it sent {lines:?}")
        }));
        harness.unseen = lines;
        harness
    }

    /// Creates a node that has not received any message. Messages are addressed to `name`.
    pub fn before_init<S: 'static>(
        name: &str,
        start: impl FnOnce(Node) -> Router<S> + 'static,
    ) -> Self {
        let core = NodeCore::new(CoreOptions::new(Random::derive(0, "test")), start);
        Self {
            core,
            name: name.into(),
            now: Time::ZERO,
            outputs: Outputs::new(),
            unseen: Vec::new(),
            last_msg_id: 0,
            agreements: Agreements::default(),
        }
    }

    /// Sends the node one line, and returns the lines that it sends before it waits.
    ///
    /// # Panics
    /// If the line is not a message, or the node violates one of its
    /// [assertions](mod@crate::assertions).
    #[track_caller]
    pub fn send_line(&mut self, line: &str) -> Vec<String> {
        let envelope = Envelope::parse(line).unwrap_or_else(|error| panic!("{error}: {line}"));
        let input =
            Input::Message { src: &envelope.src, dest: &envelope.dest, body: envelope.body };
        self.core.step(self.now, input, &mut self.outputs);
        self.take_lines()
    }

    /// Sends a request from a client, and returns the node's reply.
    ///
    /// # Panics
    /// If the node does not reply immediately. Use a [`Cluster`](super::Cluster) if it needs other
    /// nodes or timers.
    ///
    /// # Errors
    /// The node's error reply.
    pub fn ask<R: Request>(&mut self, request: &R) -> Result<R::Reply, RpcError> {
        self.last_msg_id += 1;
        let mut body = Vec::new();
        write_body(&mut body, R::TYPE, Some(self.last_msg_id), None, request)
            .unwrap_or_else(|error| panic!("{error}"));
        let mut line = Vec::new();
        write_envelope(&mut line, None, "c0", self.name.as_str(), &body);
        let lines = self.send_line(&String::from_utf8(line).expect("JSON text is UTF-8"));
        for line in &lines {
            let body = Envelope::parse(line).expect("the harness writes envelopes").body;
            let header = Header::parse(body).expect("the core writes headers");
            if header.in_reply_to == Some(self.last_msg_id.into()) {
                return rpc::read_reply::<R>(Reply::new(&header, Incoming::Json(body)), &self.name);
            }
        }
        panic!("{} did not reply to `{}` immediately; it sent {lines:?}", self.name, R::TYPE)
    }

    /// Advances time, firing timers in order, and returns the lines that the node sends meanwhile.
    ///
    /// # Panics
    /// If the node violates one of its [assertions](mod@crate::assertions).
    #[track_caller]
    pub fn advance(&mut self, duration: Duration) -> Vec<String> {
        let end = self.now + duration;
        // Tasks spawned from outside start now, not after the time has passed.
        self.core.step(self.now, Input::Tick, &mut self.outputs);
        while let Some(deadline) = self.core.deadline().filter(|deadline| *deadline <= end) {
            self.now = self.now.max(deadline);
            self.core.step(self.now, Input::Tick, &mut self.outputs);
        }
        self.now = end;
        self.core.step(self.now, Input::Tick, &mut self.outputs);
        self.take_lines()
    }

    /// The node's core, for anything that the harness does not offer.
    pub fn core(&mut self) -> &mut NodeCore {
        &mut self.core
    }

    #[track_caller]
    fn take_lines(&mut self) -> Vec<String> {
        expect_no_violation(&mut self.agreements, &self.name, self.now, self.core.take_reports());
        let mut lines = std::mem::take(&mut self.unseen);
        for output in self.outputs.iter() {
            let mut line = Vec::new();
            write_envelope(
                &mut line,
                None,
                self.name.as_str(),
                output.dest.as_str(),
                output.body.as_bytes(),
            );
            lines.push(String::from_utf8_lossy(line.trim_ascii_end()).into_owned());
        }
        self.outputs.clear();
        lines
    }
}
