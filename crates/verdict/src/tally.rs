//! The rule for `valid`.

use std::fmt;

use glomers_check::Validity;
use glomers_text::grouped;

/// A test needs this many valid parts per inconclusive part.
const VALID_PER_INCONCLUSIVE: u64 = 4;

/// What a test covered: its parts, counted by result. The parts are the checkers of a run, the
/// seeds of a sweep, the orders of an exhaustive search, or the regression tests in a folder.
///
/// Every verdict is the [validity](Self::validity) of a tally.
///
/// ```
/// use glomers_check::Validity;
/// use glomers_verdict::Tally;
///
/// let tally = Tally::from_iter([Validity::Valid, Validity::Valid]);
/// assert_eq!(tally.validity(), Validity::Valid);
/// assert_eq!(tally.skipped(1).validity(), Validity::Unknown);
/// assert_eq!(Tally::default().validity(), Validity::Unknown);
/// ```
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Tally {
    /// Parts that were checked to the end without a violation.
    pub valid: u64,
    /// Parts with a proven violation.
    pub invalid: u64,
    /// Parts that could not be decided.
    pub unknown: u64,
    /// Seeds whose randomly chosen conditions left too little to check.
    pub inconclusive: u64,
    /// Parts that were planned, but not run to the end.
    pub skipped: u64,
}

impl Tally {
    /// Counts a part that was run to the end.
    pub fn add(&mut self, validity: Validity) {
        match validity {
            Validity::Valid => self.valid += 1,
            Validity::Invalid => self.invalid += 1,
            Validity::Unknown => self.unknown += 1,
        }
    }

    /// Counts parts that were planned, but not run to the end.
    #[must_use]
    pub fn skipped(self, count: u64) -> Self {
        Self { skipped: self.skipped.saturating_add(count), ..self }
    }

    /// Invalid if any part is invalid. Valid if something was checked, nothing was skipped or left
    /// undecided, and at most one part in five was inconclusive. Otherwise unknown.
    pub fn validity(self) -> Validity {
        let Self { valid, invalid, unknown, inconclusive, skipped } = self;
        let is_covered = valid > 0 && valid / VALID_PER_INCONCLUSIVE >= inconclusive;
        if invalid > 0 {
            Validity::Invalid
        } else if is_covered && unknown == 0 && skipped == 0 {
            Validity::Valid
        } else {
            Validity::Unknown
        }
    }
}

impl FromIterator<Validity> for Tally {
    fn from_iter<I: IntoIterator<Item = Validity>>(parts: I) -> Self {
        let mut tally = Self::default();
        parts.into_iter().for_each(|validity| tally.add(validity));
        tally
    }
}

/// `7 valid, 0 invalid, 3 unknown (2 inconclusive), 90 not run`.
impl fmt::Display for Tally {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [valid, invalid, unknown] =
            [self.valid, self.invalid, self.unknown + self.inconclusive].map(grouped);
        write!(formatter, "{valid} valid, {invalid} invalid, {unknown} unknown")?;
        if self.inconclusive > 0 {
            write!(formatter, " ({} inconclusive)", grouped(self.inconclusive))?;
        }
        if self.skipped > 0 {
            write!(formatter, ", {} not run", grouped(self.skipped))?;
        }
        Ok(())
    }
}

/// The phrase that announces a verdict. Scripts search for those of `valid` and `invalid`, which
/// are Maelstrom's.
pub fn headline(validity: Validity) -> &'static str {
    match validity {
        Validity::Valid => "Everything looks good!",
        Validity::Invalid => "Analysis invalid!",
        Validity::Unknown => "No verdict.",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn valid_needs_full_coverage_and_invalid_needs_one_proof() {
        let valid = Tally { valid: 8, ..Tally::default() };
        for (tally, expected) in [
            (valid, Validity::Valid),
            (Tally { inconclusive: 2, ..valid }, Validity::Valid),
            (Tally { inconclusive: 3, ..valid }, Validity::Unknown),
            (Tally { unknown: 1, ..valid }, Validity::Unknown),
            (valid.skipped(1), Validity::Unknown),
            (Tally::default(), Validity::Unknown),
        ] {
            assert_eq!(tally.validity(), expected, "{tally}");
            assert_eq!(Tally { invalid: 1, ..tally }.validity(), Validity::Invalid);
        }
    }
}
