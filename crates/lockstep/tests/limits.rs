//! Calls that virtual time does not support fail, and record a limit only if that could change the
//! run. Entrypoints can drop their privileges.

use std::fs;
use std::net::Ipv4Addr;
use std::os::unix::fs::MetadataExt;

use glomers_lockstep::net::Network;
use glomers_lockstep::{Impact, Machine, Program};

use crate::requirements::skip;
use crate::support::{Run, compile, go_program, is_installed, is_root, run, within_limit};

/// Runs a program on a private machine with a simulated network.
fn run_on_host(program: Program) -> Run {
    let (scratch, address) =
        (tempfile::tempdir().expect("there is room"), Ipv4Addr::new(127, 0, 1, 1));
    let network = Network::new(address, "n0").host("n0", address);
    let directory = scratch.path().join("n0");
    fs::create_dir(&directory).expect("there is room");
    let machine = Machine::new(scratch.path().join("n0.machine"));
    run(&program.directory(directory).machine(machine).network(network))
}

fn try_call(name: &str) -> Run {
    run_on_host(Program::new(compile("limits.c", "limits", &[])).argument(name))
}

fn assert_is_limit(name: &str, result: &str) {
    let run = try_call(name);
    assert_eq!(run.stdout.trim(), result, "{name}");
    let [notice] = &run.notices[..] else { panic!("{name}: {:?}", run.notices) };
    assert!(notice.to_string().contains(name), "{notice}");
    assert_eq!(notice.impact(), Impact::Progress, "{notice}");
}

#[test]
fn an_unsupported_call_fails_and_is_named() {
    within_limit(|| {
        for name in ["ptrace", "unshare", "clone", "userfaultfd", "settimeofday", "timerfd_create"]
        {
            assert_is_limit(name, "EPERM");
        }
        assert_is_limit("perf_event_open", "EACCES");
        assert_is_limit("mq_notify", "ENOSYS");
        assert_is_limit("TFD_TIMER_CANCEL_ON_SET", "ok");
    });
}

#[test]
fn what_common_kernels_lack_too_is_no_limit() {
    within_limit(|| {
        for (name, error) in [
            ("io_uring_setup", "ENOSYS"),
            ("keyctl", "ENOSYS"),
            ("newer", "ENOSYS"),
            ("audit", "EPROTONOSUPPORT"),
        ] {
            let run = try_call(name);
            assert_eq!((run.stdout.trim(), &run.notices[..]), (error, &[][..]), "{name}");
        }
    });
}

#[test]
fn another_root_is_a_limit_only_if_linux_would_permit_it() {
    within_limit(|| {
        if is_root() {
            assert_is_limit("chroot", "EPERM");
        }
        let run = try_call("unprivileged-chroot");
        assert_eq!((run.stdout.trim(), &run.notices[..]), ("EPERM", &[][..]));
    });
}

#[test]
#[ignore = "needs Go and tools that change the user"]
fn entrypoints_drop_their_privileges_without_a_notice() {
    within_limit(|| {
        if !is_root() {
            return skip("only root can change its user");
        }
        let tools = [
            "setpriv --reuid=65534 --regid=65534 --init-groups --nnp --inh-caps=-all id -u",
            "runuser -u daemon -- id -u",
            "chroot --userspec=65534:65534 / id -u",
        ];
        let tools = tools.into_iter().zip(["65534", "1", "65534"]).filter_map(|(line, user)| {
            let (tool, arguments) = line.split_once(' ')?;
            let program = Program::new(tool).arguments(arguments.split(' '));
            is_installed(tool, "--version").then_some((program, user))
        });
        for (program, user) in tools.chain(go_program("changes_user").zip(Some("65534"))) {
            let run = run_on_host(program);
            assert_eq!((run.stdout.trim(), &run.notices[..]), (user, &[][..]), "{run:?}");
        }
    });
}

#[test]
fn a_program_that_would_gain_privileges_is_a_limit() {
    within_limit(|| {
        if !fs::metadata("/bin/su").is_ok_and(|file| file.mode() & nix::libc::S_ISUID != 0) {
            return skip("there is no set-user-ID `su`");
        }
        let run = try_call("su");
        let [notice] = &run.notices[..] else { panic!("{run:?}") };
        assert!(notice.to_string().contains("su, which is set-user-ID"), "{notice}");
    });
}
