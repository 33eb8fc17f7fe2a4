//! The time of 100 small syncs of a short and of a long file, whose durable state is tracked. The
//! two should be about equal. Needs Python and virtual time.

use std::fs;

use criterion::Criterion;
use glomers_lockstep::{Output, Process, Program};

/// For each line of input, it appends and syncs a few bytes 100 times.
const APPENDER: &str = "
import os, sys
log = os.open('log', os.O_WRONLY | os.O_APPEND)
for line in sys.stdin:
    for _ in range(100):
        os.write(log, b'record')
        os.fsync(log)
";

fn main() {
    let mut criterion = Criterion::default().sample_size(10).configure_from_args();
    for megabytes in [1, 400] {
        criterion.bench_function(&format!("100 syncs of a file of {megabytes} MB"), |bencher| {
            let scratch = tempfile::tempdir().expect("a temporary directory");
            let directory = scratch.path().join("files");
            fs::create_dir(&directory).expect("a new directory");
            fs::write(directory.join("log"), vec![1; megabytes * 1_000_000]).expect("it fits");
            let program = Program::new("python3")
                .arguments(["-c", APPENDER])
                .directory(directory)
                .keep_synced(scratch.path().join("synced"))
                .share_cpu();
            let mut process = Process::start(&program).expect("Python starts");
            let (mut now_ns, mut output) = (0, Output::default());
            process.step(now_ns, b"", &mut output).expect("it waits for input");
            bencher.iter(|| {
                let before = process.counters().syncs;
                now_ns += 1_000_000_000;
                process.step(now_ns, b"\n", &mut output).expect("it waits for input again");
                assert_eq!(process.counters().syncs, before + 100);
            });
        });
    }
    criterion.final_summary();
}
