//! Looks up challenges and workloads by the names that users type.

use glomers_plan::document::most_alike;
use glomers_workloads::challenges;
use glomers_workloads::challenges::Challenge;

use crate::cli::error::CliError;

/// The challenge of a number, in either case.
pub(super) fn numbered(text: &str) -> Option<&'static Challenge> {
    challenges::course().find(|challenge| challenge.number.eq_ignore_ascii_case(text))
}

/// The workload of a name, in any case and with `_` for `-`.
pub(super) fn workload(text: &str) -> Option<&'static str> {
    let name = text.to_lowercase().replace('_', "-");
    glomers_workloads::names().find(|known| *known == text || *known == name)
}

/// The workload that was probably meant.
pub(super) fn alike(text: &str) -> Option<&'static str> {
    most_alike(text, glomers_workloads::names())
}

/// The challenges of a workload.
pub(super) fn challenges_of(workload: &str) -> Vec<&'static Challenge> {
    challenges::course().filter(|challenge| challenge.runs[0].workload() == workload).collect()
}

/// The challenge that a word names, by its number or by a workload that has only one challenge.
///
/// # Errors
/// If the word names no single challenge. The error lists the candidates, as for `3` or
/// `broadcast`, or else all challenges.
pub(crate) fn challenge(text: &str) -> Result<&'static Challenge, CliError> {
    let mut meant = match numbered(text) {
        Some(challenge) => return Ok(challenge),
        None => workload(text).map(challenges_of).unwrap_or_default(),
    };
    if let [challenge] = meant.as_slice() {
        return Ok(challenge);
    }
    if meant.is_empty() && !text.is_empty() {
        meant =
            challenges::course().filter(|challenge| challenge.number.starts_with(text)).collect();
    }
    let list = |challenges: &[&Challenge]| {
        challenges.iter().map(|challenge| challenge.number).collect::<Vec<_>>().join(", ")
    };
    Err(CliError::Arguments(if meant.is_empty() {
        format!(
            "unknown challenge {text:?}. The challenges are {}.",
            list(&challenges::course().collect::<Vec<_>>())
        )
    } else {
        format!("{text} matches several challenges. Choose one of {}.", list(&meant))
    }))
}

/// The challenge that a folder is named after: `3c`, `3c-gossip`, `1_echo`, `4js`, `broadcast-3c`;
/// the first one for `5-log` and `kafka`.
pub(crate) fn challenge_of_folder(name: &str) -> Option<&'static Challenge> {
    let of_workload = |name: &str| workload(name).map(challenges_of).unwrap_or_default();
    let parts = [name.split_once(['-', '_', ' ']), name.rsplit_once(['-', '_', ' '])];
    let first_of = |number: &str| {
        numbered(number).or_else(|| {
            let is_first = |challenge: &&Challenge| {
                challenge.number.trim_end_matches(char::is_alphabetic) == number
            };
            challenges::course().find(is_first)
        })
    };
    let by_number = match parts {
        [None, _] | [_, None] => first_of(name),
        [Some((first, _)), Some((rest, last))] => first_of(first).or_else(|| {
            let challenge = numbered(last)?;
            let is_named = rest == "challenge"
                || of_workload(rest).iter().any(|other| other.number == challenge.number);
            is_named.then_some(challenge)
        }),
    };
    // Without a separator, the number is the leading digits, and possibly one letter after them.
    let digits = name.chars().take_while(char::is_ascii_digit).count();
    let by_digits = || {
        let beginning = |length: usize| name.get(..length);
        beginning(digits + 1).and_then(numbered).or_else(|| first_of(beginning(digits)?))
    };
    by_number.or_else(by_digits).or_else(|| of_workload(name).first().copied())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_folder_is_named_after_its_challenge() {
        let table = [
            ("3c", Some("3c")),
            ("3C", Some("3c")),
            ("1-echo", Some("1")),
            ("3c_gossip", Some("3c")),
            ("broadcast-3e", Some("3e")),
            ("challenge-2", Some("2")),
            ("unique_ids", Some("2")),
            ("kafka", Some("5a")),
            ("5-log", Some("5a")),
            ("3", Some("3a")),
            ("4js", Some("4")),
            ("3cpython", Some("3c")),
            ("2024-notes", None),
            ("gossip", None),
            ("my-node-2", None),
            ("broadcast-1", None),
            ("", None),
        ];
        for (name, expected) in table {
            assert_eq!(
                challenge_of_folder(name).map(|challenge| challenge.number),
                expected,
                "{name:?}"
            );
        }
    }

    #[test]
    fn a_challenge_has_a_number_or_the_name_of_its_workload() {
        for (text, expected) in [("3D", "3d"), ("echo", "1"), ("g_counter", "4")] {
            assert_eq!(challenge(text).expect("there is one").number, expected);
        }
        for (text, expected) in [
            ("3", "3a, 3b, 3c, 3d, 3e"),
            ("kafka", "5a, 5b, 5c"),
            ("9", "are 1, 2"),
            ("", "are 1, 2"),
        ] {
            let error = challenge(text).expect_err(text).to_string();
            assert!(error.contains(expected), "{error}");
        }
    }
}
