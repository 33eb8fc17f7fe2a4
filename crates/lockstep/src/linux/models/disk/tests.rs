use std::collections::BTreeSet;
use std::fs::File;
use std::os::unix::fs::{FileExt, PermissionsExt, symlink};

use super::*;
use crate::linux::models::rng::Stream;

const SECOND_NS: u64 = 1_000_000_000;

/// Plays the parts of a program and of the handlers of its calls. At first, the file `log` exists.
struct Test {
    _scratch: tempfile::TempDir,
    directory: PathBuf,
    disk: Option<Disk>,
}

impl Test {
    fn new() -> Test {
        let scratch = tempfile::tempdir().unwrap();
        let directory = scratch.path().join("n1");
        fs::create_dir(&directory).unwrap();
        fs::write(directory.join("log"), "one ").unwrap();
        let disk = Some(Disk::new(&[&directory], &scratch.path().join("n1.synced")).unwrap());
        Test { _scratch: scratch, directory, disk }
    }

    fn disk(&mut self) -> &mut Disk {
        self.disk.as_mut().unwrap()
    }

    fn path(&self, name: &str) -> PathBuf {
        self.directory.join(name)
    }

    fn key(&self, name: &str) -> FileKey {
        key_of(&self.path(name).metadata().unwrap())
    }

    fn edit(&mut self, name: &str, edit: Edit) -> File {
        let path = self.path(name);
        assert_eq!(self.disk().before_edit(&path, edit).unwrap(), None);
        File::options().write(true).open(path).unwrap()
    }

    fn write(&mut self, name: &str, offset: usize, bytes: &[u8]) {
        let range = offset as u64..(offset + bytes.len()) as u64;
        self.edit(name, Edit::Write(range)).write_all_at(bytes, offset as u64).unwrap();
    }

    fn truncate(&mut self, name: &str, length: usize) {
        let length = length as u64;
        self.edit(name, Edit::Resize(length..WHOLE_FILE.end)).set_len(length).unwrap();
    }

    fn begin_sync(&mut self, name: &str, range: Range<u64>) -> Flush {
        let scope = Scope::Ranges(vec![(self.key(name), range, self.path(name))]);
        self.disk().begin_sync(scope).unwrap()
    }

    fn sync(&mut self, name: &str, range: Range<u64>) {
        let flush = self.begin_sync(name, range);
        self.disk().finish_sync(flush).unwrap();
    }

    /// Runs commands that are separated by commas.
    fn run(&mut self, script: &str) {
        for command in script.split(", ") {
            let words: Vec<&str> = command.split(' ').collect();
            let paths: Vec<PathBuf> = words[1..].iter().map(|name| self.path(name)).collect();
            let paths: Vec<&Path> = paths.iter().map(PathBuf::as_path).collect();
            if !matches!(words[0], "sync" | "put" | "wait") {
                self.disk().before_naming(&paths).unwrap();
            }
            match words[..] {
                ["create", _] => drop(File::create_new(paths[0]).unwrap()),
                ["mkdir", _] => fs::create_dir(paths[0]).unwrap(),
                ["rmdir", _] => fs::remove_dir(paths[0]).unwrap(),
                ["remove", _] => fs::remove_file(paths[0]).unwrap(),
                ["rename", _, _] => fs::rename(paths[0], paths[1]).unwrap(),
                ["link", _, _] => fs::hard_link(paths[0], paths[1]).unwrap(),
                ["symlink", target, _] => symlink(target, paths[1]).unwrap(),
                ["sync", name] => self.sync(name, WHOLE_FILE),
                ["put", name, text] => {
                    self.truncate(name, 0);
                    self.write(name, 0, text.as_bytes());
                }
                ["wait", seconds] => {
                    let now_ns = self.disk().now_ns + seconds.parse::<u64>().unwrap() * SECOND_NS;
                    self.disk().advance(now_ns).unwrap();
                }
                _ => panic!("unknown command: {command}"),
            }
        }
    }

