//! The end of a check: decides the remaining components in parallel, sharing the budget.

use std::num::NonZero;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Mutex, PoisonError};
use std::thread;

use super::Model;
use super::budget::Allowance;
use super::component::Component;
use super::search::Outcome;

/// The number of undecided events that justifies another thread.
const EVENTS_PER_THREAD: usize = 1024;

/// The outcome of each object, given its components. 0 threads means one per processor.
///
/// Each component that is undecided may use an equal share of the steps that are left, so that the
/// outcomes do not depend on which thread is faster.
pub(super) fn outcomes<M: Model>(
    mut objects: Vec<Vec<Component<M>>>,
    allowance: &Allowance,
    threads: usize,
) -> Vec<Outcome<M::Action, M::State>> {
    let events: usize = objects.iter().flatten().map(Component::undecided_events).sum();
    let threads = match threads {
        0 => thread::available_parallelism().map_or(1, NonZero::get),
        threads => threads,
    };
    let threads = threads.min(1 + events / EVENTS_PER_THREAD);
    for_each(&mut objects.iter_mut().flatten().collect::<Vec<_>>(), threads, |component| {
        component.judge();
    });
    objects.iter_mut().for_each(keep_undecided);
    let undecided =
        objects.iter().flatten().filter(|component| component.undecided_events() > 0).count();
    let threads = threads.clamp(1, undecided.max(1));
    let budget = allowance
        .budget()
        .with_steps(allowance.steps_left() / undecided.max(1) as u64)
        .with_memory_bytes(allowance.budget().memory_bytes / threads);
    let mut decided: Vec<_> =
        objects.iter_mut().flatten().map(|component| (component, None)).collect();
    for_each(&mut decided, threads, |(component, outcome)| {
        *outcome = Some(component.finish(budget));
    });
    let mut outcomes =
        decided.into_iter().filter_map(|(_, outcome)| outcome).collect::<Vec<_>>().into_iter();
    // The first violation of the history, else the first component that gave up.
    let together =
        |components: &Vec<_>| outcomes.by_ref().take(components.len()).min_by_key(Outcome::rank);
    objects.iter().map(together).map(|outcome| outcome.unwrap_or(Outcome::Linearizable)).collect()
}

/// Drops the components of an object that need no decision. Once a monitor finds a violation, the
/// earliest violation known to the monitors is the object's, and the other components need no
/// search.
fn keep_undecided<M: Model>(components: &mut Vec<Component<M>>) {
    if components.iter().any(Component::is_violated) {
        return;
    }
    let ends = components.iter().enumerate().filter_map(|(index, component)| {
        let end = component.violated_at()?;
        Some((end, index))
    });
    let Some((_, index)) = ends.min() else { return };
    let mut first = components.swap_remove(index);
    if components.iter().any(|other| other.undecided_events() > 0) {
        first.may_not_be_first();
    }
    *components = vec![first];
}

/// Applies `work` to each item, on several threads.
fn for_each<T: Send>(items: &mut [T], threads: usize, work: impl Fn(&mut T) + Sync) {
    let items: Vec<Mutex<&mut T>> = items.iter_mut().map(Mutex::new).collect();
    in_parallel(items.len(), threads, &|index| {
        work(&mut items[index].lock().unwrap_or_else(PoisonError::into_inner));
    });
}

/// Calls `work` with each number below `count`.
fn in_parallel(count: usize, threads: usize, work: &(dyn Fn(usize) + Sync)) {
    if threads == 1 {
        return (0..count).for_each(work);
    }
    let next = AtomicUsize::new(0);
    let work_on = || {
        while let Some(index) =
            Some(next.fetch_add(1, Ordering::Relaxed)).filter(|&index| index < count)
        {
            work(index);
        }
    };
    thread::scope(|scope| {
        let workers: Vec<_> = (0..threads).map(|_| scope.spawn(work_on)).collect();
        for worker in workers {
            worker.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic));
        }
    });
}
