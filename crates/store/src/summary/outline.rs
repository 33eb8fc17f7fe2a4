//! The parts of `run.json` that a summary needs. The file may be damaged or come from any version,
//! so a part that can't be read is left empty.

use std::path::PathBuf;

use glomers_check::Finding;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer};

use crate::run_directory::manifest::{RunStatus, deserialize_path};

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Outline {
    pub(super) version: Lenient<Option<String>>,
    pub(super) started: Lenient<Option<String>>,
    pub(super) status: Lenient<Option<RunStatus>>,
    pub(super) plan: Lenient<Plan>,
    pub(super) clock: Lenient<Option<String>>,
    pub(super) program: Lenient<Program>,
    pub(super) argv: Lenient<Vec<String>>,
    pub(super) sentence: Lenient<Option<String>>,
    pub(super) headline: Lenient<Option<Finding>>,
    pub(super) findings: Lenient<Vec<Finding>>,
    pub(super) warnings: Lenient<Vec<Warning>>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Plan {
    pub(super) workload: Lenient<Option<String>>,
    pub(super) seed: Lenient<Option<u64>>,
    pub(super) nodes: Lenient<Vec<String>>,
}

#[derive(Default, Deserialize)]
pub(super) struct Program {
    #[serde(deserialize_with = "deserialize_path")]
    pub(super) program: PathBuf,
}

#[derive(Deserialize)]
pub(super) struct Warning {
    pub(super) sentence: String,
}

/// A value, or its default if the JSON has another shape.
#[derive(Default)]
pub(super) struct Lenient<T>(pub(super) T);

impl<'de, T: DeserializeOwned + Default> Deserialize<'de> for Lenient<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let json = serde_json::Value::deserialize(deserializer)?;
        Ok(Self(T::deserialize(json).unwrap_or_default()))
    }
}
