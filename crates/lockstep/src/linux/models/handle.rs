//! References to real files, and ways to read and change a file through one.

use std::ffi::CString;
use std::fs::{self, File, Metadata, Permissions};
use std::io::{self, ErrorKind};
use std::ops::Range;
use std::os::fd::{AsFd, AsRawFd};
use std::os::unix::fs::{FileExt, MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};

use nix::errno::Errno;
use nix::libc;
use nix::unistd::{Whence, lseek};
use rustix::fs::{Mode, OFlags, XattrFlags, getxattr, listxattr, removexattr, setxattr};

use crate::linux::kernel::copying::copy_rules;

/// Files are read in chunks of at most this size.
const CHUNK_BYTES: u64 = 64 << 10;
/// The kernel's limit for the value of an extended attribute, and for the list of their names.
const MAX_ATTRIBUTE_BYTES: usize = 64 << 10;

/// The real device and inode number of a file.
pub(crate) type FileKey = (u64, u64);

pub(crate) fn key_of(metadata: &Metadata) -> FileKey {
    (metadata.dev(), metadata.ino())
}

/// The extended attributes of a file, by name.
pub(crate) type Attributes = Vec<(CString, Vec<u8>)>;

/// A file of any type. It stays readable after its last name is removed, and its inode number is
/// not reused.
#[derive(Debug)]
pub(crate) struct Handle {
    file: File,
    pub(super) key: FileKey,
}

copy_rules!(Handle { file: nested, key: key });

impl Handle {
    /// The entry at a path, even if it is a symbolic link.
    pub(crate) fn at(path: &Path) -> io::Result<Handle> {
        Handle::new(path, OFlags::NOFOLLOW)
    }

    pub(super) fn follow(path: &Path) -> io::Result<Handle> {
        Handle::new(path, OFlags::empty())
    }

    fn new(path: &Path, flags: OFlags) -> io::Result<Handle> {
        // With musl, `OpenOptions` would drop `O_PATH` as a part of the access mode.
        let flags = OFlags::PATH | OFlags::CLOEXEC | flags;
        let file = File::from(rustix::fs::open(path, flags, Mode::empty())?);
        Ok(Handle { key: key_of(&file.metadata()?), file })
    }

    /// A path that leads to the file wherever it is.
    pub(super) fn link(&self) -> PathBuf {
        link_to(&self.file)
    }

    /// Its current real path.
    pub(super) fn path(&self) -> io::Result<PathBuf> {
        fs::read_link(self.link())
    }

    pub(super) fn metadata(&self) -> io::Result<Metadata> {
        self.file.metadata()
    }

    /// Opens it for reading.
    pub(super) fn open(&self) -> io::Result<File> {
        File::open(self.link())
    }

    /// The target of a symbolic link.
    pub(super) fn target(&self) -> io::Result<PathBuf> {
        Ok(nix::fcntl::readlinkat(&self.file, "")?.into())
    }

    /// Only those of the `user` namespace, since the host manages the others.
    pub(crate) fn attributes(&self) -> io::Result<Attributes> {
        let (link, mut buffer) = (self.link(), vec![0; MAX_ATTRIBUTE_BYTES]);
        let length = match listxattr(&link, &mut buffer[..]) {
            Err(rustix::io::Errno::NOTSUP) => 0,
            result => result?,
        };
        let names = buffer[..length].split(|&byte| byte == 0).filter(|it| it.starts_with(b"user."));
        let names: Vec<CString> = names.map(CString::new).collect::<Result<_, _>>()?;
        let read = |name: CString| {
            let length = getxattr(&link, &name, &mut buffer[..])?;
            Ok((name, buffer[..length].to_vec()))
        };
        names.into_iter().map(read).collect()
    }

    pub(crate) fn set_attributes(&self, attributes: &Attributes) -> io::Result<()> {
        with_write_access(&self.file, |link| {
            self.attributes()?.iter().try_for_each(|(name, _)| removexattr(link, name))?;
            for (name, value) in attributes {
                setxattr(link, name, value, XattrFlags::empty())?;
            }
            Ok(())
        })
    }
}

pub(crate) fn link_to(file: impl AsFd) -> PathBuf {
    format!("/proc/self/fd/{}", file.as_fd().as_raw_fd()).into()
}

/// Calls `act` with a path to a file, which is writable meanwhile even if the program has made it
/// read-only.
pub(super) fn with_write_access<T>(
    file: &File,
    act: impl FnOnce(&Path) -> io::Result<T>,
) -> io::Result<T> {
    let (link, mode) = (link_to(file), file.metadata()?.mode());
    if mode & libc::S_IWUSR != 0 {
        return act(&link);
    }
    fs::set_permissions(&link, Permissions::from_mode(mode | libc::S_IWUSR))?;
    let result = act(&link);
    fs::set_permissions(&link, Permissions::from_mode(mode))?;
    result
}

/// The parts of a range in which one of the files has data, in chunks. Databases reserve much more
/// space than they write, so holes are skipped. File systems allocate whole sectors, so only the
/// ends of the range and of the files can be unaligned.
pub(crate) fn data_in(files: &[&File], range: &Range<u64>) -> io::Result<Vec<Range<u64>>> {
    let (mut chunks, mut offset) = (Vec::new(), range.start);
    loop {
        let extents = files.iter().filter_map(|file| next_extent(file, offset).transpose());
        let extents = extents.collect::<io::Result<Vec<_>>>()?;
        let first = extents.into_iter().min_by_key(|extent| extent.start);
        let Some(extent) = first.filter(|extent| extent.start < range.end) else {
            return Ok(chunks);
        };
        offset = extent.end.min(range.end);
        chunks.extend(chunks_of(extent.start..offset));
    }
}

pub(super) fn chunks_of(range: Range<u64>) -> impl Iterator<Item = Range<u64>> {
    let end = range.end;
    range.step_by(CHUNK_BYTES as usize).map(move |start| start..end.min(start + CHUNK_BYTES))
}

fn next_extent(file: &File, offset: u64) -> io::Result<Option<Range<u64>>> {
    match lseek(file, offset as i64, Whence::SeekData) {
        Ok(start) => Ok(Some(start as u64..lseek(file, start, Whence::SeekHole)? as u64)),
        // The rest of the file is a hole, or empty.
        Err(Errno::ENXIO) => Ok(None),
        Err(error) => Err(error.into()),
    }
}

/// Reads a range, with zeros beyond the end of the file.
pub(crate) fn read_padded(file: &File, range: &Range<u64>) -> io::Result<Vec<u8>> {
    let (mut bytes, mut filled) = (vec![0; (range.end - range.start) as usize], 0);
    while filled < bytes.len() {
        match file.read_at(&mut bytes[filled..], range.start + filled as u64)? {
            0 => break,
            count => filled += count,
        }
    }
    Ok(bytes)
}

/// Copies the content of a file into an empty one, without its holes.
pub(super) fn copy_data(from: &File, to: &File) -> io::Result<()> {
    let length = from.metadata()?.len();
    for chunk in data_in(&[from], &(0..length))? {
        to.write_all_at(&read_padded(from, &chunk)?, chunk.start)?;
    }
    to.set_len(length)
}

pub(crate) fn if_found<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}
