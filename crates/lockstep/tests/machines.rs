//! A program's own machine: its disk, its clock, its paths and statistics, and its shared memory.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use glomers_lockstep::{Machine, Output, Process, Program, SyncMode};
use tempfile::TempDir;

use crate::support::{SECOND_NS, compile, output_of, run, within_limit};

/// A program of `machine.c` on a private machine.
struct Node {
    process: Process,
    output: Output,
    scratch: TempDir,
}

impl Node {
    fn start(arguments: &[&str]) -> Node {
        let scratch = tempfile::tempdir().unwrap();
        let path = |name: &str| scratch.path().join(name);
        fs::create_dir(path("n0")).unwrap();
        let program = Program::new(compile("machine.c", "machine", &[]))
            .arguments(arguments)
            .directory(path("n0"))
            .keep_synced(path("synced"))
            .sync_latency(Duration::from_millis(1)..=Duration::from_millis(10))
            .budget(Duration::from_millis(500))
            .machine(Machine::new(path("machine")).alias(scratch.path(), "/test-nodes"));
        Node { process: Process::start(&program).unwrap(), output: Output::default(), scratch }
    }

    /// Runs it until a time, and returns what it printed meanwhile.
    fn run_until(&mut self, end_ns: u64) -> String {
        while let Some(now_ns) = self.process.deadline_ns().filter(|&now_ns| now_ns < end_ns) {
            self.process.step(now_ns, b"", &mut self.output).unwrap();
        }
        self.process.step(end_ns, b"", &mut self.output).unwrap();
        String::from_utf8(std::mem::take(&mut self.output.stdout)).unwrap()
    }

    /// Runs it to its next deadline.
    fn step(&mut self) -> String {
        self.run_until(self.process.deadline_ns().unwrap())
    }

    fn log_after_power_loss(mut self) -> String {
        self.process.lose_power(false).unwrap();
        fs::read_to_string(self.scratch.path().join("n0/log")).unwrap_or_default()
    }
}

#[test]
fn a_sync_takes_time_and_is_durable_only_when_it_returns() {
    within_limit(|| {
        for (returned, durable) in ["", "a", "ab"].into_iter().enumerate() {
            let mut node = Node::start(&["appends"]);
            assert_eq!(node.step(), "");
            assert!((1_000_000..=10_000_000).contains(&node.process.deadline_ns().unwrap()));
            for letter in durable.chars() {
                assert_eq!(node.step(), format!("{letter} synced\n"));
            }
            let begun = node.process.counters().syncs;
            assert_eq!((node.process.pending_syncs(), begun), (1, returned as u64 + 1));
            assert_eq!(node.log_after_power_loss(), durable);
        }
    });
}

#[test]
fn a_stalled_sync_returns_when_the_stall_ends() {
    within_limit(|| {
        let mut node = Node::start(&["appends"]);
        node.step();
        node.process.set_sync_mode(SyncMode::Stalled);
        assert_eq!(node.run_until(SECOND_NS), "");
        node.process.set_sync_mode(SyncMode::Working);
        assert_eq!(node.process.deadline_ns(), Some(SECOND_NS));
        assert_eq!(node.step(), "a synced\n");
        assert_eq!(node.log_after_power_loss(), "a");
    });
}

#[test]
fn a_failed_sync_makes_nothing_durable() {
    within_limit(|| {
        let mut node = Node::start(&["appends"]);
        node.step();
        node.process.set_sync_mode(SyncMode::Failing);
        assert_eq!(node.run_until(SECOND_NS), "a synced\nb EIO\nc EIO\n");
        assert_eq!(node.log_after_power_loss(), "a");
    });
}

#[test]
fn only_waits_for_a_time_of_day_follow_a_jump_of_the_clock() {
    within_limit(|| {
        for (offset_s, duration_ends, others_end) in [(4, "10 14", "6 10"), (-4, "10 6", "14 10")] {
            let mut node = Node::start(&["deadlines"]);
            node.run_until(SECOND_NS);
            node.process.set_clock_offset_ns(offset_s * SECOND_NS as i64);
            let printed = node.run_until(20 * SECOND_NS);
            let mut lines: Vec<&str> = printed.lines().collect();
            lines.sort_unstable();
            let others = ["futex", "sleep", "timer"].map(|name| format!("{name} {others_end}"));
            assert_eq!(lines[0], format!("duration {duration_ends}"));
            assert_eq!(lines[1..], others);
        }
    });
}

