//! Replaces `system` where no other program can reach the files, as in a web page. There are no
//! permissions, and locks are never contended.

use std::fs::{self, File, Metadata, OpenOptions};
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;
use std::{env, io};

pub const HAS_PROCESSES: bool = false;

pub type Locked = File;

pub fn lock(file: File) -> io::Result<Locked> {
    Ok(file)
}

pub fn lock_shared(file: File) -> io::Result<Locked> {
    Ok(file)
}

pub fn open_directory(path: &Path) -> io::Result<File> {
    File::open(path)
}

pub fn open_without_waiting(path: &Path) -> io::Result<File> {
    File::open(path)
}

pub fn create_private(path: &Path) -> io::Result<File> {
    OpenOptions::new().write(true).create_new(true).open(path)
}

#[expect(deprecated, reason = "the standard library has no other stable function for a link here")]
pub fn link(target: &Path, link: &Path) -> io::Result<()> {
    fs::soft_link(target, link)
}

/// The standard library has no such function for WebAssembly.
pub fn canonical(path: &Path) -> io::Result<PathBuf> {
    const MAX_LINKS: usize = 32;
    let mut canonical = PathBuf::new();
    let mut links = 0;
    let mut parts: Vec<PathBuf> = parts_of(&std::path::absolute(path)?);
    while let Some(part) = parts.pop() {
        if part.as_os_str() == ".." {
            canonical.pop();
            continue;
        }
        canonical.push(part);
        if fs::symlink_metadata(&canonical)?.is_symlink() {
            links += 1;
            if links > MAX_LINKS {
                return Err(io::Error::new(
                    io::ErrorKind::InvalidInput,
                    "too many levels of symbolic links",
                ));
            }
            let target = fs::read_link(&canonical)?;
            canonical.pop();
            parts.extend(parts_of(&target));
        }
    }
    Ok(canonical)
}

/// The parts of a path, the last one first.
fn parts_of(path: &Path) -> Vec<PathBuf> {
    path.components().rev().map(|part| PathBuf::from(part.as_os_str())).collect()
}

pub fn path_from_bytes(bytes: Vec<u8>) -> PathBuf {
    String::from_utf8(bytes).unwrap_or_default().into()
}

pub fn is_executable(_: &Metadata) -> bool {
    true
}

pub fn make_executable(_: &Path) -> io::Result<()> {
    Ok(())
}

pub fn disk_bytes(file: &Metadata) -> u64 {
    file.len()
}

pub fn identity(file: &Metadata) -> (u64, i64, i64) {
    let changed = file.modified().ok().and_then(|time| time.duration_since(UNIX_EPOCH).ok());
    changed.map_or((0, 0, 0), |since| {
        (0, since.as_secs().cast_signed(), i64::from(since.subsec_nanos()))
    })
}

/// A file with the name of this program, since command lines name programs by their files.
pub fn this_program() -> io::Result<PathBuf> {
    let path = PathBuf::from("/bin/glomers");
    if !path.exists() {
        fs::create_dir_all("/bin")?;
        fs::write(&path, env!("CARGO_PKG_VERSION"))?;
    }
    Ok(path)
}

/// Sets up the environment that a program expects. WebAssembly starts in the root, and `PWD` names
/// the directory that the page wants.
pub fn enter_working_directory() {
    // Command lines may name this program, which contains the bundled nodes.
    let _ = this_program();
    if let Some(directory) = env::var_os("PWD") {
        // If the directory is missing, opening the first file reports the error.
        let _ = env::set_current_dir(directory);
    }
}

pub fn temporary_directory() -> PathBuf {
    let path = PathBuf::from("/tmp");
    // If it can't be created, its first use reports the error.
    let _ = fs::create_dir_all(&path);
    path
}

pub fn process_id() -> u32 {
    1
}

pub fn raise_file_limit() {}
