//! The seeds that have not failed, but that deserve a look.

use super::{SeedResult, Verdict};
use crate::plan::cases::CaseVerdict;
use crate::similarity::pattern;

/// Why a seed is not plainly valid, the most serious reason first. Seeds with equal doubts are
/// reported together.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Doubt {
    /// It has no verdict, for a reason with these words.
    Unknown(String),
    /// The test has failed with these words, which a fault explains.
    Excused(String),
    /// It is valid only with a longer recovery time.
    Late,
    /// It left too little to check.
    Inconclusive,
}

impl Doubt {
    /// `None` if the seed is invalid, or valid without an excuse.
    pub fn of(result: &SeedResult) -> Option<Self> {
        let words = || pattern(Self::message(result).lines().next().unwrap_or_default());
        match result.validity {
            Verdict::Invalid => None,
            Verdict::Unknown if result.tested_too_little => Some(Self::Inconclusive),
            Verdict::Unknown => Some(Self::Unknown(words())),
            Verdict::Valid if !result.allowed_failures.is_empty() => Some(Self::Excused(words())),
            Verdict::Valid => result.recovered_slowly.then_some(Self::Late),
        }
    }

    /// The message of a valid seed's first excused failure, or else the seed's verdict.
    pub fn message(result: &SeedResult) -> &str {
        let excused = result.allowed_failures.first().filter(|_| result.validity == Verdict::Valid);
        excused.unwrap_or(&result.sentence)
    }

    /// Its name in results and stored files.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Unknown(_) => "unknown",
            Self::Excused(_) => "excused",
            Self::Late => "late",
            Self::Inconclusive => "inconclusive",
        }
    }

    /// What reports and pages call the doubt with this [name](Self::name).
    pub fn label(name: &str) -> &str {
        match name {
            "excused" => CaseVerdict::Interrupted.name(),
            "late" => "recovered slowly",
            _ => name,
        }
    }
}
