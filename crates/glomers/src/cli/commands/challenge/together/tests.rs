use std::sync::Mutex;
use std::sync::atomic::AtomicUsize;
use std::time::Duration;

use super::*;

/// What the runs of one test share.
#[derive(Default)]
struct Machine {
    running: AtomicUsize,
    starts: AtomicUsize,
    discarded: Mutex<Vec<End>>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum End {
    Passed,
    Failed,
    Canceled,
}

/// A run that ends when its script says so. The script gets the number of concurrent runs, and
/// that of all starts so far.
struct Scripted<'a> {
    machine: &'a Machine,
    is_required: bool,
    has_targets: bool,
    is_suspect: bool,
    script: fn(usize, usize) -> Option<End>,
}

impl Machine {
    fn required(&self, script: fn(usize, usize) -> Option<End>) -> Scripted<'_> {
        Scripted { machine: self, is_required: true, has_targets: false, is_suspect: false, script }
    }

    fn optional(&self, script: fn(usize, usize) -> Option<End>) -> Scripted<'_> {
        Scripted { is_required: false, ..self.required(script) }
    }

    fn discarded(&self) -> Vec<End> {
        self.discarded.lock().expect("no run panics").clone()
    }
}

impl Run for Scripted<'_> {
    type Outcome = End;

    fn is_required(&self) -> bool {
        self.is_required
    }

    fn has_targets(&self) -> bool {
        self.has_targets
    }

    #[expect(clippy::disallowed_methods, reason = "it stands for a run in real time")]
    fn execute(&self, cancel: &Cancel, is_suspect: &AtomicBool) -> End {
        let Machine { running, starts, .. } = self.machine;
        is_suspect.store(self.is_suspect, Ordering::SeqCst);
        running.fetch_add(1, Ordering::SeqCst);
        starts.fetch_add(1, Ordering::SeqCst);
        let end = loop {
            let end = (self.script)(running.load(Ordering::SeqCst), starts.load(Ordering::SeqCst));
            match end {
                _ if cancel.is_canceled() => break End::Canceled,
                Some(end) => break end,
                None => thread::sleep(Duration::from_millis(1)),
            }
        };
        running.fetch_sub(1, Ordering::SeqCst);
        end
    }

    fn is_disturbed(&self, end: &End, crowded: u32) -> bool {
        self.has_targets && *end == End::Failed && crowded > 0
    }

    fn discard(&self, end: End) {
        self.machine.discarded.lock().expect("no run panics").push(end);
    }
}

/// The outcomes that count, in the order of the runs.
fn outcomes(runs: &[Scripted<'_>], contention: fn() -> f64) -> Vec<(usize, End)> {
    let mut seen = Vec::new();
    let result = run(runs, 8, contention, |index, end| {
        seen.push((index, end));
        match end {
            End::Passed => Ok(()),
            End::Failed | End::Canceled => Err(CliError::Arguments("failed".to_owned())),
        }
    });
    assert_eq!(result.is_ok(), seen.iter().all(|(_, end)| *end == End::Passed));
    seen.sort_by_key(|(index, _)| *index);
    seen
}

const ENDLESS: fn(usize, usize) -> Option<End> = |_, _| None;
const PASSES_ALONE: fn(usize, usize) -> Option<End> =
    |running, starts| (running == 1 && starts > 1).then_some(End::Passed);

#[test]
fn the_first_failure_ends_the_other_runs() {
    let machine = Machine::default();
    let fails = machine.optional(|running, _| (running == 3).then_some(End::Failed));
    let runs = [machine.required(ENDLESS), machine.required(ENDLESS), fails];
    assert_eq!(outcomes(&runs, || 0.0), [(2, End::Failed)]);
    assert_eq!(machine.discarded(), [End::Canceled; 2]);
}

#[test]
fn a_pass_waits_for_an_optional_run_only_if_it_is_suspect() {
    const PASSES_IN_COMPANY: fn(usize, usize) -> Option<End> =
        |running, _| (running == 2).then_some(End::Passed);
    let machine = Machine::default();
    let runs = [machine.required(PASSES_IN_COMPANY), machine.optional(ENDLESS)];
    assert_eq!(outcomes(&runs, || 0.0), [(0, End::Passed)]);

    let fails = machine.optional(|running, _| (running == 1).then_some(End::Failed));
    let runs = [machine.required(PASSES_IN_COMPANY), Scripted { is_suspect: true, ..fails }];
    assert_eq!(outcomes(&runs, || 0.0).pop(), Some((1, End::Failed)));
}

#[test]
fn on_crowded_cpus_only_the_required_runs_execute_in_turn() {
    const NEEDS_THE_MACHINE: fn(usize, usize) -> Option<End> =
        |running, _| Some(if running == 1 { End::Passed } else { End::Failed });
    let machine = Machine::default();
    let [first, last] = [NEEDS_THE_MACHINE; 2].map(|script| machine.required(script));
    let runs = [first, machine.optional(ENDLESS), last];
    assert_eq!(outcomes(&runs, || 9.0), [(0, End::Passed), (2, End::Passed)]);
}

#[test]
fn a_target_that_is_missed_on_crowded_cpus_is_tried_again_alone() {
    static MEASUREMENTS: AtomicUsize = AtomicUsize::new(0);
    let crowded_later = || MEASUREMENTS.fetch_add(1, Ordering::SeqCst).min(1) as f64 * CROWDED;
    let machine = Machine::default();
    let misses_once = machine.required(|running, starts| match starts {
        3 => Some(if running == 1 { End::Passed } else { End::Failed }),
        _ => (MEASUREMENTS.load(Ordering::SeqCst) > 1).then_some(End::Failed),
    });
    let runs = [Scripted { has_targets: true, ..misses_once }, machine.required(PASSES_ALONE)];
    assert_eq!(outcomes(&runs, crowded_later), [(0, End::Passed), (1, End::Passed)]);
    assert_eq!(machine.discarded(), [End::Failed]);
}

#[test]
fn after_an_overload_the_runs_start_again_in_turn() {
    static MEASUREMENTS: AtomicUsize = AtomicUsize::new(0);
    let overloaded_later = || MEASUREMENTS.fetch_add(1, Ordering::SeqCst).min(1) as f64 * 9.0;
    let machine = Machine::default();
    let passes_later = |running, starts| (running == 1 && starts > 2).then_some(End::Passed);
    let measures = Scripted { has_targets: true, ..machine.required(passes_later) };
    let runs = [measures, machine.required(passes_later)];
    assert_eq!(outcomes(&runs, overloaded_later), [(0, End::Passed), (1, End::Passed)]);
    assert_eq!(machine.discarded(), [End::Canceled; 2]);
}
