//! A machine's own system folders behave like the real ones, which stay as they are.

use std::fs;
use std::os::unix::fs::{MetadataExt, symlink};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

use glomers_lockstep::folders::{Folders, SystemFolders};
use glomers_lockstep::{Machine, Notice, Output, Process, Program};
use rustix::fs::{XattrFlags, getxattr, setxattr};
use tempfile::TempDir;

use crate::support::{
    Run, become_ordinary_user, compile, differences, is_root, output_of, ran_in_own_process, run,
    within_limit,
};

static RANDOM_CALLS: LazyLock<PathBuf> = LazyLock::new(|| compile("folders.c", "folders", &[]));

/// A folder below `/var` with some files, and a machine that has not changed it yet.
struct Host {
    folder: TempDir,
    scratch: TempDir,
}

impl Host {
    fn new() -> Host {
        let folder = TempDir::new_in("/var/tmp").expect("every user may write there");
        let scratch = TempDir::new().expect("there is room");
        let base = folder.path().join("base");
        for directory in ["a/a", "a/b", "b"] {
            fs::create_dir_all(base.join(directory)).expect("there is room");
        }
        for file in ["f", "a/f", "a/a/f"] {
            fs::write(base.join(file), format!("original {file}")).expect("there is room");
        }
        symlink("a", base.join("l")).expect("there is room");
        symlink(base.join("a/f"), base.join("b/l")).expect("there is room");
        fs::create_dir(scratch.path().join("n0")).expect("there is room");
        Host { folder, scratch }
    }

    fn program(&self, path: impl AsRef<Path>) -> Program {
        let beside = |name: &str| self.scratch.path().join(name);
        let folders = Folders { system: Some(SystemFolders::default()), ..Folders::default() };
        let machine = Machine::new(beside("machine")).temporary_files(beside("files"));
        Program::new(path.as_ref())
            .directory(beside("n0"))
            .keep_synced(beside("synced"))
            .machine(machine.alias(self.scratch.path(), "/test-nodes").folders(folders))
    }

    fn arguments(&self, seed: u32, count: u32) -> [String; 3] {
        [self.folder.path().display().to_string(), seed.to_string(), count.to_string()]
    }

    fn on_machine(&self, seed: u32, count: u32) -> String {
        let ended = run(&self.program(&*RANDOM_CALLS).arguments(self.arguments(seed, count)));
        assert!(
            ended.status.is_some_and(|it| it.success()) && ended.notices.is_empty(),
            "{ended:?}"
        );
        ended.stdout
    }

    fn on_kernel(&self, seed: u32, count: u32) -> String {
        let output = output_of(Command::new(&*RANDOM_CALLS).args(self.arguments(seed, count)));
        String::from_utf8(output.expect("it starts").stdout).expect("it is text")
    }

    /// A script that runs in the folder's directory `base`.
    fn script(&self, script: &str) -> Program {
        let script = format!("cd {}/base; {script}", self.folder.path().display());
        self.program("/bin/sh").arguments(["-ec", &script])
    }

    fn shell(&self, script: &str) -> Run {
        let ended = run(&self.script(script));
        assert!(ended.status.is_some_and(|it| it.success()), "{ended:?}");
        ended
    }
}

#[test]
fn random_calls_have_the_kernels_results_across_restarts() {
    within_limit(|| {
        for seed in 0..40 {
            let host = Host::new();
            let original = host.on_kernel(0, 0);
            let starts = [3 * seed, 3 * seed + 1, 3 * seed + 2];
            let found = starts.map(|seed| host.on_machine(seed, 40)).concat();
            assert_eq!(host.on_kernel(0, 0), original, "seed {seed} has changed real files");
            let expected = starts.map(|seed| host.on_kernel(seed, 40)).concat();
            assert!(found == expected, "seed {seed}:\n{}", differences(&expected, &found));
        }
    });
}

#[test]
fn a_power_failure_undoes_all_unsynced_changes() {
    within_limit(|| {
        for seed in 0..20 {
            let host = Host::new();
            let program = host.program(&*RANDOM_CALLS).arguments(host.arguments(seed, 80));
            let mut process = Process::start(&program.variable("KEEPS_MODES", "1")).unwrap();
            process.step(0, b"", &mut Output::default()).unwrap();
            assert!(process.exit_status().unwrap().success());
            process.lose_power(false).unwrap();
            drop(process);
            assert_eq!(host.on_machine(0, 0), host.on_kernel(0, 0), "seed {seed}");
        }
    });
}

