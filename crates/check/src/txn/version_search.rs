//! The search for an order of the writes that explains everything.
//!
//! Often it is unknown which of two writes of a key came first: registers do not show it, and the
//! last appends to a list may never have been read. A model holds if and only if some order of the
//! writes has no cycle that the model forbids. For registers this is NP-complete (Biswas and Enea,
//! OOPSLA 2019), but real histories are seldom hard.
//!
//! - `question`: the input, and conflicts;
//! - `encoding`: the graph in which a model forbids every cycle;
//! - `dag`: a topological order of that graph, which starts as the order of real time;
//! - `agenda`: the order of writes that it implies;
//! - `facts`: guesses, their consequences, and clause learning;
//! - `solver`: the loop that repairs the order;
//! - `witness`: the independent check of an order that was found;
//! - `refutation`: the explanation if there is none.

mod agenda;
mod dag;
mod encoding;
mod facts;
mod question;
mod refutation;
mod solver;
mod witness;

use self::question::Conflict;
pub(super) use self::question::{Question, Write};
use self::solver::Failure;
use self::witness::Witness;
use super::cycle::{CycleKind, Family, Scope};
use super::judged::{InferredOrder, Judged};
use super::report::Report;
use crate::anomaly::Anomaly;
use crate::anomaly::set::Set;

/// An attempt at a stronger level gets this fraction of the steps.
const STRONGER_LEVEL_DIVISOR: u64 = 4;

/// The outcome of the search. The verdict is built from it.
#[derive(Debug)]
#[must_use]
pub(super) enum Decision {
    /// The verdict does not depend on the order of the writes.
    Unneeded,
    /// For each set of prohibited anomalies, an order of the writes has none of them.
    Explained(Witness),
    /// For some set there is no such order, and the report says why. The others were decided too.
    Refuted,
    /// The search gave up on some set.
    Open,
}

impl Decision {
    /// Why the history cannot be called valid, even if no anomaly was found.
    pub(super) fn doubt(&self) -> Option<&'static str> {
        match self {
            Self::Unneeded | Self::Explained(Witness { .. }) | Self::Refuted => None,
            Self::Open => Some(
                "The history does not show in which order some keys were written, and the checker \
                 reached its limit before it found a valid order. Record a shorter history, use \
                 fewer clients, or read each key before writing it.",
            ),
        }
    }
}

/// Looks for an order of the writes that explains everything, for each of these sets of prohibited
/// anomalies, and reports where there is none.
pub(super) fn decide<V: InferredOrder>(
    history: &Judged<'_, V>,
    question: &Question<'_>,
    prohibited: &[Set<Anomaly>],
    least_scope: Scope,
    report: &mut Report,
) -> Decision {
    let mut decision = Decision::Unneeded;
    for &prohibited in prohibited {
        let next = match search(question, prohibited) {
            Ok(witness) => Decision::Explained(witness),
            Err(Some(conflicts)) => {
                let anomaly = refutation::common_anomaly(&conflicts, least_scope, prohibited);
                report.add(anomaly, || refutation::case(history, &conflicts, question));
                Decision::Refuted
            }
            Err(None) => Decision::Open,
        };
        decision = match (decision, next) {
            (Decision::Open, _) | (_, Decision::Open) => Decision::Open,
            (Decision::Refuted, _) => Decision::Refuted,
            (_, next) => next,
        };
    }
    decision
}

/// Finds an order without prohibited cycles, or conflicts that rule out every order, or neither.
///
/// An order that is valid at a stronger level is valid at this one, and is easier to find: real
/// time and sessions keep each transaction close to its true position. So those levels come first.
fn search(
    question: &Question<'_>,
    prohibited: Set<Anomaly>,
) -> Result<Witness, Option<Vec<Conflict>>> {
    let step_limit = question.step_limit();
    let kind = CycleKind::least_severe(prohibited).into_iter().max().ok_or(None)?;
    let family = kind.family.max(Family::GNonadjacent);
    let stronger = [Scope::RealTime, Scope::Process, Scope::Data]
        .map(|scope| CycleKind { family, scope })
        .into_iter()
        .filter(|stronger| stronger.scope >= kind.scope && *stronger != kind);
    for stronger in stronger {
        let step_limit = step_limit / STRONGER_LEVEL_DIVISOR;
        if let Ok(witness) = solver::solve(question, stronger, prohibited, step_limit) {
            return Ok(witness);
        }
    }
    let conflicts = match solver::solve(question, kind, prohibited, step_limit) {
        Ok(witness) => return Ok(witness),
        Err(Failure::OutOfSteps) => return Err(None),
        Err(Failure::Refuted(conflicts)) => conflicts,
        Err(Failure::KnownCycle) => {
            let cycles = witness::prohibited_cycles(question, question.known, prohibited);
            vec![Conflict { cycle: cycles.into_iter().next().ok_or(None)?, pairs: Vec::new() }]
        }
    };
    // The graph has no G1c, which a list of anomalies may allow although it prohibits G-single.
    let is_prohibited = |conflict: &Conflict| prohibited.contains(conflict.cycle.kind.anomaly());
    Err(conflicts.iter().all(is_prohibited).then_some(conflicts))
}
