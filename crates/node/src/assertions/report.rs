//! What a node reports to the program that runs it, besides its messages.

use glomers_protocol::RawValue;
use serde::{Deserialize, Serialize};

use super::agreement::KeyedValue;
use super::assertion::Assertion;

/// A node's report. Its JSON is one line of the file in `ANTITHESIS_SDK_LOCAL_OUTPUT`.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Report {
    /// The declaration or evaluation of an assertion about one node.
    #[serde(rename = "antithesis_assert")]
    Assertion(Box<Assertion>),
    /// An evaluation of [`assert_same!`](crate::assertions::assert_same).
    #[serde(rename = "glomers_same")]
    Same(KeyedValue),
    /// The state that the node [shows](crate::Node::show).
    #[serde(rename = "glomers_state")]
    State(Box<RawValue>),
    /// Stands for assertions that a program wrote, but that can't be read. The text is the reason.
    #[serde(skip)]
    Unreadable(String),
}

impl Report {
    pub(crate) fn into_assertion(self) -> Option<Assertion> {
        match self {
            Self::Assertion(assertion) => Some(*assertion),
            _ => None,
        }
    }
}
