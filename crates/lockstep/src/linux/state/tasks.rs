//! The threads and processes of a program, and the ids by which it knows them.
//!
//! The kernel's ids are arbitrary, so the program sees others that are the same in every run. It
//! can't name a process outside its tree, as if it had a machine of its own.

use std::collections::BTreeMap;
use std::os::fd::OwnedFd;
use std::sync::OnceLock;

use nix::unistd::{Pid, getpgid, getsid};

use super::agenda::Agenda;
use super::request::Request;
use super::thread::{StandIn, State, Thread, TracedProcess};
use crate::linux::kernel::copying::copy_rules;
use crate::linux::kernel::memory::Memory;
use crate::linux::kernel::{Error, Id, Result, Tid, errno_of, procfs, ptrace, sys};
use crate::linux::loader::inbox::Inbox;
use crate::linux::models::futexes::AddressSpace;
use crate::linux::models::rng::{Rng, Stream};

/// No kernel gives out ids this high (the limit is 2^22), so an id that the program sees cannot be
/// mistaken for that of another process.
const FIRST_ID: Id = 5_000_000;
/// The id that the first process sees as its parent.
pub(crate) const PARENT_ID: Id = FIRST_ID - 1;
/// A kernel id that nothing has.
const NO_TID: Tid = FIRST_ID;

#[derive(Debug)]
pub(crate) struct Tasks {
    pub(crate) threads: BTreeMap<Id, Thread>,
    pub(crate) agenda: Agenda,
    pub(crate) processes: BTreeMap<Id, TracedProcess>,
    /// The processes that have ended, and that their parents have not reaped yet.
    pub(crate) ended: BTreeMap<Id, TracedProcess>,
    /// How each process has ended, as `waitpid` reports it.
    statuses: BTreeMap<Id, i32>,
    /// The kernel's ids of processes that have ended, newest last. A group or a session may still
    /// have such an id, and so may a signal that has not been delivered.
    former: Vec<(Id, Tid)>,
    pub(crate) root: Id,
    next_id: Id,
    next_space: AddressSpace,
    /// Whether descriptors may be copied with `pidfd_getfd`.
    may_take_descriptors: bool,
    inbox: OnceLock<Inbox>,
}

copy_rules!(Tasks {
    threads: nested,
    agenda: nested,
    processes: nested,
    ended: nested,
    statuses: same,
    // The template knows the groups and the sessions.
    former: default,
    root: same,
    next_id: same,
    next_space: same,
    may_take_descriptors: same,
    inbox: default,
});

impl Tasks {
    pub(crate) fn new(seed: u64, tid: Tid, pidfd: OwnedFd, may_take_descriptors: bool) -> Tasks {
        let root = FIRST_ID + Rng::new(seed, Stream::Ids).below(1_000_000) as Id;
        Tasks {
            threads: BTreeMap::from([(root, Thread::new(tid, root, 0))]),
            processes: BTreeMap::from([(root, TracedProcess::new(tid, pidfd, 0))]),
            agenda: Agenda::default(),
            ended: BTreeMap::new(),
            statuses: BTreeMap::new(),
            former: Vec::new(),
            root,
            next_id: root,
            next_space: 0,
            may_take_descriptors,
            inbox: OnceLock::new(),
        }
    }

    pub(crate) fn new_id(&mut self) -> Id {
        self.next_id += 1;
        self.next_id
    }

    pub(crate) fn new_space(&mut self) -> AddressSpace {
        self.next_space += 1;
        self.next_space
    }

    pub(crate) fn thread(&self, id: Id) -> &Thread {
        &self.threads[&id]
    }

    pub(crate) fn thread_mut(&mut self, id: Id) -> &mut Thread {
        self.threads.get_mut(&id).expect("a thread that has the turn is known")
    }

    /// Returns the thread's previous state.
    pub(crate) fn set_state(&mut self, id: Id, state: State) -> State {
        self.change_wait(id, |thread| std::mem::replace(&mut thread.state, state))
    }

