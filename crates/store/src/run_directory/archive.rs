//! Runs in a zip file, sent by `glomers serve` or packed by hand. Archives are untrusted: each is
//! unpacked into a fresh directory that no file may escape, and the declared number and sizes of
//! its files are not trusted.

use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Component, Path, PathBuf};

use glomers_platform::scratch::Scratch;
use glomers_platform::system;
use zip::ZipArchive;

use super::evidence::is_run;
use super::manifest::RunFile;
use super::{files, reading};

/// How much an archive may hold.
#[derive(Debug, Clone, Copy)]
struct Limits {
    files: usize,
    bytes: u64,
    depth: usize,
}

/// A large run has a journal of some gigabytes and a log for each node.
const LIMITS: Limits = Limits { files: 20_000, bytes: 16 << 30, depth: 16 };

/// The runs of an archive, in a directory that is laid out as a store and is removed when this is
/// dropped.
#[derive(Debug)]
pub struct Unpacked {
    store: Scratch,
    /// The directories of the runs.
    pub runs: Vec<PathBuf>,
}

impl Unpacked {
    /// The directory that holds the runs: `WORKLOAD/NAME`.
    pub fn store(&self) -> &Path {
        self.store.path()
    }
}

/// Why an archive can't be opened.
#[derive(Debug, thiserror::Error)]
#[error("can't open {} as an archive of runs: {reason}", path.display())]
pub struct ArchiveError {
    path: PathBuf,
    reason: Reason,
}

#[derive(Debug, thiserror::Error)]
enum Reason {
    #[error("{0}.")]
    Io(#[from] io::Error),
    #[error("it is damaged or not a zip file: {0}.")]
    Zip(#[from] zip::result::ZipError),
    #[error(
        "its file {0:?} would be unpacked outside the run's directory, so the archive is unsafe."
    )]
    Outside(String),
    #[error("its file {0:?} is a link or is encrypted, which is not supported.")]
    Kind(String),
    #[error("it contains {0:?} twice.")]
    Twice(String),
    #[error("it has more than {0} files.")]
    Files(usize),
    #[error(
        "it unpacks to more than {0} bytes. Unpack it with another program, and pass the directory."
    )]
    Bytes(u64),
    #[error(
        "it contains no run: none of its directories has a {}, a {} or a {} of Glomers.",
        files::HISTORY_EDN,
        files::JOURNAL,
        files::RUN
    )]
    NoRun,
    #[error("the playground can't unpack zip files.")]
    WebPage,
}

/// Whether a path names a zip file: by its name, or else by its first bytes.
pub fn is_archive(path: &Path) -> bool {
    let is_named = path.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("zip"));
    let has_magic = || {
        let mut magic = [0; 4];
        reading::open_regular(path).and_then(|mut file| file.read_exact(&mut magic)).is_ok()
            && magic == *b"PK\x03\x04"
    };
    path.is_file() && (is_named || has_magic())
}

/// Unpacks the runs of an archive into a temporary directory.
///
/// # Errors
/// If the file is not a zip file, holds no run, exceeds the limits, or has links or files outside
/// its directory.
pub fn unpack(path: &Path) -> Result<Unpacked, ArchiveError> {
    // A web page has no zip files, and the reader would add to its download.
    let unpacked = if cfg!(unix) { unpack_within(path, LIMITS) } else { Err(Reason::WebPage) };
    unpacked.map_err(|reason| ArchiveError { path: path.to_owned(), reason })
}