    /// A torn power failure has a seed.
    fn lose_power(&mut self, seed: Option<u64>) {
        let mut rng = seed.map(|seed| Rng::new(seed, Stream::Disk));
        self.disk.take().unwrap().lose_power(rng.as_mut(), |_| None).unwrap();
    }

    fn log_after(mut self, seed: Option<u64>) -> Vec<u8> {
        self.lose_power(seed);
        fs::read(self.path("log")).unwrap()
    }
}

/// The names and contents below a directory.
fn list(directory: &Path) -> String {
    let describe = |entry: io::Result<fs::DirEntry>| {
        let (name, path) = entry.map(|entry| (entry.file_name(), entry.path())).unwrap();
        match fs::read_link(&path) {
            Ok(target) => format!("{}->{}", name.display(), target.display()),
            Err(_) if path.is_dir() => format!("{}/[{}]", name.display(), list(&path)),
            Err(_) => format!("{}={}", name.display(), fs::read_to_string(path).unwrap().trim()),
        }
    };
    let entries: BTreeSet<String> = fs::read_dir(directory).unwrap().map(describe).collect();
    Vec::from_iter(entries).join(" ")
}

/// The states that torn power failures leave after a script.
fn torn_states(script: &str) -> BTreeSet<String> {
    let state = |seed| {
        let mut test = Test::new();
        test.run(script);
        test.lose_power(Some(seed));
        list(&test.directory)
    };
    (0..200).map(state).collect()
}

#[test]
fn a_power_failure_leaves_what_was_synced() {
    for (script, left) in [
        ("put log two, create new, put new a", "log=one"),
        ("put log two, sync log, put log three", "log=two"),
        // A sync of a file covers its name, and the directories that were made for it.
        (
            "mkdir d, mkdir d/e, create d/e/f, put d/e/f a, sync d/e/f, create d/g",
            "d/[e/[f=a]] log=one",
        ),
        ("create new, put new two, sync new, rename new log", "log=one new=two"),
        ("create new, put new two, sync new, rename new log, sync .", "log=two"),
        ("create new, put new two, sync new, rename new log, sync log", "log=two"),
        // A sync of a directory covers no content.
        ("create new, put new two, rename new log, sync .", "log="),
        ("put log two, remove log", "log=one"),
        ("put log two, sync log, remove log, create log", "log=two"),
        ("remove log, sync .", ""),
        ("rename log old, create log, sync log", "log= old=one"),
        // A rename is atomic, whichever directory is synced.
        ("mkdir d, sync d, rename log d/log, sync .", "d/[log=one]"),
        ("mkdir d, sync d, rename log d/log, sync d", "d/[log=one]"),
        ("mkdir d, sync d, link log d/log, remove log, sync .", "d/[log=one]"),
        ("mkdir d, rename log d/log, sync d, rename d e, remove e/log, rmdir e", "d/[log=one]"),
        ("mkdir d, rename log d/log, sync d, remove d/log, rmdir d, sync .", ""),
        ("link log other, sync ., put other two, sync other", "log=two other=two"),
        ("symlink log a, symlink log b, sync ., remove a, rename b c", "a->log b->log log=one"),
        // It also covers the later names of those directories.
        ("mkdir d, create d/f, sync d/f, rename d e, put e/f a, sync e/f", "e/[f=a] log=one"),
        ("mkdir d, mkdir d/e, sync d/e, rename d f, sync f/e", "f/[e/[]] log=one"),
        ("mkdir d, sync d, rename d e, sync log", "d/[] log=one"),
        // Names become durable in their order, but a sync of an older file covers no newer name.
        ("create a, sync a, rename a b, create c, sync c, remove b", "b= c= log=one"),
        ("create a, sync a, rename a b, put log two, sync log", "a= log=two"),
        // Data and names are written back after 30 to 35 seconds.
        ("wait 1, create new, put new a, wait 33", "log=one"),
        ("wait 1, create new, put new a, wait 34, put log two", "log=one new=a"),
    ] {
        let mut test = Test::new();
        test.run(script);
        test.lose_power(None);
        assert_eq!(list(&test.directory), left, "after {script}");
    }
}

