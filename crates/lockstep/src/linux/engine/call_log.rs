//! Describes trapped calls for the [log](crate::call_log).
//!
//! Unused registers and addresses are left out, because they can differ without any effect.

mod signatures;

use std::hash::{DefaultHasher, Hasher};
use std::mem::offset_of;

use nix::errno::Errno;
use nix::libc;

use self::signatures::{Argument, Output, Signature};
use crate::call_log::LoggedCall;
use crate::linux::calls::buffers::{Layout, Transfer};
use crate::linux::kernel::call::Call;
use crate::linux::kernel::{Result, procfs};
use crate::linux::models::machine::PrivateMachine;
use crate::linux::state::request::Request;
use crate::linux::state::tree::Tree;

/// The hash of a longer transfer covers only its beginning.
const MAX_HASHED_BYTES: usize = 1 << 20;
/// The offsets of the inode, the size and the modification time in `struct stat` and `statx`.
const STAT_FIELDS: [usize; 3] = [
    offset_of!(libc::stat, st_ino),
    offset_of!(libc::stat, st_size),
    offset_of!(libc::stat, st_mtime),
];
const STATX_FIELDS: [usize; 3] = [32, 40, 112];

/// Logs the call of a stopped thread.
pub(super) fn record(tree: &mut Tree, request: &Request, result: Option<i64>) {
    let Signature { arguments, output } = Signature::of(request.name());
    let describe = |&it: &Argument| argument(request, it).unwrap_or_else(|_| "?".to_owned());
    let logged = tree.budget.exempt(|| {
        let values = Vec::from_iter(arguments.iter().map(describe));
        let has_file = arguments.contains(&Argument::Descriptor);
        let file = has_file.then(|| file(request, tree.machine.as_ref())).flatten();
        LoggedCall {
            thread: tree.tasks.describe(request.id),
            call: format!("{}({})", request.name(), values.join(", ")),
            result: result.map(|it| returned(request, it, output)).unwrap_or_default(),
            file: file.unwrap_or_default(),
        }
    });
    tree.call_log.push(logged);
}

fn argument(call: &Call, argument: Argument) -> Result<String> {
    Ok(match argument {
        Argument::Descriptor if call.int(0) == libc::AT_FDCWD => "AT_FDCWD".to_owned(),
        Argument::Descriptor => call.int(0).to_string(),
        Argument::Int(index) => call.int(index).to_string(),
        Argument::Size(index) => call.argument(index).to_string(),
        Argument::Path(index) => {
            format!("{:?}", String::from_utf8_lossy(&call.memory.path(call.argument(index))?))
        }
        Argument::Time(index) => match call.memory.optional_timespec(call.argument(index))? {
            Some(ns) => format!("{ns} ns"),
            None => "NULL".to_owned(),
        },
        Argument::Data(layout) => transferred(call, layout, usize::MAX)?,
    })
}

fn returned(call: &Call, result: i64, output: Output) -> String {
    let Ok(length) = usize::try_from(result) else {
        return match Errno::from_raw(result.wrapping_neg() as i32) {
            Errno::UnknownErrno => result.to_string(),
            error => format!("{error:?}"),
        };
    };
    let described = match output {
        Output::Number => return result.to_string(),
        Output::Data(layout) => transferred(call, layout, length),
        Output::Link(index) => {
            call.memory.vec(call.argument(index), length).map(|target| digest(&target, length))
        }
        Output::Stat(index) => status(call, index, STAT_FIELDS),
        Output::Statx(index) => status(call, index, STATX_FIELDS),
    };
    described.unwrap_or_else(|_| result.to_string())
}

/// Describes the first `limit` bytes of a call's buffers.
fn transferred(call: &Call, layout: Layout, limit: usize) -> Result<String> {
    let transfer = Transfer::of(call, layout)?;
    let length = transfer.length.min(limit);
    Ok(digest(&transfer.read(0, length.min(MAX_HASHED_BYTES))?, length))
}

fn digest(bytes: &[u8], length: usize) -> String {
    let mut hasher = DefaultHasher::new();
    hasher.write(bytes);
    let unit = if length == 1 { "byte" } else { "bytes" };
    format!("{length} {unit} with hash {:08x}", hasher.finish() as u32)
}

fn status(call: &Call, buffer: usize, fields: [usize; 3]) -> Result<String> {
    let [inode, size, time] = fields.map(|it| call.argument(buffer).wrapping_add(it as u64));
    let (inode, size) = (call.memory.u64(inode)?, call.memory.u64(size)?);
    let [seconds, ns] = call.memory.words(time)?;
    Ok(format!("inode {inode}, size {size}, modified {seconds}.{ns:09}"))
}

/// The path of the call's descriptor as the program sees it, or its kind, such as `socket`.
fn file(call: &Call, machine: Option<&PrivateMachine>) -> Option<String> {
    let descriptor = Some(call.int(0)).filter(|&it| it >= 0)?;
    let real = procfs::file_path(call.tid(), descriptor).ok()?;
    let path = machine.and_then(|it| it.paths.visible(&real)).unwrap_or(real);
    let path = String::from_utf8_lossy(&path);
    let name = path.split_once(":[").map_or(&*path, |(kind, _inode)| kind);
    Some(name.escape_debug().to_string())
}
