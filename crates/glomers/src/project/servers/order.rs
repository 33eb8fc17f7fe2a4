//! The orders in which the scripts of a database run.

use std::ffi::OsStr;
use std::path::PathBuf;

/// How a shell sorts the names in a folder.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::project) enum ScriptOrder {
    Bytes,
    /// In glibc's locale `en_US`, case and punctuation only break ties.
    English,
}

impl ScriptOrder {
    /// Sorts the paths of one folder.
    pub(in crate::project) fn sort(self, paths: &mut [PathBuf]) {
        paths.sort();
        if self == Self::English {
            paths.sort_by_cached_key(|path| {
                let mut letters = path.to_string_lossy().into_owned();
                letters.retain(char::is_alphanumeric);
                (letters.to_lowercase(), Vec::from_iter(letters.chars().map(char::is_uppercase)))
            });
        }
    }
}

/// Sorts migrations as golang-migrate and Flyway do. Names without a version come last.
pub(in crate::project) fn sort_by_version(paths: &mut [PathBuf]) {
    paths.sort_by_cached_key(|path| {
        Vec::from_iter(path.iter().map(|name| {
            let version = version(name);
            (version.is_empty(), version, name.to_owned())
        }))
    });
}

/// The numbers with which a name such as `10_users.up.sql` or `V1.2__users.sql` begins.
fn version(name: &OsStr) -> Vec<u128> {
    let name = name.to_string_lossy();
    let mut rest = name.strip_prefix('V').unwrap_or(&name);
    let mut numbers = Vec::new();
    loop {
        let after = rest.trim_start_matches(|it: char| it.is_ascii_digit());
        let Ok(number) = rest[..rest.len() - after.len()].parse() else { return numbers };
        numbers.push(number);
        rest = after.strip_prefix(['.', '_']).unwrap_or_default();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn assert_order(sort: impl Fn(&mut [PathBuf]), names: &str) {
        let expected = Vec::from_iter(names.split(' ').map(PathBuf::from));
        let mut paths = Vec::from_iter(expected.iter().rev().cloned());
        sort(&mut paths);
        assert_eq!(paths, expected);
    }

    #[test]
    fn a_folder_is_sorted_as_by_bash() {
        let english = "10_b.sql 1-a.sql 1_a.sql 1a.sql 1.sql a_b.sql ab.sql a.sql A.sql B.sql";
        assert_order(|paths| ScriptOrder::English.sort(paths), english);
        assert_order(|paths| ScriptOrder::Bytes.sort(paths), "1.sql 10_b.sql B.sql a.sql a_b.sql");
    }

    #[test]
    fn migrations_are_sorted_by_their_numbers() {
        for names in [
            "1_a.up.sql 2_b.up.sql 10_c.up.sql",
            "V1__a.sql V1.2__b.sql V1_10__c.sql V2__d.sql R__views.sql",
            "9_a/up.sql 10_b/up.sql",
            "schema.sql seed.sql seed2.sql",
        ] {
            assert_order(sort_by_version, names);
        }
    }
}
