//! The file to which a program reports its assertions and its state, through a starter library or
//! an Antithesis SDK.
//!
//! Each process of a node may open the file. Some SDKs truncate it when they start, and write
//! without `O_APPEND`. An earlier writer then continues at its old offset, after a hole of zero
//! bytes, which the new one fills. In real time, a truncation loses the unread lines.

use std::fs::{self, File};
use std::io::{self, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};

use glomers_node::RawValue;
use glomers_node::sans_io::Report;
use glomers_protocol::text::{EXCERPT_CHARS, excerpt};

use super::node_log::open_node_log;
use super::regular::identity;

/// The variable that names the file to an SDK.
pub(crate) const ASSERTION_VARIABLE: &str = "ANTITHESIS_SDK_LOCAL_OUTPUT";
/// The file, in the node's own directory.
pub(crate) const ASSERTION_FILE: &str = ".antithesis-sdk.jsonl";
/// An assertion that Antithesis's Go SDK always reports, as false, when built without cgo. It
/// concerns their platform, not the node.
const ABOUT_THE_SDK: &str = "Go application under test compiled with CGO enabled";
/// The most bytes read per start of a node. An SDK writes at most two lines for each assertion.
/// States and values of `assert_same` arrive throughout a run, so they count only until they are
/// parsed.
const MAX_BYTES: usize = 16 << 20;
/// At least this much of the known content is read again each time. A file's length alone would
/// not show that it was truncated and has grown back.
const OVERLAP_BYTES: usize = 4 << 10;
/// How many files are read, if the program keeps replacing them.
const MAX_FILES: usize = 4;

/// Reads the assertion file incrementally. The program need not create the file at all.
#[derive(Debug)]
pub(crate) struct AssertionFile {
    path: PathBuf,
    /// The files that have had the path, oldest first. A process may still write to any of them.
    files: Vec<Reader>,
    left_bytes: usize,
}

impl AssertionFile {
    /// The file of a node that is about to start in `directory`. Removes the file of an earlier
    /// start.
    pub(crate) fn new(directory: &Path) -> Self {
        Self::remove(directory);
        Self { path: directory.join(ASSERTION_FILE), files: Vec::new(), left_bytes: MAX_BYTES }
    }

    pub(crate) fn remove(directory: &Path) {
        // Usually there is no file. If it can't be removed, the node can't write it either.
        let _ = fs::remove_file(directory.join(ASSERTION_FILE));
    }

    /// Opens the file, if the program has created or replaced it since the last call.
    pub(crate) fn open_current(&mut self) {
        let Ok(metadata) = fs::symlink_metadata(&self.path) else { return };
        let identity = identity(&metadata);
        if self.files.iter().any(|known| known.identity == identity) {
            return;
        }
        let Ok(file) = open_node_log(&self.path) else { return };
        if self.files.len() == MAX_FILES {
            // The first file is that of the longest-lived process.
            self.files.remove(1);
        }
        self.files.push(Reader { file, identity, start: 0, known: Vec::new() });
    }

    /// The reports written since the last call. Skips the other lines that the SDKs write.
    pub(crate) fn read_new(&mut self) -> Vec<Report> {
        let (mut reports, mut left_bytes) = (Vec::new(), self.left_bytes);
        if left_bytes == 0 {
            return reports;
        }
        for file in &mut self.files {
            let read = file.read_lines(|line| {
                let report = parse(line);
                if !matches!(report, Some(Report::State(_) | Report::Same(_))) {
                    left_bytes = left_bytes.saturating_sub(line.len());
                }
                reports.extend(report);
            });
            // Other errors are ignored: a node may do what it likes with its file.
            if read.is_err_and(|error| error.kind() == io::ErrorKind::FileTooLarge) {
                left_bytes = 0;
            }
        }
        if left_bytes == 0 {
            let reason = format!("it wrote more than {} MiB of reports", MAX_BYTES >> 20);
            reports.push(Report::Unreadable(reason));
        }
        self.left_bytes = left_bytes;
        reports
    }

    /// Whether the program has created the file.
    pub(crate) fn exists(&self) -> bool {
        !self.files.is_empty()
    }
}

/// Reads the new lines of one file.
#[derive(Debug)]
struct Reader {
    file: File,
    identity: u64,
    /// The offset of a line before the end of the file, and before any hole.
    start: u64,
    /// The content from `start` on, as of the last read.
    known: Vec<u8>,
}

