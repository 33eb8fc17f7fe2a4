//! Files in the supervisor's memory, which a program opens in place of the machine's files.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Write;
use std::os::fd::AsRawFd;

use nix::sys::memfd::{MFdFlags, memfd_create};

/// The replacements that the program has opened, by the path that they replace.
#[derive(Debug, Default)]
pub(crate) struct MemoryFiles(BTreeMap<Vec<u8>, File>);

impl MemoryFiles {
    /// The null-terminated path of the replacement for a file. `content` is called until it has
    /// returned the replacement's content once.
    pub(crate) fn replacement_for(
        &mut self,
        path: &[u8],
        content: impl FnOnce() -> Option<Vec<u8>>,
    ) -> Option<String> {
        if !self.0.contains_key(path) {
            let content = content()?;
            let mut file = File::from(memfd_create("replacement", MFdFlags::MFD_CLOEXEC).ok()?);
            file.write_all(&content).ok()?;
            self.0.insert(path.to_vec(), file);
        }
        Some(format!("/proc/{}/fd/{}\0", std::process::id(), self.0[path].as_raw_fd()))
    }
}
