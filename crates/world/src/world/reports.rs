//! Collects the nodes' reports: the results of their assertions, and their states.

use glomers_node::Time;
use glomers_node::sans_io::Report;

use crate::host::Host;
use crate::ids::HostIndex;
use crate::process::RealProcess;
use crate::world::World;

impl World {
    /// Sets the moment from which the sentences about assertions count time, such as the start of
    /// the workload. Whatever is reported before that moment is at time zero.
    pub fn set_origin(&mut self, origin: Time) {
        self.records.comparisons.origin = Some(origin);
    }

    /// Records what a core or process has reported. A stepped program's reports are taken after
    /// each step.
    pub(crate) fn collect_reports(&mut self, host: HostIndex) {
        let reports = match &mut self.hosts[host.slot()] {
            Host::Local(core) => core.take_reports(),
            host => host.process_mut().map(RealProcess::take_reports).unwrap_or_default(),
        };
        self.record_reports(host, reports);
    }

    pub(crate) fn record_reports(&mut self, host: HostIndex, reports: Vec<Report>) {
        if !reports.is_empty() {
            self.records.reports(self.clock.now(), self.network.endpoint(host), reports);
        }
    }
}
