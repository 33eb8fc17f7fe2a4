//! How much of a pipe is still unread.
#![expect(unsafe_code, reason = "nix has no safe FIONREAD, and ioctl is unsafe by signature")]

use std::os::fd::{AsRawFd, BorrowedFd};

use nix::libc;

/// The size of the pipes, if the system permits it. Large pipes let a burst pass with few context
/// switches.
pub(super) const PIPE_BYTES: i32 = 256 << 10;

/// How many bytes were written into the pipe and not read from it. On Linux this works at both
/// ends, even after the last reader is gone.
pub(crate) fn unread_bytes(pipe: BorrowedFd<'_>) -> usize {
    let mut count: libc::c_int = 0;
    // SAFETY: the descriptor is open for as long as it is borrowed, and FIONREAD writes one int to
    // `count`.
    let result = unsafe { libc::ioctl(pipe.as_raw_fd(), libc::FIONREAD, &mut count) };
    if result == 0 { usize::try_from(count).unwrap_or(0) } else { 0 }
}

#[cfg(test)]
mod tests {
    use std::io::{self, Read, Write};
    use std::os::fd::AsFd;

    use super::unread_bytes;

    #[test]
    fn unread_bytes_are_counted_after_the_reader_has_closed() {
        let (mut reader, mut writer) = io::pipe().expect("the system has a pipe");
        writer.write_all(b"0123456789").expect("the pipe takes ten bytes");
        reader.read_exact(&mut [0; 4]).expect("four bytes are there");
        assert_eq!(unread_bytes(writer.as_fd()), 6);
        drop(reader);
        assert_eq!(unread_bytes(writer.as_fd()), 6);
    }
}
