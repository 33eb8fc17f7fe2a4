//! The [stalls](crate::stalls) of a program. Without a supervisor there are none.

use super::Process;
use crate::stalls::{Restriction, Search, Site, Stall, StallId};

impl Process {
    /// The new calls of a [`Search::Census`], each with the number of equal ones before it.
    pub fn take_census(&mut self) -> Vec<(String, u32)> {
        #[cfg(supervisor)]
        return std::mem::take(&mut self.tree.stalls.changes.census);
        #[cfg(not(supervisor))]
        Vec::new()
    }
}

#[cfg(supervisor)]
impl Process {
    /// Stalls the next thread that reaches a site.
    pub fn plan_stall(&mut self, site: Site) -> StallId {
        self.tree.stalls.arms.plan(site)
    }

    /// Replaces the search for stalls.
    pub fn search_stalls(&mut self, search: Search) {
        self.tree.stalls.set_search(search);
    }

    /// The stalls that have begun since the last call. Each lasts until the caller ends it.
    pub fn take_stalls(&mut self) -> Vec<Stall> {
        std::mem::take(&mut self.tree.stalls.begun)
    }

    /// Ends or cancels a stall. Returns whether that has made a thread ready.
    pub fn end_stall(&mut self, id: StallId) -> bool {
        self.tree.end_stall(id)
    }

    /// Why the program can't be stalled at every kind of site, if that is so.
    pub fn stall_restriction(&self) -> Option<Restriction> {
        self.tree.stalls.restriction
    }
}

#[cfg(not(supervisor))]
#[expect(missing_docs, reason = "stubs of the methods above")]
impl Process {
    pub fn plan_stall(&mut self, _site: Site) -> StallId {
        StallId::default()
    }

    pub fn search_stalls(&mut self, _search: Search) {}

    pub fn take_stalls(&mut self) -> Vec<Stall> {
        Vec::new()
    }

    pub fn end_stall(&mut self, _id: StallId) -> bool {
        false
    }

    pub fn stall_restriction(&self) -> Option<Restriction> {
        None
    }
}
