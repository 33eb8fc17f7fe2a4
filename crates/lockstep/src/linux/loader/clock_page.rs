//! The clock that a program reads without a system call.
//!
//! Time does not advance during a step, so a program need not ask the supervisor for it. Every
//! runtime reads the time through the vDSO, a small library that the kernel maps into each program.
//! Its functions are replaced with ones that read a page, which the supervisor shares with all
//! processes of the tree and updates once per step. If that isn't possible, the vDSO is hidden, and
//! the program makes system calls. It sees the same times either way.
//!
//! A thread that spins on the clock must still be detected. So each clock read records its call
//! site in the page, and a thread is granted only as many reads as are certain not to trigger a
//! pause.
//!
//! The page also holds the state that shortcuts need (`permits`).

mod permits;
mod vdso;

use std::io;
use std::rc::Rc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

use nix::libc;
pub(crate) use permits::Permits;

use super::shortcuts::map_areas;
use crate::linux::kernel::arch::{
    CALL_SITES, CLOCKS, MICROSECONDS, PAGE_ADDRESS, READS_LEFT, Sysno, TICKING, TICKS,
};
use crate::linux::kernel::copying::{Refusal, Saved, Saver, constant, copy_rules};
use crate::linux::kernel::injection::Injector;
use crate::linux::kernel::memory::Memory;
use crate::linux::kernel::sys::{PAGE_WORDS, SharedPage};
use crate::linux::kernel::{Id, Result, Tid, optional};
use crate::linux::models::spin::{CallSite, SpinDetector, SpinLimits};

/// How many clock reads the page can record.
const MAX_READS: u64 = ((PAGE_WORDS - CALL_SITES) / 2) as u64;
const NS_PER_S: u64 = 1_000_000_000;

#[derive(Debug)]
pub(crate) struct ClockPage {
    /// Copies inherit the mapping, so they share it with their template. Only one of them exists.
    page: Rc<SharedPage>,
    /// The thread that had the last turn.
    pub(crate) reader: Id,
    /// How many clock reads it was granted, beyond those already counted.
    granted: u64,
    /// Likewise for empty polls.
    granted_polls: u64,
}

copy_rules!(ClockPage {
    page: custom(save_words),
    reader: same,
    granted: same,
    granted_polls: same,
});

impl ClockPage {
    pub(crate) fn new() -> io::Result<ClockPage> {
        Ok(ClockPage { page: Rc::new(SharedPage::new()?), reader: 0, granted: 0, granted_polls: 0 })
    }

    /// The id of its segment.
    pub(crate) fn id(&self) -> i32 {
        self.page.id()
    }

    /// Sets the clocks. `ns_of` returns the reading of the clock with a given number, if it exists.
    /// `ticking` has a bit for each clock that advances when it is read.
    pub(crate) fn set(&self, ticking: u64, ns_of: impl Fn(i32) -> Option<u64>) {
        self.page[TICKING].store(ticking, Relaxed);
        for clock in 0..CLOCKS {
            let (seconds, nanoseconds) =
                ns_of(clock as i32).map_or((0, u64::MAX), |ns| (ns / NS_PER_S, ns % NS_PER_S));
            self.page[2 * clock].store(seconds, Relaxed);
            self.page[2 * clock + 1].store(nanoseconds, Relaxed);
        }
        let time_of_day_ns = self.page[2 * libc::CLOCK_REALTIME as usize + 1].load(Relaxed);
        self.page[MICROSECONDS].store(time_of_day_ns / 1000, Relaxed);
    }

    /// The number of reads of a ticking clock, which the page adds to its value.
    pub(crate) fn ticks(&self) -> &AtomicU64 {
        &self.page[TICKS]
    }

    /// Grants the running thread as many clock reads as are certain not to trigger a pause.
    pub(crate) fn grant(&mut self, reader: Id, detector: &SpinDetector, limits: SpinLimits) {
        self.reader = reader;
        self.granted = u64::from(detector.safe_reads(limits)).min(MAX_READS);
        self.page[READS_LEFT].store(self.granted, Relaxed);
    }

    /// Reports the clock reads since the last grant to `detector`.
    pub(crate) fn count(&mut self, detector: &mut SpinDetector, limits: SpinLimits) {
        // A program may write to the page, and then only harms itself.
        let left = self.page[READS_LEFT].load(Relaxed).min(self.granted);
        for slot in (left..self.granted).rev() {
            let word = CALL_SITES + 2 * slot as usize;
            let call_site: CallSite =
                (self.page[word].load(Relaxed), self.page[word + 1].load(Relaxed));
            let _none = detector.observe(call_site, limits);
        }
        self.granted = left;
    }

    /// Maps the page into a freshly loaded program whose vDSO is at `vdso`. Returns false if that
    /// fails; the vDSO is then unusable.
    pub(super) fn map_into(&self, tid: Tid, vdso: u64, stack: u64) -> Result<bool> {
        let Ok(instruction) = vdso::replace(&Memory(tid).open()?, vdso) else { return Ok(false) };
        Injector::at_start(tid, instruction, |injector| {
            let mapped = injector.call(Sysno::shmat, &[self.page.id() as u64, PAGE_ADDRESS]);
            let is_mapped = optional(mapped)? == Some(PAGE_ADDRESS);
            if is_mapped {
                map_areas(injector, stack)?;
            }
            Ok(is_mapped)
        })
    }
}

#[expect(clippy::unnecessary_wraps, reason = "all rules have one signature")]
fn save_words(
    page: &Rc<SharedPage>,
    _: &mut Saver,
) -> std::result::Result<Saved<Rc<SharedPage>>, Refusal> {
    let (page, words) = (Rc::clone(page), page.each_ref().map(|word| word.load(Relaxed)));
    Ok(constant(move || {
        page.iter().zip(words).for_each(|(word, value)| word.store(value, Relaxed));
        Rc::clone(&page)
    }))
}
