//! The part shared by the transaction checkers: the history, its anomalies and the verdict.

use super::cycle::Scope;
use super::evidence::Excerpts;
use super::model::Model;
use super::options::Options;
use super::report::Report;
use super::search;
use super::transactions::{DataType, TransactionId, Transactions};
use super::updates::Updates;
use super::version_search::Decision;
use crate::anomaly::Anomaly;
use crate::anomaly::set::Set;
use crate::{Mode, Operation, Requirement, Verdict};

/// Models that need no order of execution, the strongest first.
const TIMELESS: [&str; 4] =
    ["serializable", "snapshot-isolation", "read-committed", "read-uncommitted"];

/// Follows a history of transactions over one data type. [`ListAppend`](super::ListAppend) and
/// [`RwRegister`](super::RwRegister) judge it.
pub(super) struct TransactionChecker<D: DataType> {
    pub(super) options: Options,
    pub(super) transactions: Transactions<D>,
    pub(super) report: Report,
    pub(super) updates: Updates<D::Observed>,
    /// The reason why a history without anomalies still cannot be called valid.
    pub(super) undecided: Option<String>,
    has_invocations: bool,
}

impl<D: DataType<Observed: Ord>> TransactionChecker<D> {
    pub(super) fn new(data: D, options: Options) -> Self {
        Self {
            transactions: Transactions::new(data, options.mode),
            report: Report::default(),
            updates: Updates::default(),
            undecided: None,
            has_invocations: false,
            options,
        }
    }

    /// Processes an entry of the history. Returns the transaction that it commits, if any.
    pub(super) fn observe(&mut self, operation: &Operation) -> Option<TransactionId> {
        self.has_invocations |= operation.is_invoke() && operation.is_client();
        let transaction = self.transactions.observe(operation)?;
        if !self.transactions.is_ok(transaction) {
            return None;
        }
        self.updates.observe(transaction, self.transactions.micro_operations(transaction));
        Some(transaction)
    }

    /// Ends the history, and settles on the models that it can decide. Without invocations it has
    /// no real-time order, but an anomaly of a weaker model still refutes one that needs it.
    pub(super) fn end(&mut self) {
        self.transactions.finish();
        self.options.resolve(self.transactions.are_of_single_keys());
        let is_short = !self.has_invocations && self.transactions.without_invocation.is_some();
        if !is_short || self.options.mode == Mode::Compat {
            return;
        }
        for model in &mut self.options.models {
            let mut timeless = TIMELESS.into_iter().map(Model::known);
            if search::needed_order(Model::prohibited([*model])) == Scope::RealTime
                && let Some(weaker) = timeless.find(|it| model.implied().contains(*it))
            {
                self.undecided = Some(format!(
                    "The history has no invocations, so its real-time order is unknown, which \
                     {model} needs. To check the rest, add --consistency-models {weaker}."
                ));
                *model = weaker;
            }
        }
    }

    pub(super) fn requirement(&self) -> Requirement {
        match self.options.mode {
            Mode::Strict => Requirement::Completions,
            Mode::Compat => Requirement::Entries,
        }
    }

    /// The sets of prohibited anomalies for which the order of all writes matters, except those
    /// with a member already found.
    pub(super) fn prohibited_orders(&self) -> Vec<Set<Anomaly>> {
        let mut prohibited = self.options.needing_order();
        prohibited.retain(|set| !self.report.has_any_of(*set));
        prohibited
    }

    /// Whether the search found an execution, which satisfies the weak levels too.
    pub(super) fn is_explained(&self, decision: &Decision) -> bool {
        matches!(decision, Decision::Explained(_)) && self.has_session_order()
    }

    /// Whether the dependencies include the order of each session, if a weak level needs it.
    pub(super) fn has_session_order(&self) -> bool {
        let wanted = self.options.wanted();
        search::needed_order(wanted) != Scope::Data
            || !wanted.contains(Anomaly::NO_CAUSAL_ORDER_PROCESS)
    }

    /// The verdict on what was found. It is not valid unless the search has decided. `check` finds
    /// the anomalies of an excerpt of the history.
    pub(super) fn verdict(
        mut self,
        decision: &Decision,
        check: &dyn Fn(Options, &[Operation]) -> Report,
    ) -> Verdict {
        let prohibited = self.options.prohibited();
        if self.options.mode == Mode::Strict && self.report.has_any_of(prohibited) {
            let check = |excerpt: &[Operation]| check(self.options.clone(), excerpt);
            let mut excerpts = Excerpts::new(&self.transactions, prohibited, &check);
            self.report.edit_reported(&self.options, &mut |anomaly, case| {
                // A mismatched reply is its own proof, and excerpts do not contain it.
                if anomaly != Anomaly::REPLY_MISMATCH {
                    excerpts.complete(case);
                }
            });
        }
        let undecided = decision.doubt().map(str::to_owned).or(self.undecided);
        self.report.verdict_unless(undecided, &self.options)
    }
}
