//! The file to which a program reports its assertions, through the node library or an Antithesis
//! SDK for another language.

use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};

use glomers_node::assertions::Assertion;
use serde::Deserialize;

use super::node_log::open_node_log;

/// The variable that names the file to an SDK.
pub(crate) const ASSERTION_VARIABLE: &str = "ANTITHESIS_SDK_LOCAL_OUTPUT";
/// The file, in the node's own directory.
pub(crate) const ASSERTION_FILE: &str = ".antithesis-sdk.jsonl";
/// An assertion that Antithesis's Go SDK always reports, as false, when built without cgo. It
/// concerns their platform, not the node.
const ABOUT_THE_SDK: &str = "Go application under test compiled with CGO enabled";
/// The most bytes read per start of a node. An SDK writes at most two lines for each assertion.
const MAX_BYTES: u64 = 4 << 20;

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

    /// The assertions written since the last call. Skips the other lines that the SDKs write.
    pub(crate) fn read_new(&mut self) -> Vec<Assertion> {
        if self.file.is_none() {
            self.file = open_node_log(&self.path).ok();
        }
        let Some(file) = &mut self.file else { return Vec::new() };
        let before = self.unfinished.len();
        // Read errors are ignored: a node may do what it likes with its file.
        let _ = file.take(self.left_bytes).read_to_end(&mut self.unfinished);
        self.left_bytes -= (self.unfinished.len() - before) as u64;
        let Some(end) = memchr::memrchr(b'\n', &self.unfinished) else { return Vec::new() };
        let rest = self.unfinished.split_off(end + 1);
        let lines = std::mem::replace(&mut self.unfinished, rest);
        lines.split(|byte| *byte == b'\n').filter_map(parse).collect()
    }
}

fn parse(line: &[u8]) -> Option<Assertion> {
    #[derive(Deserialize)]
    struct Line {
        antithesis_assert: Assertion,
    }
    let line = serde_json::from_slice::<Line>(line).ok()?;
    Some(line.antithesis_assert).filter(|assertion| assertion.message != ABOUT_THE_SDK)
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
            reader.read_new().into_iter().map(|found| found.message).collect()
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
    fn a_flood_is_read_up_to_a_limit() {
        let directory = tempfile::tempdir().expect("a temporary directory can be made");
        let mut reader = AssertionFile::new(directory.path());
        let file =
            File::create(directory.path().join(ASSERTION_FILE)).expect("the file can be written");
        file.set_len(1 << 40).expect("sparse files are free");
        assert!(reader.read_new().is_empty() && reader.read_new().is_empty());
        assert_eq!((reader.unfinished.len() as u64, reader.left_bytes), (MAX_BYTES, 0));
    }
}
