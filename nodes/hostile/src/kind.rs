//! The definition of a kind of misbehavior.

use std::io;

use serde_json::Value;

use crate::server::Server;

/// One way to break the rules.
pub(crate) struct Kind {
    /// Its name on the command line.
    pub(crate) name: &'static str,
    /// When it acts.
    pub(crate) when: When,
    /// The misbehavior. Receives the message that the node should reply to.
    pub(crate) act: fn(&Server, &Value) -> io::Result<Next>,
}

/// When a kind acts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum When {
    /// Before anything is read.
    Start,
    /// Instead of answering init.
    Init,
    /// When init has been answered.
    AfterInit,
    /// Instead of answering the first request.
    FirstRequest,
    /// Instead of answering each request.
    EachRequest,
}

/// The node's next step after a kind has acted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Next {
    /// The correct reply.
    Reply,
    /// No reply.
    Silence,
    /// Exit with this status.
    Exit(u8),
}

pub(crate) const fn kind(
    name: &'static str,
    when: When,
    act: fn(&Server, &Value) -> io::Result<Next>,
) -> Kind {
    Kind { name, when, act }
}
