//! The location and the limits of the store.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use glomers_store::retention::Retention;

use super::values;

/// The default directory for runs.
pub(crate) const DEFAULT_STORE: &str = "store";

/// `--store`.
#[derive(Debug, Args)]
pub(crate) struct StoreArgument {
    /// Directory of the stored runs.
    #[arg(id = "store", long = "store", value_name = "DIR", default_value = DEFAULT_STORE)]
    pub(crate) path: PathBuf,
}

/// The limits of a store. `[store]` of `glomers.toml` has them too.
#[derive(Debug, Clone, Default, Args)]
pub(crate) struct LimitArguments {
    /// Delete runs older than this, such as 30d, 2w or 12h.
    #[arg(long, value_name = "TIME", value_parser = values::age)]
    max_age: Option<Duration>,

    /// Keep only this many of the newest runs.
    #[arg(long, value_name = "NUMBER")]
    max_runs: Option<u64>,

    /// Delete the oldest runs until the rest fit in this size, such as 2GB or 500MB.
    #[arg(long, value_name = "SIZE", value_parser = values::size_bytes)]
    max_size: Option<u64>,
}

impl LimitArguments {
    pub(crate) fn retention(&self) -> Retention {
        Retention { max_age: self.max_age, max_runs: self.max_runs, max_size_bytes: self.max_size }
    }
}
