//! The reasons that the histories of plan revisions 6 and 7 have for their failures. They are part
//! of the trace hash, so a replay must give the same ones.

use super::record::CaseFailure;
use crate::plan::cases::{CaseResult, CaseVerdict, Reason};
use crate::plan::cluster_file::accepted::Tracing;
use crate::plan::cluster_file::definition::TestOptions;
use crate::plan::service::stable_hash;
use crate::plan::test::{Earlier, TestPlan};
use crate::similarity::signature;

impl CaseFailure {
    pub(super) fn screen(&self, rules: &TestPlan, options: &TestOptions) -> Reason {
        let result = &self.result;
        let is_in_sweep = rules.is_lenient;
        let has_failed_request = self.has_failed_request();
        let is_explained = match is_in_sweep {
            true => self.ends_at_failed_request() || self.is_known_as_honest(&rules.earlier),
            false => has_failed_request,
        };
        let is_unrecovered = match result.case.as_str() {
            CaseResult::CHECK => options.allows_failure || !self.follows_failure,
            _ => result.is_final && !is_in_sweep && is_explained,
        };

        let reason = if !self.is_disturbed {
            Reason::Flaky
        } else if !is_in_sweep && !options.allows_failure {
            Reason::MustPass
        } else if is_unrecovered {
            Reason::AfterRecovery
        } else if self.is_retried && has_failed_request || is_explained && !result.is_final {
            Reason::FailedRequest
        } else {
            self.recorded_reason(&rules.earlier).unwrap_or(Reason::Open)
        };

        let worst = match reason {
            Reason::Open if is_in_sweep => CaseVerdict::Wrong,
            Reason::MustPass => CaseVerdict::Review,
            _ => reason.verdict(),
        };
        let tracing = match reason {
            Reason::Open if is_in_sweep => Tracing::Pending,
            _ if is_in_sweep => Tracing::Done,
            _ => Tracing::Unreliable,
        };
        if options.covers(result, worst, tracing) { Reason::Accepted } else { reason }
    }

    fn is_known_as_honest(&self, earlier: &Earlier) -> bool {
        let hash = stable_hash(&signature(&self.result.message));
        self.may_be_honest() && earlier.honest_messages.contains(&hash)
    }

    fn recorded_reason(&self, earlier: &Earlier) -> Option<Reason> {
        Some(earlier.rulings.iter().find(|recorded| recorded.is_like(&self.result))?.reason)
    }
}
