//! Items under their earlier paths, so that programs written for earlier versions still compile.

pub(crate) mod searches;

pub use self::searches::{exhaustive, shrink, sweep};
pub use crate::diagnosis::trail;
pub use crate::plan::{document, span};
pub use crate::run::{cluster, nemeses, replay};
pub use crate::search::inevitable;
pub use crate::workloads::{assignment, clients, generator, schema, service_rpcs};

/// Fragments of the findings of earlier versions, with the kinds of these findings. Tests written
/// for those versions pass such fragments to
/// [`Outcome::assert_invalid`](crate::Outcome::assert_invalid).
const OLD_WORDING: &[(&str, &str)] = &[
    ("is lost", "lost"),
    ("are lost", "lost"),
    ("did not find it", "lost"),
    ("is stale", "stale"),
    ("was given to", "duplicated"),
    ("times in what", "duplicated"),
    ("a set has every element once", "duplicated"),
    ("was read by", "unexpected"),
    ("asked to echo", "wrong-echo"),
    ("The final read of", "wrong-read"),
    ("additions can have made", "wrong-read"),
    ("cannot `", "not-linearizable"),
    ("was never polled", "lost-write"),
    ("polled by nobody", "unseen"),
    ("stands at the offsets", "duplicate"),
    ("is said to hold", "inconsistent-offsets"),
    ("which nobody sent", "unsent-read"),
    ("whose sending", "G1a"),
    ("did not recover", "recovery"),
    ("did not answer", "not-started"),
];

/// Whether `text` quotes what an earlier version said about a finding of this kind.
pub(crate) fn is_old_wording(text: &str, kind: &str) -> bool {
    OLD_WORDING.iter().any(|(fragment, of_kind)| *of_kind == kind && text.contains(fragment))
}

/// Now [`crate::run::registry`] and [`crate::run::CheckedPlan`].
pub mod registry {
    pub use crate::run::registry::{SettingOwner, find_setting, owners, settings};
    pub use crate::run::{CheckedPlan, MAX_CLIENTS, MAX_NODES, PlanError};

    /// Validates a plan. [`CheckedPlan::new`] also keeps the result.
    ///
    /// # Errors
    /// The first problem found.
    pub fn check_plan(plan: &crate::plan::Plan) -> Result<(), PlanError> {
        CheckedPlan::new(plan.clone()).map(drop)
    }
}
