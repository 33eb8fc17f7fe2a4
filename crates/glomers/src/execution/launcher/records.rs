//! Reduces the output of the command `state` to a hash of each line, so that a store's data never
//! leaves its host.
//!
//! A harmless retry changes columns such as `updated_at`. So a hash leaves out timestamps, and
//! numbers that are the present Unix time. It keeps a future date, which may be the end of a
//! subscription that was extended twice.

use std::fmt::Write as _;
use std::hash::{DefaultHasher, Hash, Hasher};

use glomers_workbench::internal::{STATE, STATE_TOO_LARGE};
use jiff::Timestamp;

const MAX_LINES: usize = 50_000;
const MAX_BYTES: usize = 16 << 20;
const HASHES_PER_LINE: usize = 32;
/// A number that is this close to the clock is a time.
const TOLERANCE_S: u64 = 24 * 60 * 60;

/// The output of one execution.
#[derive(Default)]
pub(super) struct Records(Vec<u8>);

impl Records {
    pub(super) fn add(&mut self, output: &[u8]) {
        if !self.has_too_many_bytes() {
            self.0.extend_from_slice(output);
        }
    }

    pub(super) fn has_too_many_bytes(&self) -> bool {
        self.0.len() > MAX_BYTES
    }

    /// The lines for the host's log.
    pub(super) fn to_log(&self, now: Timestamp) -> String {
        let lines = self.0.split(|byte| *byte == b'\n').filter(|line| !line.is_empty());
        let lines = Vec::from_iter(lines.take(MAX_LINES + 1));
        if lines.len() > MAX_LINES || self.has_too_many_bytes() {
            return format!("[{STATE}] {STATE_TOO_LARGE}\n");
        }
        let mut log = String::new();
        for chunk in lines.chunks(HASHES_PER_LINE) {
            let _ = write!(log, "[{STATE}]");
            for line in chunk {
                let _ = write!(log, " {:x}", hash(line, now));
            }
            log.push('\n');
        }
        log
    }
}

fn hash(line: &[u8], now: Timestamp) -> u64 {
    let mut hasher = DefaultHasher::new();
    let pieces = line.chunk_by(|one, next| one.is_ascii_digit() == next.is_ascii_digit());
    let pieces = Vec::from_iter(pieces);
    let mut rest = &pieces[..];
    while let [first, others @ ..] = rest {
        let after_time = after_time(rest, now);
        after_time.is_none().then_some(first).hash(&mut hasher);
        rest = after_time.unwrap_or(others);
    }
    hasher.finish()
}

/// The pieces after the time with which these begin, if they do. Digits alternate with other text.
fn after_time<'a>(pieces: &'a [&'a [u8]], now: Timestamp) -> Option<&'a [&'a [u8]]> {
    let rest = match pieces {
        [[_, _, _, _], b"-", [_, _], b"-", [_, _], b" " | b"T", rest @ ..] => {
            let is_past = pieces[..5].concat() <= now.to_string().into_bytes();
            return after_time(rest, now).filter(|_| is_past);
        }
        [[_, _], b":", [_, _], b":", [_, _], rest @ ..] => rest,
        [number, rest @ ..] if is_unix_time(number, now) => rest,
        _ => return None,
    };
    Some(if let [b".", _fraction, rest @ ..] = rest { rest } else { rest })
}

/// In seconds, milliseconds, microseconds or nanoseconds.
fn is_unix_time(digits: &[u8], now: Timestamp) -> bool {
    let number = str::from_utf8(digits).ok().and_then(|text| text.parse::<u64>().ok());
    let now_s = now.as_second().unsigned_abs();
    let is_now = |seconds: u64| now_s > 2 * TOLERANCE_S && seconds.abs_diff(now_s) <= TOLERANCE_S;
    number.is_some_and(|number| (0..4).any(|power| is_now(number / 1_000_u64.pow(power))))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn log(output: &str) -> String {
        let mut records = Records::default();
        records.add(output.as_bytes());
        records.to_log(Timestamp::constant(1_800_000_000, 0))
    }

    #[test]
    fn only_the_times_in_a_record_do_not_matter() {
        for (one, other, is_same) in [
            ("1|2027-01-15 08:00:00.25+00", "1|2027-01-15 08:01:30+00", true),
            ("seen:1800000000123,n:1", "seen:1800000090456,n:1", true),
            ("1|1999-12-31T23:59:59Z", "1|2027-01-15T08:00:00.5Z", true),
            ("at 1800000000.5", "at 1800000007", true),
            ("1|2027-02-15 08:00:00", "1|2027-02-15 08:00:01", true),
            ("1|2027-02-15 08:00:00", "1|2027-03-15 08:00:00", false),
            ("paid_at=", "paid_at=1800000000", false),
            ("[1800000000]", "[1800000000,1800000000]", false),
            ("balance 1700000000", "balance 1700000010", false),
            ("08:00:00 110", "08:00:00 120", false),
        ] {
            assert_eq!(log(one) == log(other), is_same, "{one} and {other}");
        }
    }

    #[test]
    fn the_log_has_no_data_and_is_bounded() {
        assert!(!log("plum tree\n").contains("plum"));
        assert!(!log(&"a\n".repeat(MAX_LINES)).contains(STATE_TOO_LARGE));
        assert!(log(&"a\n".repeat(MAX_LINES + 1)).contains(STATE_TOO_LARGE));
        assert!(log(&"a".repeat(MAX_BYTES + 1)).contains(STATE_TOO_LARGE));
    }
}
