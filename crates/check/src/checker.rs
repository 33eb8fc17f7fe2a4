//! The checker trait, and wrappers that guard and combine checkers.

use std::any::Any;
use std::borrow::Cow;
use std::panic::{AssertUnwindSafe, catch_unwind};

use crate::coverage::{Coverage, Required};
use crate::scope::Scope;
use crate::well_formed::{Before, WellFormedness};
use crate::{Finding, History, Operation, Requirement, Stats, Validity, Verdict};

/// Observes every operation as it happens, and returns a verdict at the end.
///
/// A checker sees each entry once, in history order, so that its verdict can be ready when the test
/// ends. It uses no clock, randomness or I/O: the same history always gets the same verdict.
pub trait Checker {
    /// Processes the next entry of the history.
    fn observe(&mut self, operation: &Operation);

    /// Whether the verdict is already certain to be invalid, whatever follows. A checker that
    /// decides only at the end returns `false`. Must be *O(1)*: it is called after every operation.
    fn has_violation(&self) -> bool {
        false
    }

    /// The checker's requirement on the history, which [`Guarded`] enforces.
    fn requirement(&self) -> Requirement {
        Requirement::default()
    }

    /// The missing invocation of a completed operation, if the verdict depends on it. A new checker
    /// that observes this entry before all others can give a more definite verdict.
    fn missing_beginning(&self) -> Option<&Operation> {
        None
    }

    /// Returns the verdict on all observed operations.
    fn finish(self: Box<Self>) -> Verdict;
}

impl Checker for Box<dyn Checker> {
    fn observe(&mut self, operation: &Operation) {
        (**self).observe(operation);
    }

    fn has_violation(&self) -> bool {
        (**self).has_violation()
    }

    fn requirement(&self) -> Requirement {
        (**self).requirement()
    }

    fn missing_beginning(&self) -> Option<&Operation> {
        (**self).missing_beginning()
    }

    fn finish(self: Box<Self>) -> Verdict {
        (*self).finish()
    }
}

/// Selects the strict verdict or Maelstrom's.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Mode {
    /// Checks the guarantee in full. If Maelstrom would accept a history that this mode rejects, a
    /// finding says so.
    #[default]
    Strict,
    /// Reproduces Maelstrom's verdict exactly, including its leniencies.
    Compat,
}

impl Mode {
    /// The requirement of a checker of single operations. Compat mode must give Maelstrom's verdict
    /// on any history, so it requires nothing.
    pub(crate) fn requirement(self) -> Requirement {
        match self {
            Self::Strict => Requirement::Operations,
            Self::Compat => Requirement::Entries,
        }
    }
}

/// Runs a checker over a whole history and returns its verdict. The checker is [`Guarded`].
pub fn check(history: &History, checker: impl Checker + 'static) -> Verdict {
    let mut guarded = Guarded::new(Box::new(checker));
    if let Some(beginning) = guarded.missing_beginning_of(history) {
        guarded.observe(&beginning);
    }
    for operation in history.operations() {
        guarded.observe(operation);
    }
    Box::new(guarded).finish()
}

/// Wraps a checker and validates its input. It copies the invocation's value to the completion of a
/// write or other update. A client that continues after an operation of unknown outcome counts as a
/// new process from then on, since that operation may still take effect. The verdict is `unknown`
///
/// - if the history is [`Malformed`](crate::Malformed) for what the checker
///   [requires](Checker::requirement); the verdict names the offending entry. An earlier violation
///   still counts, unless the missing or misordered entry could explain it;
/// - if a checker of the [`registry`](crate::registry) would skip a function that it does not know,
///   or merge the operations of several keys;
/// - if no client operation has completed, so that nothing was checked;
/// - if the checker panics; the verdict includes the panic message.
///
/// ```
/// use glomers_check::{Checker, Guarded, Operation, OperationKind, Validity, Verdict};
///
/// struct Faulty;
/// impl Checker for Faulty {
///     fn observe(&mut self, _: &Operation) {}
///     fn finish(self: Box<Self>) -> Verdict { panic!("a table is empty") }
/// }
///
/// let verdict = Box::new(Guarded::new(Box::new(Faulty))).finish();
/// assert_eq!(verdict.validity, Validity::Unknown);
/// assert!(verdict.findings[0].sentence.contains("a table is empty"));
///
/// let mut guarded = Guarded::new(Box::new(Faulty));
/// guarded.observe(&Operation::invoke(7, "write", 3).completed(OperationKind::Ok, 3));
/// let verdict = Box::new(guarded).finish();
/// assert!(
///     verdict.findings[0]
///         .sentence
///         .contains("client 7's write completes at index 0, but has no invocation")
/// );
/// ```
pub struct Guarded {
    checker: Option<Box<dyn Checker>>,
    well_formedness: Option<WellFormedness>,
    scope: Option<Scope>,
    coverage: Coverage,
    required_coverage: Required,
    stopped: Option<Stopped>,
}

