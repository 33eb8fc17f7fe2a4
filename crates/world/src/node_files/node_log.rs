//! The files that hold what nodes wrote to stderr.
//!
//! The directory of a run may come from an untrusted source, and a log may have been replaced by a
//! pipe that blocks its reader, a link to another file, a device, or a sparse terabyte file. So
//! logs are opened only here, and only if they are regular files.

use std::fs::{File, OpenOptions};
use std::io::{self, Read, Seek, SeekFrom};
use std::path::Path;

use super::regular::open_regular;
use crate::program::{LoggedError, stderr_tail};

/// The start of the lines by which a log records what a power failure has done to files.
pub const LOSS_PREFIX: &str = "[glomers] the power failure ";
/// How much of the end of a log is searched for an error.
const SEARCHED_BYTES: u64 = 1 << 20;

/// The log of a node that is about to start, and how much may be written to it.
#[derive(Debug)]
pub(crate) struct LogTarget {
    pub(crate) file: File,
    /// The maximum size of the log, including the output of earlier starts of the node.
    pub(crate) limit_bytes: u64,
    /// How many more bytes may be written to it.
    pub(crate) budget_bytes: u64,
    /// The last line of a log that has reached its limit.
    pub(crate) notice: String,
}

/// Opens a node's log for reading. It never blocks and follows no link.
///
/// # Errors
/// If the file cannot be opened. If it is not a regular file, the error is
/// [`io::ErrorKind::InvalidInput`] and says what to do.
pub fn open_node_log(path: &Path) -> io::Result<File> {
    open_regular(path, OpenOptions::new().read(true))
}

/// Opens the log of a node that is about to start, and computes how much may be written to it.
/// Appends to an existing log, since a restarted node writes to the same file.
pub(crate) fn prepare_log(path: &Path, limit_bytes: u64) -> io::Result<LogTarget> {
    let file = open_regular(path, OpenOptions::new().create(true).append(true))?;
    let length = file.metadata()?.len();
    let notice = format!(
        "\n[glomers: this log has reached its limit of {} MiB; further output is discarded]\n",
        limit_bytes >> 20
    );
    Ok(LogTarget { file, limit_bytes, budget_bytes: limit_bytes.saturating_sub(length), notice })
}

/// The last lines of a log; empty if it cannot be read.
pub(crate) fn last_lines_of_log(path: &Path) -> Vec<String> {
    read_end(path).map(|end| stderr_tail(&end)).unwrap_or_default()
}

/// The last error in a log, unless much was written after it.
pub(crate) fn last_error_of_log(path: &Path) -> Vec<String> {
    LoggedError::last_in_file(path).map(|error| error.lines).unwrap_or_default()
}

impl LoggedError {
    /// The [last error](Self::last_in) in the last mebibyte of a log file. `None` also if the file
    /// can't be read, or is not a regular file.
    pub fn last_in_file(path: &Path) -> Option<Self> {
        Self::last_in(&read_end(path).ok()?)
    }
}

/// It omits the lines about power failures, which the node has not written.
fn read_end(path: &Path) -> io::Result<Vec<u8>> {
    let mut file = open_node_log(path)?;
    let length = file.seek(SeekFrom::End(0))?;
    file.seek(SeekFrom::Start(length.saturating_sub(SEARCHED_BYTES)))?;
    let mut end = Vec::new();
    file.take(SEARCHED_BYTES).read_to_end(&mut end)?;
    let is_own = |line: &&[u8]| memchr::memmem::find(line, LOSS_PREFIX.as_bytes()).is_none();
    Ok(end.split_inclusive(|&byte| byte == b'\n').filter(is_own).collect::<Vec<_>>().concat())
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;
    use std::os::unix::net::UnixListener;

    use super::*;

    #[test]
    fn only_a_regular_file_is_a_log() {
        let directory = tempfile::tempdir().expect("a temporary directory can be made");
        let path = |name: &str| directory.path().join(name);
        std::fs::write(path("true"), "words\n").expect("the file can be written");
        symlink(path("true"), path("link")).expect("a link can be made");
        nix::unistd::mkfifo(&path("pipe"), nix::sys::stat::Mode::S_IRWXU)
            .expect("a pipe can be made");
        let _socket = UnixListener::bind(path("socket")).expect("a socket can be made");
        std::fs::create_dir(path("directory")).expect("a directory can be made");
        symlink("/dev/zero", path("zeros")).expect("a link can be made");
        for name in ["link", "pipe", "socket", "directory", "zeros"] {
            assert!(open_node_log(&path(name)).is_err(), "{name}");
            assert!(prepare_log(&path(name), 1).is_err(), "{name}");
            assert!(last_lines_of_log(&path(name)).is_empty(), "{name}");
        }
        let message = open_node_log(&path("link")).expect_err("it is a link").to_string();
        assert!(message.contains("a symbolic link"), "{message}");
        assert_eq!(last_lines_of_log(&path("true")), ["words"]);
    }

    #[test]
    fn what_a_log_holds_counts_against_its_limit() {
        let directory = tempfile::tempdir().expect("a temporary directory can be made");
        let path = directory.path().join("n0.log");
        std::fs::write(&path, vec![b'x'; 100]).expect("the file can be written");
        assert_eq!(prepare_log(&path, 300).expect("it is a file").budget_bytes, 200);
        let sparse = File::create(&path).expect("the file can be written");
        sparse.set_len(1 << 40).expect("sparse files are free");
        assert_eq!(prepare_log(&path, 300).expect("it is a file").budget_bytes, 0);
        assert!(last_lines_of_log(&path)[0].chars().count() < 32 << 10);
    }
}
