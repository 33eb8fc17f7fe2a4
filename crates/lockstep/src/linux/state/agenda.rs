//! An index of the waiting threads, so that a step costs nothing for those that keep waiting.

use std::collections::{BTreeMap, BTreeSet};
use std::mem::MaybeUninit;
use std::os::fd::OwnedFd;

use rustix::event::{Timespec, epoll};

use super::thread::{State, Thread};
use super::wait::Event;
use crate::linux::kernel::copying::{Copyable, Refusal, Saved, Saver, constant};
use crate::linux::kernel::{Id, sockets};

#[derive(Debug, Default)]
pub(crate) struct Agenda {
    /// The deadlines in their order.
    deadlines: BTreeSet<(u64, Id)>,
    /// The threads whose waits the supervisor has to check, because nothing announces their end.
    pub(crate) polled: BTreeSet<Id>,
    /// The threads whose files are in `epoll` instead, with copies of their descriptors.
    registered: BTreeMap<Id, Vec<OwnedFd>>,
    epoll: Option<OwnedFd>,
}

/// A copy polls all its threads, until it registers them again.
impl Copyable for Agenda {
    fn save(&self, _: &mut Saver) -> Result<Saved<Self>, Refusal> {
        let Agenda { deadlines, polled, registered, epoll: _ } = self;
        let polled = BTreeSet::from_iter(polled.iter().chain(registered.keys()).copied());
        let deadlines = deadlines.clone();
        Ok(constant(move || Agenda {
            deadlines: deadlines.clone(),
            polled: polled.clone(),
            ..Agenda::default()
        }))
    }
}

impl Agenda {
    /// Call it after a change of the thread's state or deadline.
    pub(super) fn add(&mut self, id: Id, thread: &Thread) {
        self.deadlines.extend(thread.deadline_ns().map(|ns| (ns, id)));
        let is_polled = match &thread.state {
            State::Parked(park) => match park.wait.event {
                Event::Files(_) | Event::Change => true,
                Event::Sleep => thread.tick.is_some(),
                _ => park.wait.is_forced(),
            },
            state => matches!(state, State::InKernel { .. }),
        };
        self.polled.extend(is_polled.then_some(id));
    }

    /// Call it before such a change.
    pub(super) fn remove(&mut self, id: Id, thread: &Thread) {
        if let Some(ns) = thread.deadline_ns() {
            self.deadlines.remove(&(ns, id));
        }
        self.unregister(id);
        self.polled.remove(&id);
    }

    pub(crate) fn next_deadline_ns(&self) -> Option<u64> {
        self.deadlines.first().map(|&(ns, _)| ns)
    }

    /// The threads with a deadline up to this time.
    pub(crate) fn due(&self, now_ns: u64) -> impl Iterator<Item = Id> {
        self.deadlines.range(..=(now_ns, Id::MAX)).map(|&(_, id)| id)
    }

    pub(super) fn has_registrations(&self) -> bool {
        !self.registered.is_empty()
    }

    /// Lets the kernel watch a thread's files for these events of `poll`. If it can't, the thread
    /// stays among the polled ones.
    pub(super) fn register(&mut self, id: Id, files: Vec<(OwnedFd, i16)>) {
        self.epoll = self.epoll.take().or_else(|| sockets::epoll().ok());
        let Some(set) = &self.epoll else { return };
        let is_watched = files.iter().all(|(file, events)| {
            let events = epoll::EventFlags::from_bits_truncate(events.cast_unsigned().into());
            epoll::add(set, file, epoll::EventData::new_u64(id as u64), events).is_ok()
        });
        self.registered.insert(id, files.into_iter().map(|(file, _)| file).collect());
        self.polled.remove(&id);
        if !is_watched {
            self.unregister(id);
        }
    }

    /// Polls the threads again for which the kernel has seen an event.
    pub(super) fn unregister_ready(&mut self) {
        const BATCH: usize = 64;
        let mut space = [MaybeUninit::uninit(); BATCH];
        while let Some(set) = &self.epoll {
            let Ok((events, _)) = epoll::wait(set, &mut space, Some(&Timespec::default())) else {
                return self.unregister_all();
            };
            for &epoll::Event { data, .. } in &*events {
                self.unregister(data.u64() as Id);
            }
            if events.len() < BATCH {
                return;
            }
        }
    }

    pub(super) fn unregister_all(&mut self) {
        while let Some((&id, _)) = self.registered.first_key_value() {
            self.unregister(id);
        }
    }

    fn unregister(&mut self, id: Id) {
        let (Some(files), Some(set)) = (self.registered.remove(&id), &self.epoll) else { return };
        // Closing the copy would not end its registration, since the program has the file open.
        for file in files {
            let _never_added = epoll::delete(set, file);
        }
        self.polled.insert(id);
    }
}
