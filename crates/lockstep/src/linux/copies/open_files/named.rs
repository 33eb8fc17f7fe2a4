//! Open files, directories and devices, including the files that have lost their names.

use std::collections::BTreeMap;
use std::fs::{File, Permissions};
use std::os::fd::OwnedFd;
use std::os::unix::fs::{PermissionsExt, fchown};
use std::path::{Path, PathBuf};

use nix::fcntl::{OFlag, open};
use nix::libc;
use nix::sys::stat::{FileStat, Mode, fstat, major};
use nix::unistd::{Whence, lseek};
use rustix::fs::{MemfdFlags, SealFlags, fcntl_add_seals, fcntl_get_seals, memfd_create};

use super::{Collector, Kind};
use crate::linux::copies::content::Content;
use crate::linux::kernel::copying::{Refusal, Restorer, require};
use crate::linux::models::handle::{FileKey, key_of, link_to};

/// The major number of `/dev/null`, `/dev/zero` and `/dev/urandom`, which have no state.
const STATELESS_DEVICES: u64 = 1;
const DELETED: &str = " (deleted)";

pub(super) enum Origin {
    Own(PathBuf),
    Unnamed(FileKey),
    /// A file of the real machine, which the program can't change.
    Outside(PathBuf, FileKey),
}

pub(super) struct Unnamed {
    content: Content,
    mode: u32,
    owner: (u32, u32),
    home: Home,
}

enum Home {
    Directory(PathBuf),
    /// It was made by `memfd_create`, with this name.
    Memory(String, SealFlags),
}

impl Collector<'_> {
    /// The index of an open file for a shared mapping, if that is of one of the program's files.
    pub(in crate::linux::copies) fn add_mapped(
        &mut self,
        name: &str,
        inode: u64,
        may_write: bool,
    ) -> Result<Option<usize>, Refusal> {
        // With overlayfs and Btrfs, the device of a mapping differs from that of its file.
        let named = Path::new(name).metadata().ok().and_then(|it| self.paths.get(&key_of(&it)));
        let unnamed = self.saved.unnamed.iter().find(|(key, file)| {
            key.1 == inode && name.ends_with(DELETED) && file.may_have_been_at(name)
        });
        let origin = match (named, unnamed) {
            (Some(path), _) => Origin::Own(path.into()),
            (None, Some((&key, _))) => Origin::Unnamed(key),
            (None, None) => {
                let is_own = self.files.roots.iter().any(|root| Path::new(name).starts_with(root));
                let has_name = is_own && self.paths.keys().any(|key| key.1 == inode);
                return require(!has_name, "it has renamed a mapped file").map(|()| None);
            }
        };
        let flags = if may_write { OFlag::O_RDWR } else { OFlag::O_RDONLY };
        Ok(Some(self.push(flags, Kind::Named { origin, position: 0 })))
    }

    /// The key of the directory behind a link, and the index of an open file for it. `None` if it
    /// is the real machine's.
    pub(in crate::linux::copies) fn add_directory(
        &mut self,
        link: &Path,
    ) -> Result<Option<(FileKey, usize)>, Refusal> {
        let key = key_of(&link.metadata()?);
        let Some(path) = self.paths.get(&key) else {
            return require(link.read_link()?.is_dir(), "it has removed its directory")
                .map(|()| None);
        };
        let kind = Kind::Named { origin: Origin::Own(path.into()), position: 0 };
        Ok(Some((key, self.push(OFlag::O_PATH, kind))))
    }

    /// `None` for an unknown kind of file.
    pub(super) fn origin(
        &mut self,
        file: &OwnedFd,
        status: &FileStat,
        flags: OFlag,
        name: &Path,
    ) -> Result<Option<Origin>, Refusal> {
        let (key, kind) = ((status.st_dev, status.st_ino), status.st_mode & libc::S_IFMT);
        let is_stateless = match kind {
            libc::S_IFREG | libc::S_IFDIR => true,
            libc::S_IFCHR => major(status.st_rdev) == STATELESS_DEVICES,
            _ => flags.contains(OFlag::O_PATH),
        };
        let is_read_only = flags & OFlag::O_ACCMODE == OFlag::O_RDONLY || kind == libc::S_IFCHR;
        Ok(match self.paths.get(&key) {
            _ if !is_stateless || name.starts_with("/proc") => None,
            Some(path) => Some(Origin::Own(path.into())),
            None if status.st_nlink > 0 => is_read_only.then(|| Origin::Outside(name.into(), key)),
            None if kind == libc::S_IFREG => {
                if !self.saved.unnamed.contains_key(&key) {
                    let unnamed = self.save_unnamed(file, status, name)?;
                    self.saved.unnamed.insert(key, unnamed);
                }
                Some(Origin::Unnamed(key))
            }
            None => None,
        })
    }

    fn save_unnamed(
        &mut self,
        file: &OwnedFd,
        status: &FileStat,
        name: &Path,
    ) -> Result<Unnamed, Refusal> {
        let text = name.to_string_lossy();
        let home = match text.strip_prefix("/memfd:").and_then(|it| it.strip_suffix(DELETED)) {
            Some(name) => Home::Memory(name.to_owned(), fcntl_get_seals(file)?),
            None => {
                let mut above = name.ancestors().skip(1);
                let own = above.find(|it| self.files.paths().any(|path| path == *it));
                let refusal = || Refusal::new("it has a removed file of the real machine open");
                Home::Directory(own.ok_or_else(refusal)?.to_owned())
            }
        };
        let content = match status.st_size {
            0 => Content::default(),
            _ => self.chunks.of_file(&File::open(link_to(file))?)?,
        };
        Ok(Unnamed { content, mode: status.st_mode, owner: (status.st_uid, status.st_gid), home })
    }
}

