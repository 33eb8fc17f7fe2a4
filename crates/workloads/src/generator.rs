//! Which operations the clients invoke, and when.
//!
//! A generator is a pure state machine. Given the time, the free threads and its random stream, it
//! returns the next operation, "later" or "done". It never reads a clock and never sleeps, so the
//! same seed gives the same operations under real and virtual time.

mod each_thread;
mod scripted;
mod threads;

use std::time::Duration;

pub use each_thread::EachThread;
use glomers_check::{Name, Operation, Value};
use glomers_node::{Random, Time};
pub use scripted::Scripted;
pub use threads::{Aim, Calm, FreeThreads, Wanted};

/// The key that marks the last operation of a run that ends before its time limit. A replay then
/// ends at the same moment.
pub const LAST: &str = "last?";
/// An unpaced operation has an instant of its own, because a replay could not order it among the
/// events of another one.
const UNPACED_GAP: Duration = Duration::from_micros(1);
/// The first operations after the faults still reveal their damage.
pub(crate) const AFTER_FAULTS: Duration = Duration::from_secs(1);
/// The longest mean pause between the operations of a backlog.
const BACKLOG_PAUSE_NS: f64 = 4_000_000.0;

/// What a generator may look at.
pub struct Context<'a> {
    /// The time since the first operation could start.
    pub now: Time,
    /// The threads that wait for an operation.
    pub free: &'a FreeThreads,
    /// The current process of each thread. It changes after every operation whose outcome is
    /// unknown.
    pub processes: &'a [u64],
    /// The random stream of the workload.
    pub random: &'a mut Random,
}

/// An operation for a client to invoke.
#[derive(Debug, Clone, PartialEq)]
pub struct OperationRequest {
    /// The thread that invokes it: one that is free.
    pub thread: usize,
    /// The function, such as `echo`.
    pub f: Name,
    /// Its argument.
    pub value: Value,
    /// Extra entries such as `:final?`, which the completion also carries.
    pub extra: Vec<(Name, Value)>,
}

impl OperationRequest {
    /// An operation of this thread.
    pub fn new(thread: usize, f: impl Into<Name>, value: impl Into<Value>) -> Self {
        Self { thread, f: f.into(), value: value.into(), extra: Vec::new() }
    }

    /// Adds an extra entry.
    #[must_use]
    pub fn with(mut self, name: impl Into<Name>, value: impl Into<Value>) -> Self {
        self.extra.push((name.into(), value.into()));
        self
    }

    /// Whether it is the [`LAST`] one.
    pub fn is_last(&self) -> bool {
        self.extra.iter().any(|(name, _)| name == LAST)
    }

    /// Makes it the [`LAST`] one.
    pub fn into_last(self) -> Self {
        if self.is_last() { self } else { self.with(LAST, true) }
    }
}

/// The result of [`Generator::next`].
#[derive(Debug, Clone, PartialEq)]
pub enum Next {
    /// Invoke this now.
    Operation(OperationRequest),
    /// No operation before this time. Call again then, or when an operation has completed.
    Later(Time),
    /// Nothing before an operation has completed.
    WhenFree,
    /// There are no more operations.
    Done,
}

/// A source of operations.
pub trait Generator {
    /// The next operation, if one may start now.
    fn next(&mut self, context: &mut Context<'_>) -> Next;

    /// An operation that starts now, whatever the rate of the plan is.
    fn next_unpaced(&mut self, _: &Context<'_>) -> Option<OperationRequest> {
        None
    }

    /// Called for every invocation and completion on `thread`. A wrapping generator must forward
    /// the call, because the inner generator's next operation may depend on it.
    fn observe(&mut self, thread: usize, operation: &Operation);
}

/// An endless generator that calls `generate` for the function and argument of each operation, on
/// any free thread.
pub fn repeat(generate: impl FnMut(&mut Random) -> (Name, Value) + 'static) -> impl Generator {
    Repeat { generate }
}

struct Repeat<F> {
    generate: F,
}

impl<F: FnMut(&mut Random) -> (Name, Value)> Generator for Repeat<F> {
    fn next(&mut self, context: &mut Context<'_>) -> Next {
        let Some(thread) = context.free.pick(context.random) else { return Next::WhenFree };
        let (f, value) = (self.generate)(context.random);
        Next::Operation(OperationRequest::new(thread, f, value))
    }

    fn observe(&mut self, _: usize, _: &Operation) {}
}

/// Spreads operations so that their mean rate over all threads is `rate_hz`. The pauses between
/// them are uniform from zero to twice the mean. It does not catch up on time in which every thread
/// was busy.
pub struct Stagger<G> {
    inner: G,
    mean_pause_ns: f64,
    due: Time,
    was_blocked: bool,
    was_silent: bool,
    has_bursts: bool,
    quiet_from: Option<Time>,
    /// When the inner generator may next have an unpaced operation.
    unpaced_at: Option<Time>,
}

impl<G: Generator> Stagger<G> {
    /// Spreads `inner`. The rate is in operations a second and above zero.
    pub fn new(rate_hz: f64, inner: G) -> Self {
        assert!(rate_hz > 0.0, "the rate must be above zero, but is {rate_hz}");
        Self {
            inner,
            mean_pause_ns: 1e9 / rate_hz,
            due: Time::ZERO,
            was_blocked: false,
            was_silent: false,
            has_bursts: false,
            quiet_from: None,
            unpaced_at: None,
        }
    }

