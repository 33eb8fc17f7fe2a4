use std::os::unix::fs::{FileExt, PermissionsExt};

use super::super::rng::Stream;
use super::*;

struct Test {
    _scratch: tempfile::TempDir,
    directory: PathBuf,
    disk: Disk,
}

impl Test {
    fn new() -> Test {
        let scratch = tempfile::tempdir().unwrap();
        let directory = scratch.path().join("n1");
        fs::create_dir(&directory).unwrap();
        fs::write(directory.join("log"), "one ").unwrap();
        let disk = Disk::new(&directory, &scratch.path().join("n1.synced")).unwrap();
        Test { _scratch: scratch, directory, disk }
    }

    fn write(&self, name: &str, text: &str) {
        fs::write(self.directory.join(name), text).unwrap();
    }

    fn rename(&self, from: &str, to: &str) {
        fs::rename(self.directory.join(from), self.directory.join(to)).unwrap();
    }

    fn sync(&mut self, name: &str) {
        self.disk.sync(&File::open(self.directory.join(name)).unwrap()).unwrap();
    }

    /// The directory's names and contents after a power loss.
    fn left(&mut self) -> String {
        self.disk.lose_power(None).unwrap();
        self.read()
    }

    fn read(&self) -> String {
        let file = |(path, metadata): &(PathBuf, Metadata)| {
            let content =
                if metadata.is_dir() { "/".into() } else { fs::read_to_string(path).unwrap() };
            format!("{}: {content}", path.strip_prefix(&self.directory).unwrap().display())
        };
        files_below(&self.directory).unwrap().iter().map(file).collect::<Vec<_>>().join(", ")
    }
}

#[test]
fn unsynced_data_is_lost() {
    let mut test = Test::new();
    test.write("log", "one two ");
    test.sync("log");
    test.write("log", "one two three ");
    test.write("new", "never synced");
    assert_eq!(test.left(), "log: one two ");
}

#[test]
fn the_first_sync_of_a_file_makes_its_name_durable() {
    let mut test = Test::new();
    fs::create_dir_all(test.directory.join("data/segments")).unwrap();
    test.write("data/segments/1", "a");
    test.sync("data/segments/1");
    test.write("data/segments/2", "b");
    assert_eq!(test.left(), "data: /, data/segments: /, data/segments/1: a, log: one ");
}

#[test]
fn a_rename_is_durable_once_the_directory_or_file_is_synced() {
    for (synced, left) in
        [("", "log: one , log.new: two "), (".", "log: two "), ("log", "log: two ")]
    {
        let mut test = Test::new();
        test.write("log.new", "two ");
        test.sync("log.new");
        test.rename("log.new", "log");
        if !synced.is_empty() {
            test.sync(synced);
        }
        assert_eq!(test.left(), left, "{synced:?} was synced");
    }
}

#[test]
fn a_synced_name_without_synced_content_is_an_empty_file() {
    let mut test = Test::new();
    test.write("log.new", "two ");
    test.rename("log.new", "log");
    test.sync(".");
    assert_eq!(test.left(), "log: ");
}

#[test]
fn a_private_directory_stays_private() {
    let mut test = Test::new();
    let private = test.directory.join("data");
    fs::create_dir(&private).unwrap();
    fs::set_permissions(&private, PermissionsExt::from_mode(0o700)).unwrap();
    test.sync("data");
    assert_eq!(test.left(), "data: /, log: one ");
    assert_eq!(fs::metadata(&private).unwrap().mode() & 0o777, 0o700);
}

#[test]
fn a_removed_file_reappears_unless_the_directory_is_synced() {
    for (is_synced, left) in [(false, "log: one "), (true, "")] {
        let mut test = Test::new();
        fs::remove_file(test.directory.join("log")).unwrap();
        if is_synced {
            test.sync(".");
            assert_eq!(fs::read_dir(&test.disk.copies).unwrap().count(), 0);
        }
        assert_eq!(test.left(), left);
    }
}

