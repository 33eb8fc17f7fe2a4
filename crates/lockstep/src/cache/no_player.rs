//! Without a supervisor, no program has a tape.

use std::cell::OnceCell;
use std::time::Duration;

use super::{Cache, InitialFiles};
use crate::calls::{Call, Reply, View};
use crate::error::{StartError, StepError};
use crate::imp::Tree;
use crate::program::Program;

/// Uninhabited, so its methods are never called.
#[derive(Debug)]
pub(crate) enum Player {}

impl Player {
    pub(crate) fn start(
        _: &Cache,
        _: &Program,
        _: Option<&InitialFiles>,
    ) -> Option<Result<(Player, Option<Tree>, View), StartError>> {
        None
    }

    pub(crate) fn follow(&mut self, _: &Call<'_>, _: &mut View) -> Option<Reply> {
        match *self {}
    }

    pub(crate) fn prepare(&mut self, _: &Call<'_>, _: &Tree) {}

    pub(crate) fn measure<T>(&self, _: impl FnOnce() -> T) -> (T, Duration) {
        match *self {}
    }

    pub(crate) fn record(
        &mut self,
        _: Call<'_>,
        _: &(Reply, Result<(), StepError>),
        _: Duration,
        _: &View,
        _: &mut OnceCell<Tree>,
    ) {
    }

    pub(crate) fn ask<'a, T>(
        &self,
        _: impl Fn(&Tree) -> T,
        _: impl FnOnce() -> Option<&'a Tree>,
    ) -> T {
        match *self {}
    }

    pub(crate) fn restore(&self) -> Option<Tree> {
        match *self {}
    }

    pub(crate) fn set_budget(&mut self, _: Duration) {}

    pub(crate) fn leave_tape(&mut self) {}

    pub(crate) fn finish(self, _: Option<Tree>) {}
}
