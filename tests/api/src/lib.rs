//! The public API of every release, as code that must keep compiling:
//! `cargo check --package released-api`.
//!
//! `record/` generates one module per release. Each line in it is one check, which names a public
//! path, a function with its signature, a field with its type, a variant, the items of a trait, or
//! the traits that a type implements. Hidden items are included, and modules named `internal` are
//! not. If a line no longer compiles, the change breaks programs: restore the item in its crate's
//! `released.rs`, and leave the line as is.
//!
//! A line that begins with `// Broken:` is a check that a later release has already broken, and
//! docs/src/stability.md has its upgrade step. Those of 4ed5946 remain because a later record
//! requires other fields, types or bounds of the same item, because they name an error type of a
//! former dependency (`png`, `quick_junit`, `usvg`), or because `Results` has private fields.

// The records are made on x86-64 Linux, the only platform that has every item.
#![cfg(all(target_os = "linux", target_arch = "x86_64", not(test)))]
#![allow(warnings, clippy::all, reason = "the checks are generated, and never run")]

extern crate glomers_canvas as canvas;
extern crate glomers_check as check;
extern crate glomers_lockstep as lockstep;
extern crate glomers_node as node;
extern crate glomers_protocol as protocol;
extern crate glomers_workbench as workbench;
extern crate glomers_world as world;

use std::fmt::{Debug, Display};
use std::hash::Hash;
use std::panic::{RefUnwindSafe, UnwindSafe};
use std::time::Duration;

#[rustfmt::skip]
mod release_46833b5;
#[rustfmt::skip]
mod release_4ed5946;
#[rustfmt::skip]
mod release_5216ec8;
#[rustfmt::skip]
mod release_c3093399;
#[rustfmt::skip]
mod release_c4487d78;
#[rustfmt::skip]
mod release_76cc6d45;
#[rustfmt::skip]
mod release_f7270e32;
#[rustfmt::skip]
mod release_60884b37;

/// c4487d78 had the crate `glomers-views`, which it declared internal. Only what `glomers` exported
/// of it is recorded.
mod views {
    pub use glomers::report::pictures as file;
}

/// A value of any type.
const fn any<T>() -> T {
    panic!("the checks are only compiled")
}
