//! Echo: the smallest node. It replies to each request with the request's value.

use glomers_node::{Node, RawValue, Router, RpcError, messages};

// A request and its reply, each with its `type` on the wire. `RawValue` is any JSON, kept as text.
messages! {
    "echo" struct EchoRequest { echo: Box<RawValue> }
        => "echo_ok" struct EchoOk { echo: Box<RawValue> };
}

/// The state of the node. An echo node needs none.
#[derive(Debug)]
pub struct Echo;

impl Echo {
    /// Creates the node and registers its handler. Called when `init` arrives.
    pub fn router(_node: Node) -> Router<Self> {
        Router::new(Self).on(Self::echo)
    }

    /// Returns the reply. The library adds `in_reply_to` and sends it.
    async fn echo(&self, request: EchoRequest) -> Result<EchoOk, RpcError> {
        Ok(EchoOk { echo: request.echo })
    }
}
