//! The placeholders of a test's command `case`, which the launcher replaces for each execution.

/// A form of a case's name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CasePlaceholder {
    /// The name as it is, without its class or its groups.
    Name,
    /// Its `classname` in JUnit XML, or else its groups.
    Class,
    /// A regular expression that matches the whole name.
    Regex,
    /// A pattern for Go's `-test.run`.
    Go,
    /// A node ID of pytest.
    Pytest,
    /// A selector for JUnit's `--select`.
    Junit,
    /// A hyphen. The command starts before its case is known, and reads the whole name from its
    /// standard input. So all cases share its start, or those of one [`Class`](Self::Class).
    Stdin,
}

impl CasePlaceholder {
    pub const STDIN: &str = "{case.stdin}";
    pub const ALL: [(&str, Self); 7] = [
        ("{case}", Self::Name),
        ("{class}", Self::Class),
        ("{case.regex}", Self::Regex),
        ("{case.go}", Self::Go),
        ("{case.pytest}", Self::Pytest),
        ("{case.junit}", Self::Junit),
        (Self::STDIN, Self::Stdin),
    ];

    /// The first placeholder in a text, with what precedes and follows it.
    pub fn split(text: &str) -> Option<(&str, Self, &str)> {
        let found = Self::ALL.into_iter().filter_map(|(written, placeholder)| {
            text.split_once(written).map(|(before, after)| (before, placeholder, after))
        });
        found.min_by_key(|(before, ..)| before.len())
    }
}
