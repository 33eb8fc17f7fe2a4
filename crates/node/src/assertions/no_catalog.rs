//! A stub catalog for WebAssembly, whose linker can't build one. Assertions that no run reaches
//! are unknown there.

use super::Site;

/// Always empty.
pub static CATALOGUE: [&Site; 0] = [];

/// Adds a [`Site`] to the catalog. Only the assertion macros call it.
#[macro_export]
macro_rules! __catalogue {
    ($site:ident) => {};
}