    /// Every change of a thread's state or deadline must be made here, for the agenda.
    pub(crate) fn change_wait<T>(&mut self, id: Id, change: impl FnOnce(&mut Thread) -> T) -> T {
        let thread = self.threads.get_mut(&id).expect("the thread is known");
        self.agenda.remove(id, thread);
        let result = change(thread);
        self.agenda.add(id, thread);
        result
    }

    pub(crate) fn remove_thread(&mut self, id: Id) -> Option<Thread> {
        self.threads.remove(&id).inspect(|thread| self.agenda.remove(id, thread))
    }

    /// Like [`find`](Self::find), among the threads whose waits are polled.
    pub(crate) fn find_polled(&self, is_wanted: impl Fn(&Thread) -> bool) -> Vec<Id> {
        self.agenda.polled.iter().copied().filter(|&id| is_wanted(self.thread(id))).collect()
    }

    /// The process of a thread.
    pub(crate) fn process(&self, id: Id) -> &TracedProcess {
        &self.processes[&self.thread(id).process]
    }

    pub(crate) fn process_mut(&mut self, id: Id) -> &mut TracedProcess {
        self.processes.get_mut(&self.threads[&id].process).expect("a thread has a process")
    }

    /// The kernel's ids of a thread's process and of the thread.
    pub(crate) fn tids(&self, id: Id) -> (Tid, Tid) {
        (self.process(id).tid, self.thread(id).tid)
    }

    pub(crate) fn find(&self, is_wanted: impl Fn(&Thread) -> bool) -> Vec<Id> {
        self.threads.iter().filter(|(_, thread)| is_wanted(thread)).map(|(&id, _)| id).collect()
    }

    pub(crate) fn threads_of(&self, process: Id) -> Vec<Id> {
        self.find(|thread| thread.process == process)
    }

    /// Describes a thread by its id and its name.
    pub(crate) fn describe(&self, id: Id) -> String {
        let (process, tid) = self.tids(id);
        format!("thread {id} ({})", procfs::thread_name(process, tid).escape_debug())
    }

    /// Records that a process has ended. Its threads must have been removed.
    pub(crate) fn end_process(&mut self, process: Id, raw_status: i32) {
        let Some(mut traced) = self.processes.remove(&process) else { return };
        let own_tid = traced.tid;
        if let Some(StandIn { tid, pidfd, .. }) = traced.stand_in.take() {
            ptrace::end(tid);
            self.remember(process, tid);
            (traced.tid, traced.pidfd) = (tid, pidfd);
        }
        self.remember(process, own_tid);
        self.ended.insert(process, traced);
        self.statuses.insert(process, raw_status);
        for orphan in self.processes.values_mut() {
            if let Some(stand_in) = orphan.stand_in.take_if(|it| it.parent == process) {
                ptrace::end(stand_in.tid);
                sys::kill(orphan.tid, stand_in.death_signal);
            }
        }
    }

    /// Records the kernel's id of something that has outlived its process.
    pub(crate) fn remember(&mut self, id: Id, tid: Tid) {
        self.former.retain(|&(_, known)| known != tid);
        self.former.push((id, tid));
    }

    /// How a process has ended, as `waitpid` reports it.
    pub(crate) fn status_of(&self, process: Id) -> Option<i32> {
        self.statuses.get(&process).copied()
    }

    /// Like [`tid_of`](Self::tid_of), for a call that waits for children.
    pub(crate) fn child_tid_of(&self, id: Id) -> Tid {
        self.processes.get(&id).map_or_else(|| self.tid_of(id), TracedProcess::child_tid)
    }

    /// Like [`id_of`](Self::id_of), for the ids that the kernel reports about a running process. It
    /// reports the supervisor as the parent of a copy.
    pub(crate) fn relative_of(&self, id: Id, tid: i64) -> i64 {
        let stand_in = self.process(id).stand_in.as_ref().filter(|_| tid == supervisor().into());
        stand_in.map_or_else(|| self.id_of(tid), |stand_in| stand_in.parent.into())
    }

