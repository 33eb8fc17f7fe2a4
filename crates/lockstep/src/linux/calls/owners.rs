//! The `ioctl` requests that set or get a process or group: the owner of a socket, and the
//! foreground group and the session of a terminal. Their argument points to its id.

use nix::libc;

use super::net;
use crate::linux::loader::filter::Condition;
use crate::linux::state::request::{Action, Finish, Outcome, Request};
use crate::linux::state::tree::Tree;

const FIOSETOWN: i32 = 0x8901;
const SIOCSPGRP: i32 = 0x8902;
const FIOGETOWN: i32 = 0x8903;
const SIOCGPGRP: i32 = 0x8904;
const TIOCGPGRP: i32 = libc::TIOCGPGRP as i32;
const TIOCSPGRP: i32 = libc::TIOCSPGRP as i32;
const TIOCGSID: i32 = libc::TIOCGSID as i32;
const TIOCSCTTY: i32 = libc::TIOCSCTTY as i32;

/// The trapped requests about terminals. Those about owners are among the network's.
pub(super) const REQUESTS: [Condition; 4] = [
    Condition::equal(1, TIOCGPGRP),
    Condition::equal(1, TIOCSPGRP),
    Condition::equal(1, TIOCGSID),
    Condition::equal(1, TIOCSCTTY),
];

pub(super) fn ioctl(tree: &mut Tree, request: &mut Request) -> Outcome {
    match request.int(1) {
        command @ (FIOSETOWN | SIOCSPGRP | TIOCSPGRP) => {
            let tid = match request.memory.i32(request.argument(2))? {
                group @ 1.. if command == TIOCSPGRP => tree.tasks.group_of(group),
                id => tree.tasks.tid_of(id),
            };
            request.replace_data(2, &tid.to_ne_bytes())?;
        }
        TIOCSCTTY => {}
        FIOGETOWN | SIOCGPGRP | TIOCGPGRP | TIOCGSID => return Ok(Action::finish()),
        _ => return net::queries::ioctl(tree, request),
    }
    tree.signals.come_from_files = true;
    Ok(Action::Execute)
}

pub(super) fn got_id(tree: &mut Tree, request: &mut Request, _: &Finish) -> Outcome {
    if request.result() == 0 {
        let tid = i64::from(request.memory.i32(request.argument(2))?);
        let id = tid.signum() * tree.tasks.id_of(tid.abs());
        request.memory.write_i32(request.argument(2), id as i32)?;
    }
    request.as_executed()
}
