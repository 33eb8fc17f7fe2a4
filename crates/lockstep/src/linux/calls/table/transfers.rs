//! Reading and writing through descriptors.

use super::filter_for_output;
use super::row::Class::{self, Exact, Harmless, Modeled};
use super::row::{Row, When, row, untrapped};
use crate::linux::calls::buffers::Layout::{Buffer, Vector};
use crate::linux::calls::{aio, files, owners, reads, writes};
use crate::linux::loader::filter::Condition;

const ONTO_OUTPUT: [Condition; 2] = [Condition::equal(1, 1), Condition::equal(1, 2)];

const SEEDED: Class = Modeled("Random bytes are derived from the seed.");
const UNSYNCED: Class = Modeled("A change of a file is durable after a sync.");
const SPLICED: Class = Modeled(
    "A simulated socket fails with `EINVAL`, like other files that don't support splicing.",
);
const RESIZED: Class = Modeled(
    "A new length is durable after a sync. The file of assertions is never truncated. Moving the \
     data of a file is a limit.",
);
const REQUESTS: Class = Modeled(
    "The ids of owners are translated, interfaces are simulated, and cloning a file fails as on \
     ext4. The kernel executes all other requests.",
);
const AIO: Class = Modeled(
    "Data is transferred when a request is submitted. Polling, and transfers on anything but a \
     regular file, are limits.",
);

#[rustfmt::skip]
pub(super) const ROWS: &[Row] = &[
    untrapped("close close_range dup lseek pipe pipe2", Exact),
    row("dup2 dup3", Exact, |t, r| writes::redirect_output(t, r, filter_for_output))
        .when(When::If(&ONTO_OUTPUT)),
    row("read", SEEDED, |t, r| reads::read(t, r, Buffer)).then(reads::read_signals),
    row("readv", SEEDED, |t, r| reads::read(t, r, Vector)).then(reads::read_signals),
    row("pread64", SEEDED, |t, r| reads::pread(t, r, Buffer)),
    row("preadv", SEEDED, |t, r| reads::pread(t, r, Vector)).uncounted(),
    row("preadv2", SEEDED, reads::preadv2).then(reads::read_signals).uncounted(),
    row("getrandom", SEEDED, reads::getrandom),
    row("write", UNSYNCED, |t, r| writes::write(t, r, Buffer)).then(files::written)
        .when(When::Written),
    row("writev pwritev2", UNSYNCED, |t, r| writes::write(t, r, Vector)).then(files::written)
        .when(When::Written),
    row("pwrite64", UNSYNCED, |t, r| files::write_at(t, r, Buffer)).then(files::written)
        .when(When::OnDisk),
    row("pwritev", UNSYNCED, |t, r| files::write_at(t, r, Vector)).then(files::written)
        .when(When::OnDisk),
    row("sendfile", UNSYNCED, writes::sendfile).then(files::written).interruptible(),
    row("splice", SPLICED, |t, r| writes::splice(t, r, 2, 5)).then(files::written).interruptible(),
    row("tee", Exact, |t, r| writes::splice(t, r, 1, 3)).interruptible(),
    row("vmsplice", Exact, writes::vmsplice).interruptible().uncounted(),
    row("copy_file_range", UNSYNCED, files::copy_file_range).then(files::written).interruptible()
        .when(When::OnDisk),
    row("ftruncate", RESIZED, files::ftruncate).when(When::OnDisk),
    row("fallocate", RESIZED, files::fallocate).interruptible().when(When::OnDisk),
    row("ioctl", REQUESTS, |t, r| {
        files::refuse_clone(r)?;
        owners::ioctl(t, r)
    }).then(owners::got_id).when(When::ForIoctl),
    row("io_setup", AIO, aio::set_up).then(aio::mapped_ring),
    row("io_destroy", AIO, aio::destroy),
    row("io_submit", AIO, aio::submit),
    row("io_getevents io_pgetevents", AIO, aio::get_events),
    untrapped("io_cancel",
        Harmless("It fails with `EINVAL`, as it does for every request on a regular file.")),
];
