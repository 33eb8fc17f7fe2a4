//! After a power loss, a program's files contain what it synced, with any of the sync calls.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use glomers_lockstep::{Machine, Notice, Output, Process, Program, SyncMode};
use rustix::param::page_size;
use tempfile::TempDir;

use crate::requirements::skip;
use crate::support::{SECOND_NS, behavior, compile, within_limit};

/// A program of `disks.c`.
struct Writer {
    process: Process,
    scratch: TempDir,
}

impl Writer {
    fn start(arguments: &[&str], has_machine: bool) -> Writer {
        let scratch = tempfile::tempdir().expect("a temporary directory");
        let path = |name: &str| scratch.path().join(name);
        fs::create_dir(path("n0")).expect("a new directory");
        fs::write(path("n0/data"), vec![b'.'; 4 * page_size()]).expect("it can be written");
        let mut program = Program::new(compile("disks.c", "disks", &[]))
            .arguments(arguments)
            .directory(path("n0"))
            .keep_synced(path("synced"))
            .sync_latency(Duration::from_millis(1)..=Duration::from_millis(10));
        if has_machine {
            program = program.machine(Machine::new(path("machine")).temporary_files(path("tmp")));
        }
        Writer { process: Process::start(&program).expect("it starts"), scratch }
    }

    /// Returns what it printed meanwhile.
    fn run_until(&mut self, end_ns: u64) -> String {
        let mut output = Output::default();
        while let Some(now_ns) = self.process.deadline_ns().filter(|&now_ns| now_ns < end_ns) {
            self.process.step(now_ns, b"", &mut output).expect("it becomes idle");
        }
        self.process.step(end_ns, b"", &mut output).expect("it becomes idle");
        String::from_utf8(output.stdout).expect("text")
    }

    /// The letter of each page of its file after a power failure.
    fn pages_left(&mut self) -> String {
        self.process.lose_power(false).expect("its files can be written");
        let letter = |page: &[u8]| {
            assert!(page == vec![page[0]; page_size()], "a page is partly written");
            char::from(page[0])
        };
        fs::read(self.file()).expect("the file exists").chunks(page_size()).map(letter).collect()
    }

    fn file(&self) -> PathBuf {
        self.scratch.path().join("n0/data")
    }
}

#[test]
fn each_way_to_sync_covers_what_linux_promises() {
    within_limit(|| {
        for (way, left) in [
            ("fsync", "x..."),
            ("syncfs", "x..."),
            ("sync_file_range", "...."),
            ("O_DSYNC", ".a.."),
            ("O_APPEND", "....a"),
            ("O_TRUNC", "a"),
            ("RWF_DSYNC", ".a.."),
            ("RWF_APPEND", "....a"),
            ("openat2", ".a.."),
            ("copies", ".ab."),
            ("resizes", "...."),
            ("msync", "..a."),
            ("mprotect", "xa.."),
            ("aio", ".a.."),
            ("aio-sync", "xa.."),
            ("O_TMPFILE", "a"),
            ("exchange", "...."),
        ] {
            for has_machine in [false, true] {
                let mut writer = Writer::start(&[way], has_machine);
                assert_eq!(writer.run_until(SECOND_NS), "done\n", "{way}");
                assert_eq!(writer.pages_left(), left, "{way}");
                assert_eq!(writer.process.notices(), [], "{way}");
            }
        }
    });
}

#[test]
fn a_file_from_the_temporary_directory_has_only_its_synced_data() {
    within_limit(|| {
        for (way, left) in [("temporary", "a"), ("unsynced-temporary", "")] {
            let mut writer = Writer::start(&[way], true);
            assert_eq!(writer.run_until(SECOND_NS), "done\n", "{way}");
            assert_eq!(writer.pages_left(), left, "{way}");
            assert_eq!(writer.process.notices(), [], "{way}");
        }
    });
}

#[test]
fn synchronous_writes_stall_and_fail_like_syncs() {
    within_limit(|| {
        for way in ["O_DSYNC", "RWF_DSYNC", "aio", "aio-sync"] {
            for mode in [SyncMode::Stalled, SyncMode::Failing] {
                let mut writer = Writer::start(&[way], true);
                writer.process.set_sync_mode(mode);
                let printed = writer.run_until(SECOND_NS);
                assert_eq!(printed.is_empty(), mode == SyncMode::Stalled, "{way}: {printed}");
                assert_eq!(printed.contains("EIO"), mode == SyncMode::Failing, "{way}: {printed}");
                assert_eq!(writer.pages_left(), "....", "{way}");
            }
        }
    });
}

#[test]
fn a_retried_sync_skips_the_data_unless_another_descriptor_missed_the_error() {
    within_limit(|| {
        for (arguments, left) in [(&["retry"][..], "...."), (&["retry", "opened twice"], "x...")] {
            let mut writer = Writer::start(arguments, true);
            writer.process.set_sync_mode(SyncMode::Failing);
            assert_eq!(writer.run_until(SECOND_NS / 2), "fsync(file): EIO\n");
            writer.process.set_sync_mode(SyncMode::Working);
            assert_eq!(writer.run_until(2 * SECOND_NS), "done\n");
            assert_eq!(writer.pages_left(), left);
        }
    });
}

#[test]
fn dirty_data_is_written_back_while_the_program_is_paused() {
    within_limit(|| {
        for (seconds, left) in [(29, "...."), (35, "x...")] {
            let mut writer = Writer::start(&["sync_file_range"], true);
            writer.run_until(0);
            writer.process.pause();
            writer.run_until(seconds * SECOND_NS);
            assert_eq!(writer.pages_left(), left);
        }
    });
}

