//! The retry policy of a request.

use std::time::Duration;

/// How often, and after what backoff, a request is retried when it times out or its receiver is
/// temporarily unavailable (code 11).
///
/// Every attempt has its own `msg_id`, and a reply to any attempt is accepted, even a late one. The
/// receiver may execute the request several times, so only retry requests for which that is safe.
///
/// An error is definite only if no attempt can have taken effect (see
/// [`Attempts`](crate::sans_io::Attempts)). If one attempt times out and a later one is rejected,
/// the error is a timeout (code 0). A request that is marked [`read_only`](crate::Rpc::read_only)
/// fails with the error of its last attempt.
///
/// The backoff is exponential: pauses double from `first_pause` up to `longest_pause`. Random
/// jitter shortens each by up to half, so that nodes that failed together do not retry together.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Retry {
    /// The maximum number of attempts after the first.
    pub retries: u32,
    /// The pause after the first attempt.
    pub first_pause: Duration,
    /// The maximum pause.
    pub longest_pause: Duration,
}

impl Retry {
    /// Retries up to `retries` times, with pauses from 50 milliseconds to one second.
    pub const fn times(retries: u32) -> Self {
        Self {
            retries,
            first_pause: Duration::from_millis(50),
            longest_pause: Duration::from_secs(1),
        }
    }

    /// Retries until there is a reply.
    pub const fn forever() -> Self {
        Self::times(u32::MAX)
    }

    /// The pause after failed attempt number `attempt`, counted from 0. `jitter` is between 0 and
    /// 1.
    pub(crate) fn pause(&self, attempt: u32, jitter: f64) -> Duration {
        let pause = self.first_pause.saturating_mul(1 << attempt.min(31)).min(self.longest_pause);
        pause.mul_f64(1.0 - jitter / 2.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_double_up_to_the_maximum_and_jitter_only_shortens_them() {
        let retry = Retry::forever();
        assert_eq!(
            [0, 1, 2, 9, 4_000_000].map(|attempt| retry.pause(attempt, 0.0)),
            [50, 100, 200, 1000, 1000].map(Duration::from_millis)
        );
        assert_eq!(retry.pause(0, 1.0), Duration::from_millis(25));
    }
}
