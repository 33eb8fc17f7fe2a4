//! The owner of a program's copies of the real machine's files.

use std::fs::Metadata;
use std::os::unix::fs::{MetadataExt, lchown};
use std::path::Path;

use rustix::fs::{Access, access};
use rustix::process::geteuid;

#[derive(Debug, Clone, Copy)]
pub(crate) enum Owner {
    /// The owners of the originals. Only root can arrange that.
    Original,
    /// The user who runs the supervisor.
    Caller,
    /// This user, for whom root acts.
    User(u32),
}

impl Owner {
    /// `user` is the one for whom root would act.
    pub(crate) fn new(user: Option<u32>) -> Owner {
        if geteuid().is_root() { user.map_or(Owner::Original, Owner::User) } else { Owner::Caller }
    }

    /// Whether this user may read an original, or search it if it is a directory.
    pub(super) fn may_use(self, path: &Path, metadata: &Metadata) -> bool {
        let wanted = if metadata.is_dir() { Access::EXEC_OK } else { Access::READ_OK };
        match self {
            _ if metadata.mode() & wanted.bits() != 0 => true,
            Owner::Original => true,
            Owner::Caller => access(path, wanted).is_ok(),
            Owner::User(user) => metadata.uid() == user,
        }
    }

    /// Gives it a new entry, whose original has this status.
    pub(crate) fn take(self, path: &Path, original: &Metadata) {
        let (user, group) = match self {
            Owner::Original => (original.uid(), original.gid()),
            Owner::Caller => return,
            Owner::User(user) => (user, user),
        };
        // Root may lack this right in a container, and then its programs can't change users either.
        let _result = lchown(path, Some(user), Some(group));
    }
}
