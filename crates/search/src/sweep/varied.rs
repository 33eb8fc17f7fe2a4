//! Chooses the values of a cluster file's keys `vary`, and adds rolling upgrades to episodes.
//!
//! Each setting has its own random streams, so adding one changes no other choice of a seed.

use glomers_node::Random;
use glomers_plan::Plan;
use glomers_plan::cluster_file::varied::{Rolling, VariedSetting};
use glomers_plan::episodes::{Episode, Phase};
use glomers_protocol::NodeId;

use super::limits::{Limits, Swarm};
use super::swarm::stream;

/// The probe has the first values, because small sizes cause events that the defaults don't.
pub(super) fn for_probe(plan: &Plan, limits: &Limits) -> Plan {
    let mut probed = plan.clone();
    for setting in open_settings(plan, limits) {
        start_with(&mut probed, &setting, 0);
    }
    probed
}

/// The plan with the values that its upgrades lead to. `None` if it can have no upgrade.
pub(super) fn upgraded(plan: &Plan) -> Option<Plan> {
    let mut upgraded = plan.clone();
    for setting in plan.varied_settings() {
        if let Some(index) = next_index(plan, setting) {
            upgraded.varied.remove(&setting.name);
            start_with(&mut upgraded, setting, index);
        }
    }
    (upgraded.varied != plan.varied).then_some(upgraded)
}

/// Gives the plan of a seed its values and its upgrades, and describes them.
pub(super) fn choose(plan: &mut Plan, limits: &Limits) -> Vec<String> {
    for setting in open_settings(plan, limits) {
        let mut random = stream(plan.seed, &format!("vary {}", setting.name));
        // Episodes aim at the events of the probe, which other values may not cause.
        let follows_probe = random.chance(0.5) && !plan.episodes.is_empty();
        let index = if follows_probe { 0 } else { random.below(setting.values.len() as u64) };
        start_with(plan, &setting, index as usize);
    }

    let mut choices = Vec::from_iter(plan.non_default_values().iter().map(ToString::to_string));
    if !plan.episodes.is_empty() && plan.nemesis_script.is_none() {
        let settings = plan.varied_settings().to_vec();
        for setting in &settings {
            choices.extend(add_upgrade(plan, setting));
        }
    }
    choices
}

/// The settings that the options leave open. A script's deploys depend on the initial values.
fn open_settings(plan: &Plan, limits: &Limits) -> Vec<VariedSetting> {
    if limits.swarm == Swarm::NONE {
        return Vec::new();
    }
    let mut settings = plan.varied_settings().to_vec();
    settings.retain(|setting| {
        let is_scripted = setting.rolling.is_some() && plan.nemesis_script.is_some();
        !plan.varied.contains_key(&setting.name) && !is_scripted
    });
    settings
}

/// A default gets no entry, so that a regression test follows the file's current default.
fn start_with(plan: &mut Plan, setting: &VariedSetting, index: usize) {
    if setting.values[index] != setting.default_value() {
        plan.varied.insert(setting.name.clone(), setting.values[index].clone());
    }
}

/// The index of the value to which the hosts of a plan may be upgraded.
fn next_index(plan: &Plan, setting: &VariedSetting) -> Option<usize> {
    let next = setting.index_in(plan) + 1;
    (setting.rolling.is_some() && next < setting.values.len()).then_some(next)
}

