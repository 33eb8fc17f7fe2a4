//! What only Glomers' own crates need. Any version may change it.

mod hints;
mod recognition;
mod types;

use std::io::{BufReader, Read};

pub use self::hints::Hints;
pub use self::recognition::{Kind, Recognition};
pub use self::types::Types;
use crate::formats::Reader;
pub use crate::missing::ZeroValue;
pub use crate::sort::CompactSort;
use crate::{HistoryError, Operation};

/// A reader of any source.
pub type AnyReader = Reader<BufReader<Box<dyn Read>>>;

/// [`Iterator::next`], compiled in this crate, which is optimized even if the caller is not.
#[inline(never)]
pub fn read_next(reader: &mut AnyReader) -> Option<Result<Operation, HistoryError>> {
    reader.next()
}
