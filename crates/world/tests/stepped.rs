//! Programs inside this process, which the world steps as it steps programs of the operating system
//! in lock step.

use std::{fmt, io};

use glomers_node::protocol::{Envelope, write_envelope};
use glomers_node::sans_io::{Input, NodeCore, Outputs};
use glomers_node::{NodeId, Time};
use glomers_world::{ExitStatus, Journal, StepOutcome, SteppedProgram, ViolationKind};

use crate::cluster::{Cluster, milliseconds, simulated};

/// A node's core that reads and prints lines.
pub(crate) struct CoreBehindPipes {
    core: NodeCore,
    outputs: Outputs,
}

impl CoreBehindPipes {
    pub(crate) fn new(core: NodeCore) -> Self {
        Self { core, outputs: Outputs::new() }
    }

    fn print(&mut self, stdout: &mut Vec<u8>) {
        let Some(id) = self.core.id() else { return };
        for output in self.outputs.iter() {
            write_envelope(stdout, None, id.as_str(), output.dest.as_str(), output.body.as_bytes());
        }
        self.outputs.clear();
    }
}

impl SteppedProgram for CoreBehindPipes {
    fn step(&mut self, now: Time, input: &[u8], stdout: &mut Vec<u8>) -> StepOutcome {
        self.core.step(now, Input::Tick, &mut self.outputs);
        for line in input.split_inclusive(|byte| *byte == b'\n') {
            let text = std::str::from_utf8(line).expect("the world writes text");
            let Envelope { src, dest, body, .. } =
                Envelope::parse(text).expect("the world writes messages");
            self.core.step(now, Input::Message { src: &src, dest: &dest, body }, &mut self.outputs);
        }
        self.print(stdout);
        StepOutcome { deadline: self.core.deadline(), ..StepOutcome::default() }
    }

    fn kill(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl fmt::Debug for CoreBehindPipes {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("CoreBehindPipes").finish_non_exhaustive()
    }
}

/// Sleeps for a millisecond, prints half a message, and ends or spins.
#[derive(Debug)]
struct Crash {
    spins: bool,
}

impl SteppedProgram for Crash {
    fn step(&mut self, now: Time, _input: &[u8], stdout: &mut Vec<u8>) -> StepOutcome {
        if now < milliseconds(1) {
            return StepOutcome { deadline: Some(milliseconds(1)), ..StepOutcome::default() };
        }
        stdout.extend_from_slice(b"{\"src\":");
        let restless = self.spins.then(|| "it has been computing for 10 s".into());
        StepOutcome {
            exit: (!self.spins).then_some(ExitStatus::Exited(3)),
            restless,
            ..StepOutcome::default()
        }
    }

    fn kill(&mut self) -> io::Result<()> {
        Ok(())
    }

    fn stderr_tail(&self) -> Vec<String> {
        vec!["a stack trace".into()]
    }
}

#[test]
fn an_exit_is_reported_with_its_last_output() {
    let mut cluster = Cluster::without_nodes(simulated(1), Journal::in_memory());
    let host = cluster
        .world
        .add_stepped("n0".into(), Box::new(Crash { spins: false }))
        .expect("the name is free");
    assert!(
        cluster.world.add_stepped("n0".into(), Box::new(Crash { spins: false })).is_err(),
        "the name is taken"
    );
    cluster.turn_until(|world| !world.is_alive(host));
    let [exit] = &cluster.exits[..] else { panic!("one node ended: {:?}", cluster.exits) };
    assert_eq!(
        (&exit.node, exit.time, exit.status.code()),
        (&NodeId::from("n0"), milliseconds(1), Some(3))
    );
    assert_eq!(
        (&exit.stdout_tail[..], &exit.stderr_tail[..]),
        (&["{\"src\":".into()][..], &["a stack trace".into()][..])
    );
    let [violation] = cluster.world.protocol_violations().kept() else {
        panic!("it ended within a line")
    };
    assert_eq!(violation.kind, ViolationKind::UnfinishedLine);
}

#[test]
fn a_program_that_never_becomes_idle_is_killed() {
    let mut cluster = Cluster::without_nodes(simulated(1), Journal::in_memory());
    let program = Crash { spins: true };
    let host = cluster.world.add_stepped("n0".into(), Box::new(program)).expect("the name is free");
    cluster.turn_until(|world| !world.is_alive(host));
    let violations = cluster.world.protocol_violations().kept();
    assert!(matches!(
        &violations[0].kind,
        ViolationKind::Restless { reason } if reason.contains("computing")
    ));
    assert!(cluster.exits.is_empty(), "the world killed it: {:?}", cluster.exits);
}
