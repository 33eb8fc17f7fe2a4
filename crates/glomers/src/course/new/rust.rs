//! Rust projects. `make test` compiles only the node; the workbench is a dev-dependency for the
//! in-process simulations of `cargo test`.

use std::fmt::Write;

use glomers_search::regressions::FOLDER;
use glomers_workloads::challenges::Run;

use super::nodes::Node;
use super::{CLONE, File, Project, Recipes, Revision, Source, interval_ms, skeleton};

/// Cargo's output directory, in the syntax of make.
pub(super) const TARGET: &str = "$(or $(CARGO_TARGET_DIR),target)";

pub(super) fn files(
    project: &Project<'_>,
    node: &Node,
    main: File,
    is_solved: bool,
) -> (Vec<File>, Recipes) {
    let module = main.path.trim_start_matches("src/").trim_end_matches(".rs");
    let program =
        program(project, module, if is_solved { node.server } else { "Server" }, is_solved);
    let files = vec![
        File::new("Cargo.toml", manifest(project)),
        File::new("rustfmt.toml", "use_small_heuristics = \"Max\"\n"),
        File::new("src/main.rs", program),
        main,
    ];
    let build = Some("cargo build --release".to_owned());
    let program = format!("{TARGET}/release/{}", project.name);
    (files, Recipes { program, build })
}

fn manifest(project: &Project<'_>) -> String {
    let from = |directory: &str| match project.source {
        Some(Source::Clone(_)) => format!("{{ path = \"{CLONE}/crates/{directory}\" }}"),
        Some(Source::Git(repository)) => {
            let revision = match &repository.revision {
                Some(Revision::Commit(hash)) => format!(", rev = \"{hash}\""),
                Some(Revision::Tag(name)) => format!(", tag = \"{name}\""),
                None => String::new(),
            };
            format!("{{ git = \"{}\"{revision} }}", repository.url)
        }
        Some(Source::Registry) | None => format!("\"{}\"", env!("CARGO_PKG_VERSION")),
    };
    // Cargo treats packages below a workspace as its members.
    let (advice, exclude) = match project.source {
        Some(Source::Clone(_)) => (
            format!("# {CLONE} is a link to a clone of Glomers.\n"),
            format!("exclude = [\"{CLONE}\"]\n"),
        ),
        _ => Default::default(),
    };
    // Log entries and stored records are types of the learner's own.
    let serde = match skeleton::needs_storage(project.challenge) {
        true => "serde = { version = \"1\", features = [\"derive\"] }\n",
        false => "",
    };
    format!(
        "[package]\n\
         name = \"{}\"\n\
         version = \"0.1.0\"\n\
         edition = \"2024\"\n\n\
         {advice}[dependencies]\n\
         glomers-node = {}\n{serde}\n\
         [dev-dependencies]\n\
         glomers-workbench = {}\n\n\
         # Keeps this package out of any enclosing workspace.\n\
         [workspace]\n\
         {exclude}",
        project.name,
        from("node"),
        from("workbench"),
    )
}