#[test]
fn extended_attributes_survive_as_of_the_last_sync() {
    within_limit(|| {
        let mut writer = Writer::start(&["attributes"], true);
        if writer.run_until(SECOND_NS).contains("EOPNOTSUPP") {
            return skip("the temporary directory has no extended attributes");
        }
        assert_eq!(writer.pages_left(), "x...");
        let mut value = [0; 16];
        let length = rustix::fs::getxattr(writer.file(), "user.state", &mut value[..]).unwrap();
        assert_eq!(&value[..length], b"synced");
    });
}

#[test]
fn what_the_disk_does_not_model_is_refused_and_named() {
    within_limit(|| {
        for (way, error, name) in [
            ("collapse", "EOPNOTSUPP", "`fallocate` (to move the data of a file)"),
            ("aio-poll", "EINVAL", "`io_submit` (to poll)"),
        ] {
            let mut writer = Writer::start(&[way], true);
            assert!(writer.run_until(SECOND_NS).ends_with(&format!("{error}\ndone\n")), "{way}");
            let notice = Notice::UnsupportedFileCall { name: name.to_owned() };
            assert_eq!(writer.process.notices(), [notice]);
        }
    });
}

#[test]
fn cloning_fails_as_on_ext4() {
    within_limit(|| {
        let mut writer = Writer::start(&["clone"], true);
        assert!(writer.run_until(SECOND_NS).ends_with("EOPNOTSUPP\ndone\n"));
        assert_eq!(writer.process.notices(), []);
    });
}

/// Each of the program's syncs compares all of a long mapped file.
#[test]
fn the_model_does_not_use_the_budget_of_the_program() {
    within_limit(|| {
        let mut writer = Writer::start(&["compared"], true);
        fs::write(writer.file(), vec![b'.'; 32 << 20]).unwrap();
        writer.process.set_budget(Duration::from_millis(200));
        assert_eq!(writer.run_until(2 * SECOND_NS), "done\n");
    });
}

#[test]
fn data_outside_the_directory_is_named_unless_it_is_temporary() {
    within_limit(|| {
        let outside = tempfile::tempdir().unwrap();
        let shared = outside.path().canonicalize().unwrap().join("data");
        for (arguments, is_named) in [
            (&["outside", shared.to_str().unwrap()][..], true),
            (&["outside", "/tmp/disks-test", "synced"], false),
            (&["outside", "/dev/shm/disks-test", "synced"], false),
        ] {
            let mut writer = Writer::start(arguments, true);
            assert_eq!(writer.run_until(SECOND_NS), "done\n");
            let notice = is_named.then(|| Notice::DataOutside { path: arguments[1].to_owned() });
            assert_eq!(writer.process.notices(), notice.as_slice(), "{arguments:?}");
        }
    });
}

/// Lets the program write its files, then simulates a power loss. Returns its output and its files.
fn run(keeps_synced: bool, may_tear: bool) -> (String, Vec<String>) {
    let scratch = tempfile::tempdir().expect("a temporary directory");
    let directory = scratch.path().join("files");
    fs::create_dir(&directory).expect("a new directory");
    let mut program = behavior("syncs").directory(&directory);
    if keeps_synced {
        program = program.keep_synced(scratch.path().join("synced"));
    }
    let mut process = Process::start(&program).expect("it starts");
    let mut output = Output::default();
    process.step(0, b"", &mut output).expect("the program becomes idle");
    process.lose_power(may_tear).expect("its files can be written");
    assert!(process.exit_status().is_some() && process.notices().is_empty());
    (String::from_utf8(output.stdout).expect("text"), files(&directory))
}

fn files(directory: &Path) -> Vec<String> {
    let read = |entry: fs::DirEntry| {
        format!(
            "{}: {}",
            entry.file_name().display(),
            fs::read_to_string(entry.path()).expect("a text file")
        )
    };
    let entries = fs::read_dir(directory).expect("a directory");
    let mut files: Vec<String> = entries.map(|entry| read(entry.expect("an entry"))).collect();
    files.sort();
    files
}

#[test]
fn synced_data_survives() {
    within_limit(|| {
        let (said, files) = run(true, false);
        assert_eq!(said, "0 -1 -1 -1\n");
        let expected = [
            "dsync: kept kept",
            "fdatasync: kept",
            "fsync: kept",
            "msync: kept",
            "nothing: ",
            "renamed: kept",
        ];
        assert_eq!(files, expected);
    });
}

#[test]
fn torn_writes_are_deterministic() {
    within_limit(|| {
        let (_, files) = run(true, true);
        assert!(files.contains(&"dsync: kept kept".to_owned()), "{files:?}");
        assert!(
            files.iter().all(|file| !file.contains("msync") || file.starts_with("msync: kept")),
            "{files:?}"
        );
        assert_eq!(run(true, true).1, files);
    });
}

#[test]
fn without_tracking_all_data_survives() {
    within_limit(|| {
        let (said, files) = run(false, false);
        assert_eq!(said, "0 -1 -1 -1\n");
        let expected = [
            "dsync: kept kept",
            "fdatasync: kept lost",
            "msync: kept lost",
            "nothing: kept lost",
            "renamed: kept",
        ];
        assert_eq!(files, expected);
    });
}
