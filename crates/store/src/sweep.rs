//! The result of a sweep, from which its reports and its page are rendered. Each run that the sweep
//! has stored keeps it, in the layout of `stored`.

mod stored;

use std::collections::BTreeMap;

use glomers_check::Validity;
use glomers_diagnosis::trail::Step;
use glomers_search::sweep::Findings;
use glomers_search::sweep::cases::CaseTable;
use glomers_search::sweep::effects::Effects;
use glomers_search::sweep::grid::Grid;
use serde::{Deserialize, Serialize};

use self::stored::StoredSweep;

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(from = "StoredSweep", into = "StoredSweep")]
pub struct Sweep {
    /// What was searched, such as `seeds 0..100`.
    pub title: String,
    pub validity: Validity,
    /// The last line of its report.
    pub verdict: String,
    /// Whether it counts faults and findings instead of seeds.
    pub is_of_service: bool,
    pub findings: Findings,
    /// The listed seeds of its failures and doubts.
    pub seeds: BTreeMap<u64, NotableSeed>,
    /// The key steps of each stored run, by its name.
    pub steps: BTreeMap<String, Vec<Step>>,
    pub coverage: Coverage,
}

/// A seed with a failure or a doubt.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct NotableSeed {
    pub seed: u64,
    pub sentence: String,
    pub variation: String,
    pub faults: Vec<String>,
    /// The command line that runs only this seed. Empty if another version ran the sweep.
    pub command: String,
}

/// What a sweep has tried.
#[derive(Debug, Clone, Default)]
pub struct Coverage {
    /// How much of its plan it has tried, as a sentence.
    pub tried: Option<String>,
    /// A sentence on each gap in its judgment of the data.
    pub not_judged: Vec<String>,
    /// The tables and fields whose differences it has ignored, with the reasons.
    pub ignored: Vec<(String, String)>,
    pub grids: Vec<Grid>,
    pub effects: Effects,
    pub cases: CaseTable,
}
