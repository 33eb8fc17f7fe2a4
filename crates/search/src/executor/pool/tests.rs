use std::cell::Cell;
use std::collections::BTreeSet;
use std::io;
use std::sync::atomic::{AtomicUsize, Ordering};

use proptest::prelude::*;

use super::*;

fn threads(count: usize) -> NonZero<usize> {
    NonZero::new(count).unwrap()
}

fn wait_until(condition: impl Fn() -> bool) {
    while !condition() {
        thread::yield_now();
    }
}

/// Like a run that only cancellation ends.
fn endless<T>(cancel: &Cancel) -> Result<T, ExecuteError> {
    wait_until(|| cancel.is_canceled());
    Err(ExecuteError::Canceled)
}

/// Collects results up to and including `last`.
fn collect(seen: &mut Vec<usize>, last: usize) -> impl FnMut(usize) -> ControlFlow<()> {
    move |result| {
        seen.push(result);
        if result == last { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn threads_change_neither_the_results_nor_the_error(
        items in prop::collection::vec((0..4_u32, prop::bool::weighted(0.02)), 0..80),
        thread_count in 1..6_usize,
        last in 0..100_usize,
    ) {
        let work = |index: usize| {
            let (length, fails) = items[index];
            (0..length).for_each(|_| thread::yield_now());
            if fails {
                return Err(ExecuteError::Thread(io::Error::other(index.to_string())));
            }
            Ok(index)
        };
        let (cancel, mut expected, mut seen) = (Cancel::default(), Vec::new(), Vec::new());
        let one = sequential(&cancel, 0..items.len(), work, collect(&mut expected, last));
        let many = parallel(
            threads(thread_count),
            &cancel,
            0..items.len(),
            |index, _, _| work(index),
|| (),
            collect(&mut seen, last),
        );
        prop_assert_eq!(&seen, &expected);
        prop_assert_eq!(format!("{many:?}"), format!("{one:?}"));
        let first_error = items.iter().position(|(_, fails)| *fails).unwrap_or(items.len());
        prop_assert_eq!(seen, Vec::from_iter(0..first_error.min(last + 1)));
    }
}

#[test]
fn results_are_in_order_when_items_finish_in_reverse() {
    let (unfinished, mut seen) = (AtomicUsize::new(4), Vec::new());
    let work = |item, _, _: &Cancel| {
        wait_until(|| unfinished.load(Ordering::SeqCst) == item + 1);
        unfinished.store(item, Ordering::SeqCst);
        Ok(item)
    };
    parallel(threads(4), &Cancel::default(), 0..4, work, || (), collect(&mut seen, 9)).unwrap();
    assert_eq!(seen, [0, 1, 2, 3]);
}

#[test]
fn there_are_no_more_threads_than_items_or_than_allowed() {
    // Starting `usize::MAX` threads would fail.
    for (allowed, items, expected) in [(usize::MAX, 3, 3), (usize::MAX, 0, 0), (2, 50, 2)] {
        let workers = Mutex::new(BTreeSet::new());
        let work = |item, worker, _: &Cancel| {
            workers.lock().unwrap().insert(worker);
            wait_until(|| workers.lock().unwrap().len() >= expected);
            Ok(item)
        };
        parallel(
            threads(allowed),
            &Cancel::default(),
            0..items,
            work,
            || (),
            collect(&mut Vec::new(), 99),
        )
        .unwrap();
        assert_eq!(workers.into_inner().unwrap(), BTreeSet::from_iter(0..expected));
    }
}

#[test]
fn a_long_item_lets_a_bounded_number_of_others_pass() {
    let (taken, finished, window) = (Cell::new(0), AtomicUsize::new(0), 2 * UNDELIVERED);
    let items = (0..).inspect(|_| taken.set(taken.get() + 1));
    let work = |item: usize, _, _: &Cancel| {
        wait_until(|| item > 0 || finished.load(Ordering::SeqCst) >= window - 1);
        Ok(finished.fetch_add(1, Ordering::SeqCst))
    };
    parallel(threads(2), &Cancel::default(), items, work, || (), |_| ControlFlow::Break(()))
        .unwrap();
    assert_eq!(taken.get(), window);
}

#[test]
fn a_break_cancels_later_items_but_not_the_caller() {
    let (cancel, started, mut seen) = (Cancel::default(), AtomicUsize::new(0), Vec::new());
    let work = |item, _, cancel: &Cancel| {
        started.fetch_add(1, Ordering::SeqCst);
        wait_until(|| started.load(Ordering::SeqCst) >= 3);
        if item == 0 { Ok(item) } else { endless(cancel) }
    };
    parallel(threads(3), &cancel, 0.., work, || (), collect(&mut seen, 0)).unwrap();
    assert_eq!((seen, cancel.is_canceled()), (vec![0], false));
}

#[test]
fn cancellation_ends_the_items_in_progress_and_is_an_error() {
    let (search, mut seen) = (Cancel::default(), Vec::new());
    let work = |item, _, cancel: &Cancel| {
        if item == 2 {
            search.cancel();
        }
        endless(cancel)
    };
    let ended = parallel(threads(3), &search, 0.., work, || (), collect(&mut seen, 9));
    assert!(matches!(ended, Err(ExecuteError::Canceled)), "{ended:?}");
    let ended = sequential(&search, 0.., Ok, collect(&mut seen, 9));
    assert!(matches!(ended, Err(ExecuteError::Canceled)), "{ended:?}");
    assert!(seen.is_empty());
}

#[test]
fn a_signal_cancels_the_items_in_progress() {
    static SIGNAL: AtomicUsize = AtomicUsize::new(0);
    let search = Cancel::on_signal(&SIGNAL);
    let work = |_: u64, _, cancel: &Cancel| {
        SIGNAL.store(15, Ordering::SeqCst);
        endless(cancel)
    };
    let ended = parallel(threads(2), &search, 0.., work, || (), ControlFlow::Continue);
    assert!(matches!(ended, Err(ExecuteError::Canceled)), "{ended:?}");
    assert_eq!(search.signal(), Some(15));
}

#[test]
fn a_panic_reaches_the_caller_after_the_earlier_results() {
    let mut seen = Vec::new();
    let work = |item, _, cancel: &Cancel| match item {
        0 | 1 => Ok(item),
        2 => panic!("item 2"),
        _ => endless(cancel),
    };
    let run = || parallel(threads(3), &Cancel::default(), 0.., work, || (), collect(&mut seen, 9));
    let panic = catch_unwind(AssertUnwindSafe(run)).unwrap_err();
    assert_eq!((panic.downcast_ref::<&str>(), seen), (Some(&"item 2"), vec![0, 1]));
}

#[test]
#[should_panic(expected = "in the caller")]
fn a_panic_of_the_caller_ends_the_threads() {
    let work = |item, _, cancel: &Cancel| if item == 0 { Ok(()) } else { endless(cancel) };
    let _ =
        parallel(threads(3), &Cancel::default(), 0.., work, || (), |()| panic!("in the caller"));
}
