//! Sockets.

use super::row::Class::{self, Exact, Modeled};
use super::row::{Row, When, row};
use crate::linux::calls::buffers::Layout::{Addressed, Message};
use crate::linux::calls::{messages, net, reads, sockets, writes};
use crate::linux::state::request::Action;

const SIMULATED: Class = Modeled(
    "A simulated network has its own IP sockets, and what they don't support is a limit. The \
     kernel keeps all other sockets, and reaching outside the program through one is a limit.",
);
const OPTIONS: Class = Modeled("Each option of a simulated socket has a class in `net::options`.");

#[rustfmt::skip]
pub(super) const ROWS: &[Row] = &[
    row("socket", SIMULATED, sockets::socket).then(sockets::created),
    row("socketpair", Exact, |_, _| Ok(Action::finish())).then(sockets::paired)
        .when(When::OnMachine).uncounted(),
    row("bind", SIMULATED, sockets::bind).then(sockets::bound),
    row("connect", SIMULATED, sockets::connect).then(sockets::connected),
    row("accept accept4", SIMULATED, sockets::accept).then(net::setup::accepted),
    row("setsockopt", OPTIONS, |t, r| {
        messages::note_option(t, r);
        sockets::set_option(t, r)
    }),
    row("getsockopt", OPTIONS, sockets::get_option).then(sockets::got_credentials),
    row("getsockname", SIMULATED, |t, r| sockets::name(t, r, net::queries::local_address))
        .then(sockets::named),
    row("getpeername", SIMULATED, |t, r| sockets::name(t, r, net::queries::peer_address))
        .then(sockets::named),
    row("listen", SIMULATED, net::setup::listen).when(When::OnNetwork),
    row("shutdown", SIMULATED, net::setup::shut_down).when(When::OnNetwork),
    row("recvfrom", SIMULATED, |t, r| reads::receive(t, r, Addressed)),
    row("recvmsg", SIMULATED, |t, r| {
        reads::receive(t, r, Message).and_then(|action| messages::expect_credentials(t, r, action))
    }).then(messages::received),
    row("recvmmsg", SIMULATED, |t, r| {
        reads::receive_many(t, r).and_then(|action| messages::expect_credentials(t, r, action))
    }).then(messages::received),
    row("sendto", SIMULATED, |t, r| writes::write(t, r, Addressed)),
    row("sendmsg", SIMULATED, |t, r| writes::write(t, r, Message)),
    row("sendmmsg", SIMULATED, net::send_many).when(When::OnNetwork),
    row("uname", Modeled("The host name is that of the simulated network."),
        |_, _| Ok(Action::finish())).then(net::queries::uname).when(When::OnNetwork),
];
