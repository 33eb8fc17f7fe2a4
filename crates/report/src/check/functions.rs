//! Maps the function names of a history to those that the checkers use.

use std::collections::BTreeSet;

use glomers_check::{Name, Operation};

/// The checkers' function names, each with the synonyms that stores and locks use. Case, `-` and
/// `_` are ignored.
type Table = &'static [(&'static str, &'static [&'static str])];

/// Functions without synonyms: only their case may differ.
const USUAL: Table = &[
    ("read", &[]),
    ("write", &[]),
    ("cas", &[]),
    ("delete", &[]),
    ("put", &[]),
    ("get", &[]),
    ("append", &[]),
    ("add", &[]),
    ("txn", &[]),
    ("enqueue", &[]),
    ("dequeue", &[]),
    ("acquire", &[]),
    ("release", &[]),
    ("generate", &[]),
    ("echo", &[]),
    ("broadcast", &[]),
    ("send", &[]),
    ("poll", &[]),
];

/// String stores, where a missing value may be read as an empty string.
const TEXTS: Table = &[("get", &["read", "load", "fetch"]), ("put", &["write", "set", "store"])];

const REGISTERS: Table = &[
    ("read", &["get", "load", "fetch"]),
    ("write", &["put", "set", "store"]),
    ("cas", &["compareandset", "compareandswap"]),
    ("delete", &["del", "remove"]),
];

const COUNTERS: Table =
    &[("add", &["increment", "inc", "incr", "increase"]), ("read", &["get", "load", "fetch"])];

const LOCKS: Table = &[("acquire", &["lock"]), ("release", &["unlock"])];

/// New names for the functions of a history.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Names(Vec<(Name, Name)>);

impl Names {
    /// The names given with `--functions`.
    pub(super) fn given(names: &[(Name, Name)]) -> Self {
        Self(names.to_vec())
    }

    /// Possible renamings of a history's functions, the most likely first.
    pub(super) fn guesses(functions: &BTreeSet<Name>) -> impl Iterator<Item = Self> {
        [USUAL, TEXTS, REGISTERS, COUNTERS, LOCKS]
            .into_iter()
            .filter_map(|table| Self::from_table(functions, table))
    }

    /// Returns `None` if the table lacks one of the functions, or renames none.
    fn from_table(functions: &BTreeSet<Name>, table: Table) -> Option<Self> {
        let mut names = Vec::new();
        for function in functions {
            let letters = function.chars().filter(|letter| !matches!(letter, '-' | '_'));
            let found: String = letters.map(|letter| letter.to_ascii_lowercase()).collect();
            let is_meant =
                |(usual, others): &&(&str, &[&str])| *usual == found || others.contains(&&*found);
            let (usual, _) = table.iter().find(is_meant)?;
            if function != usual {
                names.push((function.clone(), Name::from_static(usual)));
            }
        }
        (!names.is_empty()).then_some(Self(names))
    }

    /// Gives the function of an operation its new name, if it has one.
    pub(super) fn rename(&self, operation: &mut Operation) {
        if let Some((_, usual)) = self.0.iter().find(|(found, _)| *found == operation.f) {
            operation.f = usual.clone();
        }
    }

    /// Describes the renamings. Empty if there are none.
    pub(super) fn explanation(&self) -> String {
        let names: Vec<String> =
            self.0.iter().map(|(found, usual)| format!("{found} was read as {usual}")).collect();
        if names.is_empty() {
            String::new()
        } else {
            format!("; {} (see --functions)", names.join(", "))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn guesses(functions: &[&str]) -> Vec<String> {
        let functions = functions.iter().map(Name::new).collect();
        Names::guesses(&functions).map(|names| names.explanation()).collect()
    }

    #[test]
    fn functions_are_known_by_other_names() {
        let registers = "; GET was read as read, Set was read as write (see --functions)";
        assert_eq!(guesses(&["GET", "Set"])[1], registers);
        assert_eq!(guesses(&["Read", "enqueue"]), ["; Read was read as read (see --functions)"]);
        let counters = "; get was read as read, increment was read as add (see --functions)";
        assert_eq!(guesses(&["increment", "get"]), [counters]);
        assert_eq!(guesses(&["push", "pop"]), Vec::<String>::new());
    }
}
