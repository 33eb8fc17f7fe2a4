//! The result of a sweep, from which its reports and its page are rendered. Each run that the sweep
//! has stored keeps it, in the layout of `stored`.

mod stored;

use std::collections::BTreeMap;

use glomers_check::Validity;
use glomers_workbench::diagnosis::trail::Step;
use glomers_workbench::internal::{CaseTable, Effects, Grid};
use glomers_workbench::search::sweep::Findings;
use serde::{Deserialize, Serialize};

use self::stored::StoredSweep;

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(from = "StoredSweep", into = "StoredSweep")]
pub(crate) struct Sweep {
    /// What was searched, such as `seeds 0..100`.
    pub(crate) title: String,
    pub(crate) validity: Validity,
    /// The last line of its report.
    pub(crate) verdict: String,
    /// Whether it counts faults and findings instead of seeds.
    pub(crate) is_of_service: bool,
    pub(crate) findings: Findings,
    /// The listed seeds of its failures and doubts.
    pub(crate) seeds: BTreeMap<u64, NotableSeed>,
    /// The key steps of each stored run, by its name.
    pub(crate) steps: BTreeMap<String, Vec<Step>>,
    pub(crate) coverage: Coverage,
}

/// A seed with a failure or a doubt.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct NotableSeed {
    pub(crate) seed: u64,
    pub(crate) sentence: String,
    pub(crate) variation: String,
    pub(crate) faults: Vec<String>,
    /// The command line that runs only this seed. Empty if another version ran the sweep.
    pub(crate) command: String,
}

/// What a sweep has tried.
#[derive(Debug, Clone, Default)]
pub(crate) struct Coverage {
    /// How much of its plan it has tried, as a sentence.
    pub(crate) tried: Option<String>,
    /// A sentence on each gap in its judgment of the data.
    pub(crate) not_judged: Vec<String>,
    /// The tables and fields whose differences it has ignored, with the reasons.
    pub(crate) ignored: Vec<(String, String)>,
    pub(crate) grids: Vec<Grid>,
    pub(crate) effects: Effects,
    pub(crate) cases: CaseTable,
}
