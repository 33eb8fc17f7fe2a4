//! Positions in the source code of a program.

use serde::{Deserialize, Serialize};

/// One call on a stack, as a program or its debug information names it. Lists of frames begin with
/// the innermost one.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Frame {
    /// An absolute path, or as much of its end as is known.
    pub file: String,
    /// The first line is 1.
    pub line: u32,
    /// The name of the function, if it is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub function: Option<String>,
}
