//! No checker calls a history valid that tested nothing.

use glomers_check::registry::{self, CheckOptions};
use glomers_check::{History, Mode, Operation, OperationKind, Pairing, Validity, check};

use crate::support::{faulty, lines};

/// Gives the selected operations this outcome, and no result.
fn ending(history: &[Operation], kind: OperationKind, select: fn(&Operation) -> bool) -> History {
    let mut open = Pairing::new();
    let changed = history.iter().map(|entry| {
        if entry.is_invoke() {
            open.begin(entry.process, entry);
        } else if let Some(invocation) = open.end(entry.process).filter(|it| select(it)) {
            return Operation { kind, ..invocation.clone() }.at(entry.index, entry.time_ns);
        }
        entry.clone()
    });
    History::new(changed.collect())
}

fn reads(invocation: &Operation) -> bool {
    let functions =
        ["read", "cas", "dequeue", "drain", "poll", "acquire", "release", "echo", "generate"];
    functions.contains(&invocation.f.as_str()) || invocation.value.to_string().contains("[:r ")
}

#[test]
fn a_history_without_a_success_or_without_a_read_is_never_valid() {
    for entry in registry::ALL {
        for (seed, kind) in (0..6).zip([OperationKind::Fail, OperationKind::Info].repeat(3)) {
            let (history, options) = faulty::history(entry.name, 30, seed);
            let mut cases = vec![
                ("is empty", History::default()),
                ("has no success", ending(&history, kind, |_| true)),
            ];
            // This checker only lists errors.
            if entry.name != "exceptions" {
                cases.push(("has no read", ending(&history, kind, reads)));
            }
            for (case, history) in cases {
                let verdict = check(&history, entry.build(&options));
                let name = entry.name;
                assert_ne!(verdict.validity, Validity::Valid, "{name}: the history {case}");
                assert_eq!(verdict.results.get("valid?"), Some(&verdict.validity.to_value()));
                assert!(
                    verdict.findings[0].upstream_validity().is_none(),
                    "{name} gives no reason"
                );
            }
        }
    }
}

#[test]
fn compat_mode_and_runs_keep_maelstroms_verdict() {
    let (history, register) =
        (lines::sequential(&["0 ok write 1", "1 timeout read nil"]), registry::named("register"));
    let [strict, compat] =
        [Mode::Strict, Mode::Compat].map(|mode| CheckOptions { mode, ..CheckOptions::default() });
    assert_eq!(check(&history, register.build(&strict)).validity, Validity::Unknown);
    assert_eq!(check(&history, register.build(&compat)).validity, Validity::Valid);
    assert_eq!(check(&history, register.build_for_run(&strict)).validity, Validity::Valid);
}
