//! The checker of linearizability.

use rustc_hash::FxHashMap;

use super::budget::{Allowance, Budget};
use super::counterexample::Described;
use super::delayed_events::{EventNumber, Span};
use super::explain::{OfKey, explain, verdict_by_key};
use super::finish::outcomes;
use super::object_checker::ObjectChecker;
use super::{Call, Model, Unsuitable};
use crate::per_key::take_key;
use crate::wording::Json;
use crate::{
    Checker, Interrupt, Operation, OperationKind, Pairing, Requirement, Validity, Value, Verdict,
};

/// Checks that a history is linearizable.
///
/// Feed it as operations happen: it decides as it goes, with a lag of the longest open operation.
/// Histories that a [`Monitor`](crate::linear::Monitor) can handle are decided at the end, with
/// keys in parallel.
///
/// # Results
///
/// For one object: `:valid?`, and on a violation `:op` (the operation that cannot have happened
/// where it did: `:index`, `:process`, `:action`), `:prefix-count` (how many operations had ended
/// before), `:configs` (what the object may have looked like just before: `:model`, and the
/// `:pending` operations that had not taken effect) and `:final-paths`: the last eight operations
/// of one valid order up to there, each as `:op` with the resulting `:model`;
/// `:final-paths-left-out` says how many come before these. By key: `:valid?`, `:results` (per key
/// `:linearizable` and `:valid?`), and `:failures` (the keys that are invalid).
#[derive(Debug)]
pub struct Linearizability<M: Model> {
    model: M,
    allowance: Allowance,
    threads: usize,
    interrupt: Interrupt,
    keyed: bool,
    open: Pairing<Begun>,
    /// The objects and their keys. A history that is not keyed has one, under nil.
    objects: Vec<(Value, Box<ObjectChecker<M>>)>,
    object_of: FxHashMap<Value, usize>,
    /// By object, the actions that failed operations attempted. A witness may cite one.
    failed: FxHashMap<usize, Vec<Described<M::Action>>>,
    unsuitable: Option<Unsuitable>,
    has_violation: bool,
    /// Whether any operation succeeded, and whether any refutable one did.
    has_success: bool,
    has_refutable: bool,
    /// The operations of each object, kept only if the results show them in full.
    kept: Option<Vec<Vec<Operation>>>,
}

/// An operation that has begun, with its value as its object sees it.
#[derive(Debug)]
struct Begun {
    /// Boxed, because it is moved between tables.
    operation: Box<Operation>,
    object: usize,
    event: EventNumber,
}

impl<M: Model> Linearizability<M> {
    /// Checks the whole history against this model.
    pub fn new(model: M) -> Self {
        Self {
            model,
            allowance: Allowance::new(Budget::default()),
            threads: 0,
            interrupt: Interrupt::default(),
            keyed: false,
            open: Pairing::new(),
            objects: Vec::new(),
            object_of: FxHashMap::default(),
            failed: FxHashMap::default(),
            unsuitable: None,
            has_violation: false,
            has_success: false,
            has_refutable: false,
            kept: None,
        }
    }

    /// Checks each key separately. Every operation's value must be a vector of a key and the value
    /// for the model.
    #[must_use]
    pub fn by_key(mut self) -> Self {
        self.keyed = true;
        self
    }

    /// Sets the limits of all searches together.
    #[must_use]
    pub fn with_budget(mut self, budget: Budget) -> Self {
        self.allowance = Allowance::new(budget);
        self
    }

    /// Sets how many threads decide keys at the end; the default is one per processor. The verdict
    /// does not depend on it.
    #[must_use]
    pub fn with_threads(mut self, threads: usize) -> Self {
        self.threads = threads;
        self
    }

    /// Gives up with `unknown` soon after `interrupt` is raised.
    #[must_use]
    pub fn with_interrupt(mut self, interrupt: Interrupt) -> Self {
        self.interrupt = interrupt;
        self
    }

    /// Gives each key the results that Maelstrom's `lin-kv` gives it: `:op`, `:last-op` and
    /// `:previous-ok` are whole operations, and there is a `:timeline`. Keeps all operations in
    /// memory until the end.
    #[must_use]
    pub fn as_maelstrom_reports(mut self) -> Self {
        self.kept = Some(Vec::new());
        self
    }

    /// Keeps an entry of an object.
    fn keep(&mut self, object: usize, operation: &Operation) {
        let Some(kept) = &mut self.kept else { return };
        if kept.len() <= object {
            kept.resize(object + 1, Vec::new());
        }
        kept[object].push(operation.clone());
    }

    fn begin(&mut self, operation: &Operation) -> Result<(), Unsuitable> {
        let mut operation = Box::new(operation.clone());
        let object = if self.keyed {
            self.object_of(split_key(&mut operation)?)
        } else {
            self.object_of(Value::Nil)
        };
        self.keep(object, &operation);
        let event = self.objects[object].1.begin();
        if let Some(lost) = self.open.begin(operation.process, Begun { operation, object, event }) {
            self.crash(&lost)?;
        }
        Ok(())
    }

