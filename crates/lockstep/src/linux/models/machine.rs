//! The state of a private machine.
//!
//! - `paths`: where the paths that a program uses really are;
//! - `statistics`: the contents of `/proc` and other constants;
//! - `objects`: System V objects.

pub(crate) mod objects;
pub(crate) mod paths;
pub(crate) mod statistics;

use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use self::objects::Objects;
use self::paths::Paths;
use crate::machine::Machine;

/// Dropping it removes the machine's temporary files and System V objects.
#[derive(Debug)]
pub(crate) struct PrivateMachine {
    pub(crate) paths: Paths,
    pub(crate) objects: Objects,
    /// How often the program has opened a file for writing, or changed one by its path.
    pub(crate) modifications: u64,
    /// Whether the program may have opened one of its own files, whose times are virtual.
    pub(crate) may_have_own_descriptors: bool,
    scratch: PathBuf,
}

impl PrivateMachine {
    /// `directory` is the program's own.
    pub(crate) fn new(machine: &Machine, directory: &Path) -> io::Result<PrivateMachine> {
        let scratch = std::path::absolute(&machine.scratch)?;
        // Usually there is nothing to remove.
        let _result = fs::remove_dir_all(&scratch);
        let shared_memory = scratch.join("shm");
        fs::create_dir_all(&shared_memory)?;
        // A program that root starts may change its user.
        fs::set_permissions(&scratch, Permissions::from_mode(0o711))?;
        fs::set_permissions(&shared_memory, Permissions::from_mode(0o1777))?;
        let alias = match &machine.alias {
            Some((real, visible)) => Some((real.canonicalize()?, visible.clone())),
            None => None,
        };
        let paths = Paths::new(alias, shared_memory.canonicalize()?, directory.canonicalize()?);
        Ok(PrivateMachine {
            paths,
            objects: Objects::default(),
            modifications: 0,
            may_have_own_descriptors: false,
            scratch,
        })
    }

    /// Creates a file for the program to open in place of one of the machine's. The caller removes
    /// it.
    pub(crate) fn substitute(&self, content: &[u8]) -> io::Result<PathBuf> {
        let path = self.scratch.join("substitute");
        // It is left over if the thread died in its call.
        let _result = fs::remove_file(&path);
        fs::write(&path, content)?;
        fs::set_permissions(&path, Permissions::from_mode(0o444))?;
        Ok(path)
    }
}

impl Drop for PrivateMachine {
    fn drop(&mut self) {
        // Nothing more can be done about files that can't be removed.
        let _result = fs::remove_dir_all(&self.scratch);
    }
}