#[test]
fn a_removed_file_returns_with_its_links_and_permissions() {
    let mut test = Test::new();
    fs::set_permissions(test.path("log"), PermissionsExt::from_mode(0o400)).unwrap();
    test.run("link log other, sync ., remove log, remove other");
    test.lose_power(None);
    assert_eq!(test.key("log"), test.key("other"));
    assert_eq!(test.path("log").metadata().unwrap().mode() & 0o777, 0o400);
}

#[test]
fn a_torn_power_failure_keeps_the_names_up_to_any_point() {
    let expected = ["log=one", "a= log=one", "log="].map(String::from);
    assert_eq!(torn_states("create a, rename a log"), expected.into());
}

#[test]
fn a_torn_truncation_never_mixes_old_and_new_data() {
    let expected = ["one", "", "a", "ab", "\0", "\0\0"].map(|text| format!("log={text}"));
    assert_eq!(torn_states("put log ab"), expected.into());
}

#[test]
fn a_torn_overwrite_leaves_any_subset_of_whole_sectors() {
    let subset = |seed| {
        let mut test = Test::new();
        test.write("log", 0, &[b'a'; 3 * 512]);
        test.run("sync log");
        test.write("log", 0, &[b'b'; 3 * 512]);
        let log = test.log_after(Some(seed));
        assert!(log.chunks(512).all(|sector| sector == [sector[0]; 512]), "seed {seed}");
        [log[0], log[512], log[1024]]
    };
    assert_eq!((0..200).map(subset).collect::<BTreeSet<_>>().len(), 8);
}

#[test]
fn a_sync_covers_earlier_writes_once_it_has_finished() {
    for (finished, left) in
        [(&[][..], "one "), (&[0], "two"), (&[1], "three four"), (&[1, 0], "three four")]
    {
        let mut test = Test::new();
        let mut flushes = ["two", "three four"].map(|text| {
            test.truncate("log", 0);
            test.write("log", 0, text.as_bytes());
            Some(test.begin_sync("log", WHOLE_FILE))
        });
        test.run("put log five");
        for &index in finished {
            test.disk().finish_sync(flushes[index].take().unwrap()).unwrap();
        }
        assert_eq!(test.log_after(None), left.as_bytes(), "{finished:?} finished");
    }
}

#[test]
fn a_sync_of_a_range_covers_that_range_and_the_truncations() {
    let mut test = Test::new();
    test.write("log", 0, &[b'a'; 4 * 512]);
    test.run("sync log");
    test.truncate("log", 0);
    test.write("log", 0, &[b'b'; 3 * 512]);
    test.sync("log", 512..1024);
    assert!(test.log_after(None) == [[0; 512], [b'b'; 512]].concat());
}

#[test]
fn the_data_of_a_failed_sync_is_lost_unless_its_page_is_written_again() {
    let mut test = Test::new();
    test.write("log", 0, &[b'a'; 2 * 4096]);
    let key = test.key("log");
    test.disk().fail_sync(key, &WHOLE_FILE).unwrap();
    test.write("log", 2000, b"a");
    test.write("log", 2 * 4096, &[b'c'; 4096]);
    test.run("sync log, wait 60");
    assert!(test.log_after(None) == [[b'a'; 4096], [0; 4096], [b'c'; 4096]].concat());
}

#[test]
fn nothing_is_kept_about_durable_files() {
    let mut test = Test::new();
    test.run("create new, put new a, put log b, sync new, sync log");
    assert!(test.disk().files.is_empty());
    for index in 0..2 * MAX_DIRTY_FILES {
        test.run(&format!("create {index}, put {index} a"));
    }
    assert_eq!(test.disk().files.len(), MAX_DIRTY_FILES);
    test.run("wait 35");
    assert!(test.disk().files.is_empty());
}