impl Unnamed {
    fn may_have_been_at(&self, name: &str) -> bool {
        match &self.home {
            Home::Directory(directory) => Path::new(name).starts_with(directory),
            Home::Memory(..) => name.starts_with("/memfd:"),
        }
    }
}

pub(super) fn create_unnamed(
    saved: &BTreeMap<FileKey, Unnamed>,
    restorer: &mut Restorer,
) -> Result<BTreeMap<FileKey, File>, Refusal> {
    let mut files = BTreeMap::new();
    for (&key, Unnamed { content, home, .. }) in saved {
        let file = File::from(match home {
            Home::Directory(directory) => {
                let flags = OFlag::O_TMPFILE | OFlag::O_RDWR | OFlag::O_CLOEXEC | OFlag::O_NOFOLLOW;
                open(directory, flags, Mode::S_IRUSR | Mode::S_IWUSR)?
            }
            Home::Memory(name, _) => {
                memfd_create(name.as_str(), MemfdFlags::CLOEXEC | MemfdFlags::ALLOW_SEALING)?
            }
        });
        content.write_to_file(&file)?;
        restorer.keys.insert(key, key_of(&file.metadata()?));
        files.insert(key, file);
    }
    Ok(files)
}

/// Call it once they have been opened.
pub(super) fn protect_unnamed(
    saved: &BTreeMap<FileKey, Unnamed>,
    files: &BTreeMap<FileKey, File>,
) -> Result<(), Refusal> {
    for (Unnamed { mode, owner, home, .. }, file) in saved.values().zip(files.values()) {
        fchown(file, Some(owner.0), Some(owner.1))?;
        file.set_permissions(Permissions::from_mode(*mode))?;
        if let Home::Memory(_, seals) = home {
            fcntl_add_seals(file, *seals)?;
        }
    }
    Ok(())
}

impl Origin {
    pub(super) fn open(
        &self,
        flags: OFlag,
        position: u64,
        unnamed: &BTreeMap<FileKey, File>,
    ) -> Result<OwnedFd, Refusal> {
        let open = |path: &Path, flags| open(path, flags | OFlag::O_CLOEXEC, Mode::empty());
        // A file that was created without a name keeps that flag, of which `O_DIRECTORY` is a part.
        let flags = if flags.contains(OFlag::O_TMPFILE) { flags - OFlag::O_TMPFILE } else { flags };
        let file = match self {
            Origin::Own(path) => open(path, flags)?,
            Origin::Unnamed(key) => open(&link_to(&unnamed[key]), flags - OFlag::O_NOFOLLOW)?,
            Origin::Outside(path, key) => {
                let file = open(path, flags)?;
                let status = fstat(&file)?;
                require(
                    (status.st_dev, status.st_ino) == *key,
                    "a file that it reads has changed",
                )?;
                file
            }
        };
        if position != 0 {
            lseek(&file, position as i64, Whence::SeekSet)?;
        }
        Ok(file)
    }
}
