//! The [stalls](crate::stalls) of a program. Without a supervisor there are none.

#[cfg(supervisor)]
use std::mem::take;

use super::Process;
use crate::stalls::{Restriction, Search, Site, Stall, StallId};

impl Process {
    /// The new calls of a [`Search::Census`], each with the number of equal ones before it.
    pub fn take_census(&mut self) -> Vec<(String, u32)> {
        #[cfg(supervisor)]
        return self
            .tree
            .get_mut()
            .map(|it| take(&mut it.stalls.changes.census))
            .unwrap_or_default();
        #[cfg(not(supervisor))]
        Vec::new()
    }
}

#[cfg(supervisor)]
impl Process {
    /// Stalls the next thread that reaches a site.
    pub fn plan_stall(&mut self, site: Site) -> StallId {
        self.leave_tape(|tree| tree.stalls.arms.plan(site)).unwrap_or_default()
    }

    /// Replaces the search for stalls.
    pub fn search_stalls(&mut self, search: Search) {
        self.leave_tape(|tree| tree.stalls.set_search(search));
    }

    /// The stalls that have begun since the last call. Each lasts until the caller ends it.
    pub fn take_stalls(&mut self) -> Vec<Stall> {
        self.tree.get_mut().map(|tree| take(&mut tree.stalls.begun)).unwrap_or_default()
    }

    /// Ends or cancels a stall. Returns whether that has made a thread ready.
    pub fn end_stall(&mut self, id: StallId) -> bool {
        self.leave_tape(|tree| tree.end_stall(id)).unwrap_or(false)
    }

    /// Why the program can't be stalled at every kind of site, if that is so.
    pub fn stall_restriction(&self) -> Option<Restriction> {
        self.tree.get()?.stalls.restriction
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
