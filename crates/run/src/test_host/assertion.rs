//! The whole message of a failure, in a form that survives edits and other checkouts.

use std::ops::Range;
use std::path::Path;

use glomers_text::Template;
use glomers_world::plain_path;
use serde::{Deserialize, Serialize};

/// They tell the position `pay.go:20` from the answer `user.balance:20`.
const SOURCE_EXTENSIONS: &str = "bash bats c cc cjs clj cpp cs cts cxx dart erl ex exs fs go \
    groovy h hpp hs java js jsx kt lua mjs ml mts php pl pm py rb rs scala sh swift t ts tsx zig";
/// What runners put between the name of a file and the number of a line.
const LINE_MARKERS: [&str; 6] = [":", ":line ", ": line ", " line ", ", line ", "\", line "];

/// What a test has reported about one failure.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Assertion {
    /// Its paths are relative to the cluster file.
    pub text: String,
    /// `Some` if other seeds have shown that parts of the text vary.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub learned: Option<Template>,
    /// The index of its attempt among all attempts of all cases in its run. Only sweeps set it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub attempt: Option<usize>,
}

impl Assertion {
    /// `directory` is that of the cluster file.
    pub fn new(text: &str, directory: &Path) -> Self {
        Self { text: with_relative_paths(text, directory), learned: None, attempt: None }
    }

    /// Its first source position, such as `pay_test.go:20:`.
    pub fn position(&self) -> Option<&str> {
        find_position(&self.text).map(|range| &self.text[range])
    }

    /// Its text without source positions.
    pub fn literal(&self) -> Template {
        let (mut kept, mut rest) = (String::new(), self.text.as_str());
        while let Some(position) = find_position(rest) {
            kept += &rest[..position.start];
            rest = &rest[position.end..];
        }
        (kept + rest).into()
    }

    /// The first line of a message that has more than a source position. If that line only
    /// introduces the next ones, as `Not equal:` does in testify, they follow it.
    pub fn headline(text: &str) -> String {
        const MAX_DETAILS: usize = 2;
        let is_position = |line: &str| find_position(line) == Some(0..line.len());
        let lines = text.lines().map(str::trim);
        let mut lines = lines.skip_while(|line| line.is_empty() || is_position(line));
        let Some(first) = lines.next() else { return text.trim().replace('\n', " ") };

        let count = if first.ends_with(':') { MAX_DETAILS } else { 0 };
        let details = lines.filter(|line| !line.is_empty());
        let details = details.take_while(|line| !line.starts_with("Test:")).take(count);
        Vec::from_iter([first].into_iter().chain(details)).join(" ")
    }

    /// What its text is in any seed.
    pub fn template(&self) -> Template {
        self.learned.clone().unwrap_or_else(|| self.literal())
    }
}

fn is_in_path(character: char) -> bool {
    character.is_alphanumeric() || "-_./@".contains(character)
}

/// The checkout may begin above the cluster file, but not at a directory such as `/usr`.
fn with_relative_paths(text: &str, directory: &Path) -> String {
    let depth = directory.components().count().saturating_sub(1);
    let ancestors = directory.ancestors().take(if depth > 1 { depth - 1 } else { depth });
    let mut text = text.to_owned();
    for (level, ancestor) in ancestors.enumerate() {
        let relative = if level == 0 { ".".to_owned() } else { vec![".."; level].join("/") };
        for name in [plain_path::encode(ancestor), ancestor.display().to_string()] {
            text = replace_directory(&text, &name, &relative);
        }
    }
    text
}

/// Replaces a directory where a path begins with it.
fn replace_directory(text: &str, directory: &str, replacement: &str) -> String {
    let is_in_name = |character| character != '/' && is_in_path(character);
    let (mut replaced, mut rest) = (String::new(), text);
    while let Some((before, after)) = rest.split_once(directory) {
        replaced += before;
        let is_other = replaced.ends_with(is_in_name) || after.starts_with(is_in_name);
        replaced += if is_other { directory } else { replacement };
        rest = after;
    }
    replaced + rest
}

/// The first path of a source file that a line number follows, with any column and colon.
fn find_position(text: &str) -> Option<Range<usize>> {
    text.match_indices('.').find_map(|(dot, _)| {
        let name = &text[dot + 1..];
        let (extension, rest) = name.split_at(name.find(|it: char| !it.is_alphanumeric())?);
        SOURCE_EXTENSIONS.split(' ').find(|known| *known == extension)?;
        let rest = LINE_MARKERS.iter().find_map(|it| after_number(rest.strip_prefix(it)?))?;
        let rest = rest.strip_prefix(':').and_then(after_number).unwrap_or(rest);
        let rest = rest.strip_prefix(':').unwrap_or(rest);
        Some(text[..dot].trim_end_matches(is_in_path).len()..text.len() - rest.len())
    })
}

fn after_number(text: &str) -> Option<&str> {
    Some(text.trim_start_matches(|it: char| it.is_ascii_digit())).filter(|rest| *rest != text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn positions_and_the_checkout_are_no_part_of_a_message() {
        for (text, expected) in [
            ("pay_test.go:41: got 2", "got 2"),
            ("Trace:\t/src/shop/a.go:7\n/go/b@v1/c.go:9\nError: 2", "Trace:\nError: 2"),
            ("got 2 (test/a.spec.js:3:14)", "got 2 ()"),
            ("Failed at t/pay.t line 12.", "Failed at ."),
            ("no /src/shop/tests/a.csv in /src/shop", "no ./a.csv in .."),
            ("/src/shopping and /old/src/shop", "/src/shopping and /old/src/shop"),
            ("user.balance:20 at db.local:5432", "user.balance:20 at db.local:5432"),
        ] {
            let assertion = Assertion::new(text, Path::new("/src/shop/tests"));
            assert_eq!(assertion.literal().as_str(), expected);
        }
    }

    #[test]
    fn a_headline_has_more_than_a_position() {
        for (text, expected) in [
            ("a_test.go:7: got 2\nnot 1", "a_test.go:7: got 2"),
            ("a_test.go:7:\nShould be true\nTest: TestA", "Should be true"),
            ("a_test.go:7:\nReceived an error:\nEOF\nTest: TestA", "Received an error: EOF"),
            ("a_test.go:7:\nNot equal:\nwant: 1\ngot: 2\n\nDiff:", "Not equal: want: 1 got: 2"),
            ("src/a.rs:3:5:\nno room", "no room"),
            ("a_test.go:7:", "a_test.go:7:"),
        ] {
            assert_eq!(Assertion::headline(text), expected);
        }
    }
}