    /// The object of this key.
    fn object_of(&mut self, key: Value) -> usize {
        if let Some(&object) = self.object_of.get(&key) {
            return object;
        }
        self.object_of.insert(key.clone(), self.objects.len());
        let object =
            ObjectChecker::new(self.model.clone(), self.allowance.clone(), self.interrupt.clone());
        self.objects.push((key, Box::new(object)));
        self.objects.len() - 1
    }

    fn end(&mut self, operation: &Operation) -> Result<(), Unsuitable> {
        let Some(begun) = self.open.end(operation.process) else { return Ok(()) };
        if operation.kind == OperationKind::Info {
            return self.crash(&begun);
        }
        let mut unkeyed;
        let mut end = operation;
        if self.keyed && operation.is_ok() {
            unkeyed = operation.clone();
            split_key(&mut unkeyed)?;
            end = &unkeyed;
        }
        let Begun { operation: begin, object, event } = begun;
        self.keep(object, end);
        let call = if end.is_ok() {
            Call::Ok { begin: &begin, end }
        } else {
            Call::Fail { begin: &begin, end }
        };
        let action = self.model.action(&call)?;
        let span =
            Span { process: begin.process, begin_index: begin.index, end_index: Some(end.index) };
        if !end.is_ok()
            && let Ok(Some(action)) = self.model.action(&Call::Unknown { begin: &begin })
        {
            self.failed.entry(object).or_default().push(Described { span, action });
        }
        let object = &mut self.objects[object].1;
        match action {
            Some(action) => {
                self.has_success = true;
                self.has_refutable |= self.model.is_refutable(&action);
                object.end(event, action, span);
                self.has_violation |= object.is_violated();
            }
            None => object.ignore(event),
        }
        Ok(())
    }

    fn crash(&mut self, begun: &Begun) -> Result<(), Unsuitable> {
        let action = self.model.action(&Call::Unknown { begin: &begun.operation })?;
        let object = &mut self.objects[begun.object].1;
        match action {
            Some(action) => {
                let Operation { process, index, .. } = *begun.operation;
                object.crash(
                    begun.event,
                    action,
                    Span { process, begin_index: index, end_index: None },
                );
            }
            None => object.ignore(begun.event),
        }
        Ok(())
    }
}

impl<M: Model> Checker for Linearizability<M> {
    fn observe(&mut self, operation: &Operation) {
        if self.unsuitable.is_some() || !operation.is_client() {
            return;
        }
        let result =
            if operation.is_invoke() { self.begin(operation) } else { self.end(operation) };
        self.unsuitable = result.err();
    }

    fn has_violation(&self) -> bool {
        self.has_violation
    }

    /// No requirement when reporting as Maelstrom does.
    fn requirement(&self) -> Requirement {
        if self.kept.is_some() { Requirement::Entries } else { Requirement::default() }
    }

    fn finish(mut self: Box<Self>) -> Verdict {
        for (_, begun) in std::mem::take(&mut self.open).into_open() {
            if self.unsuitable.is_none() {
                self.unsuitable = self.crash(&begun).err();
            }
        }
        if let Some(unsuitable) = self.unsuitable {
            return Verdict::unknown(unsuitable.to_string());
        }
        if !self.keyed && self.objects.is_empty() {
            return Verdict::bare(Validity::Valid);
        }
        if self.model.needs_reads() && self.has_success && !self.has_refutable {
            return Verdict::unknown(
                "No successful operation observed the state, as a read does, so nothing was \
                 checked.",
            );
        }
        self.object_of = FxHashMap::default();
        let components =
            |(key, object): (Value, Box<ObjectChecker<M>>)| (key, object.into_components());
        let (keys, objects): (Vec<Value>, Vec<_>) =
            self.objects.into_iter().map(components).unzip();
        let outcomes = outcomes(objects, &self.allowance, self.threads);
        let of_key = |((key, outcome), object): ((Value, _), usize)| {
            let failed = self.failed.remove(&object).unwrap_or_default();
            let (outcome, verdict) =
                explain(&self.model, self.keyed.then_some(&key), outcome, &failed, &self.interrupt);
            let operations = self
                .kept
                .as_mut()
                .map(|kept| kept.get_mut(object).map(std::mem::take).unwrap_or_default());
            OfKey { key, outcome, verdict, operations }
        };
        let mut keys: Vec<OfKey> = keys.into_iter().zip(outcomes).zip(0..).map(of_key).collect();
        if self.keyed { verdict_by_key(keys) } else { keys.remove(0).verdict }
    }
}

/// Takes the key out of an operation's value.
fn split_key(operation: &mut Operation) -> Result<Value, Unsuitable> {
    take_key(operation).ok_or_else(|| {
        let value = Json(&operation.value);
        Unsuitable::new(
            operation,
            format!("its value is {value}, which is not a [key, value] pair"),
        )
    })
}
