//! What a power failure has done to a program's files.

use std::fmt;

/// One effect of a power failure. It displays as a predicate: `emptied log, which had 12 bytes`.
///
/// A path is as the program sees it, relative to the program's directory if it is below that, and
/// escaped for a terminal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Loss {
    /// The entry at a path has changed.
    Entry {
        /// The path.
        path: String,
        /// What was there before the failure.
        before: Content,
        /// What is there now.
        after: Content,
    },
    /// A rename was undone.
    Rename {
        /// The path that the file has again.
        from: String,
        /// The path that it has lost.
        to: String,
    },
}

/// What is at a path.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Content {
    /// No entry.
    Nothing,
    /// A regular file with this many bytes.
    File(u64),
    /// A directory, a link or a socket.
    Other,
}

impl Loss {
    /// The losses with a lower rank are more likely to break a program.
    pub fn rank(&self) -> u8 {
        match self {
            Loss::Entry { before: Content::File(1..), after: Content::File(0), .. } => 0,
            Loss::Rename { .. } => 1,
            Loss::Entry { before: Content::File(_), after: Content::File(_), .. } => 2,
            Loss::Entry { after: Content::Nothing, .. } => 3,
            Loss::Entry { .. } => 4,
        }
    }
}

impl fmt::Display for Loss {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        use Content::{File, Nothing};
        let bytes = |count| format!("{count} byte{}", if count == 1 { "" } else { "s" });
        let (path, before, after) = match self {
            Loss::Rename { from, to } => {
                return write!(formatter, "undid the rename of {from} to {to}");
            }
            Loss::Entry { path, before, after } => (path, *before, *after),
        };
        match (before, after) {
            (File(before @ 1..), File(0)) => {
                write!(formatter, "emptied {path}, which had {}", bytes(before))
            }
            (File(before), File(after)) if before == after => {
                write!(formatter, "undid changes in {path}, which still has {}", bytes(after))
            }
            (File(before), File(after)) => {
                write!(formatter, "reverted {path} from {before} to {}", bytes(after))
            }
            (File(before), Nothing) => {
                write!(formatter, "removed {path}, which had {}", bytes(before))
            }
            (_, Nothing) => write!(formatter, "removed {path}"),
            (_, File(after)) => write!(formatter, "restored {path}, with {}", bytes(after)),
            _ => write!(formatter, "restored {path}"),
        }
    }
}