#[test]
fn holes_stay_holes() {
    let mut test = Test::new();
    test.truncate("log", 1 << 30);
    test.write("log", 1 << 29, b"end");
    test.edit("log", Edit::Map);
    test.run("sync log, put log a, remove log");
    test.lose_power(None);
    let (left, mut end) = (File::open(test.path("log")).unwrap(), [0; 3]);
    left.read_exact_at(&mut end, 1 << 29).unwrap();
    let metadata = left.metadata().unwrap();
    assert_eq!((&end, metadata.len()), (b"end", 1 << 30));
    assert!(metadata.blocks() < 100, "{} blocks", metadata.blocks());
}

/// The reference is a copy of the file after each change.
#[test]
fn random_changes_leave_only_sectors_that_the_file_has_had_since_its_last_sync() {
    const SPAN: usize = 6000;
    let sector = |bytes: &[u8], index: usize, length: usize| -> Vec<u8> {
        (0..length).map(|at| bytes.get(index * 512 + at).copied().unwrap_or(0)).collect()
    };
    for seed in 0..600 {
        let (mut test, mut rng) = (Test::new(), Rng::new(seed, Stream::Program));
        let mapping = (seed % 3 == 0).then(|| test.edit("log", Edit::Map));
        let mut states = vec![b"one ".to_vec()];
        let (mut pending, mut durable) = (Vec::new(), 0);
        for byte in 1..20 {
            let (offset, length) = (rng.below(SPAN), states.last().unwrap().len());
            let bytes = vec![byte * u8::from(rng.below(4) > 0); rng.below(SPAN / 3)];
            match (rng.below(6), &mapping) {
                (0, _) => test.truncate("log", offset),
                (1, _) => pending.push((test.begin_sync("log", WHOLE_FILE), states.len() - 1)),
                (2, _) if !pending.is_empty() => {
                    let (flush, state) = pending.remove(rng.below(pending.len()));
                    test.disk().finish_sync(flush).unwrap();
                    durable = durable.max(state);
                }
                (3 | 4, Some(mapping)) if offset + bytes.len() <= length => {
                    mapping.write_all_at(&bytes, offset as u64).unwrap();
                }
                _ => test.write("log", offset, &bytes),
            }
            states.push(fs::read(test.path("log")).unwrap());
        }
        let is_torn = seed % 2 == 0;
        let (left, possible) = (test.log_after(is_torn.then_some(seed)), &states[durable..]);
        assert!(is_torn || left == possible[0], "seed {seed}");
        assert!(possible.iter().any(|state| state.len() <= left.len()), "seed {seed}");
        assert!(possible.iter().any(|state| state.len() >= left.len()), "seed {seed}");
        for (index, bytes) in left.chunks(512).enumerate() {
            let has_had = |state: &Vec<u8>| sector(state, index, bytes.len()) == bytes;
            assert!(possible.iter().any(has_had), "seed {seed}, sector {index}");
        }
    }
}

#[test]
fn mapped_files_neither_evict_dirty_ones_nor_outlast_their_mappings() {
    let mut test = Test::new();
    for number in 0..MAX_DIRTY_FILES {
        test.run(&format!("create {number}, sync {number}"));
        test.edit(&number.to_string(), Edit::Map);
    }
    test.run("put log two, create other, put other a");
    fs::write(test.path("7"), "stored through memory").unwrap();
    test.disk().keep_mapped(&BTreeSet::new()).unwrap();
    assert_eq!((test.disk().files.len(), test.disk().has_overflowed()), (3, false));
    test.lose_power(None);
    assert_eq!(["log", "7"].map(|name| fs::read_to_string(test.path(name)).unwrap()), ["one ", ""]);
}

#[test]
fn too_much_dirty_data_makes_only_the_largest_file_durable() {
    let (mut test, length) = (Test::new(), MAX_SECTORS as u64 * 600);
    test.run("put log two, create large, sync large");
    test.edit("large", Edit::Write(0..length)).set_len(length).unwrap();
    test.run("create next");
    assert!(test.disk().has_overflowed());
    test.lose_power(None);
    assert_eq!(test.path("large").metadata().unwrap().len(), length);
    assert_eq!(fs::read(test.path("log")).unwrap(), b"one ");
}
