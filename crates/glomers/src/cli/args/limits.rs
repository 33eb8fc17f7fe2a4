//! Tells a search which parts of its plan the user has decided.

use glomers_search::sweep::Swarm;
use glomers_search::sweep::limits::Limits;

use super::sources::Sources;

/// With one of these options, a sweep adds no fault.
const FIXING: [&str; 5] = ["fixed", "nemesis-script", "availability", "expect", "nemesis"];

/// The limits that the options of a command set.
pub(crate) fn of(sources: &Sources, is_fixed: bool, names_fault: bool) -> Limits {
    let is_set = |name: &str| if name == "fixed" { is_fixed } else { sources.has(name) };
    let mut limits = of_options(&is_set);
    // Commands are not faults, so only `--nemesis none` rules them out.
    limits.commands_ruled_out_by.take_if(|option| option == "--nemesis" && names_fault);
    if sources.has_challenge() {
        // A solution with threads must be correct in any of their orders.
        let is_binding =
            |it: &str| is_set(it) && (it == "nemesis-script" || !sources.is_official(it));
        limits.stalls_ruled_out_by = first_fixing(&is_binding);
        let own = first_fixing(&|name| is_set(name) && !sources.is_official(name));
        limits.faults_ruled_out_by = own.or_else(|| Some("the challenge".to_owned()));
        limits.is_official = !sources.is_typed("nemesis") && !is_set("nemesis-script");
        limits.fixes_recovery = true;
    }
    limits
}

/// The limits of a sweep in which exactly these options are set.
pub(crate) fn of_options(is_set: &dyn Fn(&str) -> bool) -> Limits {
    let are_open = |names: &[&str]| !is_set("fixed") && !names.iter().any(|name| is_set(name));
    Limits {
        swarm: Swarm {
            nodes: are_open(&["node-count", "nodes", "node", "nodes-file"]),
            faults: are_open(&["nemesis-interval"]),
            latency: are_open(&["latency", "latency-dist"]),
            rate: are_open(&["rate"]),
            clients: are_open(&["concurrency"]),
        },
        faults_ruled_out_by: first_fixing(is_set),
        stalls_ruled_out_by: first_fixing(is_set),
        commands_ruled_out_by: first_fixing(is_set),
        fixes_length: is_set("time-limit"),
        fixes_delay: is_set("nemesis-delay"),
        fixes_storage: is_set("nemesis-kill-storage"),
        fixes_recovery: !are_open(&["recovery-time"]),
        is_official: false,
        max_work: None,
        strategies: Vec::new(),
    }
}

fn first_fixing(is_set: &dyn Fn(&str) -> bool) -> Option<String> {
    FIXING.into_iter().find(|name| is_set(name)).map(|name| format!("--{name}"))
}

/// Whether the command may inject faults that its plan does not name.
pub(super) fn adds_faults(sources: &Sources) -> bool {
    sources.command_name() == "sweep"
        && !sources.has("exhaustive")
        && of(sources, sources.has("fixed"), false).faults_ruled_out_by.is_none()
}
