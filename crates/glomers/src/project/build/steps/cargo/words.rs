//! The arguments of `cargo test`, by their recipients.

use super::messages::Target;
use crate::project::runners::split_case;

const OPTIONS_WITH_VALUE: [&str; 20] = [
    "-F",
    "-Z",
    "-j",
    "-p",
    "--bench",
    "--bin",
    "--color",
    "--config",
    "--example",
    "--exclude",
    "--features",
    "--jobs",
    "--lockfile-path",
    "--manifest-path",
    "--message-format",
    "--package",
    "--profile",
    "--target",
    "--target-dir",
    "--test",
];
/// `cargo fetch` and `cargo metadata` have these too.
const COMMON_OPTIONS: [&str; 5] =
    ["--config", "--frozen", "--locked", "--manifest-path", "--offline"];

#[derive(Debug, Default)]
pub(super) struct Words {
    /// Each is one word with its value, such as `--test=api`.
    options: Vec<String>,
    /// The cases that the key `tests` names, each after the option that selects its target.
    cases: Vec<(String, String)>,
    pub(super) test_arguments: Vec<String>,
}

impl Words {
    pub(super) fn parse(words: &[String]) -> Self {
        let mut parsed = Self::default();
        let mut words = words.iter().cloned();
        while let Some(mut word) = words.next() {
            if OPTIONS_WITH_VALUE.contains(&&*word) {
                word = format!("{word}={}", words.next().unwrap_or_default());
            }
            match split_case(&word) {
                ("--", None) => parsed.test_arguments.extend(&mut words),
                _ if !word.starts_with('-') => parsed.test_arguments.push(word),
                (option, Some(case)) if selects_one_target(option) => {
                    parsed.cases.push((option.to_owned(), case.to_owned()));
                }
                _ if name_of(&word) == "--message-format" => {}
                _ => parsed.options.push(word),
            }
        }
        parsed
    }

    /// The options of the compilation.
    pub(super) fn options(&self) -> Vec<&String> {
        let mut options = Vec::from_iter(&self.options);
        for (option, _) in &self.cases {
            if !options.contains(&option) {
                options.push(option);
            }
        }
        options
    }

    pub(super) fn common_options(&self) -> impl Iterator<Item = &String> {
        self.options.iter().filter(|option| COMMON_OPTIONS.contains(&name_of(option)))
    }

    /// The values of `--config`.
    pub(super) fn configurations(&self) -> impl Iterator<Item = &str> {
        self.options.iter().filter_map(|option| option.strip_prefix("--config="))
    }

    /// The named cases of a target, and the arguments that leave out its other cases.
    pub(super) fn selection(&self, target: &Target) -> (Vec<String>, Vec<String>) {
        let own = target.option();
        let cases = self.cases.iter().filter(|(option, _)| *option == own);
        let cases = Vec::from_iter(cases.map(|(_, case)| case.clone()));
        let is_whole =
            self.options.iter().any(|it| [&own, "--tests", "--all-targets"].contains(&&**it));
        if is_whole || cases.is_empty() {
            return (cases, Vec::new());
        }
        let arguments = [&["--exact".to_owned()], &cases[..]].concat();
        (cases, arguments)
    }
}

fn name_of(option: &str) -> &str {
    option.split_once('=').map_or(option, |(name, _)| name)
}

fn selects_one_target(option: &str) -> bool {
    ["--bench", "--bin", "--example", "--lib", "--test"].contains(&name_of(option))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_word_reaches_its_recipient() {
        let line = "--test api --lib::a::b --lib::c pay::by -p shop --locked -- --skip x --ignored";
        let words = Words::parse(&Vec::from_iter(line.split(' ').map(str::to_owned)));
        assert_eq!(words.options(), ["--test=api", "-p=shop", "--locked", "--lib"]);
        assert_eq!(Vec::from_iter(words.common_options()), ["--locked"]);
        assert_eq!(words.test_arguments, ["pay::by", "--skip", "x", "--ignored"]);

        let library = Target { kind: vec!["rlib".to_owned()], name: "shop".to_owned() };
        assert_eq!(words.selection(&library).1, ["--exact", "a::b", "c"]);
    }
}
