//! Disk faults: the syncs of some nodes stall or fail, or one write fails.

use glomers_check::Value;
use glomers_plan::script::{DiskFault, Fault};
use glomers_plan::settings::{Setting, SettingKind};

use super::targets::Target;
use super::{Definition, Generated};

pub(crate) const STALL: Definition = Definition {
    name: "sync-stall",
    doc: "makes the fsync calls of some nodes hang; needs a program under virtual time",
    explanation: "\
Each time, some nodes are chosen at random. None of their syncs and synchronous writes returns
until the fault ends, or makes anything durable meanwhile. Their other threads keep running. A node
that restarts has a working disk.

It finds leaders that keep sending heartbeats although they can't commit. Together with `kill` and
--nemesis-kill-storage unsynced-lost, it finds replies that are sent before their sync returns.",
    settings: &[&STALLED_NODES],
    build: Some(|settings| {
        Target::generator(settings, &STALLED_NODES, |nodes| Fault::Disk(DiskFault::Stall, nodes))
    }),
};

pub(crate) const FAILURE: Definition = Definition {
    name: "sync-failure",
    doc: "makes the fsync calls of some nodes fail with EIO; needs virtual time",
    explanation: "\
Each time, some nodes are chosen at random. Their syncs and synchronous writes fail with EIO, and
make nothing durable. A node may exit after such a failure: it is not blamed, and restarts at once
with a working disk. In some seeds of a sweep, single syncs fail instead, as writes do with
`write-failure`.

Together with `kill` and --nemesis-kill-storage unsynced-lost, it finds nodes that ignore the result
of a sync, and programs that retry a failed sync without writing its data again.",
    settings: &[&FAILING_NODES],
    build: Some(|settings| {
        Target::generator(settings, &FAILING_NODES, |nodes| Fault::Disk(DiskFault::Failure, nodes))
    }),
};

pub(crate) const WRITE_FAILURE: Definition = Definition {
    name: "write-failure",
    doc: "makes single writes to a node's files fail; needs a program under virtual time",
    explanation: "\
Each time, one node is chosen at random, and one of its next writes to its own files fails with
ENOSPC, or with EIO if the file has the space. The writes after it succeed. A node may exit or abort
after such a failure: it is not blamed, and restarts at once. Together with `kill`, every node is
restarted soon after its failures.

It finds errors that are ignored, and caches and logs that disagree after an error.",
    settings: &[],
    build: Some(|_| {
        Box::new(|nodes, random| {
            let position = 1 + random.below(MAX_WRITE_POSITION) as u32;
            let fault = DiskFault::Write(position);
            let nodes = Vec::from_iter(random.choose(nodes).cloned());
            Generated {
                fault: Fault::Disk(fault, nodes),
                request: Value::from(u64::from(position)),
            }
        })
    }),
};

/// An update may consist of several writes, and each of them should fail at times.
const MAX_WRITE_POSITION: u64 = 4;

const STALLED_NODES: Setting = Setting {
    name: "nemesis-sync-stall-nodes",
    doc: "How many disks stall: one of these is chosen each time; `some` means any number",
    default: "some,one,minority,majority,all",
    kind: SettingKind::Words(Target::WORDS),
};

const FAILING_NODES: Setting = Setting {
    name: "nemesis-sync-failure-nodes",
    doc: "How many disks fail: one of these is chosen each time; `some` means any number",
    default: "some,one,minority,majority,all",
    kind: SettingKind::Words(Target::WORDS),
};
