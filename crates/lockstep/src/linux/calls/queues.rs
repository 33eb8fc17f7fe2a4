//! POSIX message queues.

use std::mem::offset_of;

use nix::errno::Errno;
use nix::libc;

use super::machine::unsupported;
use crate::linux::kernel::call::failure;
use crate::linux::kernel::poll::{has_event, is_non_blocking};
use crate::linux::state::request::{Action, Outcome, Request};
use crate::linux::state::tree::Tree;
use crate::linux::state::wait::{Awaited, Event, Wait};

/// `mq_open` and `mq_unlink`.
pub(super) fn name(tree: &mut Tree, request: &mut Request) -> Outcome {
    let name = request.memory.path(request.argument(0))?;
    // The kernel reports an invalid name.
    if (1..=255).contains(&name.len()) && !name.contains(&b'/') {
        request.replace_data(0, tree.private_machine().objects.queue(name).as_bytes_with_nul())?;
    }
    Ok(Action::Execute)
}

/// `mq_receive` and `mq_send`, with or without a deadline. Before the thread waits, the kernel
/// checks the arguments, in a call whose deadline has passed.
pub(super) fn transfer(tree: &mut Tree, request: &mut Request, event: i16) -> Outcome {
    request.memory.optional_timespec(request.argument(4))?;
    let file = tree.tasks.copy(request, request.int(0))?;
    if is_non_blocking(&file) || has_event(&file, event) {
        return Ok(Action::Execute);
    }
    if request.has_been_refused {
        return wait(tree, request, event);
    }
    request.replace_data(4, &[0; size_of::<libc::timespec>()])?;
    Ok(Action::finish())
}

pub(super) fn tried(tree: &mut Tree, request: &mut Request, event: i16) -> Outcome {
    if request.result() != failure(Errno::ETIMEDOUT) {
        return request.as_executed();
    }
    request.has_been_refused = true;
    wait(tree, request, event)
}

fn wait(tree: &mut Tree, request: &Request, event: i16) -> Outcome {
    let timeout = request.memory.optional_timespec(request.argument(4))?;
    let deadline = timeout.map(|ns| tree.clock.when(libc::CLOCK_REALTIME, ns)).transpose()?;
    let deadline = deadline.map(|deadline| tree.until(request.id, deadline));
    let wait = Wait::for_event(Event::Files(vec![Awaited::Descriptor(request.int(0), event)]));
    Ok(wait.until(deadline, failure(Errno::ETIMEDOUT)).restartable().into())
}

/// `mq_notify`. The kernel sends a signal by itself, or wakes a thread through a netlink socket.
pub(super) fn notify(tree: &mut Tree, request: &mut Request) -> Outcome {
    if request.argument(1) != 0 {
        let kind =
            request.argument(1).wrapping_add(offset_of!(libc::sigevent, sigev_notify) as u64);
        if request.memory.i32(kind)? == libc::SIGEV_THREAD && tree.net.is_some() {
            return Err(unsupported(tree, "`mq_notify` (with SIGEV_THREAD)", Errno::ENOSYS));
        }
        tree.signals.come_from_files = true;
    }
    Ok(Action::Execute)
}
