//! What the probe has learned about a system.
//!
//! A node keeps its state in a file if it writes that file while it serves operations, and reads it
//! after a restart. A log is never read, and caches and process ids are written at the start.
//!
//! A broken recovery must not turn off its own test. So such a file is also state if the restarted
//! node dies or hangs, or if it discards the data but tries to read the file or syncs it.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use glomers_plan::episodes::{Phase, Point};
use glomers_plan::redundancy::Redundancy;
use glomers_plan::test::Habits;
use glomers_plan::{KillStorage, Plan, PlannedHost};
use glomers_run::account::FileUse;
use glomers_run::nemeses::KILL;
use serde::{Deserialize, Serialize};

use super::failed::FailedProbe;
use super::sample::Sample;
use crate::service::survey::Survey;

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
    /// Whether the nodes have served too few operations to show all their threads and files.
    #[serde(default)]
    pub(crate) is_uncertain: bool,
    /// How long a test program takes without faults, rounded up.
    pub(crate) test_length: Option<Duration>,
    /// Which errors it expects, and how it takes a lost request.
    pub(crate) habits: Habits,
    /// Its cases that can't commit.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) rollbacks: BTreeMap<String, String>,
    /// Its points, if faults may be planned there.
    pub(crate) survey: Option<Survey>,
    /// The phases of each role.
    #[serde(default, rename = "recoveries", skip_serializing_if = "Vec::is_empty")]
    pub(crate) phases: Vec<PhasePoints>,
    /// The replicas that it can do without.
    #[serde(default, skip_serializing_if = "Redundancy::is_unknown")]
    pub(crate) redundancy: Redundancy,
    /// The probe's own runs that have failed, although the system must survive their faults.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) failed_runs: Vec<FailedProbe>,
    /// The probe's first run. It is not stored, because shards need not agree on its hash.
    #[serde(skip)]
    pub(crate) sample: Option<Sample>,
}

/// The points of one phase, in their order.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PhasePoints {
    pub(crate) role: String,
    #[serde(rename = "recovery")]
    pub(crate) phase: Phase,
    pub(crate) points: Vec<Point>,
    /// False if there are too many, or if the cluster broke before this phase.
    pub(crate) is_whole: bool,
}

impl Subject {
    /// `None` if the probe has not tried that phase.
    pub(crate) fn points(&self, role: &str, phase: &Phase) -> Option<&[Point]> {
        Some(&self.phases.iter().find(|it| it.role == role && it.phase == *phase)?.points)
    }

    /// Whether a host must survive the kills of a plan, also together with its peers.
    pub(crate) fn survives_kills(&self, plan: &Plan, host: &PlannedHost) -> bool {
        self.durable_roles.contains_key(&host.role)
            && host.accepts(KILL)
            && plan.nemesis_kill_storage != KillStorage::Lost
    }

    /// Adds a host that had served operations for `uptime` when it was killed.
    pub(super) fn add_restart(&mut self, role: &str, used: &FileUse, uptime: Duration) {
        let path = state_files(used, uptime).min_by_key(|path| (path.starts_with("/run"), *path));
        let path = path.map(|path| path.to_string_lossy().into_owned());
        let has_other_evidence = match &used.recovered {
            // Writes through a mapping leave no time, so after a sync, an old file counts too. A
            // process id does not, since each start writes it again.
            Some(files) => used.has_synced && files.iter().any(|file| !file.has_unsynced_writes),
            // It has died at its restart, or was not asked for its state.
            None => used.has_synced || used.has_read,
        };
        let cannot_recover = used.has_written && used.has_failed;
        if path.is_some() || cannot_recover || has_other_evidence {
            *self.durable_roles.entry(role.to_owned()).or_default() |= used.has_synced;
        }
        self.state_file = self.state_file.take().or(path);
        self.has_syncs |= used.has_synced;
    }
}

/// The files that a host wrote during its `uptime`, and that it treated as state after its restart.
fn state_files(used: &FileUse, uptime: Duration) -> impl Iterator<Item = &PathBuf> {
    let is_recent = move |age: Duration| age + START < uptime;
    let recovered =
        used.recovered.iter().flatten().filter(move |file| file.age.is_none_or(is_recent));
    let discarded = used
        .discarded
        .iter()
        .filter(move |file| is_recent(file.age) && (file.has_read_attempt || file.is_synced));
    recovered.map(|file| &file.path).chain(discarded.map(|file| &file.path))
}

#[cfg(test)]
mod tests {
    use glomers_world::data_files::{DiscardedFile, RecoveredFile};

    use super::*;

    const UPTIME: Duration = Duration::from_secs(3);
    const RECENT: Duration = Duration::from_secs(1);

    /// Whether the role syncs its state. `None` if it is not durable.
    fn durability(used: &FileUse) -> Option<bool> {
        let mut subject = Subject::default();
        subject.add_restart("db", used, UPTIME);
        subject.durable_roles.get("db").copied()
    }

    #[test]
    fn state_is_written_while_serving_and_read_after_a_restart() {
        let read = |age| RecoveredFile { path: "file".into(), age, has_unsynced_writes: false };
        let written = |age| RecoveredFile { has_unsynced_writes: true, ..read(age) };
        for (case, has_synced, files, expected) in [
            ("a journal", true, vec![read(Some(RECENT))], Some(true)),
            ("a journal without syncs", false, vec![written(Some(RECENT))], Some(false)),
            ("a mapped file", false, vec![read(None)], Some(false)),
            ("a synced log", true, Vec::new(), None),
            ("a cache", false, vec![read(Some(UPTIME))], None),
            ("a process id", false, vec![written(Some(UPTIME))], None),
            ("a process id and a synced log", true, vec![written(Some(UPTIME))], None),
            ("writes through a mapping", true, vec![read(Some(UPTIME))], Some(true)),
        ] {
            let used = FileUse { has_synced, recovered: Some(files), ..FileUse::default() };
            assert_eq!(durability(&used), expected, "{case}");
        }
    }

    #[test]
    fn a_discarded_file_is_state_if_it_is_read_or_synced() {
        let log = || DiscardedFile {
            path: "file".into(),
            age: RECENT,
            has_read_attempt: false,
            is_synced: false,
        };
        for (case, file, expected) in [
            ("a log", log(), None),
            ("a synced journal", DiscardedFile { is_synced: true, ..log() }, Some(true)),
            ("a loaded journal", DiscardedFile { has_read_attempt: true, ..log() }, Some(true)),
            ("a synced process id", DiscardedFile { age: UPTIME, is_synced: true, ..log() }, None),
        ] {
            let (recovered, discarded) = (Some(Vec::new()), vec![file]);
            let used = FileUse { has_synced: true, recovered, discarded, ..FileUse::default() };
            assert_eq!(durability(&used), expected, "{case}");
        }
    }

    #[test]
    fn a_host_that_cannot_restart_is_durable_if_it_has_used_files() {
        let dead = || FileUse { has_failed: true, ..FileUse::default() };
        for (case, used, expected) in [
            ("syncs", FileUse { has_synced: true, ..dead() }, Some(true)),
            ("reads", FileUse { has_read: true, ..dead() }, Some(false)),
            ("writes", FileUse { has_written: true, ..dead() }, Some(false)),
            (
                "a hang",
                FileUse { has_written: true, recovered: Some(vec![]), ..dead() },
                Some(false),
            ),
            ("no files", dead(), None),
            ("a log, and no exit", FileUse { has_written: true, ..FileUse::default() }, None),
        ] {
            assert_eq!(durability(&used), expected, "{case}");
        }
    }
}
