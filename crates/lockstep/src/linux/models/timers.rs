//! Timers that fire by themselves: `alarm`, `setitimer`, POSIX timers and timer descriptors. None
//! is ever armed in the kernel.
//!
//! A timer descriptor is really an eventfd, which behaves the same when it is read and polled. The
//! timer holds a copy only while the file is unreadable, so the copy can't keep a closed descriptor
//! ready in an `epoll`. As in the kernel, a periodic one is armed again when it is read.

use std::os::fd::OwnedFd;

use nix::{libc, unistd};

use super::clock::Deadline;
use crate::linux::kernel::copying::{
    Copyable, Numbered, Refusal, Saved, Saver, copy_rules, wrapped,
};
use crate::linux::kernel::poll::has_event;
use crate::linux::kernel::{Id, procfs};

/// In the order in which they were created.
#[derive(Debug, Default)]
pub(crate) struct Timers(Vec<Timer>);

impl Copyable for Timers {
    fn save(&self, saver: &mut Saver) -> Result<Saved<Self>, Refusal> {
        Ok(wrapped(self.0.save(saver)?, Timers))
    }
}

/// Identifies a timer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Key {
    /// `alarm` and `setitimer(ITIMER_REAL)`.
    Alarm {
        process: Id,
    },
    Posix {
        process: Id,
        number: i32,
    },
    /// The kernel's id of the open file, which `dup` and `fork` preserve.
    File {
        id: u64,
    },
}

impl Key {
    /// The key that a file has if it is a timer descriptor.
    pub(crate) fn of_file(file: &OwnedFd) -> Option<Key> {
        Some(Key::File { id: procfs::field(&procfs::describe(file), "eventfd-id")?.parse().ok()? })
    }
}

/// The signal that a timer sends.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Notification {
    pub(crate) signal: i32,
    /// `None` if it goes to the whole process.
    pub(crate) thread: Option<Id>,
    pub(crate) value: u64,
}

#[derive(Debug)]
pub(crate) struct Timer {
    key: Key,
    pub(crate) clock: i32,
    notification: Option<Notification>,
    /// Its next expiration; `None` if it is not armed.
    next: Option<Deadline>,
    /// How long before `next` it was really due. No deadline is earlier than the program's start.
    backdated_ns: u64,
    /// 0 for a one-shot timer.
    interval_ns: u64,
    /// The file of an armed timer descriptor, unless that has unread expirations.
    file: Option<OwnedFd>,
    /// The number of expirations since its signal was sent; `None` once that has been delivered.
    missed: Option<u64>,
    /// The number of expirations that its last delivered signal stood for, minus one.
    pub(crate) overrun: u64,
    /// Whether it was set with `TFD_TIMER_CANCEL_ON_SET`.
    pub(crate) is_canceled_by_jump: bool,
}

copy_rules!(Timer {
    key: translated(|old, restorer| match *old {
        Key::File { id } => Ok(Key::File { id: restorer.number(Numbered::EventFile, id) }),
        Key::Alarm { .. } | Key::Posix { .. } => Ok(*old),
    }),
    clock: same,
    notification: same,
    next: same,
    backdated_ns: same,
    interval_ns: same,
    file: nested,
    missed: same,
    overrun: same,
    is_canceled_by_jump: same,
});

/// The time until a timer fires, and its interval.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Setting {
    pub(crate) value_ns: u64,
    pub(crate) interval_ns: u64,
}

impl Timers {
    pub(crate) fn deadline_ns(&self) -> Option<u64> {
        self.0.iter().filter_map(Timer::deadline_ns).min()
    }

    pub(crate) fn has_files(&self) -> bool {
        self.0.iter().any(|timer| matches!(timer.key, Key::File { .. }))
    }

    /// Whether a read may have to [arm a timer again](Timer::before_read).
    pub(crate) fn has_unread_intervals(&self) -> bool {
        self.0.iter().any(|timer| timer.next.is_some() && timer.deadline_ns().is_none())
    }

    pub(crate) fn get(&mut self, key: Key) -> Option<&mut Timer> {
        self.0.iter_mut().find(|timer| timer.key == key)
    }

    /// Adds a timer that is not armed, unless it exists.
    pub(crate) fn add(&mut self, key: Key, clock: i32, signal: Option<Notification>) -> &mut Timer {
        let index = self.0.iter().position(|timer| timer.key == key).unwrap_or_else(|| {
            self.0.push(Timer {
                key,
                clock,
                notification: signal,
                next: None,
                backdated_ns: 0,
                interval_ns: 0,
                file: None,
                missed: None,
                overrun: 0,
                is_canceled_by_jump: false,
            });
            self.0.len() - 1
        });
        &mut self.0[index]
    }

