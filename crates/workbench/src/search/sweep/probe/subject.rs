//! What the probe has learned about a system.
//!
//! A node keeps its state in a file if it writes that file while it serves operations, and reads it
//! after a restart. A log is never read, and caches and process ids are written at the start.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::failed::FailedProbe;
use crate::plan::episodes::{Point, Recovery};
use crate::plan::service::{Survey, TestRule};
use crate::plan::{KillStorage, Plan, PlannedHost};
use crate::run::account::FileUse;
use crate::run::nemeses::KILL;

/// A server may go on starting for this long after it is ready.
const START: Duration = Duration::from_millis(100);

/// What a system has, as far as the options of its sweep make that matter.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Subject {
    /// Whether the threads or processes of a host take turns while it serves operations.
    pub has_threads: bool,
    /// The roles that keep their state in files, and whether each syncs them.
    pub(crate) durable_roles: BTreeMap<String, bool>,
    /// One of those files.
    pub(crate) state_file: Option<String>,
    /// Whether a host syncs any file, if only a log.
    pub(crate) has_syncs: bool,
    /// How long a test program takes without faults, rounded up.
    pub(crate) test_length: Option<Duration>,
    /// Which errors it expects, and how it takes a lost request.
    pub(crate) test_rules: BTreeSet<TestRule>,
    /// Its points, if faults may be planned there.
    pub(crate) survey: Option<Survey>,
    /// For each role with replicas, its routine and then its recoveries.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) recoveries: Vec<RecoveryPoints>,
    /// The probe's own runs that have failed, although the system must survive their faults.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) failed_runs: Vec<FailedProbe>,
}

/// The points of one recovery, in their order.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RecoveryPoints {
    pub(crate) role: String,
    pub(crate) recovery: Recovery,
    pub(crate) points: Vec<Point>,
    /// False if there are too many, or if the cluster broke before this recovery.
    pub(crate) is_whole: bool,
}

impl Subject {
    /// Whether a host must survive the kills of a plan, also together with its peers.
    pub(crate) fn survives_kills(&self, plan: &Plan, host: &PlannedHost) -> bool {
        self.durable_roles.contains_key(&host.role)
            && host.accepts(KILL)
            && plan.nemesis_kill_storage != KillStorage::Lost
    }

    /// Adds a host that had served operations for `uptime` when it was killed.
    pub(super) fn add_restart(&mut self, role: &str, used: &FileUse, uptime: Duration) {
        let recovered = used.recovered.iter().flatten();
        let state = recovered.filter(|file| file.age.is_none_or(|age| age + START < uptime));
        let path =
            state.map(|file| &file.path).min_by_key(|path| (path.starts_with("/run"), *path));
        let path = path.map(|path| path.to_string_lossy().into_owned());
        let is_durable = match &used.recovered {
            // Writes through a mapping leave no time, so after a sync, any file counts.
            Some(files) => path.is_some() || used.has_synced && !files.is_empty(),
            // It has died at its restart, or was not asked for its state.
            None => used.has_synced || used.has_read,
        };
        if is_durable {
            *self.durable_roles.entry(role.to_owned()).or_default() |= used.has_synced;
        }
        self.state_file = self.state_file.take().or(path);
        self.has_syncs |= used.has_synced;
    }
}

#[cfg(test)]
mod tests {
    use glomers_world::internal::data_files::RecoveredFile;

    use super::*;

    #[test]
    fn state_is_written_while_serving_and_read_after_a_restart() {
        let file = |age_s: Option<u64>| {
            Some(vec![RecoveredFile { path: "file".into(), age: age_s.map(Duration::from_secs) }])
        };
        for (case, has_synced, recovered, expected) in [
            ("a journal", true, file(Some(1)), Some(true)),
            ("a journal without syncs", false, file(Some(1)), Some(false)),
            ("a mapped file", false, file(None), Some(false)),
            ("a synced log", true, Some(Vec::new()), None),
            ("a process id", false, file(Some(3)), None),
            ("a file that is written through a mapping", true, file(Some(3)), Some(true)),
            ("a node that can't restart", true, None, Some(true)),
            ("the same without syncs", false, None, None),
        ] {
            let mut subject = Subject::default();
            subject.add_restart(
                "db",
                &FileUse { has_synced, has_read: false, recovered },
                Duration::from_secs(3),
            );
            assert_eq!(subject.durable_roles.get("db").copied(), expected, "{case}");
        }
        let mut subject = Subject::default();
        subject.add_restart(
            "db",
            &FileUse { has_read: true, ..FileUse::default() },
            Duration::ZERO,
        );
        assert_eq!(subject.durable_roles.get("db"), Some(&false), "a reader that can't restart");
    }
}