/// The text of `src/main.rs`: the node's program, and the official commands as tests.
fn program(project: &Project<'_>, module: &str, server: &str, is_solved: bool) -> String {
    let tests: Vec<Test> = project.challenge.runs.iter().map(Test::new).collect();
    let is_used = |name: &&str| tests.iter().any(|test| test.calls.contains(name));
    let mut names: Vec<&str> =
        ["AvailabilityGoal", "LatencyDistribution"].into_iter().filter(is_used).collect();
    names.extend(["Simulation", "seeds"]);
    let (mut duration, mut interval, mut argument) = ("", String::new(), "");
    if module == "broadcast" && is_solved {
        (duration, argument) = ("use std::time::Duration;\n", ", INTERVAL");
        interval = format!(
            "/// The batching interval. A longer interval means fewer messages and higher \
             latency.\n\
             const INTERVAL: Duration = Duration::from_millis({});\n\n",
            interval_ms(project.challenge)
        );
    }
    let mut text = format!(
        "//! Challenge {}: {}.\n\n\
         mod {module};\n\n\
         use std::process::ExitCode;\n{duration}\n\
         use glomers_node::{{Node, Router}};\n\n\
         use self::{module}::{server};\n\n\
         {interval}fn start(node: Node) -> Router<{server}> {{\n    \
         {server}::router(node{argument})\n\
         }}\n\n\
         fn main() -> ExitCode {{\n    \
         glomers_node::run(start)\n\
         }}\n\n\
         #[cfg(test)]\n\
         mod tests {{\n    \
         use std::time::Duration;\n\n    \
         use glomers_workbench::{{{}}};\n\n    \
         use super::start;\n",
        project.challenge.number,
        project.challenge.title,
        names.join(", "),
    );
    for Test { name, calls, script } in &tests {
        let script = script.map_or(String::new(), |script| {
            let lines = script.lines().map(|line| format!("            {line}\n"));
            format!("let faults = \"\n{}        \";\n        ", lines.collect::<String>())
        });
        // Like rustfmt, put the calls on one line if they fit.
        let line = calls.replace("\n            ", "");
        let calls = match line.len() {
            0..=74 => format!(" {line}"),
            75..=87 => format!("\n            {line}"),
            _ => format!(" {calls}"),
        };
        let _ = write!(
            text,
            "\n    \
             #[test]\n    \
             fn {name}() {{\n        \
             {script}let simulation ={calls};\n        \
             for outcome in simulation.sweep(seeds(1), start) {{\n            \
             outcome.assert_valid();\n        \
             }}\n    \
             }}\n"
        );
    }
    let _ = write!(
        text,
        "\n    \
         /// Replays the regression tests that `glomers keep` has saved.\n    \
         #[test]\n    \
         fn passes_the_regression_tests() {{\n        \
         Simulation::assert_no_regression(\"{FOLDER}\", start);\n    \
         }}\n"
    );
    text + "}\n"
}

/// An official command as a test: its name, and the calls that build the simulation.
struct Test {
    name: &'static str,
    calls: String,
    script: Option<&'static str>,
}

impl Test {
    fn new(run: &Run) -> Self {
        let mut calls = format!("Simulation::new(\"{}\")", run.workload());
        let mut node_count = 1;
        let interval = run.settings().find(|(name, _)| *name == "nemesis-interval");
        let period = match interval {
            Some((_, seconds)) => format!("from_secs_f64({seconds})"),
            None => "from_secs(10)".to_owned(),
        };
        for (name, value) in run.settings().chain(run.checks()) {
            let call = match name {
                "node-count" => {
                    node_count = value.parse().unwrap_or(1);
                    format!("node_count({value})")
                }
                "concurrency" => {
                    let clients_per_node: usize = value.trim_end_matches('n').parse().unwrap_or(1);
                    format!("concurrency({})", clients_per_node * node_count)
                }
                "rate" => format!("rate_hz({value}.0)"),
                "time-limit" => format!("time_limit(Duration::from_secs({value}))"),
                "latency" => format!("latency({value}.0, LatencyDistribution::Constant)"),
                "availability" => "availability(AvailabilityGoal::Total)".to_owned(),
                "nemesis" => format!("nemesis(&[\"{value}\"], Duration::{period})"),
                "nemesis-interval" => continue,
                "nemesis-script" => "nemesis_script(faults)".to_owned(),
                name => format!("setting(\"{name}\", \"{value}\")"),
            };
            let _ = write!(calls, "\n            .{call}");
        }
        for target in run.targets {
            let _ = write!(calls, "\n            .expect(\"{target}\")");
        }
        let name = match run.script() {
            Some(script) if script.contains("kill") => "tolerates_kills",
            _ if interval.is_some() => "tolerates_short_partitions",
            _ if run.options.contains("--nemesis") => "tolerates_partitions",
            _ => "solves_the_challenge",
        };
        Self { name, calls, script: run.script() }
    }
}