    /// The number for a new POSIX timer of a process.
    pub(crate) fn next_number(&self, owner: Id) -> i32 {
        let numbers = self.0.iter().filter_map(|timer| match timer.key {
            Key::Posix { process, number } if process == owner => Some(number + 1),
            _ => None,
        });
        numbers.max().unwrap_or(0)
    }

    pub(crate) fn remove(&mut self, is_removed: impl Fn(Key) -> bool) {
        self.0.retain(|timer| !is_removed(timer.key));
    }

    /// Whether Linux would report a jump of the time of day to a timer descriptor.
    pub(crate) fn awaits_jump(&self) -> bool {
        self.0.iter().any(|timer| timer.is_canceled_by_jump && timer.next.is_some())
    }

    pub(crate) fn follow_jump(&mut self, forward_ns: i64, now_ns: u64) {
        for next in self.0.iter_mut().filter_map(|timer| timer.next.as_mut()) {
            next.follow_jump(forward_ns, now_ns);
        }
    }

    /// The timers that are due, earliest first.
    pub(crate) fn due(&mut self, now_ns: u64) -> Vec<&mut Timer> {
        let is_due = |timer: &&mut Timer| timer.deadline_ns().is_some_and(|ns| ns <= now_ns);
        let mut due: Vec<_> = self.0.iter_mut().filter(is_due).collect();
        due.sort_by_key(|timer| timer.deadline_ns());
        due
    }
}

impl Timer {
    fn deadline_ns(&self) -> Option<u64> {
        let is_unread = matches!(self.key, Key::File { .. }) && self.file.is_none();
        self.next.filter(|_| !is_unread).map(|next| next.ns)
    }

    pub(crate) fn setting(&self, now_ns: u64) -> Setting {
        let value_ns = self.next.map_or(0, |next| match next.ns.checked_sub(now_ns) {
            None if self.interval_ns > 0 => {
                self.interval_ns - (now_ns - next.ns + self.backdated_ns) % self.interval_ns
            }
            // It has not fired yet, and 0 would mean that it is not armed.
            remaining_ns => remaining_ns.unwrap_or(0).max(1),
        });
        Setting { value_ns, interval_ns: self.interval_ns }
    }

    /// Arms or disarms the timer, and discards its earlier expirations. `file` is a copy of its
    /// descriptor, if it has one.
    pub(crate) fn set(&mut self, next: Option<Deadline>, interval_ns: u64, file: Option<OwnedFd>) {
        if let Some(file) = file.as_ref().filter(|file| has_event(file, libc::POLLIN)) {
            let _discarded = unistd::read(file, &mut [0; 8]);
        }
        (self.next, self.interval_ns, self.overrun) = (next, interval_ns, 0);
        (self.file, self.backdated_ns) = (file.filter(|_| next.is_some()), 0);
    }

    /// Makes a periodic timer that has just been set count from this long before its deadline.
    pub(crate) fn backdate(&mut self, ns: u64) {
        self.backdated_ns = ns;
    }

    /// Fires a timer that is due. Returns the signal to send, unless `is_pending` finds that the
    /// last one has not been delivered.
    pub(crate) fn fire(
        &mut self,
        now_ns: u64,
        is_pending: impl FnOnce(Key, Notification) -> bool,
    ) -> Option<(Key, Notification)> {
        let count = self.expire(now_ns);
        if let Some(file) = self.file.take() {
            add_expirations(&file, count);
        }
        let notification = self.notification?;
        match &mut self.missed {
            Some(missed) if is_pending(self.key, notification) => {
                *missed = missed.saturating_add(count);
                None
            }
            missed => {
                *missed = Some(count - 1);
                Some((self.key, notification))
            }
        }
    }

    /// Records that the timer's signal is being delivered, and returns its overrun count.
    pub(crate) fn take_signal(&mut self) -> i32 {
        self.overrun = self.missed.take().unwrap_or(0).min(i32::MAX as u64);
        self.overrun as i32
    }

    /// Brings a timer descriptor up to date, and arms it again. The program is about to read it.
    pub(crate) fn before_read(&mut self, file: OwnedFd, now_ns: u64) {
        add_expirations(&file, self.expire(now_ns));
        self.file = self.next.map(|_| file);
    }

    /// Advances the timer past now, and returns the number of expirations.
    fn expire(&mut self, now_ns: u64) -> u64 {
        let Some(next) = self.next.as_mut().filter(|next| next.ns <= now_ns) else { return 0 };
        if self.interval_ns == 0 {
            self.next = None;
            return 1;
        }
        let late_ns = now_ns - next.ns + std::mem::take(&mut self.backdated_ns);
        next.ns = now_ns.saturating_add(self.interval_ns - late_ns % self.interval_ns);
        late_ns / self.interval_ns + 1
    }
}

fn add_expirations(file: &OwnedFd, count: u64) {
    if count > 0 {
        // It fails only after 2^64 unread expirations.
        let _result = unistd::write(file, &count.to_ne_bytes());
    }
}
