//! Writes a file completely or not at all: into a temporary file beside it, which is then renamed.
//! After a full disk or a crash, the path still has its previous contents, or does not exist.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

/// The number of links that Linux follows in one path.
const MAX_LINKS: usize = 40;

/// Writes `contents` atomically to a path that the user has chosen. See [`write_with`].
pub fn write(path: &Path, contents: impl AsRef<[u8]>) -> io::Result<()> {
    write_with(path, &mut |file| file.write_all(contents.as_ref()))
}

/// Writes a file of the store atomically. A link that a program has left at `path` is replaced.
pub fn store(path: &Path, contents: impl AsRef<[u8]>) -> io::Result<()> {
    replace(path, &mut |file| file.write_all(contents.as_ref()))
}

/// Creates a directory in that of a run, unless it exists. A link at `path` is replaced.
pub fn store_directory(path: &Path) -> io::Result<()> {
    if path.is_symlink() {
        fs::remove_file(path)?;
    }
    fs::create_dir_all(path)
}

/// Lets `fill` write the file at `path` atomically. The file keeps its permissions. A symbolic link
/// stays, and the file that it leads to is replaced.
///
/// A pipe, a device or a descriptor, such as `/dev/stdout`, is written through instead, because a
/// rename would destroy it.
pub fn write_with(
    path: &Path,
    fill: &mut dyn FnMut(&mut File) -> io::Result<()>,
) -> io::Result<()> {
    let Some(target) = replaceable_target(path) else { return fill(&mut File::create(path)?) };
    replace(&target, &mut |file| {
        #[cfg(unix)]
        if let Ok(existing) = fs::metadata(&target) {
            // Some file systems have no permissions.
            let _ = file.set_permissions(existing.permissions());
        }
        fill(file)
    })
}

/// The end of the links at `path`, if that is a regular file or does not exist.
fn replaceable_target(path: &Path) -> Option<PathBuf> {
    let mut path = path.to_owned();
    for _ in 0..MAX_LINKS {
        if is_descriptor(&path) {
            return None;
        }
        match fs::symlink_metadata(&path) {
            Ok(link) if link.is_symlink() => path = path.parent()?.join(path.read_link().ok()?),
            Ok(other) if !other.is_file() => return None,
            _ => return Some(path),
        }
    }
    None
}

/// Whether a path stands for an open descriptor, whose owner would not see a new file.
fn is_descriptor(path: &Path) -> bool {
    path.starts_with("/dev/fd") || path.starts_with("/proc")
}

/// Like [`write_with`], but never follows a link at `path`. For files in the store, where a node
/// may have left one.
pub fn replace(path: &Path, fill: &mut dyn FnMut(&mut File) -> io::Result<()>) -> io::Result<()> {
    let directory = path.parent().filter(|parent| *parent != Path::new(""));
    // `create_new` uses the default permissions; those of a temporary file are private.
    let mut temporary = tempfile::Builder::new()
        .make_in(directory.unwrap_or(Path::new(".")), |path| File::create_new(path))?;
    fill(temporary.as_file_mut())?;
    temporary.persist(path).map(drop).map_err(|error| error.error)
}

#[cfg(test)]
mod tests {
    use std::io::Seek;
    use std::os::fd::AsRawFd;
    use std::os::unix::fs::{PermissionsExt, symlink};

    use super::*;

    #[test]
    fn a_failed_write_leaves_the_old_contents_or_no_file() {
        let scratch = tempfile::tempdir().expect("a scratch directory");
        let [old, new, link] = ["old", "new", "link"].map(|name| scratch.path().join(name));
        write(&old, "before").expect("writable");
        symlink("old", &link).expect("writable");
        for path in [&old, &new, &link] {
            let result = write_with(path, &mut |file| {
                file.write_all(b"half")?;
                Err(io::ErrorKind::StorageFull.into())
            });
            assert_eq!(result.map_err(|error| error.kind()), Err(io::ErrorKind::StorageFull));
        }
        assert_eq!(fs::read(&old).expect("readable"), b"before");
        assert_eq!(fs::read_dir(scratch.path()).expect("readable").count(), 2);
    }

    #[test]
    fn links_and_permissions_survive() {
        let scratch = tempfile::tempdir().expect("a scratch directory");
        let [file, link] = ["file", "link"].map(|name| scratch.path().join(name));
        write(&file, "one").expect("writable");
        fs::set_permissions(&file, fs::Permissions::from_mode(0o640)).expect("it is ours");
        write(&file, "two").expect("writable");
        assert_eq!(fs::metadata(&file).expect("it exists").permissions().mode() & 0o777, 0o640);
        symlink(&file, &link).expect("writable");
        write(&link, "three").expect("writable");
        assert!(link.is_symlink());
        assert_eq!(fs::metadata(&file).expect("it exists").permissions().mode() & 0o777, 0o640);
        replace(&link, &mut |file| file.write_all(b"four")).expect("writable");
        assert_eq!(fs::read(&file).expect("readable"), b"three");
        assert_eq!(fs::read(&link).expect("readable"), b"four");
    }

    #[test]
    fn a_link_may_lead_to_a_new_file_but_not_to_itself() {
        let scratch = tempfile::tempdir().expect("a scratch directory");
        let [link, cycle] = ["link", "cycle"].map(|name| scratch.path().join(name));
        symlink("new", &link).expect("writable");
        write(&link, "one").expect("writable");
        assert_eq!(fs::read(scratch.path().join("new")).expect("readable"), b"one");

        symlink("cycle", &cycle).expect("writable");
        assert!(write(&cycle, "two").is_err());
    }

    #[test]
    fn the_owner_of_a_descriptor_sees_what_is_written_to_it() {
        let mut open = tempfile::NamedTempFile::new().expect("a scratch file");
        write(Path::new(&format!("/dev/fd/{}", open.as_raw_fd())), "one").expect("writable");
        open.rewind().expect("it is a file");
        assert_eq!(io::read_to_string(open).expect("readable"), "one");
    }
}
