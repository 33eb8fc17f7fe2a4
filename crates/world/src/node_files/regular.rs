//! Opens regular files, and nothing else.

use std::fs::{File, Metadata, OpenOptions};
use std::io;
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::Path;

use nix::libc;

/// Never blocks and follows no link.
pub(super) fn open_regular(path: &Path, options: &mut OpenOptions) -> io::Result<File> {
    let opened = options
        .mode(0o644)
        .custom_flags(libc::O_NOFOLLOW | libc::O_NONBLOCK | libc::O_NOCTTY)
        .open(path);
    let file = opened.map_err(|error| match error.raw_os_error() {
        // open(2) returns these for a link that it does not follow, a pipe without a reader, or a
        // socket.
        Some(libc::ELOOP | libc::ENXIO) => not_regular(path),
        _ => error,
    })?;
    if file.metadata()?.is_file() { Ok(file) } else { Err(not_regular(path)) }
}

/// Distinguishes the files that have had one path, as long as they are open.
pub(super) fn identity(metadata: &Metadata) -> u64 {
    metadata.ino()
}

fn not_regular(path: &Path) -> io::Error {
    let what = match path.symlink_metadata() {
        Ok(metadata) if metadata.is_symlink() => "a symbolic link",
        Ok(metadata) if metadata.is_dir() => "a directory",
        _ => "a pipe, a socket or a device",
    };
    io::Error::new(
        io::ErrorKind::InvalidInput,
        format!("expected a regular file, but it is {what}; remove it"),
    )
}
