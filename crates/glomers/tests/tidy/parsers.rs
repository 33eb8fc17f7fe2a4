//! A search constructs and edits plans as values. Only the code that reads a file parses text.

use std::fs;

use super::{UPPER_CRATES, root, sources_of};

/// The functions that take the text of a cluster file or a fault script, or parse one again.
const PARSERS: [&str; 4] =
    ["ClusterFile::parse", "FaultScript::from_text", "parse_quoted", "reparse_script"];

#[test]
fn no_search_parses_a_cluster_file_or_a_script() {
    let folder = root().join("crates");
    let (mut unused, mut in_searches) = (PARSERS.to_vec(), Vec::new());
    for path in sources_of(UPPER_CRATES) {
        let name = path.strip_prefix(&folder).unwrap_or(&path).to_string_lossy();
        if name.ends_with("tests.rs") {
            continue;
        }
        let text = fs::read_to_string(&path).expect("a source is readable");
        let product = text.split("\nmod tests {").next().unwrap_or_default();
        for parser in PARSERS.into_iter().filter(|parser| product.contains(parser)) {
            unused.retain(|other| *other != parser);
            if name.starts_with("search") {
                in_searches.push(format!("{name}: {parser}"));
            }
        }
    }
    assert!(unused.is_empty(), "{unused:?} were not found, so they were not checked");
    assert!(in_searches.is_empty(), "{in_searches:#?}");
}