/// The reason why a checker receives no more entries.
struct Stopped {
    reason: String,
    /// The missing invocation that a verdict on the earlier entries depends on.
    missing: Option<Operation>,
}

impl Guarded {
    /// Guards this checker.
    pub fn new(checker: Box<dyn Checker>) -> Self {
        let well_formedness = WellFormedness::new(checker.requirement());
        Self {
            checker: Some(checker),
            well_formedness,
            scope: None,
            coverage: Coverage::default(),
            required_coverage: Required::Nothing,
            stopped: None,
        }
    }

    /// Restricts the checker to the operations that it covers.
    pub(crate) fn within(self, scope: Option<Scope>) -> Self {
        Self { scope, ..self }
    }

    /// Makes the verdict unknown instead of valid if the history has less coverage than this.
    pub(crate) fn requiring(self, required_coverage: Required) -> Self {
        Self { required_coverage, ..self }
    }

    /// Reconstructs the invocation of the first completion that lacks one.
    fn missing_beginning_of(&self, history: &History) -> Option<Operation> {
        let mut stage = self.well_formedness.as_ref()?.restarted();
        let fault = |operation| Some((stage.observe(operation).err()?, operation));
        let (malformed, end) = history.operations().iter().find_map(fault)?;
        match malformed.before(end) {
            Before::Depends(beginning) => Some(beginning),
            Before::Certain | Before::Doubtful => None,
        }
    }

    /// The checker is never used again after a panic, so that a half-changed state cannot be seen.
    fn stop(&mut self, reason: String) {
        self.checker = None;
        self.stopped = Some(Stopped { reason, missing: None });
    }
}

impl Checker for Guarded {
    fn observe(&mut self, operation: &Operation) {
        if self.stopped.is_some() {
            return;
        }
        if let Some(Err(uncovered)) = self.scope.as_mut().map(|scope| scope.observe(operation)) {
            return self.stop(uncovered.to_string());
        }
        self.coverage.observe(operation);
        let Some(checker) = &mut self.checker else { return };
        let mut seen = Cow::Borrowed(operation);
        if let Some(stage) = &mut self.well_formedness {
            match stage.observe(operation) {
                Ok(entry) => seen = entry,
                Err(malformed) => {
                    let before = stage.leaves(&malformed, operation);
                    let reason = format!("The history is malformed: {malformed}").replacen(
                        &format!("client {}", operation.process),
                        &format!("client {}", operation.client_name()),
                        1,
                    );
                    let reason = if reason.ends_with('?') { reason } else { reason + "." };
                    match before {
                        Before::Certain => self.stopped = Some(Stopped { reason, missing: None }),
                        Before::Depends(beginning) => {
                            self.checker = None;
                            self.stopped = Some(Stopped { reason, missing: Some(beginning) });
                        }
                        Before::Doubtful => self.stop(reason),
                    }
                    return;
                }
            }
        }
        if let Err(panic) = catch_unwind(AssertUnwindSafe(|| checker.observe(&seen))) {
            let panic = panic_text(&*panic);
            self.stop(format!("The checker crashed at operation {}: {panic}", operation.index));
        }
    }

    fn has_violation(&self) -> bool {
        self.checker.as_ref().is_some_and(Checker::has_violation)
    }

    /// No requirement: the guard enforces the inner checker's requirement itself.
    fn requirement(&self) -> Requirement {
        Requirement::Entries
    }

    fn missing_beginning(&self) -> Option<&Operation> {
        let stopped = self.stopped.as_ref().and_then(|stopped| stopped.missing.as_ref());
        stopped.or_else(|| self.checker.as_ref()?.missing_beginning())
    }