impl Reader {
    /// Calls `on_line` with each complete line that was not there at the last call.
    ///
    /// # Errors
    /// If the file can't be read, or only its first [`MAX_BYTES`] from `start` on.
    fn read_lines(&mut self, mut on_line: impl FnMut(&[u8])) -> io::Result<()> {
        let mut content = self.read_rest()?;
        if content == self.known {
            return Ok(());
        }
        let is_extended = content.starts_with(&self.known);
        let is_intact = is_extended
            || content.len() >= self.known.len()
                && self.known.iter().zip(&content).all(|(old, new)| old == new || *old == 0);
        if !is_intact {
            (self.start, self.known) = (0, Vec::new());
            content = self.read_rest()?;
        }
        // Usually lines were only appended, and the known ones need no comparison.
        let unchanged = if is_extended { &self.known[..] } else { &[] };
        let first = memchr::memrchr(b'\n', unchanged).map_or(0, |end| end + 1);
        let mut next = first;
        for end in memchr::memchr_iter(b'\n', &content[first..]).map(|end| first + end) {
            let hole_end = memchr::memrchr(0, &content[next..end]).map_or(0, |last| last + 1);
            let line = next + hole_end..=end;
            let was_unfinished = self
                .known
                .get(*line.start()..)
                .is_some_and(|known| known == &content[*line.start()..end] && is_assertion(known));
            if !was_unfinished && self.known.get(line.clone()) != Some(&content[line.clone()]) {
                on_line(&content[line]);
            }
            next = end + 1;
        }
        // The last line may never get its line break.
        if is_assertion(&content[next..]) {
            on_line(&content[next..]);
        }
        if content.len() == MAX_BYTES {
            return Err(io::ErrorKind::FileTooLarge.into());
        }
        let settled = memchr::memchr(0, &content).unwrap_or(content.len());
        let before_overlap = &content[..settled.saturating_sub(OVERLAP_BYTES)];
        let passed = memchr::memrchr(b'\n', before_overlap).map_or(0, |end| end + 1);
        self.start += passed as u64;
        self.known = content.split_off(passed);
        Ok(())
    }

    /// Reads from `start` on. This happens after every step of a program, and mostly takes one
    /// call of `read`.
    fn read_rest(&mut self) -> io::Result<Vec<u8>> {
        self.file.seek(SeekFrom::Start(self.start))?;
        let mut content = vec![0; (self.known.len() + OVERLAP_BYTES).min(MAX_BYTES)];
        let count = self.file.read(&mut content)?;
        if count == content.len() {
            (&self.file).take((MAX_BYTES - count) as u64).read_to_end(&mut content)?;
        } else {
            content.truncate(count);
        }
        Ok(content)
    }
}

fn is_assertion(line: &[u8]) -> bool {
    !line.is_empty() && matches!(serde_json::from_slice(line), Ok(Report::Assertion(_)))
}

