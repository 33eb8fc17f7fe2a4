//! Answers Python's attempts to open [bytecode](crate::linux::models::machine::bytecode).

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;

use nix::errno::Errno;
use nix::libc;

use super::lookup;
use crate::fork_lock::spawn;
use crate::linux::kernel::{Result, arch};
use crate::linux::models::handle::key_of;
use crate::linux::models::machine::bytecode::{self, Module, Stamp};
use crate::linux::models::machine::paths::{Intent, Resolved, as_path};
use crate::linux::state::request::Request;
use crate::linux::state::tree::Tree;
use crate::used_files;

/// The executable of the calling process, if that is a Python whose bytecode is provided.
pub(super) fn interpreter(request: &Request) -> Option<PathBuf> {
    let program = fs::read_link(format!("/proc/{}/exe", request.tid())).ok()?;
    program.file_name()?.as_encoded_bytes().starts_with(b"python").then_some(program)
}

/// The content for a file that the program opens for reading, if that is bytecode that is missing
/// or that Python would reject.
pub(super) fn provide(
    tree: &mut Tree,
    request: &Request,
    file: &Resolved,
) -> Result<Option<Vec<u8>>> {
    let Some(module) = Module::of(as_path(&file.visible)) else { return Ok(None) };
    // Python only queries the status of a source whose bytecode it reads.
    for source in module.sources() {
        used_files::add_read(&source);
    }
    let Some(interpreter) = interpreter(request) else { return Ok(None) };
    if !module.is_plain() {
        // Only its own tool can make it. A fresh checkout would not have it.
        let machine = tree.private_machine();
        let is_hidden = machine.copies_all && !machine.paths.is_own(&file.real);
        return if is_hidden { Err(Errno::ENOENT.into()) } else { Ok(None) };
    }
    let Some((source, status)) = find_source(tree, request, &module) else { return Ok(None) };
    let machine = tree.private_machine();
    let own_time = machine.inodes.get(key_of(&status)).map(|inode| inode.modified);
    let stamp = stamp_of(&status, own_time.or_else(|| machine.project_time(&source.real, &status)));
    // An edit does not change the seconds of a virtual time. So only the real time can show that
    // bytecode from outside the run is current.
    let expected =
        if machine.paths.is_own(&file.real) { stamp } else { stamp_of(&status, own_time) };
    let path = as_path(&file.real);
    if bytecode::is_current(path, expected) {
        return Ok(if expected == stamp { None } else { bytecode::restamped(path, stamp) });
    }
    let Ok(text) = fs::read(as_path(&source.real)) else { return Ok(None) };
    let has_traps = tree.program.has_virtual_counter;
    let compilers = &mut tree.private_machine().compilers;
    Ok(module.compile(compilers, &interpreter, as_path(&source.visible), &text, stamp, |command| {
        // The compiler would inherit the traps.
        arch::set_own_traps(false);
        let child = spawn(command);
        arch::set_own_traps(has_traps);
        child
    }))
}

fn find_source(
    tree: &mut Tree,
    request: &Request,
    module: &Module<'_>,
) -> Option<(Resolved, fs::Metadata)> {
    module.sources().into_iter().find_map(|path| {
        let path = path.as_os_str().as_encoded_bytes();
        let found =
            lookup::resolve(tree, request, libc::AT_FDCWD, path, Intent::Read.into()).ok()??;
        let file = as_path(&found.real).metadata().ok().filter(fs::Metadata::is_file)?;
        Some((found, file))
    })
}

/// The stamp of a source, with its virtual time if it has one.
fn stamp_of(source: &fs::Metadata, modified_ns: Option<i128>) -> Stamp {
    let modified_s = modified_ns.map_or(source.mtime(), |ns| (ns / 1_000_000_000) as i64);
    [modified_s as u32, source.len() as u32]
}
