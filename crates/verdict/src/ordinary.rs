//! Errors that are ordinary results: a key exists or does not, it has another value, a transaction
//! conflicts.

use glomers_check::Operation;
use glomers_protocol::{ErrorCode, ErrorCodeInfo};

/// Requests of our workloads that have no precondition, so that no state of a node justifies
/// refusing them.
pub(crate) const UNCONDITIONAL: [&str; 5] = ["add", "broadcast", "echo", "generate", "send"];

/// Whether an error is an ordinary result of such a request.
pub(crate) fn is_result(request: &str, code: ErrorCode) -> bool {
    match code {
        ErrorCode::KEY_DOES_NOT_EXIST | ErrorCode::PRECONDITION_FAILED => {
            !UNCONDITIONAL.contains(&request)
        }
        ErrorCode::KEY_ALREADY_EXISTS | ErrorCode::TXN_CONFLICT => true,
        _ => false,
    }
}

/// Whether an operation failed with an ordinary result.
pub(crate) fn is_refused(operation: &Operation) -> bool {
    let is_ordinary = |info: &ErrorCodeInfo| {
        Some(info.name) == operation.error_name() && is_result(&operation.f, info.code)
    };
    operation.is_refused() && ErrorCode::REGISTRY.iter().any(is_ordinary)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_errors_that_are_results_are_those_of_the_protocol() {
        let names = ErrorCode::REGISTRY.iter().filter(|info| is_result("read", info.code));
        assert_eq!(names.map(|info| info.name).collect::<Vec<_>>(), glomers_check::REFUSALS);
        assert!(!is_result("send", ErrorCode::PRECONDITION_FAILED));
    }
}
