//! Every order in which the messages of a small run can arrive.
//!
//! All clients start at once, and each invokes its operations in sequence. Every message, including
//! those of clients, stays in flight until the search picks it. Timers fire when no message is in
//! flight. The run is repeated once for each order. Two orders are equivalent if they only swap
//! deliveries to different hosts, which are independent. The reduction uses sleep sets: Godefroid,
//! "Partial-Order Methods for the Verification of Concurrent Systems" (1996).

use std::cell::RefCell;
use std::fmt;
use std::rc::Rc;
use std::time::Duration;

use glomers_check::Validity;
use glomers_plan::PlannedDelay;
use glomers_protocol::text::escape;
use glomers_run::CheckedPlan;
use glomers_run::cancel::Cancel;
use glomers_run::replay::Replay;
use glomers_text::count;
use glomers_verdict::{Conclusion, Failure, Tally, headline};
use glomers_world::{DelayBounds, DeliveryOrder, HostIndex, HostRole, Scheduler, Waiting};

use crate::executor::{ExecuteError, Executor, Job};

/// How far the search goes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Bounds {
    /// How many deliveries are permuted. Later messages arrive in the order in which they were
    /// sent.
    pub deliveries: usize,
    /// The maximum number of runs.
    pub runs: u64,
}

impl Default for Bounds {
    fn default() -> Self {
        Self { deliveries: 100, runs: 1_000_000 }
    }
}

/// The outcome of a search.
#[derive(Debug, Clone, PartialEq)]
pub struct Orders {
    /// How many operations there are, without the final ones.
    pub operations: usize,
    /// How many different orders were tried to their end.
    pub tried: u64,
    /// How many runs that took, including those abandoned as equivalent to an earlier one.
    pub runs: u64,
    /// Whether all orders were tried, up to the bound on deliveries.
    pub are_all: bool,
    /// After how many deliveries the order was no longer varied. `None` if no run had more.
    pub cut_after: Option<usize>,
    /// The invalid orders by failure: the failure, the number of orders, and the verdict and replay
    /// of the first.
    pub failures: Vec<(Failure, u64, String, Replay)>,
    /// The number of orders with an unknown verdict, and the verdict on the last of them.
    pub unknown: Option<(u64, String)>,
}

/// Generates a plan's operations in a first run, and then runs them in every order. `progress` is
/// called before each of these runs. Each order depends on the run before it, so the search uses
/// one thread. If the executor is canceled, the result covers the orders that were completed.
///
/// # Errors
/// If a node can't be started, or the executor is canceled during the first run.
pub fn explore(
    executor: &Executor<'_>,
    plan: &CheckedPlan,
    bounds: Bounds,
    progress: &mut dyn FnMut(&Orders),
) -> Result<Orders, ExecuteError> {
    let first = executor.run(Job::new(plan).with_history())?;
    let replay = Replay::of_recorded_run(plan, &first.history, &first.conclusion.faults)?;
    let mut plan = replay.plan().clone();
    plan.operations.iter_mut().flatten().for_each(|operation| operation.at = Duration::ZERO);
    let replay = Replay::new(plan)?;
    let cancel = executor.cancel();
    let search = Rc::new(RefCell::new(Search::new(bounds.deliveries)));
    let mut orders = Orders {
        operations: replay.plan().operations.as_ref().map_or(0, Vec::len),
        tried: 0,
        runs: 0,
        are_all: false,
        cut_after: None,
        failures: Vec::new(),
        unknown: None,
    };
    while !orders.are_all && orders.runs < bounds.runs {
        progress(&orders);
        let redundant = cancel.child();
        let scheduler = Explorer { search: Rc::clone(&search), redundant: redundant.clone() };
        let delays = DelayBounds { least: Duration::from_nanos(1), most: Duration::from_micros(1) };
        let order = DeliveryOrder::Scheduled(Box::new(scheduler), delays);
        let job = Job::new(replay.checked()).in_order(order);
        let conclusion = match executor.clone().until(&redundant).run(job) {
            Err(ExecuteError::Canceled) => None,
            run => Some(run?.conclusion),
        };
        if cancel.is_canceled() {
            break;
        }
        orders.runs += 1;
        if let Some(conclusion) = conclusion.filter(|_| !redundant.is_canceled()) {
            orders.add(conclusion, &replay);
        }
        orders.are_all = !search.borrow_mut().backtrack();
    }
    orders.cut_after = search.borrow().is_cut.then_some(bounds.deliveries);
    Ok(orders)
}

impl Orders {
    /// The orders, counted by result. The orders that were not tried count as one skipped part.
    pub fn tally(&self) -> Tally {
        let invalid = self.failures.iter().map(|(_, count, ..)| count).sum();
        let unknown = self.unknown.as_ref().map_or(0, |(count, _)| *count);
        let valid = self.tried.saturating_sub(invalid + unknown);
        Tally { valid, invalid, unknown, inconclusive: 0, skipped: u64::from(!self.are_all) }
    }

    /// The failures and the undecided orders, each followed by an empty line. Text from nodes is
    /// escaped.
    pub fn details(&self) -> String {
        let failed = self.failures.iter().map(|(failure, orders, sentence, _)| {
            (*orders, format!("failed with {}", failure.quoted()), sentence)
        });
        let unknown = self.unknown.iter();
        let unknown =
            unknown.map(|(orders, sentence)| (*orders, "had no verdict".into(), sentence));
        let paragraph = |(orders, outcome, sentence): (u64, String, &String)| {
            format!("{} {outcome}:\n  {}\n\n", count(orders, "order"), escape(sentence))
        };
        failed.chain(unknown).map(paragraph).collect()
    }