/// Moves the hosts to the next value, and perhaps back. The stops alternate with the other
/// episodes, which thus attack a cluster of mixed versions.
fn add_upgrade(plan: &mut Plan, setting: &VariedSetting) -> Option<String> {
    let allowed = setting.rolling?;
    let old = setting.index_in(plan);
    let new = next_index(plan, setting)?;
    let mut random = stream(plan.seed, &format!("rolling {}", setting.name));
    let mut hosts = plan.hosts_of(setting);
    random.shuffle(&mut hosts);

    let mut kinds = vec![Rolling::Upgrade, Rolling::Rollback, Rolling::Downgrade];
    kinds.retain(|kind| *kind <= allowed && (*kind != Rolling::Rollback || hosts.len() > 1));
    let kind = *random.choose(&kinds)?;
    // Mixed versions that can't replicate would catch up after the last host, unnoticed.
    let stays_mixed = kind == Rolling::Upgrade && hosts.len() > 1 && random.chance(0.5);
    if stays_mixed || kind == Rolling::Rollback {
        hosts.truncate(1 + random.below(hosts.len() as u64 - 1) as usize);
    }

    let stop = |host: &NodeId, index| Episode {
        change: Some((host.clone(), setting.assignment(index))),
        ..Episode::observing("", Phase::Stop)
    };
    let mut stops = Vec::from_iter(hosts.iter().map(|host| stop(host, new)));
    if kind != Rolling::Upgrade {
        random.shuffle(&mut hosts);
        stops.extend(hosts.iter().map(|host| stop(host, old)));
    }
    interleave(plan, stops, &mut random);

    let back = if kind == Rolling::Upgrade { String::new() } else { format!(" and a {kind}") };
    let upgrade = if stays_mixed { "a partial upgrade" } else { "an upgrade" };
    Some(format!("{upgrade} to {}{back}", setting.assignment(new)))
}

/// Inserts episodes at random positions, in their order, and makes room for them.
fn interleave(plan: &mut Plan, stops: Vec<Episode>, random: &mut Random) {
    let time_before = plan.episodes.time_limit();
    let count = plan.episodes.list.len() as u64;
    let mut positions = Vec::from_iter(stops.iter().map(|_| random.below(count + 1) as usize));
    positions.sort_unstable();
    for (position, stop) in positions.into_iter().zip(stops).rev() {
        plan.episodes.list.insert(position, stop);
    }
    plan.time_limit = plan.time_limit.saturating_add(plan.episodes.time_limit() - time_before);
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::time::Duration;

    use glomers_plan::ClusterFile;
    use glomers_plan::cluster_file::varied::Rollout;
    use glomers_plan::episodes::Episodes;

    use super::*;

    fn chosen(keys: &str, seed: u64, swarm: Swarm) -> Plan {
        let text = format!("version = 4\nclient.run = 'c'\n[host.db]\ncount = 3\n{keys}");
        let file = ClusterFile::parse("/cluster.toml", &text, "").expect("the file is valid");
        let episodes = vec![Episode::observing("db", Phase::Restart); 2];
        let mut plan = Plan {
            nodes: file.nodes().expect("the file has roles"),
            cluster: Some(file),
            episodes: Episodes::new(episodes, Duration::ZERO),
            ..Plan::new("lin-kv", seed)
        };
        choose(&mut plan, &Limits::only(swarm));
        plan
    }

    #[test]
    fn seeds_have_every_value_whatever_other_settings_there_are() {
        const ONE: &str = "run = 'db {size}'\nvary.size = [1, 2, 3]";
        const TWO: &str = "run = 'db {size} {batch}'\nvary = { batch = [4, 5], size = [1, 2, 3] }";
        let mut sizes = BTreeSet::new();
        for seed in 0..40 {
            let size = |keys| chosen(keys, seed, Swarm::ALL).varied.remove("size");
            assert_eq!(size(ONE), size(TWO));
            sizes.insert(size(ONE));
            assert!(chosen(TWO, seed, Swarm::NONE).varied.is_empty());
        }
        assert_eq!(sizes, [None, Some("1".to_owned()), Some("2".to_owned())].into());
    }

    #[test]
    fn seeds_make_all_the_changes_that_a_file_allows_and_no_others() {
        for (key, expected_counts) in [
            ("", &[0][..]),
            ("rolling.v = 'upgrade'", &[0, 1, 2, 3]),
            ("rolling.v = 'rollback'", &[0, 1, 2, 3, 4]),
            ("rolling.v = 'downgrade'", &[0, 1, 2, 3, 4, 6]),
        ] {
            let mut counts = BTreeSet::new();
            for seed in 0..100 {
                let keys = format!("run = 'db {{v}}'\nvary.v = [1, 2, 3]\n{key}");
                let plan = chosen(&keys, seed, Swarm::ALL);
                let mut rollout = Rollout::of(&plan);
                let changes = plan.episodes.list.iter().filter_map(|it| it.change.as_ref());
                for (host, value) in changes.clone() {
                    assert_eq!(rollout.change(host, value), Ok(()));
                }
                counts.insert(changes.count());
            }
            assert_eq!(Vec::from_iter(counts), expected_counts, "{key}");
        }
    }
}