    /// Adds a burst at the end of every four seconds: 30 ms at 2,000 operations per second.
    pub fn with_bursts(self, has_bursts: bool) -> Self {
        Self { has_bursts, ..self }
    }

    /// From that time on, has no bursts and at most five operations per second.
    pub fn quiet_from(self, quiet_from: Option<Time>) -> Self {
        Self { quiet_from, ..self }
    }

    /// The time of the operation after one at `from`, for a random `factor` with a mean of 1.
    fn after(&self, from: Time, factor: f64) -> Time {
        const PERIOD_NS: u64 = 4_000_000_000;
        const BURST_NS: u64 = 30_000_000;
        const BURST_PAUSE_NS: f64 = 500_000.0;
        const QUIET_PAUSE_NS: f64 = 200_000_000.0;
        if self.quiet_from.is_some_and(|start| from >= start) {
            let pause_ns = factor * self.mean_pause_ns.max(QUIET_PAUSE_NS);
            return from + Duration::from_nanos(pause_ns as u64);
        }
        let pause_ns = (factor * self.mean_pause_ns) as u64;
        let until_burst_ns = (PERIOD_NS - BURST_NS).saturating_sub(from.as_ns() % PERIOD_NS);
        let limit_ns = match until_burst_ns {
            _ if !self.has_bursts => u64::MAX,
            0 => (factor * BURST_PAUSE_NS) as u64,
            _ => until_burst_ns,
        };
        from + Duration::from_nanos(pause_ns.min(limit_ns))
    }
}

impl<G: Generator> Generator for Stagger<G> {
    fn next(&mut self, context: &mut Context<'_>) -> Next {
        if context.free.wanted() == Some(Wanted::Nothing) {
            self.was_silent = true;
            return Next::WhenFree;
        }
        if std::mem::take(&mut self.was_silent) {
            self.due = self.due.max(context.now + UNPACED_GAP);
        }
        let calm = context.free.calm;
        if let (Some(quiet), Some(Calm { since, is_final: true })) = (&mut self.quiet_from, calm) {
            *quiet = (*quiet).min(since + AFTER_FAULTS);
        }
        if self.unpaced_at.take_if(|at| calm.is_none() || *at <= context.now).is_some()
            && let Some(request) = self.inner.next_unpaced(context)
        {
            return Next::Operation(request);
        }
        if let Some(at) = self.unpaced_at.or((context.now < self.due).then_some(self.due)) {
            return Next::Later(at);
        }
        let next = self.inner.next(context);
        match next {
            Next::Operation(_) => {
                let from = if self.was_blocked { context.now } else { self.due };
                let mut factor = context.random.f64() * 2.0;
                if context.free.wanted() == Some(Wanted::Backlog) {
                    factor *= (BACKLOG_PAUSE_NS / self.mean_pause_ns).min(1.0);
                }
                self.due = self.after(from, factor);
                self.was_blocked = false;
            }
            Next::WhenFree => self.was_blocked = true,
            Next::Later(_) | Next::Done => {}
        }
        next
    }

    fn observe(&mut self, thread: usize, operation: &Operation) {
        self.unpaced_at = Some(Time::from_ns(operation.time_ns) + UNPACED_GAP);
        self.inner.observe(thread, operation);
    }
}

/// Ends a generator some time after it was first asked. Operations that were invoked before may
/// still complete.
pub struct TimeLimit<G> {
    inner: G,
    limit: Duration,
    end: Option<Time>,
}

impl<G: Generator> TimeLimit<G> {
    /// Lets `inner` run for that long.
    pub fn new(limit: Duration, inner: G) -> Self {
        Self { inner, limit, end: None }
    }
}

impl<G: Generator> Generator for TimeLimit<G> {
    fn next(&mut self, context: &mut Context<'_>) -> Next {
        let end = *self.end.get_or_insert(context.now + self.limit);
        if context.now >= end {
            return Next::Done;
        }
        match self.inner.next(context) {
            Next::Later(at) => Next::Later(at.min(end)),
            Next::WhenFree => Next::Later(end),
            decided @ (Next::Operation(_) | Next::Done) => decided,
        }
    }

    fn observe(&mut self, thread: usize, operation: &Operation) {
        self.inner.observe(thread, operation);
    }
}

/// Generates no operations, for a rate of zero.
pub struct Idle;

impl Generator for Idle {
    fn next(&mut self, _: &mut Context<'_>) -> Next {
        Next::WhenFree
    }

