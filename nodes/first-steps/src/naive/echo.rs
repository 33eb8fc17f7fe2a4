//! A node that guesses the name of a field.

use glomers_node::{Node, Router, RpcError, messages};

messages! {
    "echo" struct EchoRequest { text: String } => "echo_ok" struct EchoOk { text: String };
}

/// Expects a field named `text`, but the field is named `echo`.
#[derive(Debug)]
pub struct Echo;

impl Echo {
    /// Creates the node and registers its handler.
    pub fn router(_node: Node) -> Router<Self> {
        Router::new(Self).on(Self::echo)
    }

    async fn echo(&self, request: EchoRequest) -> Result<EchoOk, RpcError> {
        Ok(EchoOk { text: request.text })
    }
}
