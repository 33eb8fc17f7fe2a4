//! The phases and strikes that the hosts of a role promise to survive.

use glomers_plan::episodes::{Episode, Phase, Strike};
use glomers_plan::{Plan, PlannedHost};
use glomers_run::nemeses::STALL;

use super::subject::Subject;
use crate::sweep::promise::replicas;

pub(in crate::sweep) struct Role {
    /// Any of its hosts.
    host: PlannedHost,
    commands: Vec<String>,
    is_server: bool,
    has_tcp: bool,
    may_kill: bool,
    /// Whether its hosts replace each other.
    is_replicated: bool,
    /// Whether a majority can also do without one of them.
    pub(in crate::sweep) has_spares: bool,
}

impl Role {
    /// The roles that have replicas, files or operator commands.
    pub(in crate::sweep) fn all(plan: &Plan, subject: &Subject) -> Vec<Self> {
        let (hosts, replicas) = (plan.hosts(), replicas(plan));
        let commands = plan.operator_commands();
        let hosts = Vec::from_iter(hosts.iter().filter(|host| !host.kind.is_driver()));
        let roles = hosts.chunk_by(|one, other| one.role == other.role).map(|hosts| {
            let (host, may_kill) = (hosts[0].clone(), subject.survives_kills(plan, hosts[0]));
            let commands = commands.iter().filter(|command| command.hosts.contains(&host.name));
            let is_replicated = replicas.iter().any(|replica| replica.role == host.role)
                && (may_kill || host.accepts("partition"));
            Self {
                commands: commands.map(|command| command.name.clone()).collect(),
                host,
                is_server: plan.host_kind().has_servers(),
                has_tcp: plan.has_tcp(),
                may_kill,
                is_replicated,
                has_spares: is_replicated && hosts.len() > 2,
            }
        });
        roles.filter(|it| it.is_replicated || it.may_kill || !it.commands.is_empty()).collect()
    }

    /// An episode without a strike for each of its phases.
    pub(in crate::sweep) fn phases(&self) -> impl Iterator<Item = Episode> {
        let phases = Phase::all(&self.commands).filter(|phase| match phase {
            _ if phase.needs_peers() && !self.is_replicated => false,
            Phase::Rejoin => self.host.accepts("partition"),
            Phase::Restart | Phase::Idle => self.may_kill,
            // Maelstrom's protocol has no clean stop.
            Phase::Stop => self.may_kill && self.is_server,
            _ => true,
        });
        let is_alone = !self.is_replicated;
        phases.map(move |phase| Episode { is_alone, ..Episode::observing(&self.host.role, phase) })
    }

    /// Whether it must survive the strike of an episode in one of those phases.
    pub(in crate::sweep) fn survives(&self, episode: &Episode) -> bool {
        let accepts = |fault| self.host.accepts(fault);
        // Other nodes may be written for a reliable network.
        let tolerates = |fault| (self.is_server || self.is_replicated) && accepts(fault);
        let may_cut = self.is_replicated && accepts("partition");
        let survives = |strike| match strike {
            Strike::Kill => self.may_kill,
            Strike::KillWithLeader => self.may_kill && self.is_replicated,
            Strike::Fail => {
                self.may_kill && episode.point.iter().all(|it| accepts(it.disk_fault().name()))
            }
            Strike::Reset => may_cut || self.has_tcp && tolerates("reset"),
            Strike::Delay => self.is_replicated && accepts("slow"),
            Strike::Pause => tolerates("pause"),
            Strike::Depose => self.has_spares && may_cut && accepts("pause"),
            Strike::LosePeer => self.is_replicated,
            Strike::OldMessages => self.has_spares && may_cut && accepts("slow"),
        };
        episode.strike.is_none_or(survives) && (!episode.has_stall || accepts(STALL))
    }
}
