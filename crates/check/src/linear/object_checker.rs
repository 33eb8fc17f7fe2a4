//! The checker of one object, such as that of one key.

use rustc_hash::FxHashMap;

use super::Model;
use super::budget::Allowance;
use super::component::Component;
use super::delayed_events::{DelayedEvents, EventNumber, Span};
use crate::Interrupt;

/// Buffers the events of one object's history until their outcomes are known, and passes each to
/// the component of the state that it concerns.
#[derive(Debug)]
pub(super) struct ObjectChecker<M: Model> {
    model: M,
    allowance: Allowance,
    interrupt: Interrupt,
    events: DelayedEvents<M::Action>,
    /// One for each component of the state, if the model decomposes; else there is one.
    components: Vec<Component<M>>,
    /// The index in `components` of each component of the state, if the model decomposes.
    indices: Option<Box<FxHashMap<u64, usize>>>,
    /// Whether no order fits one of the components.
    is_violated: bool,
}

impl<M: Model> ObjectChecker<M> {
    pub(super) fn new(model: M, allowance: Allowance, interrupt: Interrupt) -> Self {
        let indices = model.decomposes().then(Box::default);
        Self {
            model,
            allowance,
            interrupt,
            events: DelayedEvents::new(),
            components: Vec::new(),
            indices,
            is_violated: false,
        }
    }

    /// Whether a violation is certain, whatever follows.
    pub(super) fn is_violated(&self) -> bool {
        self.is_violated
    }

    /// An operation begins.
    pub(super) fn begin(&mut self) -> EventNumber {
        self.events.begin()
    }

    /// Completes the operation that began at event `begin`, with its action.
    pub(super) fn end(&mut self, begin: EventNumber, action: M::Action, span: Span) {
        let component = self.component(&action);
        self.events.end(begin, action, span, component);
        self.advance();
    }

    /// The outcome of the operation that began at this event is unknown.
    pub(super) fn crash(&mut self, begin: EventNumber, action: M::Action, span: Span) {
        let component = self.component(&action);
        self.events.crash(begin, action, span, component);
        self.advance();
    }

    /// The operation that began at this event neither changed nor saw anything.
    pub(super) fn ignore(&mut self, begin: EventNumber) {
        self.events.ignore(begin);
        self.advance();
    }

    /// The components, when every operation has ended, crashed or was ignored. The object is
    /// linearizable if all of them are.
    pub(super) fn into_components(self) -> Vec<Component<M>> {
        self.components
    }

    fn advance(&mut self) {
        while let Some((number, event)) = self.events.next() {
            if self.is_violated {
                continue;
            }
            let next = self.components.len();
            let index =
                self.indices.as_mut().map_or(0, |indices| *indices.entry(number).or_insert(next));
            if index == next {
                let (model, interrupt) = (self.model.clone(), self.interrupt.clone());
                let component = Component::new(model, &self.allowance, interrupt);
                self.components.reserve_exact(if self.indices.is_none() { 1 } else { next.max(1) });
                self.components.push(component);
            }
            let component = &mut self.components[index];
            component.follow(event, &self.allowance);
            self.is_violated = component.is_violated();
        }
    }

    /// The component of the state that an action concerns, if the model decomposes.
    fn component(&self, action: &M::Action) -> u64 {
        if self.model.decomposes() { self.model.component(action).unwrap_or_default() } else { 0 }
    }
}
