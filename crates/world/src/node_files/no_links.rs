//! Replaces `regular` on platforms whose files are private to this program, such as WebAssembly.
//! There a file can't be replaced by a link or a pipe.

use std::fs::{File, Metadata, OpenOptions};
use std::io;
use std::path::Path;

pub(super) fn open_regular(path: &Path, options: &mut OpenOptions) -> io::Result<File> {
    options.open(path)
}

pub(super) fn identity(_metadata: &Metadata) -> u64 {
    0
}
