//! What one seed has tried of its sweep's plan. Each result has all that its part of the report
//! needs, so that shards can be merged.

use std::collections::BTreeSet;

use glomers_data::DataCheck;
use glomers_plan::Plan;
use glomers_plan::hosts::role;
use serde::{Deserialize, Serialize};

use crate::judge::DOWNTIME;
use crate::service::survey::Survey;
use crate::service::trial::{Action, Outage, Trial};

/// What one seed of a service has tried.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct ServiceResult {
    pub(super) size: PlanSize,
    /// `None` for a batch, and for a random seed.
    pub(super) trial: Option<TrialResult>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) batch: Option<BatchResult>,
    /// Its case, if the command `case` does not pass for it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) dependent_case: Option<String>,
    /// Its case, if that command also runs others.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) inexact_case: Option<String>,
    pub(super) has_overlap: bool,
    /// Why its executions could not overlap.
    pub(super) no_overlap: Option<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) caps: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) blind_spots: Vec<String>,
    /// In the results of earlier versions, what its failure needs or why its fault was not tried.
    pub(super) note: Option<String>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct PlanSize {
    pub(super) points: usize,
    pub(super) trials: usize,
    /// This many of the first trials give each write one fault.
    #[serde(default)]
    pub(super) first_pass: usize,
    /// This many seeds run all trials.
    pub(super) seeds: u64,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct TrialResult {
    pub(super) index: usize,
    pub(super) fault: String,
    pub(super) point: Option<String>,
    /// The role, and the length in seconds.
    pub(super) outage: Option<(String, u64)>,
    pub(super) is_reached: bool,
    /// Whether its run has many faults, so that a failure can't be traced to one.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_repeated: bool,
    /// In a batch, whether it has interrupted its case.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_excused: bool,
    /// `None` in the results of earlier versions, and if the fault has not happened.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) data: Option<DataCheck>,
}

/// What became of the faults that shared their boots, in the results of generation 6.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct BatchResult {
    pub(super) cleared: Vec<TrialResult>,
    pub(super) boots: usize,
    /// How many have run alone, as later seeds.
    pub(super) alone: usize,
}

/// What one seed has tried of the table of episodes. The sets have indices of episodes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct EpisodeResult {
    pub(super) planned: usize,
    pub(super) known_points: usize,
    /// Zero in the results of earlier versions.
    pub(super) known_cells: usize,
    /// How many phases may have further points.
    pub(super) incomplete: usize,
    /// Those that reached their points, and those that did not.
    pub(super) tried: BTreeSet<usize>,
    pub(super) missed: BTreeSet<usize>,
    /// The first episode of each point and each cell that was tried.
    pub(super) points: BTreeSet<usize>,
    pub(super) cells: BTreeSet<usize>,
}

impl ServiceResult {
    /// The planned faults that it has decided.
    pub(super) fn trials(&self) -> impl Iterator<Item = &TrialResult> {
        self.batch.iter().flat_map(|batch| &batch.cleared).chain(&self.trial)
    }

    pub(super) fn new(size: PlanSize, survey: &Survey) -> Self {
        Self {
            size,
            no_overlap: survey.no_overlap.clone(),
            caps: survey.caps.clone(),
            blind_spots: survey.blind_spots.clone(),
            ..Self::default()
        }
    }
}

impl TrialResult {
    pub(super) fn new(index: usize, trial: &Trial, plan: &Plan) -> Self {
        let outage = match &trial.action {
            Action::Outage { kind, hosts, lasts } => {
                let lasts = if *kind == Outage::Flap { DOWNTIME } else { *lasts };
                Some((role(&plan.hosts(), &hosts[0]).to_owned(), lasts.as_secs()))
            }
            _ => None,
        };
        let point = trial.point.as_ref().map(ToString::to_string);
        Self {
            index,
            fault: trial.action.to_string(),
            point,
            outage,
            is_reached: false,
            is_repeated: matches!(trial.action, Action::RepeatedLosses { .. }),
            is_excused: false,
            data: None,
        }
    }
}
