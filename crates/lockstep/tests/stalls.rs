//! Stalls reveal races, never change what a correct program computes, and can be replayed.

use std::collections::VecDeque;

use glomers_lockstep::stalls::{Point, Restriction, Search, Site, Stalling};
use glomers_lockstep::{Output, Process, Program};

use crate::support::{compile, is_installed, within_limit};

const TOTAL: &str = "600";
const STALL_NS: u64 = 2_000_000;

#[derive(Debug, PartialEq)]
struct Run {
    total: String,
    /// The start and the site of each stall.
    stalls: Vec<(u64, Site)>,
    locations: Vec<String>,
    restriction: Option<Restriction>,
}

fn adder(how: &str, setting: &str, seed: u64) -> Program {
    let program = Program::new(compile("stalls.c", "stalls", &[])).argument(how).argument(setting);
    program.seed(seed).stalling(Stalling::Anywhere, false)
}

fn run(program: &Program, search: Search, planned: &[(u64, Site)]) -> Run {
    let (mut process, mut output) = (Process::start(program).unwrap(), Output::default());
    let (mut stalls, mut locations, mut ends) = (Vec::new(), Vec::new(), VecDeque::new());
    let (mut now_ns, mut planned) = (0, planned.iter().peekable());
    process.search_stalls(search);
    loop {
        while let Some((_, site)) = planned.next_if(|(start_ns, _)| *start_ns <= now_ns) {
            process.plan_stall(site.clone());
        }
        for (_, id) in ends.drain(..ends.partition_point(|&(end_ns, _)| end_ns <= now_ns)) {
            process.end_stall(id);
        }
        process.step(now_ns, b"", &mut output).unwrap();
        for stall in process.take_stalls() {
            ends.push_back((now_ns + STALL_NS, stall.id));
            stalls.push((now_ns, stall.site));
            locations.push(stall.location);
        }
        if let Some(status) = process.exit_status() {
            assert!(status.success(), "{status}: {}", String::from_utf8_lossy(&output.stderr));
            let total = String::from_utf8(output.stdout).unwrap();
            return Run { total, stalls, locations, restriction: process.stall_restriction() };
        }
        now_ns =
            ends.front().map(|it| it.0).into_iter().chain(process.deadline_ns()).min().unwrap();
    }
}

/// The first program that loses an update in a search, and that run.
fn find_race(how: &str, setting: &str) -> (Program, Run) {
    assert_eq!(run(&adder(how, setting, 0), Search::Off, &[]).total, TOTAL);
    let found = (0..10).find_map(|seed| {
        let program = adder(how, setting, seed);
        let run = run(&program, Search::Races, &[]);
        (run.total != TOTAL || run.restriction.is_some()).then_some((program, run))
    });
    found.unwrap_or_else(|| panic!("no race in {how} {setting}"))
}

#[test]
fn a_search_finds_lost_updates_and_its_stalls_replay_without_it() {
    within_limit(|| {
        for (how, setting) in [("unlocked", ""), ("relocked", ""), ("unlocked", "processes")] {
            let (program, found) = find_race(how, setting);
            assert_ne!(found.total, TOTAL);
            let location = format!("in {how}, called by work");
            assert!(found.locations.contains(&location), "{:?}", found.locations);
            assert_eq!(run(&program, Search::Races, &[]), found);
            assert_eq!(run(&program, Search::Off, &found.stalls), found);
        }
    });
}

#[test]
fn generated_code_stalls_unless_the_machine_has_no_debug_registers() {
    within_limit(|| {
        let (program, found) = find_race("unlocked", "generates");
        if found.restriction != Some(Restriction::NoDebugRegisters) {
            assert!(found.stalls.iter().any(|(_, site)| matches!(site.point, Point::Generated(_))));
            assert_eq!(run(&program, Search::Off, &found.stalls), found);
        }
    });
}

#[test]
fn a_correct_program_computes_the_same() {
    within_limit(|| {
        let locked = ["", "blocks", "handles", "forks"].map(|setting| ("locked", setting));
        let atomic = ["", "processes", "generates"].map(|setting| ("atomic", setting));
        for (seed, (how, setting)) in (0..).zip(locked.into_iter().chain(atomic)) {
            let run = run(&adder(how, setting, seed), Search::Races, &[]);
            assert_eq!(run.total, TOTAL, "{how} {setting}");
            assert!(run.stalls.len() > 10, "{how} {setting}: {run:?}");
            assert_eq!(run.restriction == Some(Restriction::HandlesTraps), setting == "handles");
        }
    });
}

#[test]
fn a_single_thread_is_never_stalled() {
    within_limit(|| assert_eq!(run(&adder("logged", "alone", 0), Search::Races, &[]).stalls, []));
}

#[test]
fn a_planned_stall_holds_a_thread_before_its_call() {
    within_limit(|| {
        let site = Site::from("write(stderr)".parse::<Point>().unwrap());
        let run = run(&adder("logged", "", 0), Search::Off, &[(10_000_000, site)]);
        // The other thread adds twice during the stall.
        assert_eq!((run.total.as_str(), run.stalls.len()), ("598", 1));
    });
}

#[test]
#[ignore = "needs Python"]
fn a_stall_in_python_has_its_line_apart_from_the_location() {
    const SCRIPT: &str =
        "def save(path):\n    open(path, 'w').write('x')\nsave(__file__ + '.txt')\n";
    if !is_installed("python3", "--version") {
        return;
    }
    within_limit(|| {
        let directory = tempfile::tempdir().unwrap();
        let script = directory.path().join("node.py");
        std::fs::write(&script, SCRIPT).unwrap();
        let program = Program::new("python3").argument(script).stalling(Stalling::AtCalls, false);
        let [plain, with_stack] = [false, true].map(|reads_stacks| {
            let mut process = Process::start(&program).unwrap();
            if reads_stacks {
                process.read_stacks();
            }
            process.plan_stall(Site::from("write(node.py.txt)".parse::<Point>().unwrap()));
            while let Some(now_ns) = process.deadline_ns() {
                process.step(now_ns, b"", &mut Output::default()).unwrap();
            }
            process.take_stalls().remove(0)
        });
        assert_eq!(Vec::from_iter(with_stack.frames.iter().map(|frame| frame.line)), [2, 3]);
        assert_eq!((plain.location, plain.frames), (with_stack.location, Vec::new()));
    });
}

#[test]
fn a_site_of_another_build_gets_no_breakpoint() {
    within_limit(|| {
        let (program, mut found) = find_race("relocked", "");
        for (_, site) in &mut found.stalls {
            if let Point::Code { address, .. } = &mut site.point {
                *address += 1;
            }
        }
        let run = run(&program, Search::Off, &found.stalls);
        assert_eq!((run.total.as_str(), run.stalls.len()), (TOTAL, 0));
    });
}
