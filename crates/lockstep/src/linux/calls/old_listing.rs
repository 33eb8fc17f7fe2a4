//! `getdents`, with which the C library listed directories on x86-64 before version 2.28.

use super::directories;
use crate::linux::state::request::{Action, Outcome, Request};
use crate::linux::state::tree::Tree;

/// The offsets of the length and of the file's type in a record of `getdents64`.
const LENGTH_AT: usize = 16;
const TYPE_AT: usize = 18;

/// Its records are those of `getdents64`, except that the type is their last byte.
pub(super) fn list(tree: &mut Tree, request: &mut Request) -> Outcome {
    let action = directories::list(tree, request)?;
    if let Action::Return(length @ 1..) = action {
        let mut records = request.memory.vec(request.argument(1), length as usize)?;
        let mut rest = &mut records[..];
        while let Some(&[low, high]) = rest.get(LENGTH_AT..TYPE_AT) {
            let record;
            (record, rest) = rest.split_at_mut(u16::from_ne_bytes([low, high]).into());
            record[TYPE_AT..].rotate_left(1);
        }
        request.memory.write(request.argument(1), &records)?;
    }
    Ok(action)
}
