//! Which seeds of a sweep use the adversary, and which faults a sweep uses if none are named.
//!
//! These seeds also aim the load. Each node has many clients, so that some are free while others
//! wait for their timeouts. In `lin-kv`, every write has a unique value, and most keys are changed
//! only by `cas`, because a write that timed out can hide a lost update.

use glomers_check::AvailabilityGoal;
use glomers_node::Random;

use crate::plan::{HostKind, KillStorage, Plan};
use crate::run::nemeses::adversary::FAULTS;
use crate::run::nemeses::{self, ADVERSARY};
use crate::text::joined;
use crate::workloads;

/// Faults that any such node must tolerate. Maelstrom never duplicates messages, and kills need
/// storage, so those two must be named.
const DEFAULT_FAULTS: [&str; 6] =
    [ADVERSARY, "partition", "one-way", "loss", "reordering", "pause"];
/// The random faults that the adversary can use in their place.
const AIMABLE: [&str; 5] = ["partition", "one-way", "slow", "pause", "kill"];
/// The adversary only sets clocks back, so this fault also stays a random one.
const CLOCK: &str = "clock";
/// One seed in this many has only the random faults that are named beside the adversary. It is
/// coprime to the number of tactics, so each of them loses an equal share of its turns.
const RANDOM_PERIOD: u64 = 5;
/// The fraction of the adversary's seeds that also have random faults, which disturb its aim.
const MIXED: f64 = 1.0 / 3.0;

/// The plan with the default faults of a sweep, or `None` if it gets none: it has faults already,
/// has a single node, is not a consensus workload, or sets limits that faults would break.
///
/// If the adversary kills a node, which it does only to nodes that sync files, unsynced data is
/// lost, unless a host is `volatile`. It also sets clocks back, except those of real servers, which
/// may require synchronized clocks.
pub fn with_default_faults(plan: &Plan) -> Option<Plan> {
    let is_eligible = !plan.has_faults()
        && plan.nodes.len() > 1
        && is_consensus(plan)
        && plan.availability == AvailabilityGoal::None
        && plan.expectations.is_empty();
    let mut settings = plan.settings.clone();
    if !plan.host_kind().has_servers() {
        let allowed = format!("{},{CLOCK}", FAULTS.default);
        settings.set(&FAULTS, &allowed).expect("these are the setting's words");
    }
    is_eligible.then(|| Plan {
        settings,
        nemesis: DEFAULT_FAULTS.map(str::to_owned).to_vec(),
        nemesis_kill_storage: match has_volatile_host(plan) {
            true => KillStorage::Kept,
            false => KillStorage::UnsyncedLost,
        },
        ..plan.clone()
    })
}

/// Whether the kills that a sweep adds may lose unsynced data.
pub(super) fn may_cut_power(plan: &Plan) -> bool {
    plan.load.adds_power_failures && !has_volatile_host(plan)
}

/// The plan's faults. Kills that the sweep has made power failures are called so.
pub(super) fn describe_added(plan: &Plan) -> String {
    let cuts_power = plan.load.adds_faults && plan.nemesis_kill_storage != KillStorage::Kept;
    let names = plan.nemesis.iter().map(String::as_str);
    joined(names.map(|it| if it == "kill" && cuts_power { "power failures" } else { it }), " and ")
}

fn has_volatile_host(plan: &Plan) -> bool {
    plan.hosts().iter().any(|host| host.is_volatile && host.accepts("kill"))
}

/// Whether the workload's checker requires a total order, which nodes usually provide by consensus.
pub(super) fn is_consensus(plan: &Plan) -> bool {
    workloads::of(plan).is_ok_and(|it| it.checker.is_linear() || it.checker.name == "list-append")
}

/// Keeps the default adversary from killing nodes that sync files, but never read them.
pub(super) fn forbid_kills(plan: &mut Plan) {
    if plan.has_fault(ADVERSARY) {
        let others = plan.settings.words(&FAULTS).into_iter().filter(|it| *it != "kill-durable");
        plan.settings.set(&FAULTS, &joined(others, ",")).expect("these are the setting's words");
    }
}

