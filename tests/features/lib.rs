//! An empty crate whose manifest enables features of other crates.
//!
//! Cargo compiles a dependency again for each set of its features, and so everything above it.
//! With this crate, `make run`, `cargo test` and the tests of `glomers` or the workbench have
//! the same sets. `tidy/builds.rs` names any that differ. An installed program is not affected.