#[test]
fn write_through_files_need_no_sync() {
    let mut test = Test::new();
    test.write("term", "");
    test.disk.write_through(&File::open(test.directory.join("term")).unwrap()).unwrap();
    test.write("term", "3");
    assert_eq!(test.left(), "log: one , term: 3");
}

#[test]
fn a_torn_write_ends_anywhere() {
    let mut logs = BTreeSet::new();
    let mut rng = Rng::new(1, Stream::Disk);
    for _ in 0..200 {
        let mut test = Test::new();
        test.write("log", "one two ");
        test.disk.lose_power(Some(&mut rng)).unwrap();
        logs.insert(test.read());
    }
    let expected: BTreeSet<String> =
        (0..="two ".len()).map(|end| format!("log: one {}", &"two "[..end])).collect();
    assert_eq!(logs, expected);
}

#[test]
fn holes_stay_holes() {
    let mut test = Test::new();
    let file = File::create(test.directory.join("reserved")).unwrap();
    file.set_len(1 << 30).unwrap();
    file.write_all_at(b"end", 1 << 29).unwrap();
    test.sync("reserved");
    test.disk.lose_power(None).unwrap();
    let left = File::open(test.directory.join("reserved")).unwrap();
    let mut end = [0; 3];
    left.read_exact_at(&mut end, 1 << 29).unwrap();
    let metadata = left.metadata().unwrap();
    assert_eq!((&end, metadata.len()), (b"end", 1 << 30));
    assert!(metadata.blocks() < 100, "{} blocks", metadata.blocks());
}

#[test]
fn a_sync_covers_earlier_writes_once_it_returns() {
    for (returned, left) in
        [(&[][..], "one "), (&[1], "two"), (&[2], "three four"), (&[2, 1], "three four")]
    {
        let mut test = Test::new();
        let file = File::open(test.directory.join("log")).unwrap();
        for (number, text) in [(1, "two"), (2, "three four")] {
            test.write("log", text);
            test.disk.begin_sync(&file, number).unwrap();
        }
        test.write("log", "five");
        for &number in returned {
            test.disk.finish_sync(&file, number).unwrap();
        }
        assert_eq!(test.left(), format!("log: {left}"), "{returned:?} returned");
    }
}

#[test]
fn random_changes_are_synced_or_undone_exactly() {
    const SPAN: usize = 400_000;
    let mut rng = Rng::new(2, Stream::Disk);
    for _ in 0..30 {
        let mut test = Test::new();
        let path = test.directory.join("log");
        let file = File::options().write(true).open(&path).unwrap();
        let mut durable = fs::read(&path).unwrap();
        for number in 0..8 {
            match rng.below(3) {
                0 => file.set_len(rng.below(SPAN) as u64).unwrap(),
                byte => {
                    let bytes = vec![(byte as u8 - 1) * (number + 1); rng.below(SPAN / 2)];
                    file.write_all_at(&bytes, rng.below(SPAN) as u64).unwrap();
                }
            }
            let written = fs::read(&path).unwrap();
            test.disk.begin_sync(&file, number.into()).unwrap();
            assert!(fs::read(&path).unwrap() == written, "the sync changed the file");
            if rng.below(2) == 0 {
                test.disk.finish_sync(&file, number.into()).unwrap();
                durable = written;
            }
        }
        test.disk.lose_power(None).unwrap();
        assert!(fs::read(&path).unwrap() == durable);
    }
}

#[test]
fn a_log_that_is_reserved_with_zeros_is_read_only_once() {
    let mut test = Test::new();
    let path = test.directory.join("log");
    fs::write(&path, vec![0; 4 << 20]).unwrap();
    test.sync("log");
    let metadata = fs::metadata(&path).unwrap();
    assert_eq!(metadata.len(), 4 << 20);
    assert!(metadata.blocks() < 100, "{} blocks", metadata.blocks());
}