#[test]
fn a_power_failure_lists_what_it_has_lost() {
    within_limit(|| {
        let host = Host::new();
        let script = "mkdir /run/app; echo 1 >/run/app/pid; sync; echo 2 >>/run/app/pid
            printf 12345 >b/next; mv b/next b/new; sync b; echo more >>f
            printf x >/test-nodes/n0/own; sync /test-nodes/n0/own; mv /test-nodes/n0/own /tmp/moved
            rm a/a/f";
        let mut process = Process::start(&host.script(script)).unwrap();
        while let Some(now_ns) = process.deadline_ns() {
            process.step(now_ns, b"", &mut Output::default()).unwrap();
        }
        process.lose_power(false).unwrap();
        let base = format!("{}/base/", host.folder.path().display());
        let losses = process.losses().iter().map(|loss| loss.to_string().replace(&base, "BASE/"));
        let mut losses: Vec<_> = losses.collect();
        losses[4..].sort();
        let expected = [
            "emptied BASE/b/new, which had 5 bytes",
            "undid the rename of own to /tmp/moved",
            "reverted BASE/f from 15 to 10 bytes",
            "removed /tmp/moved, which had 1 byte",
            "restored BASE/a/a/f, with 14 bytes",
            "restored own, with 1 byte",
        ];
        assert_eq!(losses, expected);
        drop(process);
        assert_eq!(host.shell("find /run/app").stdout, "/run/app\n");
    });
}

#[test]
fn a_directory_that_was_opened_before_its_copy_can_be_synced() {
    within_limit(|| {
        let host = Host::new();
        let source = "#include <unistd.h>\nint main(void) { return fsync(3); }";
        let [text, program] = ["sync.c", "sync"].map(|name| host.scratch.path().join(name));
        fs::write(&text, source).unwrap();
        assert!(
            output_of(Command::new("cc").arg("-o").args([&program, &text]))
                .unwrap()
                .status
                .success()
        );
        let mut process =
            Process::start(&host.script("exec 3<a; rm a/f; /test-nodes/sync")).unwrap();
        while let Some(now_ns) = process.deadline_ns() {
            process.step(now_ns, b"", &mut Output::default()).unwrap();
        }
        process.lose_power(false).unwrap();
        drop(process);
        assert_eq!(host.shell("ls a").stdout, "a\nb\n");
    });
}

#[test]
fn new_names_in_the_root_are_private_and_the_real_processes_are_hidden() {
    within_limit(|| {
        let name = format!("glomers-test-{}", std::process::id());
        let script = format!(
            "mkdir /{name} /etc/{name}; echo 1 >/run/{name}; ls / | grep -c {name}; cat /run/{name}
            test ! -e /.dockerenv; find /run/ -maxdepth 1 ! -type d ! -type l; rmdir /tmp || echo busy"
        );
        assert_eq!(Host::new().shell(&script).stdout, format!("1\n1\n/run/{name}\nbusy\n"));
        assert!(["/", "/etc", "/run"].iter().all(|it| !Path::new(it).join(&name).exists()));
    });
}

#[test]
fn a_script_and_its_interpreter_have_their_visible_paths() {
    within_limit(|| {
        let script = r#"mkdir /test-nodes/n0/bin; ln -s /bin/sh /test-nodes/n0/bin/shell
            printf '#! /test-nodes/n0/bin/shell -e \necho $0 $2 $(cat /proc/$$/comm); false; echo no' >tool
            chmod +x tool; ./tool one two || echo $?"#;
        assert_eq!(Host::new().shell(script).stdout, "./tool two tool\n1\n");
    });
}

#[test]
fn a_reader_of_an_original_that_is_then_changed_is_a_limit() {
    within_limit(|| {
        assert_eq!(Host::new().shell("cat f; echo more >>f; exec 3<a/f; rm a/f").notices, []);
        let notices = Host::new().shell("exec 3<f; echo more >>f").notices;
        assert!(matches!(notices[..], [Notice::WrongResult { .. }]), "{notices:?}");
    });
}

#[test]
fn a_copy_keeps_holes_and_extended_attributes() {
    within_limit(|| {
        let host = Host::new();
        let original = host.folder.path().join("base/sparse");
        fs::File::create(&original).unwrap().set_len(2 << 30).unwrap();
        let has_attributes = setxattr(&original, "user.a", b"1", XattrFlags::empty()).is_ok();
        assert_eq!(host.shell("echo end >>sparse; tail -c 4 sparse").stdout, "end\n");
        let copy = host.scratch.path().join(format!("files/root{}", original.display()));
        assert!(copy.metadata().unwrap().blocks() < 1000);
        assert_eq!(getxattr(&copy, "user.a", &mut [0; 1]).is_ok(), has_attributes);
    });
}

#[test]
fn an_ordinary_user_owns_all_copies() {
    if is_root() {
        if ran_in_own_process() {
            return;
        }
        become_ordinary_user().unwrap();
    }
    within_limit(|| {
        let script = "test -w /etc; echo 1 >>/etc/passwd; tail -n 1 /etc/passwd; mkdir /var/lib/new
            chown 1:1 /var/lib/new; test -O /var/lib/new";
        let ended = Host::new().shell(script);
        assert_eq!((&ended.stdout[..], &ended.notices[..]), ("1\n", &[Notice::OneUser][..]));
    });
}
