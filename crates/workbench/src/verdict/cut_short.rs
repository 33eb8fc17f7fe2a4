//! Verdicts on a run that ended early: by Ctrl-C, or at the first violation.
//!
//! Anything that is missing at an early end might have come later, so it does not count: values
//! that no read has returned yet, messages that no poll has returned, functions without a
//! successful operation.

use glomers_check::{Validity, Value, Verdict};

/// Keeps only what the rest of the run could not have changed. `is_certain` says whether a
/// violation is already definite.
pub(super) fn verdict_so_far(verdict: Verdict, is_certain: bool) -> Verdict {
    match verdict.validity {
        Validity::Invalid if is_certain => verdict,
        Validity::Valid => Verdict { findings: Vec::new(), ..verdict },
        Validity::Invalid | Validity::Unknown => Verdict::bare(Validity::Unknown),
    }
}

/// Like `verdict_so_far`, for a part whose results are metrics. The metrics are kept.
pub(super) fn metrics_so_far(verdict: Verdict) -> Verdict {
    let Verdict { validity, results, .. } = verdict;
    let validity = if validity == Validity::Invalid { Validity::Unknown } else { validity };
    Verdict { validity, results: undecided(results), findings: Vec::new() }
}

/// Changes every invalid part of the results to unknown.
pub(super) fn undecided(results: Value) -> Value {
    let Value::Map(entries) = results else { return results };
    let entry = |(key, value): (Value, Value)| {
        let is_verdict = key.as_keyword() == Some("valid?");
        let value = match value {
            Value::Bool(false) if is_verdict => Validity::Unknown.to_value(),
            value => undecided(value),
        };
        (key, value)
    };
    Value::Map(entries.into_iter().map(entry).collect())
}

#[cfg(test)]
mod tests {
    use glomers_check::{Finding, edn};

    use super::*;

    fn invalid() -> Verdict {
        let results = edn::read("{:by-f {:read {:ok-count 0, :valid? false}}, :valid? false}");
        let findings = vec![Finding::of("lost", "Value 7 is lost.", [3])];
        Verdict { validity: Validity::Invalid, results: results.expect("valid EDN"), findings }
    }

    #[test]
    fn only_certain_violations_survive_an_early_end() {
        let missing = verdict_so_far(invalid(), false);
        assert_eq!((missing.validity, missing.findings.len()), (Validity::Unknown, 0));
        assert_eq!(verdict_so_far(invalid(), true).validity, Validity::Invalid);
        let metrics = metrics_so_far(invalid());
        assert_eq!((metrics.validity, metrics.findings.len()), (Validity::Unknown, 0));
        assert_eq!(
            metrics.results.to_string(),
            "{:by-f {:read {:ok-count 0, :valid? :unknown}}, :valid? :unknown}"
        );
    }
}
