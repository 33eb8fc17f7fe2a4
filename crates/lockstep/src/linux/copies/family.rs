//! The parents, zombies, groups and sessions of a copy's processes.
//!
//! Each copied process is a child of the supervisor, and has a [`StandIn`] among the children of
//! its parent's copy. It stays in the session of its original, since a process can join any group
//! there, but no other session. It gets a new group, so that no signal reaches a template.

use std::collections::BTreeMap;

use nix::libc;
use nix::unistd::{Pid, getpgid, getsid};

use super::process::{FrozenProcess, Unfinished};
use crate::linux::kernel::arch::Sysno;
use crate::linux::kernel::copying::{Refusal, Restorer, require};
use crate::linux::kernel::injection::Injector;
use crate::linux::kernel::ptrace::only;
use crate::linux::kernel::{self, Id, Tid, optional, sys};
use crate::linux::state::tasks::Tasks;
use crate::linux::state::thread::StandIn;

pub(super) struct Family {
    /// The group of each running process.
    groups: BTreeMap<Id, Id>,
    /// The running children and the zombies, each with its parent.
    parents: BTreeMap<Id, Id>,
    /// The original of each zombie.
    zombies: BTreeMap<Id, Tid>,
    sessions: BTreeMap<Id, Tid>,
}

/// What the tasks of a copy must know.
#[derive(Default)]
pub(super) struct Relatives {
    stand_ins: Vec<(Id, StandIn)>,
    /// The kernel's ids of sessions, zombies, and groups without a leader.
    former: Vec<(Id, Tid)>,
}

/// The threads of each copied process.
type Threads = BTreeMap<Id, Vec<Injector>>;

impl Family {
    pub(super) fn of(tasks: &Tasks) -> Result<Family, Refusal> {
        let (mut groups, mut sessions) = (BTreeMap::new(), BTreeMap::new());
        let id_of = |tid: Pid| tasks.id_of(tid.as_raw().into()) as Id;
        for (&id, process) in &tasks.processes {
            let pid = Some(Pid::from_raw(process.tid));
            let session = getsid(pid)?;
            groups.insert(id, id_of(getpgid(pid)?));
            sessions.insert(id_of(session), session.as_raw());
        }
        let is_led = |group: &Id| groups.get(group).is_none_or(|own| own == group);
        require(groups.values().all(is_led), "a process has left the group that it has led")?;
        let all = tasks.processes.iter().chain(&tasks.ended);
        let parents = all.filter_map(|(&id, it)| Some((id, tasks.running_id(it.parent()?)?)));
        let parents = BTreeMap::from_iter(parents);
        let zombies = BTreeMap::from_iter(tasks.ended.iter().map(|(&id, it)| (id, it.tid)));
        // The kernel reaps a child at once if its parent ignores SIGCHLD.
        require(zombies.keys().all(|id| parents.contains_key(id)), "a process is just ending")?;
        Ok(Family { groups, parents, zombies, sessions })
    }

    pub(super) fn rebuild(
        &self,
        processes: &BTreeMap<Id, FrozenProcess>,
        threads: &mut Threads,
        restorer: &mut Restorer,
        unfinished: &mut Unfinished,
    ) -> Result<Relatives, Refusal> {
        let mut relatives = Relatives::default();
        relatives.former.extend(self.sessions.clone());
        let groups = self.form_groups(threads, unfinished)?;
        for (&child, &parent) in &self.parents {
            let creator = first_thread(threads, parent);
            let mut stand_in = unfinished.spawn(creator, libc::CLONE_VM | libc::SIGCHLD)?;
            let tid = stand_in.tid();
            if let Some(&original) = self.zombies.get(&child) {
                unfinished.end(tid);
                discard_signal(creator, libc::SIGCHLD)?;
                restorer.tids.insert(original, tid);
                relatives.former.push((child, tid));
                continue;
            }
            // A parent may wait for a group. One in another session can't be joined.
            let group = self.groups[&child];
            if group != self.groups[&parent]
                && optional(stand_in.call(Sysno::setpgid, &[0, groups[&group] as u64]))?.is_none()
            {
                stand_in.call(Sysno::setpgid, &[0, 0])?;
            }
            let (pidfd, death_signal) = (sys::open_pidfd(tid)?, processes[&child].death_signal);
            relatives.stand_ins.push((child, StandIn { tid, pidfd, parent, death_signal }));
        }
        relatives.former.extend(groups.into_iter().filter(|(id, _)| !threads.contains_key(id)));
        Ok(relatives)
    }

    /// Returns the kernel's id of each group.
    fn form_groups(
        &self,
        threads: &mut Threads,
        unfinished: &mut Unfinished,
    ) -> kernel::Result<BTreeMap<Id, Tid>> {
        let (mut groups, mut founders) = (BTreeMap::new(), Vec::new());
        for (&member, &group) in &self.groups {
            if groups.contains_key(&group) {
                continue;
            }
            let mut founder;
            let leader = if threads.contains_key(&group) {
                first_thread(threads, group)
            } else {
                let flags = libc::CLONE_VM | libc::CLONE_PARENT;
                founder = unfinished.spawn(first_thread(threads, member), flags)?;
                founders.push(founder.tid());
                &mut founder
            };
            leader.call(Sysno::setpgid, &[0, 0])?;
            groups.insert(group, leader.tid());
        }
        for (&member, group) in self.groups.iter().filter(|(member, group)| member != group) {
            first_thread(threads, member).call(Sysno::setpgid, &[0, groups[group] as u64])?;
        }
        founders.into_iter().for_each(|tid| unfinished.end(tid));
        Ok(groups)
    }
}

impl Relatives {
    pub(super) fn add_to(self, tasks: &mut Tasks) {
        self.former.into_iter().for_each(|(id, tid)| tasks.remember(id, tid));
        for (id, stand_in) in self.stand_ins {
            tasks.process_mut(id).stand_in = Some(stand_in);
        }
    }
}

fn first_thread(threads: &mut Threads, process: Id) -> &mut Injector {
    &mut threads.get_mut(&process).expect("each running process has been copied")[0]
}

/// Takes a pending signal from a thread that blocks it.
fn discard_signal(thread: &mut Injector, signal: i32) -> kernel::Result<()> {
    let set_and_timeout = [only(signal), 0, 0].map(u64::to_ne_bytes);
    let arguments = |address| [address, 0, address + 8, 8];
    thread.call_with(Sysno::rt_sigtimedwait, set_and_timeout.as_flattened(), arguments).map(drop)
}