fn parse(line: &[u8]) -> Option<Report> {
    let has = |key: &[u8]| memchr::memmem::find(line, key).is_some();
    match serde_json::from_slice(line) {
        Ok(Report::Assertion(assertion)) if assertion.message == ABOUT_THE_SDK => None,
        Ok(report) => Some(report),
        // The world notes that `null` is not an object.
        Err(_) if has(b"\"glomers_state\"") => Some(Report::State(Box::<RawValue>::default())),
        Err(error) if has(b"\"glomers_same\"") || has(b"\"antithesis_assert\"") => {
            let line = excerpt(line.trim_ascii(), EXCERPT_CHARS);
            let error = excerpt(error.to_string().as_bytes(), EXCERPT_CHARS);
            Some(Report::Unreadable(format!("the line {line} is malformed ({error})")))
        }
        Err(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    fn read_messages(reader: &mut AssertionFile) -> Vec<String> {
        let message = |report| match report {
            Report::Assertion(assertion) => assertion.message,
            other => panic!("unexpected {other:?}"),
        };
        reader.open_current();
        reader.read_new().into_iter().map(message).collect()
    }

    /// Writes an assertion with each of the messages, and expects to read exactly those.
    #[track_caller]
    fn expect_read(reader: &mut AssertionFile, mut file: &File, prefix: &str, count: usize) {
        let messages: Vec<String> = (0..count).map(|number| format!("{prefix}{number}")).collect();
        for message in &messages {
            let fields = format!(r#""message":"{message}","hit":true,"assert_type":"always""#);
            writeln!(file, r#"{{"antithesis_assert":{{{fields}}}}}"#).expect("it can be written");
        }
        assert_eq!(read_messages(reader), messages);
    }

    #[test]
    fn a_truncated_file_is_read_again_even_if_it_has_grown_back() {
        let directory = tempfile::tempdir().expect("a temporary directory can be made");
        let mut reader = AssertionFile::new(directory.path());
        let file = File::options().create(true).append(true).open(&reader.path).expect("writable");
        for (prefix, count) in [("a", 200), ("b", 200), ("c", 300), ("d", 1)] {
            file.set_len(0).expect("the file can be truncated");
            expect_read(&mut reader, &file, prefix, count);
        }
    }

    #[test]
    fn writers_on_both_sides_of_a_hole_are_read() {
        let directory = tempfile::tempdir().expect("a temporary directory can be made");
        let mut reader = AssertionFile::new(directory.path());
        let parent = File::create(&reader.path).expect("the file can be written");
        expect_read(&mut reader, &parent, "a", 500);
        let child = File::create(&reader.path).expect("the file can be truncated");
        for (file, prefix) in [(&parent, "b"), (&child, "c"), (&parent, "d"), (&child, "e")] {
            expect_read(&mut reader, file, prefix, 100);
        }
    }

    #[cfg(unix)]
    #[test]
    fn a_removed_file_is_read_together_with_its_replacements() {
        let directory = tempfile::tempdir().expect("a temporary directory can be made");
        let mut reader = AssertionFile::new(directory.path());
        let first = File::create(&reader.path).expect("the file can be written");
        expect_read(&mut reader, &first, "a", 1);
        for _ in 0..2 * MAX_FILES {
            fs::remove_file(&reader.path).expect("the file exists");
            expect_read(&mut reader, &first, "b", 1);
            let replacement = File::create_new(&reader.path).expect("the old file is gone");
            expect_read(&mut reader, &replacement, "c", 1);
        }
    }

    #[test]
    fn complete_lines_are_read_once_and_other_lines_are_skipped() {
        let directory = tempfile::tempdir().expect("a temporary directory can be made");
        let path = directory.path().join(ASSERTION_FILE);
        fs::write(&path, "of an earlier life\n").expect("the file can be written");
        let mut reader = AssertionFile::new(directory.path());
        let mut messages = || read_messages(&mut reader);
        assert_eq!(messages(), [""; 0]);
        let mut file = File::create_new(&path).expect("the old file is gone");
        let mut write =
            |text: &str| file.write_all(text.as_bytes()).expect("the file can be written");
        write("{\"antithesis_sdk\":{\"sdk_version\":\"0.4\"}}\n\n\u{1}\n");
        write(
            r#"{"antithesis_assert":{"hit":true,"assert_type":"always","message":"a","details":null}}"#,
        );
        assert_eq!(messages(), ["a"], "the line break may never come");
        write("\n");
        assert_eq!(messages(), [""; 0]);
        assert_eq!(messages(), [""; 0]);
    }

    #[test]
    fn states_and_values_do_not_use_up_the_limit_and_malformed_ones_are_reported() {
        let directory = tempfile::tempdir().expect("a temporary directory can be made");
        let mut reader = AssertionFile::new(directory.path());
        let path = directory.path().join(ASSERTION_FILE);
        let mut file = File::create(path).expect("the file can be written");
        let mut read = |line: &str| {
            writeln!(file, "{line}").expect("the file can be written");
            reader.open_current();
            (reader.read_new().pop(), reader.left_bytes == MAX_BYTES)
        };
        assert!(matches!(read(r#"{"glomers_state": {"a": 1}}"#), (Some(Report::State(_)), true)));
        let same = r#"{"glomers_same":{"message":"a","key":1,"value":null}}"#;
        assert!(matches!(read(same), (Some(Report::Same(_)), true)));
        let not_json = read(r#"{"glomers_state":{"a":NaN}}"#).0;
        assert!(matches!(not_json, Some(Report::State(state)) if state.get() == "null"));
        let no_value = read(r#"{"glomers_same":{"message":"a","key":1}}"#).0;
        assert!(matches!(no_value, Some(Report::Unreadable(_))));
    }

    #[test]
    fn a_flood_is_read_up_to_a_limit() {
        let directory = tempfile::tempdir().expect("a temporary directory can be made");
        let mut reader = AssertionFile::new(directory.path());
        let file =
            File::create(directory.path().join(ASSERTION_FILE)).expect("the file can be written");
        file.set_len(1 << 40).expect("sparse files are free");
        reader.open_current();
        assert!(matches!(reader.read_new()[..], [Report::Unreadable(_)]));
        assert!(reader.read_new().is_empty());
    }
}
