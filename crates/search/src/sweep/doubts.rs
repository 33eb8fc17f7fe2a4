//! The seeds that have not failed, but that deserve a look.

use glomers_text::similarity::pattern;
use glomers_verdict::cases::CaseVerdict;

use super::{SeedResult, Verdict};

/// Why a seed is not plainly valid, the most serious reason first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Doubt {
    /// It has no verdict.
    Unknown,
    /// The test has failed, but a fault explains that.
    Excused,
    /// It is valid only with a longer recovery time.
    Late,
    /// It left too little to check.
    Inconclusive,
}

impl Doubt {
    /// `None` if the seed is invalid, or valid without an excuse.
    pub fn of(result: &SeedResult) -> Option<Self> {
        match result.validity {
            Verdict::Invalid => None,
            Verdict::Unknown if result.tested_too_little => Some(Self::Inconclusive),
            Verdict::Unknown => Some(Self::Unknown),
            Verdict::Valid if !result.allowed_failures.is_empty() => Some(Self::Excused),
            Verdict::Valid => result.recovered_slowly.then_some(Self::Late),
        }
    }

    /// A key that is equal for the seeds with this doubt that a sweep reports together.
    pub fn identity(self, result: &SeedResult) -> (Self, String) {
        let first_line = result.message().lines().next().unwrap_or_default();
        match self {
            Self::Unknown | Self::Excused => (self, pattern(first_line)),
            Self::Late | Self::Inconclusive => (self, String::new()),
        }
    }

    /// Its name in results and stored files.
    pub fn name(self) -> &'static str {
        match self {
            Self::Unknown => "unknown",
            Self::Excused => "excused",
            Self::Late => "late",
            Self::Inconclusive => "inconclusive",
        }
    }

    /// The doubt with this [name](Self::name).
    pub fn from_name(name: &str) -> Option<Self> {
        let all = [Self::Unknown, Self::Excused, Self::Late, Self::Inconclusive];
        all.into_iter().find(|doubt| doubt.name() == name)
    }

    /// What reports and pages call it.
    pub fn label(self) -> &'static str {
        match self {
            Self::Excused => CaseVerdict::Interrupted.name(),
            Self::Late => "recovered slowly",
            Self::Unknown | Self::Inconclusive => self.name(),
        }
    }
}