/// Decides whether a seed uses the adversary, and leaves only the seed's possible random faults in
/// the plan. The adversary may use only the kinds that the plan names, and replaces those. Some of
/// its seeds keep the others.
pub(super) fn choose_adversary(plan: &mut Plan, random: &mut Random) -> bool {
    let is_named = |fault: &str| plan.nemesis.iter().any(|name| name == fault);
    // The options of a random fault, such as its targets, don't apply to the adversary.
    let is_customized = |fault: &str| {
        let mut settings = nemeses::find(fault).into_iter().flat_map(|fault| fault.settings);
        settings.any(|setting| plan.settings.names().any(|name| name == setting.name))
    };
    let mut allowed: Vec<&str> =
        AIMABLE.into_iter().filter(|fault| is_named(fault) && !is_customized(fault)).collect();
    let is_heads = random.chance(0.5);
    let is_chosen = match is_named(ADVERSARY) {
        true => plan.nemesis.len() == 1 || plan.seed % RANDOM_PERIOD != RANDOM_PERIOD - 1,
        false if allowed.is_empty() || plan.nodes.len() < 2 => false,
        false => is_heads && plan.host_kind() != HostKind::ServersWithTest,
    };
    if !is_chosen {
        plan.nemesis.retain(|name| name != ADVERSARY);
        return false;
    }
    if is_named(ADVERSARY) {
        allowed.retain(|fault| *fault == "kill");
        allowed.extend(plan.settings.words(&FAULTS));
    }
    let is_mixed = random.chance(MIXED);
    let is_kept =
        |name: &&String| is_mixed && *name != ADVERSARY && !allowed.contains(&name.as_str());
    let others = plan.nemesis.iter().filter(is_kept).cloned().collect();
    allowed.extend((is_named(CLOCK) && !is_customized(CLOCK)).then_some(CLOCK));
    allowed.sort_unstable();
    allowed.dedup();
    let allowed = allowed.join(",");
    plan.settings.set(&FAULTS, &allowed).expect("these are the setting's words");
    plan.nemesis = others;
    true
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    /// The faults that the adversary gets in 100 seeds, and how many seeds use it.
    fn aimed(faults: &[&str], setting: Option<(&str, &str)>) -> (Vec<String>, usize) {
        let mut plan = Plan::new("lin-kv", 0);
        plan.nemesis = faults.iter().map(|&name| name.to_owned()).collect();
        if let Some((name, value)) = setting {
            let setting = crate::run::registry::find_setting(name, &plan).expect("a setting");
            plan.settings.set(setting, value).expect("a valid value");
        }
        let allowed = (0..100).filter_map(|seed| {
            let mut plan = Plan { seed, ..plan.clone() };
            let is_aimed = choose_adversary(&mut plan, &mut Random::derive(seed, "test"));
            is_aimed.then(|| plan.settings.text(&FAULTS).to_owned())
        });
        let allowed: Vec<String> = allowed.collect();
        (allowed.iter().cloned().collect::<BTreeSet<_>>().into_iter().collect(), allowed.len())
    }

    #[test]
    fn the_adversary_gets_only_the_faults_that_were_named() {
        let (allowed, count) = aimed(&["partition", "loss"], None);
        assert!(allowed == ["partition"] && (35..65).contains(&count), "{allowed:?} {count}");
        assert_eq!(aimed(&["loss"], None).1, 0);
        assert_eq!(aimed(&["pause", "kill"], Some(("nemesis-kill-nodes", "all"))).0, ["pause"]);
        let all = "kill-durable,one-way,partition,pause,slow";
        assert_eq!(aimed(&[ADVERSARY], None), (vec![all.to_owned()], 100));
        assert_eq!(aimed(&[ADVERSARY, "kill"], Some((FAULTS.name, "slow"))).0, ["kill,slow"]);
    }

    #[test]
    fn only_consensus_workloads_get_faults_by_default() {
        let plan = Plan::new("lin-kv", 0);
        let faulty = with_default_faults(&plan).expect("lin-kv gets faults");
        assert!(!faulty.nemesis.iter().any(|name| name == "kill"));
        let total = Plan { availability: AvailabilityGoal::Total, ..plan.clone() };
        let lone = Plan { nodes: plan.nodes[..1].to_vec(), ..plan };
        for plan in [faulty, total, lone, Plan::new("broadcast", 0)] {
            assert_eq!(with_default_faults(&plan), None);
        }
    }
}
