//! The files that the `prepare` commands have created. They are kept in memory, so that nothing has
//! to be cleaned up after the last run.

use std::fs::{self, File, Metadata};
use std::io::{Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};
use std::{fmt, io};

use glomers_check::CompactSort;
use glomers_world::folders::INODES;
use glomers_world::{MachineModel, temporary_files};

/// Every node gets a copy in every run, so larger images would make runs slow.
const MAX_BYTES: u64 = 1 << 30;

/// The files of a host.
#[derive(Default)]
pub struct Image {
    /// The host's directory from which they were read.
    source: Option<PathBuf>,
    directory: Entries,
    /// A container's files outside its directory. Its image also keeps owners and times.
    others: Option<Entries>,
}

/// Relative paths, each directory before its entries.
type Entries = Vec<(PathBuf, Metadata, Content)>;

enum Content {
    Directory,
    /// The parts that are not all zeros, by their offsets.
    File(Vec<(u64, Vec<u8>)>),
    Link(PathBuf),
}

impl Image {
    /// Reads the files of the host that has this directory.
    pub fn read(source: &Path, machine: MachineModel) -> io::Result<Self> {
        let mut total_bytes = 0;
        let directory = read(source, &mut total_bytes)?;
        let others = (machine == MachineModel::Container).then(|| {
            let entries = read(&temporary_files(source), &mut total_bytes);
            entries
                .map(|all| all.into_iter().filter(|(path, ..)| path != Path::new(INODES)).collect())
        });
        Ok(Self { source: Some(source.to_owned()), directory, others: others.transpose()? })
    }

    /// Takes the files of a host that has started with this image.
    pub fn update(&mut self, directory: &Path, machine: MachineModel) -> io::Result<()> {
        let updated = Self::read(directory, machine)?;
        *self = Self { source: self.source.take().or(updated.source), ..updated };
        Ok(())
    }

    pub fn source(&self) -> Option<&Path> {
        self.source.as_deref()
    }

    /// Copies the files to a host that has not started yet, and whose directory is empty.
    pub fn write(&self, directory: &Path) -> io::Result<()> {
        write(&self.directory, directory, self.others.is_some())?;
        let Some(others) = &self.others else { return Ok(()) };
        let root = temporary_files(directory);
        fs::create_dir(&root).and_then(|()| write(others, &root, true))
    }
}

/// Reads a directory. Sockets and named pipes are skipped, since they have no contents.
fn read(root: &Path, total_bytes: &mut u64) -> io::Result<Entries> {
    let (mut entries, mut pending) = (Vec::new(), vec![PathBuf::new()]);
    while let Some(directory) = pending.pop() {
        let mut children = fs::read_dir(root.join(&directory))?.collect::<io::Result<Vec<_>>>()?;
        children.compact_sort_by_key(fs::DirEntry::file_name);
        for child in children {
            let (path, metadata) = (directory.join(child.file_name()), child.metadata()?);
            let content = if metadata.is_dir() {
                pending.push(path.clone());
                Content::Directory
            } else if metadata.is_file() {
                Content::File(read_data(&child.path(), total_bytes)?)
            } else if metadata.is_symlink() {
                Content::Link(fs::read_link(child.path())?)
            } else {
                continue;
            };
            entries.push((path, metadata, content));
        }
    }
    Ok(entries)
}

fn read_data(path: &Path, total_bytes: &mut u64) -> io::Result<Vec<(u64, Vec<u8>)>> {
    const PART_BYTES: usize = 64 << 10;
    let (file, zeros, mut parts) = (File::open(path)?, vec![0; PART_BYTES], Vec::new());
    for offset in (0..file.metadata()?.len()).step_by(PART_BYTES) {
        let mut part = Vec::new();
        (&file).take(PART_BYTES as u64).read_to_end(&mut part)?;
        if !zeros.starts_with(&part) {
            *total_bytes += part.len() as u64;
            parts.push((offset, part));
        }
        if *total_bytes > MAX_BYTES {
            return Err(io::Error::other("they take more than 1 GiB"));
        }
    }
    Ok(parts)
}

fn write_data(path: &Path, parts: &[(u64, Vec<u8>)], length: u64) -> io::Result<()> {
    let (mut file, mut end) = (File::create(path)?, 0);
    for (offset, part) in parts {
        if *offset != end {
            file.seek(SeekFrom::Start(*offset))?;
        }
        file.write_all(part)?;
        end = offset + part.len() as u64;
    }
    if end < length { file.set_len(length) } else { Ok(()) }
}

/// With `is_exact`, the entries also get their owners and times.
fn write(entries: &Entries, root: &Path, is_exact: bool) -> io::Result<()> {
    for (path, metadata, content) in entries {
        match content {
            Content::Directory => fs::create_dir(root.join(path))?,
            Content::File(parts) => write_data(&root.join(path), parts, metadata.len())?,
            Content::Link(target) => symlink(target, root.join(path))?,
        }
    }
    // Permissions are set last, since a directory may not be writable.
    for (path, metadata, _) in entries.iter().rev() {
        let path = root.join(path);
        if is_exact {
            set_owner(&path, metadata)?;
        }
        if metadata.is_symlink() {
            continue;
        }
        // Python compiles a module again if the time of its source has changed.
        if is_exact && metadata.is_file() {
            File::open(&path)?.set_modified(metadata.modified()?)?;
        }
        fs::set_permissions(path, metadata.permissions())?;
    }
    Ok(())
}

#[cfg(unix)]
use std::os::unix::fs::symlink;

#[cfg(not(unix))]
fn symlink(_target: &Path, _link: PathBuf) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

#[cfg(unix)]
fn set_owner(path: &Path, metadata: &Metadata) -> io::Result<()> {
    use std::os::unix::fs::{MetadataExt, lchown};
    lchown(path, Some(metadata.uid()), Some(metadata.gid()))
}

#[cfg(not(unix))]
fn set_owner(_path: &Path, _metadata: &Metadata) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

impl fmt::Debug for Image {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "Image({} entries)", self.directory.len())
    }
}
