//! Only one module knows what the number of a plan's revision means.

use std::fs;

use super::{crates, sources};

const TABLE: &str = "crates/workbench/src/plan/revision.rs";

/// Whether a line matches on a revision, or compares one with a number.
fn has_bare_comparison(line: &str) -> bool {
    let code = line.split("//").next().unwrap_or_default().replace("matches!(", " match ");
    let words: Vec<&str> = code.split([' ', '(', ')', ',', ';']).collect();
    let is_revision = |word: &str| word.rsplit(['.', '*']).next() == Some("revision");
    let is_number = |word: &str| word.parse::<u32>().is_ok();
    words.windows(3).any(|window| match *window {
        ["match", value, _] => is_revision(value) && !value.starts_with('&'),
        [left, "<" | "<=" | "==" | "!=" | ">=" | ">", right] => {
            is_revision(left) && is_number(right) || is_number(left) && is_revision(right)
        }
        _ => false,
    })
}

#[test]
fn bare_comparisons_are_recognized() {
    for (line, is_bare) in [
        ("let limit = (plan.revision >= 5).then(limit);", true),
        ("always_polls: revision > 0,", true),
        ("if 4 <= self.plan.revision {", true),
        ("let tactic = match plan.revision {", true),
        ("if matches!(plan.revision, 2 | 3) {", true),
        ("let is_earlier = revision < Plan::REVISION;", false),
        ("plan.revision = 0;", false),
        ("match &repository.revision {", false),
    ] {
        assert_eq!(has_bare_comparison(line), is_bare, "{line}");
    }
}

#[test]
fn every_comparison_of_a_revision_has_a_name() {
    let paths = crates().into_iter().flat_map(|folder| sources(&folder.join("src")));
    let mut found = Vec::new();
    for path in paths.filter(|path| !path.ends_with(TABLE)) {
        let text = fs::read_to_string(&path).expect("a source is readable");
        let lines = (1..).zip(text.lines()).filter(|(_, line)| has_bare_comparison(line));
        found.extend(lines.map(|(number, _)| format!("{}:{number}", path.display())));
    }
    assert!(found.is_empty(), "use a `Behavior` of {TABLE} in {found:#?}");
}