    /// Forgets the ended processes that have been reaped, and reaps the orphans among them, which
    /// are this process's children (see `launch`).
    pub(crate) fn forget_reaped(&mut self) {
        self.ended.retain(|_, ended| !sys::reap(&ended.pidfd));
    }

    /// Translates a kernel id to the one that the program sees. Errors are unchanged, and so are
    /// the ids of other programs, which the program knows only if it has met them.
    pub(crate) fn id_of(&self, tid: i64) -> i64 {
        let Ok(tid @ 1..) = Tid::try_from(tid) else { return tid };
        let former = || self.former.iter().rfind(|it| it.1 == tid).map(|it| it.0);
        let parent = || (tid == supervisor()).then_some(PARENT_ID);
        self.running_id(tid).or_else(parent).or_else(former).unwrap_or(tid).into()
    }

    /// Translates the kernel id at an address of the program.
    pub(crate) fn translate_id_at(&self, memory: Memory, address: u64) -> Result<()> {
        memory.write_i32(address, self.id_of(memory.i32(address)?.into()) as Id)
    }

    /// The id of the running thread with this kernel id.
    pub(crate) fn running_id(&self, tid: Tid) -> Option<Id> {
        self.threads.iter().find(|(_, thread)| thread.tid == tid).map(|(&id, _)| id)
    }

    /// Translates a program's id to the kernel's. A negative id names a process group; 0 and -1
    /// have meanings of their own.
    pub(crate) fn tid_of(&self, id: Id) -> Tid {
        match id {
            -1 | 0 => id,
            ..0 => -self.group_of(id.saturating_neg()),
            PARENT_ID => supervisor(),
            // Without a private machine, `/proc` shows the kernel's ids.
            _ if self.running_id(id).is_some() => id,
            _ => {
                let ended = || self.ended.get(&id).map(|ended| ended.tid);
                self.threads.get(&id).map(|thread| thread.tid).or_else(ended).unwrap_or(NO_TID)
            }
        }
    }

    /// Whether the program can name a thread or process by this id.
    pub(crate) fn exists(&self, id: Id) -> bool {
        id == 1 || id > 0 && self.tid_of(id) != NO_TID
    }

    /// Translates the id of a group or session, which outlives the process that it is named after.
    pub(crate) fn group_of(&self, id: Id) -> Tid {
        let former = self.former.iter().rfind(|it| it.0 == id && !self.processes.contains_key(&id));
        let Some(&(_, tid)) = former else {
            return if id == PARENT_ID { NO_TID } else { self.tid_of(id.max(0)) };
        };
        // Once the group is empty, the kernel may give its id to another program.
        let is_member = |process: &TracedProcess| {
            let member = Some(Pid::from_raw(process.tid));
            [getpgid(member), getsid(member)].contains(&Ok(Pid::from_raw(tid)))
        };
        if self.processes.values().chain(self.ended.values()).any(is_member) { tid } else { NO_TID }
    }

    /// A copy of a descriptor of the thread that made a call. It holds the file open.
    pub(crate) fn copy(&self, request: &Request, descriptor: i32) -> Result<OwnedFd> {
        let process = self.thread(request.id).process;
        // `pidfd_getfd` looks at the first thread, which may have ended.
        if self.may_take_descriptors && self.threads.get(&process).is_some_and(Thread::is_alive) {
            return sys::duplicate_from(&self.processes[&process].pidfd, descriptor);
        }
        let inbox = match self.inbox.get() {
            Some(inbox) => inbox,
            None => {
                let inbox = Inbox::new(self.processes[&process].tid)
                    .map_err(|it| Error::Supervisor(errno_of(&it)))?;
                self.inbox.get_or_init(|| inbox)
            }
        };
        inbox.ask(request, descriptor)
    }
}

/// The kernel's id of this process.
pub(crate) fn supervisor() -> Tid {
    std::process::id() as Tid
}
