//! Checks the lattice of consistency models, and each level against its definition, on random
//! histories.

use std::collections::BTreeMap;

use glomers_check::txn::weak::Level;
use glomers_check::txn::{ListAppend, Model, Options, RwRegister, VersionOrders};
use glomers_check::{Checker, Guarded, Operation, OperationKind, Validity, Verdict, WeakIsolation};
use proptest::prelude::*;

use crate::support::cases::{require, try_cases};
use crate::support::definitions::{Keeps, Sees, Transactions};
use crate::support::transactions::{Data, Workload};

fn checker(data: Data, model: Model) -> Box<dyn Checker> {
    let options = Options { models: vec![model], ..Options::default() };
    match data {
        Data::Lists => Box::new(ListAppend::new(options)),
        Data::Registers => Box::new(RwRegister::new(options, VersionOrders::NONE)),
    }
}

fn run(history: &[Operation], checker: Box<dyn Checker>) -> Verdict {
    let mut checker = Box::new(Guarded::new(checker));
    history.iter().for_each(|operation| checker.observe(operation));
    checker.finish()
}

fn model(name: &str) -> Model {
    name.parse().expect("a model")
}

fn written(history: &[Operation]) -> String {
    history.iter().map(|operation| format!("{operation}\n")).collect()
}

/// Small histories over lists or registers that are well formed but otherwise arbitrary.
fn histories(
    max_transactions: usize,
    repeats: impl Strategy<Value = bool>,
) -> impl Strategy<Value = (Data, Vec<Operation>)> {
    let data = prop_oneof![Just(Data::Lists), Just(Data::Registers)];
    let wrong_percent = prop::sample::select(vec![5, 15, 30, 60]);
    (data, 1..=max_transactions, [1..5_u64, 1..4, 1..5], wrong_percent, repeats, any::<u64>())
        .prop_map(
            |(data, transactions, [clients, keys, max_steps], wrong_percent, repeats, seed)| {
                let (crash_percent, fail_percent) = (10, 5);
                let usual = Workload::new(data, transactions);
                let workload = Workload {
                    clients,
                    keys,
                    max_steps,
                    wrong_percent,
                    repeats,
                    crash_percent,
                    fail_percent,
                    seed,
                    ..usual
                };
                let mut history = workload.history();
                // Trailing operations of unknown outcome never complete.
                while history.pop_if(|last| last.kind == OperationKind::Info).is_some() {}
                (data, history)
            },
        )
}

/// What is valid at a level is not invalid at a weaker one; it is unknown there only if there is no
/// order in which the transactions depend on each other.
#[test]
fn a_valid_history_is_valid_at_each_weaker_level() {
    let models: Vec<Model> = {
        let models = Model::names().into_iter().map(model);
        models.collect::<std::collections::BTreeSet<_>>().into_iter().collect()
    };
    try_cases(300, histories(8, any::<bool>()), |(data, history)| {
        let verdicts: BTreeMap<Model, Verdict> =
            models.iter().map(|&model| (model, run(&history, checker(data, model)))).collect();
        for (stronger, verdict) in &verdicts {
            if verdict.validity != Validity::Valid {
                continue;
            }
            for weaker in stronger.implied().iter() {
                let verdict = &verdicts[&weaker];
                let holds = match verdict.validity {
                    Validity::Valid => true,
                    Validity::Unknown => {
                        verdict.results.to_string().contains(":empty-transaction-graph")
                    }
                    Validity::Invalid => false,
                };
                require(holds, || {
                    format!(
                        "{stronger} holds, but {weaker}: {}\n{}",
                        verdict.results,
                        written(&history)
                    )
                })?;
            }
        }
        Ok(())
    });
}

