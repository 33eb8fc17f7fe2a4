//! The challenges in machine-readable form: `glomers challenge --format json`.

use clap::ValueEnum;
use glomers_workloads::challenges::{Challenge, Run, Sweep};
use serde_json::{Value, json};

use super::next;
use super::score::Standing;
use crate::course::new::{Language, has_solution, node_file, solution_arguments};

/// Everything about a challenge. Texts are Markdown with paragraphs, lists and code blocks.
pub(super) fn entry(challenge: &Challenge, standing: &Standing) -> Value {
    let Challenge { number, title, advice, .. } = challenge;
    let attempt = standing.attempt();
    json!({
        "number": number,
        "title": title,
        "official": challenge.is_official(),
        "workload": challenge.workload(),
        "task": advice.task(),
        "hints": advice.hints(),
        "further": advice.further,
        "idea": challenge.idea(),
        "runs": challenge.runs.iter().map(run).collect::<Vec<_>>(),
        "sweep": challenge.sweep().map(|sweep| json!({"options": sweep.all_options()})),
        "search": challenge.search().iter().map(sweep).collect::<Vec<_>>(),
        "goals": challenge.goals().iter().map(|goal| target(goal)).collect::<Vec<_>>(),
        // Released key; it no longer has a value.
        "published": null,
        "standing": standing.name(),
        "solved": matches!(standing, Standing::Solved(_)),
        "run": attempt.map(|attempt| attempt.directory.display().to_string()),
        "sentence": attempt.map(|attempt| &attempt.sentence),
        "solutions": Language::value_variants()
            .iter()
            .filter(|language| has_solution(challenge, **language))
            .map(|language| language.name())
            .collect::<Vec<_>>(),
        "solution_arguments": solution_arguments(challenge),
        "frames": Language::value_variants()
            .iter()
            .map(|language| skeleton(challenge, *language))
            .collect::<Vec<_>>(),
    })
}

fn run(run: &Run) -> Value {
    json!({
        "options": run.options,
        "all_options": run.all_options(),
        "script": run.script(),
        "targets": run.targets.iter().map(|target| self::target(target)).collect::<Vec<_>>(),
    })
}

fn sweep(sweep: &Sweep) -> Value {
    json!({
        "options": sweep.all_options(),
        "with": sweep.kind.phrase(),
        "needs_linux": sweep.kind.needs_supervisor(),
    })
}

/// A target or goal: in the syntax of `--expect`, split into parts, and in words.
fn target(target: &str) -> Value {
    let (metric, limit) = target.split_once(['<', '=', '>']).expect("a target is a comparison");
    let text = match metric {
        "net.servers.msgs-per-op" => format!("messages between nodes per operation: below {limit}"),
        "stable-latency.p50" => format!("median time to reach every node: below {limit}"),
        "stable-latency.max" => format!("maximum time to reach every node: below {limit}"),
        "availability.ok-fraction" => format!("fraction of requests that succeed: above {limit}"),
        "availability.longest-outage" => format!("longest downtime: below {limit}"),
        "net.services.msg-count" => "the nodes use no built-in service".to_owned(),
        _ => target.to_owned(),
    };
    json!({"expect": target, "figure": metric, "limit": limit, "text": text})
}

/// The command that creates a skeleton, and the file that the user edits.
fn skeleton(challenge: &Challenge, language: Language) -> Value {
    json!({
        "command": format!("glomers {}", next::new_project(challenge.number, language)),
        "file": node_file(challenge, language),
        "language": language.name(),
    })
}
