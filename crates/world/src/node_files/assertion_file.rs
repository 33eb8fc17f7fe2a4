//! The file to which a program reports its assertions and its state, through a starter library or
//! an Antithesis SDK.

use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use glomers_node::RawValue;
use glomers_node::sans_io::Report;
use glomers_protocol::text::{EXCERPT_CHARS, excerpt};

use super::node_log::open_node_log;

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
const MAX_BYTES: u64 = 16 << 20;

/// Reads the assertion file incrementally. The program need not create the file at all.
#[derive(Debug)]
pub(crate) struct AssertionFile {
    path: PathBuf,
    file: Option<File>,
    left_bytes: u64,
    /// The beginning of a line that the program has not ended yet.
    unfinished: Vec<u8>,
}

impl AssertionFile {
    /// The file of a node that is about to start in `directory`. Removes the file of an earlier
    /// start.
    pub(crate) fn new(directory: &Path) -> Self {
        let path = directory.join(ASSERTION_FILE);
        // Usually there is no file. If it can't be removed, the node can't write it either.
        let _ = fs::remove_file(&path);
        Self { path, file: None, left_bytes: MAX_BYTES, unfinished: Vec::new() }
    }

    /// The reports written since the last call. Skips the other lines that the SDKs write.
    pub(crate) fn read_new(&mut self) -> Vec<Report> {
        if self.file.is_none() {
            self.file = open_node_log(&self.path).ok();
        }
        let Some(file) = self.file.as_mut().filter(|_| self.left_bytes > 0) else {
            return Vec::new();
        };
        let before = self.unfinished.len();
        // Read errors are ignored: a node may do what it likes with its file.
        let _ = read_appended(file.take(self.left_bytes), &mut self.unfinished);
        if self.unfinished.len() == before {
            return Vec::new();
        }
        self.left_bytes -= (self.unfinished.len() - before) as u64;
        let is_exhausted = self.left_bytes == 0;
        let new_end = memchr::memrchr(b'\n', &self.unfinished[before..]);
        let end = new_end.map_or(0, |end| before + end + 1);
        let mut reports = Vec::new();
        for line in self.unfinished[..end].split_inclusive(|byte| *byte == b'\n') {
            let Some(report) = parse(line) else { continue };
            if !is_exhausted && matches!(report, Report::State(_) | Report::Same(_)) {
                self.left_bytes += line.len() as u64;
            }
            reports.push(report);
        }
        self.unfinished.drain(..end);
        if is_exhausted {
            let reason = format!("it wrote more than {} MiB of reports", MAX_BYTES >> 20);
            reports.push(Report::Unreadable(reason));
        }
        reports
    }

    /// Whether the program has created the file.
    pub(crate) fn exists(&self) -> bool {
        self.file.is_some()
    }
}

/// Reads to the end of a regular file. This happens after every step of a program, and mostly takes
/// one system call.
fn read_appended(mut file: impl Read, into: &mut Vec<u8>) -> io::Result<()> {
    let mut start = [0; 512];
    let count = file.read(&mut start)?;
    into.extend_from_slice(&start[..count]);
    if count == start.len() {
        file.read_to_end(into)?;
    }
    Ok(())
}

fn parse(line: &[u8]) -> Option<Report> {
    let has = |key: &[u8]| memchr::memmem::find(line, key).is_some();
    match serde_json::from_slice(line) {
        Ok(Report::Assertion(assertion)) if assertion.message == ABOUT_THE_SDK => None,
        Ok(report) => Some(report),
        // The world notes that `null` is not an object.
        Err(_) if has(b"\"glomers_state\"") => Some(Report::State(Box::<RawValue>::default())),
        Err(error) if has(b"\"glomers_same\"") => {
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

    #[test]
    fn complete_lines_are_read_once_and_other_lines_are_skipped() {
        let directory = tempfile::tempdir().expect("a temporary directory can be made");
        let path = directory.path().join(ASSERTION_FILE);
        fs::write(&path, "of an earlier life\n").expect("the file can be written");
        let mut reader = AssertionFile::new(directory.path());
        let mut messages = || -> Vec<String> {
            let message = |report| match report {
                Report::Assertion(assertion) => assertion.message,
                other => panic!("unexpected {other:?}"),
            };
            reader.read_new().into_iter().map(message).collect()
        };
        assert_eq!(messages(), [""; 0]);
        let mut file = File::create_new(&path).expect("the old file is gone");
        let mut write =
            |text: &str| file.write_all(text.as_bytes()).expect("the file can be written");
        write("{\"antithesis_sdk\":{\"sdk_version\":\"0.4\"}}\n\n\u{1}\n");
        write(
            r#"{"antithesis_assert":{"hit":true,"assert_type":"always","message":"a","details":null}}"#,
        );
        assert_eq!(messages(), [""; 0]);
        write(
            "\n\
             {\"antithesis_assert\":{\"hit\":true,\"assert_type\":\"usually\",\
             \"message\":\"b\"}}\n",
        );
        assert_eq!(messages(), ["a"]);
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
        assert!(matches!(reader.read_new()[..], [Report::Unreadable(_)]));
        assert!(reader.read_new().is_empty());
        assert_eq!((reader.unfinished.len() as u64, reader.left_bytes), (MAX_BYTES, 0));
    }
}
