//! Register histories that are long, or in which most outcomes are unknown: each gets a verdict.

use glomers_check::linear::models::Register;
use glomers_check::linear::{Budget, Linearizability};
use glomers_check::{History, Mode, Operation, OperationKind, Validity, Value, check};

use crate::support::clients::{Clients, RegisterClients};

fn verdict(operations: u64, crashes_per_mille: u64, values: u64, stale_per_mille: u64) -> Validity {
    let clients = Clients { clients: 10, operations, crashes_per_mille, seed: 1 };
    let history = RegisterClients { clients, values, stale_per_mille }.history();
    check(&history, Linearizability::new(Register::new(Value::from(0), Mode::Strict))).validity
}

#[test]
fn hundreds_of_crashed_operations_on_one_key_are_decided() {
    for values in [3, 5, 10] {
        for (operations, crashes) in [(300, 333), (1_000, 100), (1_000, 300)] {
            let verdict = verdict(operations, crashes, values, 0);
            assert_eq!(verdict, Validity::Valid, "{operations}, {crashes}, {values}");
        }
    }
}

#[test]
fn stale_reads_among_hundreds_of_crashed_operations_are_found() {
    for values in [5, 10] {
        for (operations, crashes) in [(300, 333), (1_000, 100)] {
            let verdict = verdict(operations, crashes, values, 30);
            assert_ne!(verdict, Validity::Unknown, "{operations}, {crashes}, {values}");
        }
    }
}

/// The first search gives up in the middle of each of these. Starting over would exceed the budget
/// of steps.
#[test]
fn a_prefix_with_a_valid_order_is_not_searched_again() {
    let budget = Budget::default().with_depth_first_steps(40_000);
    let judge = |history: &History, budget| {
        check(
            history,
            Linearizability::new(Register::new(Value::from(0), Mode::Strict)).with_budget(budget),
        )
        .validity
    };
    for seed in 1..4 {
        let clients = Clients { clients: 10, operations: 10_000, crashes_per_mille: 0, seed };
        let history = RegisterClients { clients, values: 5, stale_per_mille: 0 }.history();
        assert_eq!(judge(&history, budget.with_steps(300_000)), Validity::Valid, "{seed}");
        let last = [Operation::invoke(0, "write", 1), Operation::invoke(0, "read", 2)];
        let last = last.iter().flat_map(|begin| {
            [begin.clone(), begin.completed(OperationKind::Ok, begin.value.clone())]
        });
        let operations = history.operations().iter().cloned().chain(last);
        let wrong =
            operations.zip(0..).map(|(operation, index)| operation.at(index, index)).collect();
        assert_eq!(judge(&History::new(wrong), budget), Validity::Invalid, "{seed}");
    }
}
