//! Reads the files of a run. Nodes can write into its directory, so the files are not trusted: a
//! link may point anywhere, a pipe in place of a log would block its reader forever, and a file
//! may be larger than memory.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use glomers_check::{Value, edn};
use glomers_platform::system::open_without_waiting;

use super::files;

/// Opens a regular file. Never blocks.
///
/// # Errors
/// When it does not exist, or is something else: a link, a directory, a pipe, a device.
pub fn open_regular(path: &Path) -> io::Result<File> {
    let file = open_without_waiting(path)?;
    if file.metadata()?.is_file() {
        Ok(file)
    } else {
        Err(io::Error::new(io::ErrorKind::InvalidInput, "it is not a regular file"))
    }
}

/// Reads a regular file of at most `limit_bytes` as text. Bytes that are not UTF-8 are replaced.
///
/// # Errors
/// As [`open_regular`], and when the file is larger.
pub fn read_text(path: &Path, limit_bytes: u64) -> io::Result<String> {
    let file = open_regular(path)?;
    let length = file.metadata()?.len();
    if length > limit_bytes {
        let reason = format!("it has {length} bytes, more than the limit of {limit_bytes}");
        return Err(io::Error::new(io::ErrorKind::InvalidData, reason));
    }
    let mut bytes = Vec::new();
    file.take(limit_bytes).read_to_end(&mut bytes)?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

/// The largest results that are read, in bytes. Larger ones consist of the details of many keys.
pub(crate) const MAX_RESULTS: u64 = 32 << 20;

/// The results of a run, if they can be read.
pub fn results(directory: &Path) -> Option<Value> {
    edn::read(&read_text(&directory.join(files::RESULTS_EDN), MAX_RESULTS).ok()?).ok()
}

/// `:nodes` of a run's results: the nodes' protocol violations. `None` if there are no results.
pub fn recorded_nodes(directory: &Path) -> Option<Value> {
    results(directory)?.get("nodes").cloned()
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn only_regular_files_are_read() {
        let scratch = tempfile::tempdir().expect("a scratch directory");
        let path = |name: &str| scratch.path().join(name);
        fs::write(path("file"), "text").expect("writable");
        symlink(path("file"), path("link")).expect("writable");
        nix::unistd::mkfifo(&path("pipe"), nix::sys::stat::Mode::S_IRWXU).expect("writable");
        assert_eq!(read_text(&path("file"), 100).expect("a file"), "text");
        for wrong in ["link", "pipe", "missing", "."] {
            assert!(open_regular(&path(wrong)).is_err(), "{wrong} was opened");
        }
    }

    #[test]
    fn a_file_beyond_the_limit_is_refused_without_being_read() {
        let scratch = tempfile::tempdir().expect("a scratch directory");
        let path = scratch.path().join("sparse");
        File::create(&path).and_then(|file| file.set_len(1 << 40)).expect("writable");
        let error = read_text(&path, 100).expect_err("it is too large");
        assert!(error.to_string().contains("limit of 100"), "{error}");
    }
}
