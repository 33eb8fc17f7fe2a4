//! The operations that a file's clients invoke.

use std::collections::VecDeque;
use std::time::Duration;

use glomers_check::{Name, Operation, Value};
use glomers_node::Random;
use glomers_plan::Plan;

use super::functions::Argument;
use super::{FileOperation, FileWorkload, FinalPhase};
use crate::generator::{
    Context, EachThread, Generator, Next, OperationRequest, Stagger, TimeLimit,
};
use crate::transactions::{Keys, Transactions};

/// The time limit and rate for repeating each final operation. A node that invents elements would
/// never run out, and under virtual time its replies would take no time.
const DRAIN_LIMIT: Duration = Duration::from_secs(10);
const DRAIN_RATE_HZ: f64 = 1000.0;

/// Chooses operations at random, by their weights.
pub(super) struct Traffic {
    workload: &'static FileWorkload,
    total_weight: u64,
    /// The counter for unique values.
    next: u64,
    keys: Keys,
    transactions: Option<Transactions>,
}

impl Traffic {
    pub(super) fn new(workload: &'static FileWorkload, plan: &Plan) -> Self {
        let write =
            workload.operations.iter().find_map(|operation| match operation.function.takes {
                Argument::Transaction(write) => Some(write),
                _ => None,
            });
        Self {
            workload,
            total_weight: workload.operations.iter().map(|operation| operation.weight).sum(),
            next: 0,
            keys: Keys::new(&plan.settings),
            transactions: write.map(|write| Transactions::new(write, &plan.settings)),
        }
    }

    /// The function and the argument of the next operation.
    pub(super) fn generate(&mut self, random: &mut Random) -> (Name, Value) {
        let operation = self.next_operation(random);
        let function = operation.function;
        if let (Argument::Transaction(_), Some(transactions)) =
            (function.takes, &mut self.transactions)
        {
            return transactions.generate(random);
        }
        let mut argument = function.takes.generate(&mut self.next, &operation.values, random);
        if operation.has_key {
            let index = self.keys.generate(random);
            let key =
                if function.is_read { self.keys.read(index) } else { self.keys.write(index).0 };
            argument = Value::Vector(vec![Value::from(key), argument]);
        }
        (function.name.into(), argument)
    }

    fn next_operation(&self, random: &mut Random) -> &'static FileOperation {
        let mut left = random.below(self.total_weight);
        let chosen = self.workload.operations.iter().find(|operation| {
            let is_chosen = left < operation.weight;
            left = left.saturating_sub(operation.weight);
            is_chosen
        });
        chosen.expect("the weights add up to their total")
    }
}

/// The final operations, one after the other. `None` if there are none.
pub(super) fn final_operations(workload: &FileWorkload) -> Option<Box<dyn Generator>> {
    let last = |operation: &FileOperation| {
        let request = OperationRequest::new(0, operation.function.name, ()).with("final?", true);
        match operation.last {
            FinalPhase::Nothing => None,
            FinalPhase::Once => Some(EachThread::new(request)),
            FinalPhase::Drain => Some(EachThread::until_nothing(request)),
        }
    };
    let limited = |each| TimeLimit::new(DRAIN_LIMIT, Stagger::new(DRAIN_RATE_HZ, each));
    let generators: VecDeque<FinalOperation> =
        workload.operations.iter().filter_map(last).map(limited).collect();
    (!generators.is_empty()).then(|| Box::new(Sequence(generators)) as Box<dyn Generator>)
}

type FinalOperation = TimeLimit<Stagger<EachThread>>;

/// Generators one after the other.
struct Sequence(VecDeque<FinalOperation>);

impl Generator for Sequence {
    fn next(&mut self, context: &mut Context<'_>) -> Next {
        while let Some(first) = self.0.front_mut() {
            match first.next(context) {
                Next::Done => _ = self.0.pop_front(),
                next => return next,
            }
        }
        Next::Done
    }

    fn observe(&mut self, thread: usize, operation: &Operation) {
        if let Some(first) = self.0.front_mut() {
            first.observe(thread, operation);
        }
    }
}
