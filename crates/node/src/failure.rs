//! The error type of handlers.

use std::any::Any;
use std::error::Error;

use glomers_protocol::{ErrorCode, RpcError};

use crate::{Elapsed, QuorumError};

/// A handler's error, which is sent to the requester as an error reply.
///
/// The `?` operator converts any error into a `Failure`. An [`RpcError`] is kept unchanged, and the
/// library's own errors ([`Elapsed`], [`QuorumError`]) have specific codes. Any other error becomes
/// a `crash` (code 13) with the error's message, because the handler may have done part of its
/// work.
///
/// ```
/// use glomers_node::{ErrorCode, Failure};
///
/// fn parse(text: &str) -> Result<u64, Failure> { Ok(text.parse::<u64>()?) }
///
/// let error = parse("x").unwrap_err().into_rpc_error();
/// assert_eq!(
///     (error.code, error.text.as_str()),
///     (ErrorCode::CRASH, "invalid digit found in string")
/// );
/// ```
#[derive(Debug)]
pub struct Failure {
    error: RpcError,
}

impl Failure {
    /// Converts the failure into the error that the requester receives.
    pub fn into_rpc_error(self) -> RpcError {
        self.error
    }
}

// `Failure` must not implement `Error`, or this impl would conflict with the blanket
// `From<T> for T`.
impl<E: Error + 'static> From<E> for Failure {
    fn from(error: E) -> Self {
        let any: &dyn Any = &error;
        let error = if let Some(error) = any.downcast_ref::<RpcError>() {
            error.clone()
        } else if let Some(elapsed) = any.downcast_ref::<Elapsed>() {
            (*elapsed).into()
        } else if let Some(error) = any.downcast_ref::<QuorumError>() {
            error.clone().into()
        } else {
            RpcError::new(ErrorCode::CRASH, error.to_string())
        };
        Self { error }
    }
}
