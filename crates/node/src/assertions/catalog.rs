//! The list of all assertions in the program, assembled by the linker.

pub use linkme;

use super::Site;

/// Assembled by the linker from the entries of all crates.
#[linkme::distributed_slice]
pub static CATALOGUE: [&'static Site];

/// Adds a [`Site`] to the catalog. Only the assertion macros call it.
#[macro_export]
macro_rules! __catalogue {
    ($site:ident) => {
        #[$crate::assertions::linkme::distributed_slice($crate::assertions::CATALOGUE)]
        #[linkme(crate = $crate::assertions::linkme)]
        static ENTRY: &$crate::assertions::Site = &$site;
    };
}