#[test]
fn files_have_a_fixed_path_and_virtual_times() {
    within_limit(|| {
        let mut node = Node::start(&["paths"]);
        let expected = "/test-nodes/n0\n/test-nodes/n0/data/new\ntimes 0 0 0\ntimes 0 0 0\n\
            times 5 5 0\nbind 0\n";
        assert_eq!(node.run_until(10 * SECOND_NS), expected);
        let directory = node.scratch.path().join("n0");
        assert_eq!(fs::read_to_string(directory.join("data/new")).unwrap(), "x");
        assert!(directory.join("socket").exists());
    });
}

#[test]
fn statistics_do_not_depend_on_the_real_process() {
    within_limit(|| {
        let [small, large] = ["0", "9"].map(|size| Node::start(&["statistics", size]).step());
        assert_eq!(small, large);
        assert!(!small.contains("unreadable") && small.ends_with("48 GiB free\n"), "{small}");
        assert!(small.contains("/comm: machine\n") && small.contains("VmRSS:"), "{small}");
    });
}

#[test]
fn the_files_of_an_inherited_directory_keep_their_times() {
    within_limit(|| {
        let scratch = tempfile::tempdir().unwrap();
        let modified = || fs::metadata("Cargo.toml").unwrap().modified().unwrap();
        let before = modified();
        let program = Program::new("touch").arguments(["/tmp/glomers-touched"]);
        let ended = run(&program.machine(Machine::new(scratch.path().join("machine"))));
        assert!(ended.status.unwrap().success());
        assert_eq!(modified(), before);
    });
}

#[test]
fn shared_memory_and_the_disk_are_different_devices() {
    within_limit(|| assert_eq!(Node::start(&["devices"]).run_until(SECOND_NS), "nnnyy\n"));
}

#[test]
fn shared_memory_and_semaphores_are_private_and_removed() {
    within_limit(|| {
        let mut nodes = [Node::start(&["objects"]), Node::start(&["objects"])];
        for node in &mut nodes {
            assert_eq!(node.run_until(2 * SECOND_NS), "1 2 1 shared 0 1 1\n");
        }
        assert!(!Path::new("/dev/shm/glomers-machine-test").exists());
        let before = marked_semaphores();
        for node in &mut nodes {
            node.process.kill();
            assert!(!node.scratch.path().join("machine").exists());
        }
        if let (Some(before), Some(after)) = (before, marked_semaphores()) {
            assert_eq!(before - after, 2);
        }
    });
}

/// The number of semaphores on the real machine that have the test program's value. `None` without
/// the `ipcs` command.
fn marked_semaphores() -> Option<usize> {
    let table = fs::read_to_string("/proc/sysvipc/sem").ok()?;
    let ids = table.lines().skip(1).filter_map(|line| line.split_whitespace().nth(1));
    let is_marked = |id| {
        let about = output_of(Command::new("ipcs").args(["-s", "-i", id])).ok()?.stdout;
        Some(usize::from(String::from_utf8_lossy(&about).contains(" 31999 ")))
    };
    ids.map(is_marked).sum()
}

#[test]
fn a_call_that_blocks_in_the_kernel_is_named() {
    within_limit(|| {
        for access in [nix::libc::O_RDONLY, nix::libc::O_WRONLY] {
            let mut node = Node::start(&["opens-a-pipe", &access.to_string()]);
            node.step();
            assert_eq!(node.process.uncontrolled_call().unwrap(), "the system call `openat`");
        }
    });
}

#[test]
fn only_a_step_that_changes_a_file_has_written() {
    within_limit(|| {
        let scratch = tempfile::tempdir().unwrap();
        let may_have_written = |command: &[&str]| {
            let program = Program::new(command[0]).arguments(&command[1..]);
            let machine = Machine::new(scratch.path().join("machine"));
            let mut process =
                Process::start(&program.directory(scratch.path()).machine(machine)).unwrap();
            ["", "", "input"].map(|input| {
                process.step(0, input.as_bytes(), &mut Output::default()).unwrap();
                assert_eq!(process.exit_status(), None, "{command:?} waits for input");
                process.may_have_written()
            })
        };
        assert_eq!(may_have_written(&["tee", "file"]), [true, false, true]);
        assert_eq!(may_have_written(&["cat", "file", "-"]), [false; 3]);
    });
}