fn unpack_within(path: &Path, limits: Limits) -> Result<Unpacked, Reason> {
    let mut archive = ZipArchive::new(io::BufReader::new(File::open(path)?))?;
    if archive.len() > limits.files {
        return Err(Reason::Files(limits.files));
    }
    let scratch = Scratch::new()?;
    let raw = scratch.path().join("raw");
    fs::create_dir(&raw)?;
    let mut left = limits.bytes;
    for number in 0..archive.len() {
        let entry = archive.by_index(number)?;
        let name = entry.name()?.into_owned();
        let inside = entry.enclosed_name().filter(|inside| {
            is_plain(Path::new(&name), limits.depth) && is_plain(inside, limits.depth)
        });
        let Some(inside) = inside else { return Err(Reason::Outside(name)) };
        if entry.is_symlink() || entry.encrypted() {
            return Err(Reason::Kind(name));
        }
        let target = raw.join(inside);
        if entry.is_dir() {
            fs::create_dir_all(target)?;
            continue;
        }
        if let Some(parent) = target.parent() {
            fs::create_dir_all(parent)?;
        }
        let mut file = system::create_private(&target).map_err(|error| match error.kind() {
            io::ErrorKind::AlreadyExists => Reason::Twice(name),
            _ => Reason::Io(error),
        })?;
        // Count the bytes that are unpacked, not the size that the archive declares.
        let copied = io::copy(&mut entry.take(left.saturating_add(1)), &mut file)?;
        left = left.checked_sub(copied).ok_or(Reason::Bytes(limits.bytes))?;
    }
    let stem = path.file_stem().map(|stem| stem.to_string_lossy().into_owned()).unwrap_or_default();
    let mut unpacked = Unpacked { store: scratch, runs: Vec::new() };
    for (run, name) in runs_in(&raw, &stem)? {
        let (workload, name) = store_location(&run, &name);
        let parent = unpacked.store().join(workload);
        fs::create_dir_all(&parent)?;
        let target = (1..).map(|count| match count {
            1 => parent.join(&name),
            count => parent.join(format!("{name}-{count}")),
        });
        let target = target.into_iter().find(|target| !target.exists()).unwrap_or(parent);
        fs::rename(&run, &target)?;
        unpacked.runs.push(target);
    }
    // Remove everything that is not a run. If the whole archive was one run, `raw` has already been
    // moved.
    if raw.exists() {
        fs::remove_dir_all(&raw)?;
    }
    if unpacked.runs.is_empty() { Err(Reason::NoRun) } else { Ok(unpacked) }
}

/// Whether a path only descends, by at most `max_depth` components.
fn is_plain(path: &Path, max_depth: usize) -> bool {
    path.components().count() <= max_depth
        && path.components().all(|component| matches!(component, Component::Normal(_)))
}

/// The run directories below a directory, with their names. Runs are not nested.
fn runs_in(directory: &Path, name: &str) -> io::Result<Vec<(PathBuf, String)>> {
    // `glomers check` needs only a history.
    if is_run(directory) || directory.join(files::HISTORY_EDN).is_file() {
        return Ok(vec![(directory.to_owned(), name.to_owned())]);
    }
    let mut entries: Vec<fs::DirEntry> = fs::read_dir(directory)?.collect::<io::Result<_>>()?;
    entries.sort_by_key(fs::DirEntry::file_name);
    let mut runs = Vec::new();
    for entry in entries {
        if entry.file_type()?.is_dir() {
            runs.extend(runs_in(&entry.path(), &entry.file_name().to_string_lossy())?);
        }
    }
    Ok(runs)
}

