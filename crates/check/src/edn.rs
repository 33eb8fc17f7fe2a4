//! EDN, the notation of histories and results: reading, writing on one line, and pretty-printing.
//!
//! Writing is [`Value`](crate::Value)'s `Display` and [`pretty`]; reading is [`read`] and
//! [`read_forms`]. Format: <https://github.com/edn-format/edn>.

mod pretty;
mod read;
mod write;

pub use pretty::pretty;
pub(crate) use read::{Part, read_part};
pub use read::{ReadError, read, read_forms};
pub(crate) use write::write_value;
