//! Runs whose node ends at its start, after it has reached a limit of virtual time.

use std::io;

use glomers_check::{Mode, Validity};
use glomers_node::Time;
use glomers_plan::{Plan, numbered_nodes};
use glomers_run::CheckedPlan;
use glomers_run::cluster::Hosting;
use glomers_search::executor::{Executor, Job};
use glomers_verdict::Conclusion;
use glomers_world::{Deviation, ExitStatus, ModelLimit, StepOutcome, SteppedProgram};

/// Reaches a limit in its first step, and exits unless it is killed for that.
#[derive(Debug)]
struct Limited(Deviation);

impl SteppedProgram for Limited {
    fn step(&mut self, now: Time, _input: &[u8], _stdout: &mut Vec<u8>) -> StepOutcome {
        let limit = ModelLimit::new("n0".into(), now, self.0, "it met a limit".to_owned());
        let exit = Some(ExitStatus::Exited(3));
        StepOutcome { model_limits: vec![limit], exit, ..StepOutcome::default() }
    }

    fn kill(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn run(deviation: Deviation, mode: Mode) -> Conclusion {
    let nodes = || Hosting::Stepped(Box::new(move |_, _, _| Ok(Box::new(Limited(deviation)))));
    let plan = Plan { nodes: numbered_nodes(1), concurrency: 1, ..Plan::new("echo", 1) };
    let plan = CheckedPlan::new(plan).expect("the plan is valid");
    Executor::new(&nodes, mode).run(Job::new(&plan)).expect("it runs").conclusion
}

#[test]
fn a_limit_that_ends_a_node_makes_the_run_unknown_in_both_modes() {
    for mode in [Mode::Strict, Mode::Compat] {
        for (deviation, start) in [
            (Deviation::Exhaustion, "Node n0 exited with status 3"),
            (Deviation::Killed, "Node n0 under virtual time"),
        ] {
            let Conclusion { validity, is_aborted, sentence, .. } = run(deviation, mode);
            assert_eq!((validity, is_aborted), (Validity::Unknown, false), "{sentence}");
            assert!(sentence.starts_with(start) && sentence.contains("met a limit"), "{sentence}");
        }
    }
}

#[test]
fn a_limit_that_cannot_cause_a_crash_is_only_a_warning() {
    let Conclusion { validity, warnings, .. } = run(Deviation::Unrepeatable, Mode::Strict);
    assert_eq!(validity, Validity::Invalid);
    assert!(warnings.iter().any(|warning| warning.sentence.contains("met a limit")));
}
