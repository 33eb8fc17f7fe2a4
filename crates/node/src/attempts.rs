//! Errors of operations that were attempted more than once.

use glomers_protocol::RpcError;

/// Tracks the failed attempts of an operation, so that its final error is definite only if no
/// attempt took effect.
///
/// A [definite](glomers_protocol::ErrorCode::is_definite) error only means that *one attempt* had
/// no effect. If an earlier attempt timed out or failed with an indefinite error, the operation may
/// have taken effect, regardless of what later attempts return. Reporting a definite error to the
/// client would then be wrong. This applies to idempotent operations too: a write that is rejected
/// the second time may have succeeded the first time.
///
/// An [`Rpc`](crate::Rpc) with a [`Retry`](crate::Retry) does this automatically. Use this type in
/// your own retry loops:
///
/// ```
/// use glomers_node::sans_io::Attempts;
/// use glomers_node::{ErrorCode, Node, RpcError};
///
/// /// Acquires a lock if it is free, and retries while the service does not reply.
/// async fn lock(node: &Node) -> Result<(), RpcError> {
///     let mut attempts = Attempts::new();
///     loop {
///         match node.lin_kv().cas_or_create("lock", (), node.id()).await {
///             Ok(()) => return Ok(()),
///             Err(error) if error.code == ErrorCode::TIMEOUT => attempts.note(&error),
///             // Reports that the lock is taken, unless an earlier attempt may have acquired it.
///             Err(error) => return Err(attempts.conclude(error)),
///         }
///     }
/// }
///
/// let mut attempts = Attempts::new();
/// let taken = RpcError::new(ErrorCode::PRECONDITION_FAILED, "n2 has it");
/// assert!(attempts.conclude(taken.clone()).code.is_definite());
/// attempts.note(&RpcError::new(ErrorCode::TIMEOUT, "no answer"));
/// assert_eq!(attempts.conclude(taken).code, ErrorCode::TIMEOUT);
/// ```
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Attempts {
    /// The first indefinite error.
    indefinite: Option<RpcError>,
}

impl Attempts {
    /// Creates a tracker with no attempts.
    pub fn new() -> Self {
        Self::default()
    }

    /// Records the error of a failed attempt.
    pub fn note(&mut self, error: &RpcError) {
        if self.indefinite.is_none() && !error.code.is_definite() {
            self.indefinite = Some(error.clone());
        }
    }

    /// Whether any recorded attempt may have taken effect.
    pub fn may_have_taken_effect(&self) -> bool {
        self.indefinite.is_some()
    }

    /// Returns the error of the whole operation, given the error of its last attempt. The result is
    /// `last`, unless `last` is definite and an earlier attempt may have taken effect. In that case
    /// it has the earlier attempt's code, and its text includes both errors.
    #[must_use]
    pub fn conclude(&self, last: RpcError) -> RpcError {
        match &self.indefinite {
            Some(earlier) if last.code.is_definite() => {
                let text = format!(
                    "an attempt may have taken effect ({}), and a later one failed: {last}",
                    earlier.text
                );
                RpcError::new(earlier.code, text)
            }
            _ => last,
        }
    }
}

#[cfg(test)]
mod tests {
    use glomers_protocol::ErrorCode;
    use proptest::prelude::*;

    use super::*;

    fn error(code: u64) -> RpcError {
        RpcError::new(ErrorCode(code), "x")
    }

    proptest! {
        /// The codes 0 to 31 include every definite and indefinite code of the protocol, and some
        /// unknown ones.
        #[test]
        fn an_error_is_definite_only_if_that_of_every_attempt_is(
            codes in prop::collection::vec(0_u64..32, 1..5),
        ) {
            let mut attempts = Attempts::new();
            let (last, earlier) = codes.split_last().expect("there is a last attempt");
            earlier.iter().for_each(|code| attempts.note(&error(*code)));
            let concluded = attempts.conclude(error(*last));
            prop_assert_eq!(
                concluded.code.is_definite(),
                codes.iter().all(|code| ErrorCode(*code).is_definite())
            );
        }
    }
}