#[test]
fn a_level_has_one_verdict_whichever_checker_is_asked() {
    let registers = histories(8, any::<bool>()).prop_filter_map("registers", |(data, history)| {
        (data == Data::Registers).then_some(history)
    });
    try_cases(300, registers, |history| {
        for level in Level::ALL {
            let model = Model::from(level);
            let by_model = run(&history, checker(Data::Registers, model));
            let by_level = run(&history, Box::new(WeakIsolation::new(level)));
            require(by_model.validity == by_level.validity, || {
                format!(
                    "{level}: {}, but {}\n{}",
                    by_model.results,
                    by_level.results,
                    written(&history)
                )
            })?;
        }
        Ok(())
    });
}

/// A model with its definition.
type Definition = (&'static str, fn(&Transactions) -> bool);

/// Levels that ignore a transaction's reads of its own writes, or check more than these.
const WEAKER: [Definition; 8] = [
    ("read-uncommitted", Transactions::are_written_in_order),
    ("read-committed", |transactions| transactions.are_seen(Sees::Nothing, Keeps::Nothing)),
    ("monotonic-atomic-view", |transactions| transactions.are_seen(Sees::Earlier, Keeps::Nothing)),
    ("read-atomic", |transactions| transactions.are_seen(Sees::Direct, Keeps::Nothing)),
    ("causal", |transactions| transactions.are_seen(Sees::Causes, Keeps::Sessions)),
    ("consistent-view", |transactions| transactions.are_seen(Sees::Overwritten, Keeps::Nothing)),
    ("parallel-snapshot-isolation", |transactions| {
        transactions.are_seen(Sees::Overwritten, Keeps::Nothing)
    }),
    ("repeatable-read", |transactions| transactions.are_serializable(Keeps::Nothing)),
];

const STRONGER: [Definition; 9] = [
    ("snapshot-isolation", |transactions| transactions.are_snapshot_isolated(Keeps::Nothing)),
    ("strong-session-snapshot-isolation", |transactions| {
        transactions.are_snapshot_isolated(Keeps::Sessions)
    }),
    ("strong-snapshot-isolation", |transactions| {
        transactions.are_snapshot_isolated(Keeps::RealTime)
    }),
    ("serializable", |transactions| transactions.are_serializable(Keeps::Nothing)),
    ("strong-session-serializable", |transactions| transactions.are_serializable(Keeps::Sessions)),
    ("strict-serializable", |transactions| transactions.are_serializable(Keeps::RealTime)),
    // A history that satisfies the level satisfies these too.
    ("linearizable", |transactions| transactions.are_serializable(Keeps::RealTime)),
    ("sequential", |transactions| transactions.are_serializable(Keeps::Sessions)),
    ("view-serializable", |transactions| transactions.are_serializable(Keeps::Nothing)),
];

/// A history is valid exactly if it meets the definition. The verdict is unknown if there are no
/// dependencies; if values repeat, so that a written nil looks like the initial state; and if only
/// a stronger model could show that the level holds.
fn agree(data: Data, history: &[Operation], repeats: bool) -> Result<(), TestCaseError> {
    let transactions = Transactions::of(history);
    let weaker = WEAKER.iter().filter(|_| !repeats && transactions.are_consistent());
    // Registers do not show which write overwrote which, so any order satisfies a level that checks
    // only that.
    let weaker = weaker.skip(usize::from(data == Data::Registers));
    for (name, definition) in weaker.chain(&STRONGER) {
        let verdict = run(history, checker(data, model(name)));
        let holds = definition(&transactions);
        let is_right = match verdict.validity {
            Validity::Unknown if repeats || matches!(*name, "linearizable" | "sequential") => true,
            Validity::Unknown => {
                holds && verdict.results.to_string().contains(":empty-transaction-graph")
            }
            judged => holds == (judged == Validity::Valid),
        };
        require(is_right, || {
            format!("{name} holds: {holds}, but {}\n{}", verdict.results, written(history))
        })?;
    }
    Ok(())
}

#[test]
fn a_level_holds_exactly_if_its_definition_does() {
    try_cases(1_000, histories(5, Just(false)), |(data, history)| agree(data, &history, false));
}

#[test]
fn duplicate_writes_never_make_a_violated_level_valid() {
    try_cases(300, histories(5, Just(true)), |(data, history)| agree(data, &history, true));
}
