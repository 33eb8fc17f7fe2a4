//! The address space.

use nix::errno::Errno;

use super::row::Class::{self, Exact, Harmless, Modeled};
use super::row::Refusal::Unsupported;
use super::row::{Row, When, limit, row, untrapped};
use crate::linux::calls::{mappings, processes};

const MAPPED_FILE: Class =
    Modeled("What is written to a mapped file is durable after `msync` or a sync of the file.");
const PLACEMENT: Class = Harmless("The real memory node of a page affects only speed.");

#[rustfmt::skip]
pub(super) const ROWS: &[Row] = &[
    row("mmap", MAPPED_FILE, mappings::mmap).when(When::OnDiskIf(&mappings::SHARED_FILE)),
    row("mprotect pkey_mprotect", MAPPED_FILE, mappings::mprotect)
        .when(When::TrackedIf(&mappings::WRITABLE)),
    row("msync", MAPPED_FILE, mappings::msync),
    untrapped("brk munmap mremap madvise remap_file_pages mlock mlock2 munlock mlockall munlockall \
               mseal pkey_alloc pkey_free map_shadow_stack memfd_create memfd_secret", Exact),
    untrapped("mincore cachestat readahead fadvise64",
        Harmless("They use the real page cache, which Linux may fill or empty at any time.")),
    untrapped("mbind set_mempolicy get_mempolicy set_mempolicy_home_node", PLACEMENT),
    row("move_pages migrate_pages", PLACEMENT, |t, r| processes::translate(t, r, &[0])).uncounted(),
    // A thread would wait for a page without a system call, and keep its turn.
    limit("userfaultfd", Unsupported(Errno::EPERM)).uncounted(),
];
