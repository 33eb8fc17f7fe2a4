//! Programs built with a sanitizer run deterministically, and the sanitizer still finds their bugs.

use std::process::Command;

use glomers_lockstep::{Notice, Program};

use crate::requirements::skip;
use crate::support::{enter_container, output_of, run, try_compile, within_limit};

/// `bug` is an argument of the program, and a part of the sanitizer's report about it.
fn check(sanitizer: &'static str, bug: Option<(&'static str, &'static str)>) {
    within_limit(move || {
        let option = format!("-fsanitize={sanitizer}");
        let works =
            |file: &_| output_of(&mut Command::new(file)).is_ok_and(|it| it.status.success());
        let Some(file) = try_compile("sanitized.c", sanitizer, &[&option]).filter(works) else {
            return skip(&format!("programs built with {option} don't run on this machine"));
        };
        // The leak check at exit would need ptrace itself.
        let program = Program::new(file).variable("LSAN_OPTIONS", "detect_leaks=0");
        let first = run(&program);
        assert!(first.status.is_some_and(|status| status.success()), "{first:?}");
        assert_eq!((first.stdout.lines().count(), &*first.stderr), (2, ""));
        assert_eq!(run(&program), first);
        if let Some((argument, report)) = bug {
            let buggy = run(&program.clone().argument(argument));
            assert!(buggy.stderr.contains(report), "{buggy:?}");
        }

        // Only on x86-64 can a sanitized program be moved to fixed addresses.
        if cfg!(not(target_arch = "x86_64")) {
            return;
        }
        enter_container(true);
        for _ in 0..3 {
            let contained = run(&program);
            if contained.notices.contains(&Notice::DrawnAddresses) {
                return skip("this kernel randomizes more than 28 address bits");
            }
            assert_eq!(contained, first);
        }
    });
}

#[test]
fn address_sanitizer() {
    check("address", Some(("overflow", "heap-buffer-overflow")));
}

#[test]
fn thread_sanitizer() {
    check("thread", Some(("race", "data race")));
}

#[test]
fn leak_sanitizer() {
    check("leak", None);
}
