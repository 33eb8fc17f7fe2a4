//! Only the typed reader knows how the journal stores messages and operations.

use std::fs;

use super::{UPPER_CRATES, sources_of};

/// The entries whose meaning depends on other entries, or on an encoding.
const ENTRIES: [&str; 4] = ["Sent", "Delivered", "Dropped", "UserRecord"];
/// The reader, and the encoding of operations. The journal's writer is in `crates/world`.
const READERS: [&str; 2] = ["trace/src/reader.rs", "run/src/operation_record.rs"];

#[test]
fn only_the_reader_matches_on_messages_and_operations() {
    let mut found = Vec::new();
    for path in sources_of(UPPER_CRATES) {
        let text = fs::read_to_string(&path).expect("a source is readable");
        // Tests may write journals by hand.
        let code = text.split("mod tests {").next().unwrap_or_default();
        let is_test = path
            .iter()
            .rev()
            .take_while(|part| *part != "src")
            .any(|part| part == "tests" || part == "tests.rs");
        if !is_test && ENTRIES.iter().any(|entry| code.contains(&format!("Entry::{entry}"))) {
            found.push(path);
        }
    }
    let (readers, others): (Vec<_>, Vec<_>) =
        found.iter().partition(|path| READERS.iter().any(|reader| path.ends_with(reader)));
    assert_eq!(readers.len(), READERS.len(), "a reader has moved: found only {readers:?}");
    assert!(others.is_empty(), "use the events of `glomers_trace` in {others:#?}");
}