    fn finish(self: Box<Self>) -> Verdict {
        let Self { checker, well_formedness, stopped, coverage, required_coverage, .. } = *self;
        let judged = checker.map(|checker| {
            catch_unwind(AssertUnwindSafe(|| checker.finish())).unwrap_or_else(|panic| {
                let panic = panic_text(&*panic);
                Verdict::unknown(format!("The checker crashed at the end of the history: {panic}"))
            })
        });
        let mut verdict = match (judged, stopped) {
            (Some(verdict), None) => verdict,
            (Some(verdict), Some(Stopped { reason, .. }))
                if verdict.validity == Validity::Invalid =>
            {
                verdict.with_finding(Finding::new(
                    format!("{reason} Only the earlier operations were checked."),
                    [],
                ))
            }
            (_, stopped) => {
                return Verdict::unknown(
                    stopped.map_or_else(String::new, |stopped| stopped.reason),
                );
            }
        };
        if verdict.validity == Validity::Valid {
            if well_formedness.as_ref().is_some_and(|stage| !stage.has_outcome()) {
                return Verdict::unknown(
                    "No operation has a known outcome, so nothing was checked.",
                );
            }
            if let Some(reason) = coverage.shortfall(required_coverage) {
                verdict.validity = Validity::Unknown;
                verdict.results.insert("valid?", Validity::Unknown);
                verdict.results.insert("error", reason);
                verdict.findings.insert(0, Finding::new(reason, []));
            }
        }
        if let Some(stage) = well_formedness {
            stage.restore_clients(&mut verdict);
        }
        verdict
    }
}

fn panic_text(panic: &(dyn Any + Send)) -> &str {
    panic
        .downcast_ref::<&str>()
        .copied()
        .or_else(|| panic.downcast_ref::<String>().map(String::as_str))
        .unwrap_or("no message")
}

/// Runs a strict checker alongside one that mimics upstream. The verdict is the strict one; a
/// finding notes when upstream's would differ.
///
/// ```
/// use glomers_check::txn::{Options, RwRegister, VersionOrders};
/// use glomers_check::{Compared, History, Mode, Operation, OperationKind, check, edn};
/// // A read of a value that was never written.
/// let options = |mode| Options { mode, ..Options::default() };
/// let read = Operation::invoke(0, "txn", edn::read("[[:r :x nil]]")?);
/// let answer = read.completed(OperationKind::Ok, edn::read("[[:r :x 7]]")?);
/// let registers = |mode| RwRegister::new(options(mode), VersionOrders::default());
/// let verdict = check(
///     &History::new(vec![read, answer]),
///     Compared::new(registers(Mode::Strict), registers(Mode::Compat)),
/// );
/// assert_eq!(verdict.validity.to_string(), "invalid");
/// assert_eq!(verdict.findings.last().unwrap().sentence, "Maelstrom would call this unknown.");
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
pub struct Compared {
    strict: Guarded,
    compat: Guarded,
    /// Maelstrom also requires at least one successful operation for every function.
    stats: Stats,
}

impl Compared {
    /// Compares two checkers of the same guarantee. `compat` sees every history, however malformed.
    pub fn new(strict: impl Checker + 'static, compat: impl Checker + 'static) -> Self {
        Self {
            strict: Guarded::new(Box::new(strict)),
            compat: Guarded::new(Box::new(compat)),
            stats: Stats::new(Mode::Compat),
        }
    }
}

impl Checker for Compared {
    fn observe(&mut self, operation: &Operation) {
        self.strict.observe(operation);
        self.compat.observe(operation);
        self.stats.observe(operation);
    }

    fn has_violation(&self) -> bool {
        self.strict.has_violation()
    }

    /// No requirement: each checker has its own guard.
    fn requirement(&self) -> Requirement {
        Requirement::Entries
    }

    fn missing_beginning(&self) -> Option<&Operation> {
        self.strict.missing_beginning()
    }

    fn finish(self: Box<Self>) -> Verdict {
        let Self { strict, compat, stats } = *self;
        let mut verdict = Box::new(strict).finish();
        let upstream = Box::new(compat).finish().validity.max(stats.validity());
        verdict.findings.extend(upstream_finding(verdict.validity, upstream));
        verdict
    }
}

/// A remark with upstream's verdict, if it differs from the strict one.
pub(crate) fn upstream_finding(strict: Validity, upstream: Validity) -> Option<Finding> {
    (strict != upstream).then(|| Finding::upstream(upstream_sentence(upstream), upstream))
}

/// Like `upstream_finding`, but for the checker of one of Jepsen's own tests.
pub(crate) fn jepsen_finding(strict: Validity, jepsen: Validity) -> Option<Finding> {
    (strict != jepsen)
        .then(|| Finding::upstream(format!("Jepsen would call this {jepsen}."), jepsen))
}

/// The sentence that reports upstream's differing verdict.
pub fn upstream_sentence(upstream: Validity) -> String {
    format!("Maelstrom would call this {upstream}.")
}