    fn observe(&mut self, _: usize, _: &Operation) {}
}

impl Generator for Box<dyn Generator> {
    fn next(&mut self, context: &mut Context<'_>) -> Next {
        (**self).next(context)
    }

    fn next_unpaced(&mut self, context: &Context<'_>) -> Option<OperationRequest> {
        (**self).next_unpaced(context)
    }

    fn observe(&mut self, thread: usize, operation: &Operation) {
        (**self).observe(thread, operation);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    fn echo() -> impl Generator {
        repeat(|random| ("echo".into(), Value::Int(i128::from(random.below(10)))))
    }

    /// Runs a generator with operations that take no time, and returns when each was invoked.
    fn invocations(generator: &mut impl Generator, threads: usize) -> Vec<Time> {
        let mut random = Random::derive(1, "workload");
        let free = FreeThreads::all(threads);
        let mut now = Time::ZERO;
        let mut times = Vec::new();
        loop {
            let processes: Vec<u64> = (0..threads as u64).collect();
            let mut context =
                Context { now, free: &free, processes: &processes, random: &mut random };
            match generator.next(&mut context) {
                Next::Operation(_) => times.push(now),
                Next::Later(at) => now = at,
                Next::WhenFree => panic!("every thread is free"),
                Next::Done => return times,
            }
        }
    }

    #[test]
    fn operations_come_at_the_rate_until_the_limit() {
        let limit = Duration::from_secs(100);
        let times = invocations(&mut TimeLimit::new(limit, Stagger::new(100.0, echo())), 3);
        assert!(
            (9_700..10_300).contains(&times.len()),
            "{} operations in 100 s at 100 a second",
            times.len()
        );
        assert!(times.iter().all(|at| *at < Time::ZERO + limit));
    }

    #[test]
    fn bursts_add_many_operations_in_a_short_time() {
        let stagger = Stagger::new(10.0, echo()).with_bursts(true);
        let times = invocations(&mut TimeLimit::new(Duration::from_secs(8), stagger), 3);
        let in_burst = |at: &&Time| at.as_ns() % 4_000_000_000 >= 3_970_000_000;
        let count = times.iter().filter(in_burst).count();
        assert!((100..140).contains(&count), "{count} operations in two bursts");
        assert!((60..100).contains(&(times.len() - count)), "{} in all", times.len());
    }

    #[test]
    fn a_favored_node_gets_most_operations_while_it_has_free_threads() {
        let (mut random, mut free) = (Random::derive(1, "workload"), FreeThreads::all(6));
        free.favor(Some(Aim { node: 1, wanted: None }), 3);
        let mut favored = |free: &FreeThreads| {
            (0..1000).filter(|_| free.pick(&mut random).expect("a thread is free") % 3 == 1).count()
        };
        assert!((750..850).contains(&favored(&free)));
        free.take(1);
        free.take(4);
        assert_eq!(favored(&free), 0);
    }

    #[test]
    fn the_same_seed_gives_the_same_times() {
        let run = || {
            let limit = Duration::from_secs(10);
            invocations(&mut TimeLimit::new(limit, Stagger::new(10.0, echo())), 2)
        };
        assert_eq!(run(), run());
    }

    #[test]
    fn no_burst_follows_a_period_in_which_all_threads_were_busy() {
        let mut random = Random::derive(1, "workload");
        let mut free = FreeThreads::all(1);
        let mut generator = Stagger::new(1_000.0, echo());
        let mut ask = |generator: &mut Stagger<_>, free: &FreeThreads, now_ms: u64| {
            generator.next(&mut Context {
                now: Time::ZERO + Duration::from_millis(now_ms),
                free,
                processes: &[0],
                random: &mut random,
            })
        };
        assert!(matches!(ask(&mut generator, &free, 0), Next::Operation(_)));
        free.take(0);
        assert_eq!(ask(&mut generator, &free, 10), Next::WhenFree);
        free.give_back(0);
        assert!(matches!(ask(&mut generator, &free, 5_000), Next::Operation(_)));
        let Next::Later(due) = ask(&mut generator, &free, 5_000) else {
            panic!("a burst followed the wait")
        };
        assert!(due > Time::ZERO + Duration::from_secs(5));
    }

    #[test]
    fn idle_lasts_until_the_limit() {
        let limit = Duration::from_secs(3);
        assert_eq!(invocations(&mut TimeLimit::new(limit, Idle), 1), []);
    }

    #[test]
    fn a_picked_thread_is_free_and_every_thread_is_picked() {
        let mut random = Random::derive(7, "workload");
        let mut free = FreeThreads::all(5);
        free.take(1);
        free.take(4);
        let mut seen = std::collections::BTreeSet::new();
        for _ in 0..100 {
            let thread = free.pick(&mut random).expect("three threads are free");
            assert!(free.contains(thread));
            seen.insert(thread);
        }
        assert_eq!(seen.into_iter().collect::<Vec<_>>(), [0, 2, 3]);
        free.give_back(4);
        assert!(!free.are_all());
        free.give_back(1);
        assert!(free.are_all());
    }
}
