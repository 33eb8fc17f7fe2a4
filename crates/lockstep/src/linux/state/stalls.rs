//! The state of a program's [stalls](crate::stalls).
//!
//! - `arms`: the sites that are waiting for a thread;
//! - `breakpoints`: how a process is made to stop at them;
//! - `sampler`, `changes`: which sites a search arms.

pub(crate) mod arms;
pub(crate) mod breakpoints;
mod changes;
pub(crate) mod sampler;

use std::collections::BTreeMap;

use self::arms::Arms;
use self::breakpoints::Breakpoints;
use self::changes::Changes;
use self::sampler::Sampler;
use crate::linux::kernel::Id;
use crate::linux::kernel::ptrace::Signals;
use crate::linux::models::futexes::AddressSpace;
use crate::stalls::{Point, Restriction, Search, Site, Stall, StallId};

#[derive(Debug)]
pub(crate) struct Stalls {
    pub(crate) arms: Arms,
    pub(crate) sampler: Sampler,
    pub(crate) changes: Changes,
    pub(crate) spaces: BTreeMap<AddressSpace, Breakpoints>,
    pub(crate) held: BTreeMap<StallId, Held>,
    /// The stalls that the caller has not taken yet.
    pub(crate) begun: Vec<Stall>,
    /// The signals that the running thread blocks.
    pub(crate) mask: Signals,
    pub(crate) restriction: Option<Restriction>,
    /// Whether the search has seen two threads at once. A program that starts a thread per request
    /// has only one between its steps.
    pub(crate) has_had_threads: bool,
    /// The thread that has last read stdin.
    pub(crate) reader: Option<Id>,
}

/// A stalled thread.
#[derive(Debug)]
pub(crate) struct Held {
    pub(crate) thread: Id,
    pub(crate) since_ns: u64,
    /// The address and the value of a store that ends its current instruction.
    pub(crate) store: Option<(u64, Vec<u8>)>,
}

impl Stalls {
    pub(crate) fn new(seed: u64) -> Stalls {
        Stalls {
            arms: Arms::default(),
            sampler: Sampler::new(seed),
            changes: Changes::default(),
            spaces: BTreeMap::new(),
            held: BTreeMap::new(),
            begun: Vec::new(),
            mask: 0,
            restriction: None,
            has_had_threads: false,
            reader: None,
        }
    }

    pub(crate) fn set_search(&mut self, search: Search) {
        self.sampler.skips_calls = search == Search::Instructions;
        let search = if self.sampler.skips_calls { Search::Races } else { search };
        if std::mem::replace(&mut self.sampler.search, search) != search {
            self.arms.forget_sampled(|_| true);
            self.changes = Changes::default();
        }
    }

    /// Arms the call that a thread is about to make, if the search chooses it.
    pub(crate) fn observe_change(&mut self, point: &Point, hit: u32, now_ns: u64) {
        if let Some(since_ns) = self.changes.observe(point, hit, now_ns, self.sampler.search) {
            self.arms.sample(Site { hit, ..point.clone().into() }, self.sampler.stamp(since_ns));
        }
    }
}
