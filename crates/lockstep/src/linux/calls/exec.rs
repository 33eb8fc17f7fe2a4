//! Executes a program on a private machine.
//!
//! The kernel would look for the interpreter of a script on the real machine, and give it the
//! script's real path. If either differs from what the program sees, the supervisor reads the `#!`
//! line instead, and the kernel executes the interpreter.

use std::fs::File;
use std::io::Read;

use nix::errno::Errno;
use nix::libc;
use rustix::fs::{Access, access};

use super::lookup::{self, PathArgument};
use crate::exec_filter::{Disposition, Exec};
use crate::linux::kernel::arch::Sysno;
use crate::linux::kernel::{Result, errno_of};
use crate::linux::loader::java;
use crate::linux::models::machine::outside::is_cache;
use crate::linux::models::machine::paths::{Intent, Resolved, as_path};
use crate::linux::state::go_event_loop;
use crate::linux::state::request::{Action, Outcome, Request};
use crate::linux::state::tree::Tree;

/// The kernel reads this much of a script's first line, and follows this many such lines.
const LINE_BYTES: u64 = 256;
const MAX_INTERPRETERS: usize = 5;
/// Linux accepts 32 pages in one argument or variable, and a page has at most 64 KiB.
const MAX_STRING_BYTES: usize = 32 << 16;

pub(super) fn exec(tree: &mut Tree, request: &mut Request, argument: PathArgument) -> Outcome {
    go_event_loop::leave(tree, request);
    let (Some(index), Some(mut program)) =
        (argument.path, lookup::locate(tree, request, argument, Intent::Read)?)
    else {
        return Ok(Action::Exec);
    };
    if let Some(filter) = tree.program.exec_filter.clone()
        && as_path(&program.real).is_file()
        && filter.decide(describe(tree, request, argument, index)?) == Disposition::Skip
    {
        request.replace(Sysno::exit_group, &[0]);
        return Ok(Action::ExitProcess);
    }

    let machine = tree.private_machine();
    let is_built = machine.paths.is_own(&program.real) || is_cache(&program.visible);
    if is_built && as_path(&program.real).is_file() {
        machine.outside.forget_toolchain();
    }
    let named = argument.read(request)?;
    let is_at_descriptor = argument.descriptor(request) >= 0 && !named.starts_with(b"/");
    // They replace the first argument: the interpreters with their options, and then the script.
    let mut words = vec![if is_at_descriptor { program.visible.clone() } else { named.clone() }];
    let mut is_moved = program.is_moved;
    for _ in 0..MAX_INTERPRETERS {
        let Some(line) = interpreter_of(&program) else { break };
        let found = lookup::resolve(tree, request, libc::AT_FDCWD, &line[0], Intent::Read.into())?;
        program = found.ok_or(Errno::ENOEXEC)?;
        is_moved |= program.is_moved;
        words.splice(..0, line);
    }
    if let Some(option) = java::option_for(as_path(&program.real)) {
        words.insert(1, option.into());
    } else if !is_moved {
        return Ok(Action::Exec);
    }
    // A process is named after the last part of the path that the kernel gets.
    let path = tree.private_machine().path_named(&program.real, &named);
    let path = path.map_err(|error| errno_of(&error))?;
    request.replace_data(index, &[&path[..], &[0]].concat())?;
    if words.len() > 1 {
        replace_first_argument(request, index + 1, &words)?;
    }
    Ok(Action::Exec)
}

/// `index` is the position of the path in the call, which its two lists follow.
fn describe(
    tree: &mut Tree,
    request: &Request,
    argument: PathArgument,
    index: usize,
) -> Result<Exec> {
    let strings = |index| -> Result<Vec<String>> {
        let read = |address| request.memory.string(address, MAX_STRING_BYTES);
        let list = pointers(request, index)?.into_iter().map(read);
        list.map(|bytes| Ok(String::from_utf8_lossy(&bytes?).into_owned())).collect()
    };
    let variables = strings(index + 2)?;
    let variables = variables.iter().filter_map(|variable| variable.split_once('='));
    let directory = lookup::resolve(tree, request, libc::AT_FDCWD, b".", Intent::Read.into())?;
    Ok(Exec {
        program: as_path(&argument.read(request)?).to_owned(),
        arguments: strings(index + 1)?.into_iter().skip(1).collect(),
        variables: variables.map(|(name, value)| (name.to_owned(), value.to_owned())).collect(),
        directory: directory.map(|it| as_path(&it.visible).to_owned()).unwrap_or_default(),
    })
}

/// The interpreter of an executable script, followed by its option if it has one.
fn interpreter_of(program: &Resolved) -> Option<Vec<Vec<u8>>> {
    let (path, mut start) = (as_path(&program.real), Vec::new());
    if !path.is_file() || access(path, Access::EXEC_OK).is_err() {
        return None;
    }
    File::open(path).ok()?.take(LINE_BYTES - 1).read_to_end(&mut start).ok()?;
    let line = start.strip_prefix(b"#!")?.split(|byte| matches!(byte, b'\n' | 0)).next()?;
    let is_blank = |byte: &u8| matches!(byte, b' ' | b'\t');
    let trimmed = |text: &[u8]| {
        let first = text.iter().position(|byte| !is_blank(byte))?;
        Some(text[first..=text.iter().rposition(|byte| !is_blank(byte))?].to_vec())
    };
    Some(trimmed(line)?.splitn(2, is_blank).filter_map(trimmed).collect())
}

/// `index` is the position of the list of arguments in the call.
fn replace_first_argument(request: &mut Request, index: usize, words: &[Vec<u8>]) -> Result<()> {
    let mut list = Vec::new();
    for word in words {
        list.push(request.borrow(&[&word[..], &[0]].concat())?);
    }
    list.extend(pointers(request, index)?.into_iter().skip(1));
    let bytes: Vec<u8> = list.into_iter().chain([0]).flat_map(u64::to_ne_bytes).collect();
    request.replace_data(index, &bytes)
}

/// The list of arguments or variables at a position of the call, without its closing null pointer.
fn pointers(request: &Request, index: usize) -> Result<Vec<u64>> {
    let list = request.argument(index);
    if list == 0 {
        return Ok(Vec::new());
    }
    let entries = (list..).step_by(size_of::<u64>()).map(|address| request.memory.u64(address));
    entries.take_while(|entry| !matches!(entry, Ok(0))).collect()
}
