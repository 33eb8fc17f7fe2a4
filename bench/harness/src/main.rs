//! Runs Glomers and its peers side by side and prints what each one costs.
//!
//! - [`pipe`] compares echo nodes, each alone at the end of a pipe, with [`requests`] fed and every
//!   reply counted.
//! - [`workbench`] compares workbenches: how many messages they carry, and what a run adds to its
//!   nodes' work.
//! - [`checkers`] compares the linearizability checker with Porcupine; [`growth`] measures how each
//!   checker scales with the size of [`histories`].
//! - [`isolation`] counts the histories of registers that are decided.
//! - [`usage`] measures resources; [`table`] prints the results.

mod checkers;
mod growth;
mod histories;
mod isolation;
mod pipe;
mod requests;
mod table;
mod usage;
mod workbench;

use anyhow::Result;
use clap::{Parser, Subcommand};

#[derive(Parser)]
#[command(
    about = "Runs Glomers and its peers side by side. Paths are taken from the repository's root."
)]
struct CommandLine {
    #[command(subcommand)]
    comparison: Comparison,
}

#[derive(Subcommand)]
enum Comparison {
    /// Echo nodes at the end of a pipe: requests per CPU second, and memory
    ///
    /// Each node gets the same echo requests as fast as its stdin takes them. Every request must be
    /// answered exactly once, and every 997th reply is compared with its request. All nodes are
    /// optimized, have their default settings, and log to `/dev/null`. The two other libraries get
    /// a tenth of the requests, because `maelstrom-node` buffers all unanswered ones in memory.
    ///
    /// "per CPU second" counts user and system time, including the start and the end of the
    /// process. "lowest to highest" is the range over all rounds. "wall s" compares only the slow
    /// nodes, because a fast one waits for the harness.
    Pipe(pipe::Arguments),
    /// Workbenches at full speed: messages per second, CPU per message, and memory
    ///
    /// Runs `glomers test` with real processes and everything recorded: the echo node with 10 and
    /// with 1,000 clients that never wait, and 25 nodes of `peers/flood`, of which each pair keeps
    /// two messages in flight. If `MAELSTROM` names Maelstrom's launcher, it runs the same commands
    /// in turn.
    ///
    /// "messages" is `:net :all :msg-count`, and its rate is over the time limit. "CPU µs a
    /// message" is that of the workbench's own process, including checks and plots. "s beyond the
    /// limit" is the time for starting, stopping, checking and drawing.
    Throughput(workbench::Arguments),
    /// Linearizability beside Porcupine: the same histories, the same verdicts
    ///
    /// The histories are generated, or come from Porcupine's own tests. Both checkers use one
    /// thread, and check each key separately. Reading files is not timed, and pairing the entries
    /// of operations is timed only for Glomers.
    ///
    /// Times are medians. After `>`, Porcupine was stopped at `--limit` seconds. The table says if
    /// the verdicts differ.
    Checkers(checkers::Arguments),
    /// Each checker's time from a thousand operations to a million, as a table and a plot
    ///
    /// The plot is `bench/results/growth.svg`. "grows with the power" compares the last two sizes:
    /// 1 is linear, and 2 is quadratic.
    Growth(growth::Arguments),
    /// Serializability and snapshot isolation of registers: the share decided, and the time
    ///
    /// The histories come from simulated multiversion stores: one that is serializable, one with
    /// snapshot isolation, and two that are broken. Transactions have 1 to 6 steps, half of them
    /// writes, most of which are blind. Each row has six configurations: 3 to 20 clients, 10 to
    /// 1,000 keys, and snapshots that are current or up to 5 commits old.
    ///
    /// A broken store can produce a valid history. An invalid verdict for a level that the store
    /// guarantees stops the benchmark.
    Isolation(isolation::Arguments),
    /// What a short run costs beyond its time limit, and what virtual time saves
    ///
    /// Runs `test -w echo --node-count 1 --time-limit 10`. Everything beyond ten seconds, and all
    /// CPU time, is the cost of the tool. "ours is" compares the seconds beyond. Then the same test
    /// runs under virtual time, for ten seconds and for an hour.
    Overhead(workbench::Arguments),
}

fn main() -> Result<()> {
    match CommandLine::parse().comparison {
        Comparison::Pipe(arguments) => pipe::compare(&arguments),
        Comparison::Throughput(arguments) => workbench::compare_throughput(&arguments),
        Comparison::Checkers(arguments) => checkers::compare(&arguments),
        Comparison::Growth(arguments) => growth::measure(&arguments),
        Comparison::Isolation(arguments) => isolation::measure(&arguments),
        Comparison::Overhead(arguments) => workbench::compare_overhead(&arguments),
    }
}
