//! Finds the threads of programs under virtual time that spin or are blocked.

use std::time::Duration;

use glomers_lockstep::{Activity, Process};

use crate::host::Engine;
use crate::ids::HostIndex;
use crate::model_limit::{Deviation, ModelLimit};
use crate::stuck_thread::StuckThread;
use crate::violation::ViolationKind;
use crate::world::World;

impl World {
    /// A thread of a program that runs in a loop without ever waiting. That alone is no fault: a
    /// correct program may poll. If there is one, this may take tens of milliseconds.
    pub fn spinning_thread(&self, host: HostIndex) -> Option<StuckThread> {
        let threads = self.hosts[host.slot()].lockstep()?.stuck_threads();
        let mut threads = threads.iter();
        threads.find(|it| matches!(it.activity, Activity::Spinning { .. })).map(StuckThread::of)
    }

    /// Records a [limit](Deviation::BlockedThread) for each program with a thread that is blocked
    /// in a system call that virtual time does not control. Call it at the end of a run.
    pub fn report_blocked_programs(&mut self) {
        for host in (0..).map(HostIndex).take(self.hosts.len()) {
            self.report_blocked_thread(host);
        }
    }

    /// Records the violation for which a program is about to be killed, and its busy thread.
    pub(crate) fn report_loop(
        &mut self,
        host: HostIndex,
        kind: ViolationKind,
        thread: Option<StuckThread>,
    ) {
        if let Some(thread) = thread {
            self.records.violations.keep_busy_thread(&self.network.endpoint(host).id, thread);
        }
        self.violation(host, kind);
        // The loop may be waiting for such a thread.
        self.report_blocked_thread(host);
    }

    fn report_blocked_thread(&mut self, host: HostIndex) {
        // Reading the stacks is slow, and most programs have no such thread.
        let process = self.hosts[host.slot()].lockstep();
        let process = process.filter(|process| process.uncontrolled_call().is_some());
        let threads = process.map(Process::stuck_threads).unwrap_or_default();
        let blocked = threads.iter().find_map(|thread| match thread.activity {
            Activity::Blocked { call } => Some((call, StuckThread::of(thread))),
            _ => None,
        });
        let Some((call, thread)) = blocked else { return };
        let description = format!(
            "it was still blocked in the system call `{call}` at the end of the run ({thread}), \
             and virtual time does not control that call"
        );
        let endpoint = self.network.endpoint(host);
        let (node, now) = (endpoint.id.clone(), self.clock.now());
        let limit = ModelLimit::new(node, now, Deviation::BlockedThread, description);
        self.records.model_limit(endpoint, ModelLimit { thread: Some(thread), ..limit });
    }

    /// Kills a program that has spun for at least `min_duration`, and has printed nothing since it
    /// began. Reports a [violation](ViolationKind::Spinning), and returns whether it did.
    pub fn kill_if_spinning_for(&mut self, host: HostIndex, min_duration: Duration) -> bool {
        let engine = self.hosts[host.slot()].program().map(|program| &program.engine);
        let Some(Engine::Stepped(stepped)) = engine else { return false };
        let Some((thread, duration)) = stepped.silent_spin(self.now()) else { return false };
        if duration < min_duration {
            return false;
        }

        self.report_loop(host, ViolationKind::Spinning { duration }, Some(thread));
        self.kill(host);
        true
    }

    /// For how long a program has had a [spinning thread](World::spinning_thread), as of its last
    /// step.
    pub fn spin_duration(&self, host: HostIndex) -> Duration {
        self.hosts[host.slot()].lockstep().map_or(Duration::ZERO, Process::spin_duration)
    }
}
