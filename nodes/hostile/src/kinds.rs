//! All kinds.

mod processes;
mod protocol;
mod replies;
mod streams;

use std::io;

use serde_json::Value;

use crate::kind::{Kind, Next, When, kind};
use crate::server::Server;

/// A correct node.
const NONE: &[Kind] = &[kind("none", When::AfterInit, |_, _| Ok(Next::Reply))];

/// Every kind.
pub(crate) fn all() -> impl Iterator<Item = &'static Kind> {
    [NONE, protocol::KINDS, replies::KINDS, streams::KINDS, processes::KINDS].into_iter().flatten()
}

/// Continues with the correct reply if the action succeeded.
fn then_reply(result: io::Result<()>) -> io::Result<Next> {
    result.map(|()| Next::Reply)
}

/// Blocks forever, without reading.
fn wait_forever() -> ! {
    loop {
        std::thread::park();
    }
}

/// Prints the correct reply after a change to its text.
fn reply_changed(
    server: &Server,
    request: &Value,
    change: impl FnOnce(String) -> String,
) -> io::Result<Next> {
    let line = server.reply_line(request);
    crate::server::print(change(line).as_bytes())?;
    Ok(Next::Silence)
}
