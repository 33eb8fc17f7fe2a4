//! What only Glomers' own crates need. Any version may change it.

mod hints;
mod recognition;
mod types;

use std::io::{BufReader, Read};

pub use self::hints::Hints;
pub use self::recognition::{Kind, Recognition};
pub use self::types::Types;
use crate::coverage::Required;
use crate::formats::Reader;
pub use crate::missing::ZeroValue;
use crate::registry::{CheckOptions, Entry};
pub use crate::sort::CompactSort;
use crate::{FindingKind, Guarded, HistoryError, Operation};

/// Like [`Entry::build`], for a run, which has its own rules for too few successes.
pub fn build_for_run(entry: &Entry, options: &CheckOptions) -> Guarded {
    entry.build(options).requiring(Required::Nothing)
}

/// What the kind of finding with this name means. `None` for an anomaly or an unknown name.
pub fn meaning_of_finding(name: &str) -> Option<&'static str> {
    FindingKind::from_name(name).meaning()
}

/// Whether the checker's values are transactions.
pub fn has_steps(entry: &Entry) -> bool {
    entry.has_steps
}

/// The checker `register`, with the initial value as the [`ZeroValue`].
pub fn zeroed_register() -> &'static Entry {
    &crate::registry::ZEROED_REGISTER
}

/// Adds the rule for too few successes that [`build_for_run`] omits.
pub fn require_coverage(checker: Guarded, entry: &Entry) -> Guarded {
    checker.requiring(entry.coverage)
}

/// Replaces `edn` and `text` with an entry's lines of `history.edn` and `history.txt`, without
/// their newlines.
pub fn history_lines(operation: &Operation, edn: &mut String, text: &mut String) {
    edn.clear();
    text.clear();
    let written = operation.write_edn(edn).and_then(|()| operation.write_text(text));
    written.expect("writing to a string cannot fail");
}

/// A reader of any source.
pub type AnyReader = Reader<BufReader<Box<dyn Read>>>;

/// [`Iterator::next`], compiled in this crate, which is optimized even if the caller is not.
#[inline(never)]
pub fn read_next(reader: &mut AnyReader) -> Option<Result<Operation, HistoryError>> {
    reader.next()
}
