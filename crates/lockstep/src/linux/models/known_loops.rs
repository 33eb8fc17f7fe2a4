//! The tight loops that any supervisor in this process has had to preempt.
//!
//! It takes seconds to conclude that a loop is not a computation. Other nodes and later runs
//! execute the same code, and need not spend that time again. A loop that waits gets the same
//! pauses either way.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, PoisonError};

/// A compiler at run time can generate any number of loops. The oldest are forgotten.
const MAX_LOOPS: usize = 64;

static LOOPS: Mutex<Vec<Arc<KnownLoop>>> = Mutex::new(Vec::new());

/// The machine code at each of a set of instructions. Addresses may differ between processes.
pub(crate) type LoopCode = BTreeSet<Vec<u8>>;

#[derive(Debug)]
pub(crate) struct KnownLoop {
    pub(crate) code: LoopCode,
    /// The number of steps in which a thread has executed all of that code.
    pub(crate) steps: usize,
}

impl KnownLoop {
    pub(crate) fn remember(self) -> Arc<KnownLoop> {
        let (known, mut all) =
            (Arc::new(self), LOOPS.lock().unwrap_or_else(PoisonError::into_inner));
        all.truncate(MAX_LOOPS - 1);
        all.insert(0, Arc::clone(&known));
        known
    }

    /// The smallest loop that contains all of this code.
    pub(crate) fn containing(code: &LoopCode) -> Option<Arc<KnownLoop>> {
        let all = LOOPS.lock().unwrap_or_else(PoisonError::into_inner);
        all.iter().filter(|it| code.is_subset(&it.code)).min_by_key(|it| it.code.len()).cloned()
    }

    /// Whether this code is the loop, and not just a function that the loop calls. A rare branch
    /// may be missing.
    pub(crate) fn matches(&self, code: &LoopCode) -> bool {
        code.is_subset(&self.code) && code.len() > self.code.len() / 2
    }
}