/// Where a run belongs in a store: its workload and its name. `glomers serve` packs `WORKLOAD/TIME`
/// as `WORKLOAD-TIME`.
fn store_location(run: &Path, name: &str) -> (String, String) {
    let run = RunFile::read_json(run).unwrap_or_default();
    // The workload becomes a directory name, and the file is untrusted.
    let is_word = |word: &&str| {
        !word.is_empty()
            && word.chars().all(|character| character.is_ascii_alphanumeric() || character == '-')
    };
    let workload = run["plan"]["workload"].as_str().filter(is_word).unwrap_or("run").to_owned();
    let rest = name.strip_prefix(&format!("{workload}-")).unwrap_or(name);
    let is_shown = !rest.is_empty() && !rest.starts_with('.');
    (workload, if is_shown { rest.to_owned() } else { "run".to_owned() })
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use zip::ZipWriter;
    use zip::write::SimpleFileOptions;

    use super::*;

    /// An archive of these files.
    fn archive(files: &[(&str, &[u8])]) -> (tempfile::TempDir, PathBuf) {
        let directory = tempfile::tempdir().expect("a scratch directory");
        let path = directory.path().join("some.zip");
        let mut writer = ZipWriter::new(File::create(&path).expect("writable"));
        for (name, content) in files {
            writer.start_file(*name, SimpleFileOptions::default()).expect("writable");
            writer.write_all(content).expect("writable");
        }
        writer.finish().expect("writable");
        (directory, path)
    }

    fn refusal(path: &Path, limits: Limits) -> String {
        unpack_within(path, limits).expect_err("it is refused").to_string()
    }

    const RUN: &[u8] = br#"{"plan":{"workload":"echo"}}"#;

    #[test]
    fn runs_at_any_depth_of_an_archive_are_laid_out_as_a_store() {
        for (name, expected) in [
            ("echo-20261101T000000/run.json", "echo/20261101T000000"),
            ("store/echo/20261101T000000/run.json", "echo/20261101T000000"),
            ("run.json", "echo/some"),
        ] {
            let log = name.replace("run.json", "node-logs/n0.log");
            let (_scratch, path) = archive(&[(name, RUN), (&log, b"hello")]);
            assert!(is_archive(&path));
            let unpacked = unpack(&path).expect("it is a run");
            assert_eq!(unpacked.runs, [unpacked.store().join(expected)], "{name}");
            assert_eq!(
                fs::read(unpacked.runs[0].join("node-logs/n0.log")).expect("it is there"),
                b"hello"
            );
            let store = unpacked.store().to_owned();
            drop(unpacked);
            assert!(!store.exists(), "nothing is left");
        }
        let (_scratch, path) = archive(&[("a/1/run.json", RUN), ("b/1/run.json", RUN)]);
        let unpacked = unpack(&path).expect("two runs");
        assert_eq!(unpacked.runs, ["echo/1", "echo/1-2"].map(|run| unpacked.store().join(run)));
    }

    #[test]
    fn nothing_leaves_the_directory() {
        for name in
            ["../run.json", "a/../../run.json", "/tmp/run.json", "a/./../run.json", "..\\run.json"]
        {
            let (scratch, path) = archive(&[("a/run.json", RUN), (name, RUN)]);
            let refusal = unpack(&path).map(|unpacked| unpacked.runs);
            // On this platform, a backslash is an ordinary character in a name.
            if name.contains('\\') && refusal.is_ok() {
                continue;
            }
            let refusal = refusal.expect_err("it is refused").to_string();
            assert!(refusal.contains("outside the run's directory"), "{name}: {refusal}");
            assert_eq!(fs::read_dir(scratch.path()).expect("readable").count(), 1, "{name}");
        }
        let hostile = br#"{"plan":{"workload":"../../x"}}"#;
        let (_scratch, path) = archive(&[("a/run.json", hostile)]);
        let unpacked = unpack(&path).expect("its name is not used");
        assert_eq!(unpacked.runs, [unpacked.store().join("run/a")]);
    }

    #[test]
    fn links_are_refused() {
        let directory = tempfile::tempdir().expect("a scratch directory");
        let path = directory.path().join("some.zip");
        let mut writer = ZipWriter::new(File::create(&path).expect("writable"));
        writer.start_file("a/run.json", SimpleFileOptions::default()).expect("writable");
        writer
            .add_symlink("a/n0.log", "/etc/passwd", SimpleFileOptions::default())
            .expect("writable");
        writer.finish().expect("writable");
        let refusal = unpack(&path).expect_err("it is refused").to_string();
        assert!(refusal.contains("is a link"), "{refusal}");
    }

    #[test]
    fn a_zip_bomb_is_stopped_by_its_unpacked_size() {
        let zeros = vec![0; 1 << 20];
        let (_scratch, path) = archive(&[("a/run.json", RUN), ("a/b", &zeros), ("a/c", &zeros)]);
        let limits = Limits { bytes: (1 << 20) + 1000, ..LIMITS };
        assert!(refusal(&path, limits).contains("more than 1049576 bytes"));
        assert!(unpack_within(&path, Limits { bytes: 3 << 20, ..LIMITS }).is_ok());
        assert!(refusal(&path, Limits { files: 2, ..LIMITS }).contains("more than 2 files"));
        let deep = format!("{}run.json", "a/".repeat(20));
        let (_scratch, path) = archive(&[(&deep, RUN)]);
        assert!(refusal(&path, LIMITS).contains("outside"));
    }

    #[test]
    fn other_files_and_archives_without_runs_are_refused() {
        let (_scratch, path) = archive(&[("a/readme.txt", b"hello"), ("a/run.json", b"{}")]);
        assert!(unpack(&path).expect_err("no run").to_string().contains("it contains no run"));
        fs::write(&path, "something else").expect("writable");
        assert!(unpack(&path).expect_err("no archive").to_string().contains("not a zip file"));
    }
}