    /// The verdict and the extent of the search, in one line.
    pub fn summary(&self) -> String {
        let tally = self.tally();
        let verdict = headline(tally.validity());
        let operations = count(self.operations as u64, "operation");
        let orders = match (self.tried, self.are_all) {
            (0, _) => return format!("{verdict} {operations}: no order was tried to its end."),
            (1, true) => "the only order".to_owned(),
            (1, false) => "the first order".to_owned(),
            (tried, true) => format!("all {}", count(tried, "order")),
            (tried, false) => format!("the first {}", count(tried, "order")),
        };
        let bound = self.cut_after.map(|arrivals| count(arrivals as u64, "arrival"));
        let bound = bound.map(|arrivals| format!(" of the first {arrivals}")).unwrap_or_default();
        format!("{verdict} {operations}, {orders}{bound}: {}", Tally { skipped: 0, ..tally })
    }

    /// Counts an order that ran to its end.
    fn add(&mut self, conclusion: Conclusion, replay: &Replay) {
        self.tried += 1;
        if let Some(failure) = conclusion.failure {
            match self.failures.binary_search_by(|(known, ..)| known.cmp(&failure)) {
                Ok(index) => self.failures[index].1 += 1,
                Err(index) => {
                    let replay = replay.with_delays(conclusion.delays.map(PlannedDelay::of_run));
                    self.failures.insert(index, (failure, 1, conclusion.sentence, replay));
                }
            }
        } else if conclusion.validity == Validity::Unknown {
            let before = self.unknown.take().map_or(0, |(count, _)| count);
            self.unknown = Some((before + 1, conclusion.sentence));
        }
    }
}

/// The choices that lead to the current run, and the untried alternatives of each.
#[derive(Debug)]
struct Search<P> {
    choices: Vec<Choice<P>>,
    /// How many of these choices the current run has made.
    made: usize,
    depth: usize,
    /// Whether a run had a choice beyond the depth.
    is_cut: bool,
}

/// A delivery, and what could have been delivered instead.
#[derive(Debug, Clone)]
struct Choice<P> {
    chosen: Delivery<P>,
    /// The alternatives that are still to be tried.
    untried: Vec<Delivery<P>>,
    /// The sleep set: deliveries that need not come next, because every order that continues with
    /// them has been tried.
    asleep: Vec<Delivery<P>>,
}

/// A message and its destination. Deliveries to different receivers commute.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Delivery<P> {
    message: u64,
    receiver: P,
}

impl<P: Copy + PartialEq> Search<P> {
    fn new(depth: usize) -> Self {
        Self { choices: Vec::new(), made: 0, depth, is_cut: false }
    }

    /// Picks the next delivery. `None` if every continuation is equivalent to one already explored.
    /// `deliveries` is sorted oldest first.
    fn choose(&mut self, deliveries: &[Delivery<P>]) -> Option<usize> {
        if self.made == self.choices.len() {
            let asleep: Vec<Delivery<P>> = match self.choices.last() {
                // Deliveries to other hosts stay in the sleep set.
                Some(last) => last
                    .asleep
                    .iter()
                    .filter(|other| other.receiver != last.chosen.receiver)
                    .copied()
                    .collect(),
                None => Vec::new(),
            };
            let mut untried: Vec<Delivery<P>> =
                deliveries.iter().filter(|one| !asleep.contains(one)).copied().collect();
            // The oldest first.
            untried.reverse();
            let chosen = untried.pop()?;
            self.choices.push(Choice { chosen, untried, asleep });
        }
        let chosen = self.choices[self.made].chosen;
        self.made += 1;
        deliveries.iter().position(|delivery| *delivery == chosen)
    }

    /// Backtracks to the last choice with an untried alternative, for the next run. Returns `false`
    /// if there is none.
    fn backtrack(&mut self) -> bool {
        self.made = 0;
        while let Some(mut choice) = self.choices.pop() {
            if let Some(next) = choice.untried.pop() {
                choice.asleep.push(choice.chosen);
                choice.chosen = next;
                self.choices.push(choice);
                return true;
            }
        }
        false
    }
}

/// Makes the choices of one run.
#[derive(Debug)]
struct Explorer {
    /// All clients count as one receiver, because the history records the order in which their
    /// operations complete.
    search: Rc<RefCell<Search<Option<HostIndex>>>>,
    /// Ends the run once the rest of it is equivalent to an earlier order.
    redundant: Cancel,
}

impl Scheduler for Explorer {
    fn next(&mut self, waiting: &[Waiting]) -> Option<usize> {
        let mut search = self.search.borrow_mut();
        if search.made >= search.depth {
            search.is_cut |= waiting.len() > 1;
            return None;
        }
        let deliveries = waiting.iter().map(|message| Delivery {
            message: message.message,
            receiver: (message.dest_role != HostRole::Client).then_some(message.dest),
        });
        let next = search.choose(&deliveries.collect::<Vec<_>>());
        if next.is_none() {
            self.redundant.cancel();
        }
        next
    }

    fn includes_clients(&self) -> bool {
        true
    }
}

/// The [details](Orders::details), then the [summary](Orders::summary).
impl fmt::Display for Orders {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(formatter, "{}{}", self.details(), self.summary())
    }
}

#[cfg(test)]
mod tests;
