//! The protocols of real servers, as far as a sweep needs them: HTTP, PostgreSQL, MySQL and Redis.
//!
//! - [`framing`]: where requests and replies end; [`status`]: whether a reply is an error;
//! - [`decoder`]: what a request does, which may depend on earlier traffic;
//! - [`name`]: what a request is called, in any protocol; [`statement`]: the digest of its SQL;
//! - [`transactions`]: the writes before a commit, which are a part of its [`commit_name`];
//! - [`mark`]: the exchange with which a test shows a direct call.
//!
//! This crate only reads bytes. It knows nothing about plans or faults.

#![expect(missing_docs, reason = "only the crates of Glomers use it")]

mod bytes;
pub mod commit_name;
pub mod decoder;
pub mod framing;
pub mod mark;
pub mod name;
pub mod statement;
pub mod status;
pub mod transactions;

pub use self::bytes::{is_encrypted, without_lengths};
