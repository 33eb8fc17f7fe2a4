//! Raft under every fault at once, as a nightly run.
//!
//! `simulated-raft SEEDS [FIRST]` runs `lin-kv` once with each seed on all CPUs, prints the report
//! and the seeds per minute, and fails if a run is invalid. Nodes take a snapshot every few
//! entries, so that a node that was away needs one, and a kill tears writes that were not synced.

use std::env;
use std::process::ExitCode;
use std::time::Instant;

use glomers_workbench::Simulation;
use glomers_workbench::plan::KillStorage;
use glomers_workbench::run::nemeses;
use lin_kv::LinKvServer;
use lin_kv::raft::Tuning;

fn main() -> ExitCode {
    let mut numbers = env::args().skip(1).map(|argument| argument.parse::<u64>());
    let (Some(Ok(seeds)), Ok(first)) = (numbers.next(), numbers.next().unwrap_or(Ok(0))) else {
        eprintln!("simulated-raft SEEDS [FIRST]");
        return ExitCode::from(254);
    };
    let tuning = Tuning { snapshot_at: 8, kept_entries: 2, ..Tuning::DEFAULT };
    let simulation =
        Simulation::under_stress("lin-kv", &nemeses::all()).kill_storage(KillStorage::Torn);
    let began = Instant::now();
    let report =
        simulation.swarm(first..first + seeds, move |node| LinKvServer::tuned_router(node, tuning));
    let minutes = began.elapsed().as_secs_f64() / 60.0;
    println!("{report}\n{:.0} seeds a minute", seeds as f64 / minutes);
    ExitCode::from(u8::from(report.findings().has_failures()))
}
