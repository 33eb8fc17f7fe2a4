//! Replaces `real_time` on platforms without processes, such as WebAssembly.

use glomers_node::Time;

use crate::ids::HostIndex;
use crate::world::World;
use crate::world::turn::TurnOutcome;

/// Empty: there are no processes to wait for.
#[derive(Debug, Default)]
pub(crate) struct RealTime;

impl RealTime {
    pub(crate) fn add(&mut self, _process: HostIndex) {}
}

impl World {
    /// Does nothing: there are no processes.
    pub fn read_assertions(&mut self) {}

    /// Always `None`: there are no processes.
    pub fn load_per_cpu(&self) -> Option<f64> {
        None
    }

    pub(crate) fn turn_real(&mut self, _until: Time) -> TurnOutcome {
        panic!("this platform has no real time: use a world with a virtual clock");
    }

    pub(crate) fn write_input(&mut self, _host: HostIndex) {}

    pub(crate) fn write_early(&mut self, _host: HostIndex) {}

    pub(crate) fn notice_exits(&mut self) {}

    pub(crate) fn end_process(&mut self, _host: HostIndex) {}

    pub(crate) fn kill_processes(&mut self) {}
}
