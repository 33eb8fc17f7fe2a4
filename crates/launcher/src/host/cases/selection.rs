//! Puts the name of a case into the command `case`, in such a way that it stays text.

use std::fs;
use std::path::{Path, PathBuf};

use super::CLASS_SEPARATOR;
use crate::suite::split_name;
use crate::{CasePlaceholder, ServerCommand, pattern};

const SHELLS: [&str; 7] = ["ash", "bash", "dash", "fish", "ksh", "sh", "zsh"];
/// These programs paste their arguments into the command line of a shell.
const SHELL_WRAPPERS: [&str; 6] = ["gmake", "just", "make", "rake", "ssh", "su"];
const JAVA_PRIMITIVES: [&str; 8] =
    ["boolean", "byte", "char", "double", "float", "int", "long", "short"];
/// JUnit reports the types of parameters without their packages, but selects methods with them.
const JAVA_PACKAGES: [(&str, &[&str]); 3] = [
    ("java.lang", &["Boolean", "Double", "Integer", "Long", "Object", "String"]),
    ("java.util", &["List", "Map", "Set", "UUID"]),
    ("org.junit.jupiter.api", &["RepetitionInfo", "TestInfo", "TestReporter"]),
];

/// The command that runs only this case, or why there is none. `is_from_xml` says that the name
/// was read from JUnit XML.
pub(in crate::host) fn select(
    command: &ServerCommand,
    case: &str,
    is_from_xml: bool,
) -> Result<ServerCommand, String> {
    fill_arguments(command, split_name(case, is_from_xml), is_from_xml)
}

/// The same for a command that reads the name of a case of this class from its standard input.
pub(in crate::host) fn select_class(
    command: &ServerCommand,
    class: &str,
) -> Result<ServerCommand, String> {
    let arguments = command.arguments.iter().map(|it| it.replace(CasePlaceholder::STDIN, "-"));
    let command = ServerCommand { arguments: arguments.collect(), ..command.clone() };
    fill_arguments(&command, (class, ""), false)
}

fn fill_arguments(
    command: &ServerCommand,
    (class, name): (&str, &str),
    is_from_xml: bool,
) -> Result<ServerCommand, String> {
    let directory = command.directory.as_deref().unwrap_or(Path::new("."));
    let case = Case { class, name, is_from_xml, directory };
    let mut selected = command.clone();
    for (index, argument) in selected.arguments.iter_mut().enumerate() {
        *argument = case.fill(argument, may_be_code(command, index))?;
    }
    Ok(selected)
}

/// Whether an argument may be parsed again: as a script, or as a variable that `make` expands.
fn may_be_code(command: &ServerCommand, index: usize) -> bool {
    let (earlier, argument) = (&command.arguments[..index], &command.arguments[index]);
    let is_passed_to = |programs: &[&str]| {
        let mut words = earlier.iter().map(Path::new).chain([command.program.as_path()]);
        words.any(|word| programs.iter().any(|program| word.ends_with(program)))
    };
    // A script is the first operand after `-c`. The next ones are its parameters.
    let mut options = earlier.iter().rev().map_while(|word| word.strip_prefix('-'));
    let is_script = options.any(|letters| !letters.starts_with('-') && letters.contains('c'));
    let is_assignment = argument.contains('=') && !argument.starts_with('-');
    argument.contains(char::is_whitespace)
        || is_assignment
        || is_passed_to(&SHELL_WRAPPERS)
        || is_passed_to(&SHELLS) && is_script
}

struct Case<'a> {
    class: &'a str,
    name: &'a str,
    is_from_xml: bool,
    /// Where the command runs.
    directory: &'a Path,
}

impl Case<'_> {
    /// Replaces the placeholders of an argument, but none that a name contains.
    fn fill(&self, argument: &str, may_be_code: bool) -> Result<String, String> {
        let (mut filled, mut rest) = (String::new(), argument);
        while let Some((before, placeholder, after)) = CasePlaceholder::split(rest) {
            let value = self.value(placeholder)?;
            filled.push_str(before);
            if may_be_code && !value.chars().all(|it| it.is_alphanumeric() || "_-./:".contains(it))
            {
                return Err(format!(
                    "a shell might interpret its name in `{argument}`. Pass the name as an \
                     argument of its own, as in sh -c './suite \"$1\"' sh {{case}}"
                ));
            }
            // Several runners read their options from the file after an `@`.
            if (may_be_code || filled.is_empty()) && value.starts_with(['-', '@']) {
                return Err("its name would be read as an option".to_owned());
            }
            filled.push_str(&value);
            rest = after;
        }
        Ok(filled + rest)
    }

    fn value(&self, placeholder: CasePlaceholder) -> Result<String, String> {
        match placeholder {
            CasePlaceholder::Name => Ok(self.name.to_owned()),
            CasePlaceholder::Class => Ok(self.class.to_owned()),
            CasePlaceholder::Regex => Ok(self.regex()),
            CasePlaceholder::Go => Ok(pattern::for_go(self.name)),
            CasePlaceholder::Pytest => self.pytest_id(),
            CasePlaceholder::Junit => self.junit_selector(),
            CasePlaceholder::Stdin => Err("its class can't be passed to the command".to_owned()),
        }
    }

    /// Matches the titles that are reported under this name.
    fn regex(&self) -> String {
        if !self.is_from_xml {
            // Mocha removes each `#` from a title in TAP.
            let characters = self.name.split_inclusive(|_| true).map(pattern::escape);
            return format!("^[# ]*{}[# ]*$", Vec::from_iter(characters).join("#*"));
        }
        // What looks like a class may be a part of the title. The reader removes a final `()`.
        let class = match self.class {
            "" => String::new(),
            class => format!("({}{CLASS_SEPARATOR})?", pattern::escape(class)),
        };
        // Vitest reports `group > title`, but matches `group title`.
        format!(r"^ *{class}{}(\(\))? *$", pattern::escape(self.name).replace(" > ", "( >)? "))
    }

    /// `tests/test_a.py::TestA::test_b`, for the class `tests.test_a.TestA`.
    fn pytest_id(&self) -> Result<String, String> {
        let parts = Vec::from_iter(self.class.split('.'));
        for root in self.pytest_roots() {
            for (module, classes) in (1..=parts.len()).rev().map(|count| parts.split_at(count)) {
                let file = root.join(module.join("/") + ".py");
                if self.directory.join(&file).is_file() {
                    return Ok([&[&*file.to_string_lossy()], classes, &[self.name]]
                        .concat()
                        .join("::"));
                }
            }
        }
        Err(format!("no Python file was found for its class `{}`", self.class))
    }

    /// pytest names a file relative to its configuration, which may be in the directory of the
    /// command, in a folder such as `tests`, or further up.
    fn pytest_roots(&self) -> impl Iterator<Item = PathBuf> {
        let entries = fs::read_dir(self.directory).into_iter().flatten().flatten();
        let mut folders = Vec::from_iter(entries.map(|entry| PathBuf::from(entry.file_name())));
        folders.sort();
        let ancestors = self.directory.ancestors().skip(1).map(Path::to_owned);
        [PathBuf::new()].into_iter().chain(folders).chain(ancestors)
    }

    /// `iteration:method:A#b(java.lang.String)[0]`, for the name `b(String)[1]`.
    fn junit_selector(&self) -> Result<String, String> {
        let (method, rest) = self.name.split_once('(').unwrap_or((self.name, ")"));
        let unknown = || "its name is not that of a method or of one invocation".to_owned();
        let (types, invocation) = rest.split_once(')').ok_or_else(unknown)?;
        let types = types.split_terminator(", ").map(java_type).collect::<Result<Vec<_>, _>>()?;
        let selector = format!("method:{}#{method}({})", self.class, types.join(","));
        if invocation.is_empty() {
            return Ok(selector);
        }
        let number = invocation.trim_matches(['[', ']']).parse::<usize>().ok();
        let index = number.and_then(|number| number.checked_sub(1)).ok_or_else(unknown)?;
        Ok(format!("iteration:{selector}[{index}]"))
    }
}

fn java_type(name: &str) -> Result<String, String> {
    let element = name.trim_end_matches("[]");
    match JAVA_PACKAGES.iter().find(|(_, types)| types.contains(&element)) {
        Some((package, _)) => Ok(format!("{package}.{name}")),
        None if JAVA_PRIMITIVES.contains(&element) => Ok(name.to_owned()),
        None => Err(format!("the package of its parameter's type `{name}` is unknown")),
    }
}

#[cfg(test)]
mod tests {
    use regex::Regex;

    use super::*;

    fn command(words: &[&str]) -> ServerCommand {
        let command = serde_json::json!({
            "name": "case", "program": words[0], "arguments": words[1..], "variables": [],
            "is_unprivileged": false,
        });
        serde_json::from_value(command).expect("it has all fields")
    }

    /// The last argument of the command for a case of JUnit XML.
    fn selected(words: &[&str], case: &str) -> Option<String> {
        select(&command(words), case, true).ok()?.arguments.pop()
    }

    #[test]
    fn a_name_never_becomes_code() {
        for words in [
            &["sh", "-c", "run -k {case}"][..],
            &["timeout", "9", "/bin/bash", "-ec", "tests/{case}"],
            &["/usr/bin/make", "{case}"],
            &["make", "t", "K={case}"],
            &["./wrapper", "K={case}"],
        ] {
            let plain = words.last().map(|word| word.replace("{case}", "b"));
            assert_eq!(selected(words, "A$B::b"), plain);
            for name in ["balance > marker", "b;c", "$(b)", "--help"] {
                assert_eq!(selected(words, name), None, "{name} in {words:?}");
            }
        }
    }

    #[test]
    fn an_argument_of_its_own_takes_any_name_but_an_option() {
        for words in [&["run", "-c", "{case}"][..], &["sh", "-c", "run \"$1\"", "sh", "{case}"]] {
            assert_eq!(selected(words, "b > c").as_deref(), Some("b > c"));
            assert_eq!(selected(words, "--help"), None);
        }
        assert_eq!(selected(&["run", "--only={case}"], "-b c").as_deref(), Some("--only=-b c"));
        assert_eq!(
            selected(&["sh", "{class}#{case}"], "{case}::b; c").as_deref(),
            Some("{case}#b; c")
        );
    }

    #[test]
    fn a_regular_expression_matches_only_the_title() {
        for (case, is_from_xml, title) in [
            ("/ (GET)", true, "/ (GET)"),
            ("A::pay", true, "A::pay()"),
            ("a.test.js::deposits > reads", true, "deposits reads"),
            ("bank deposit()", false, "bank #deposit()"),
            (r"bank › a.|[\é", false, r"a.|[\é"),
        ] {
            let selected = select(&command(&["run", "{case.regex}"]), case, is_from_xml).unwrap();
            let regex = Regex::new(&selected.arguments[0]).unwrap();
            assert!(regex.is_match(title), "{regex}");
            assert!(
                !regex.is_match(&format!("{title} twice")) && !regex.is_match(&format!("x{title}"))
            );
        }
    }

    #[test]
    fn go_and_junit_have_their_own_syntax() {
        for (placeholder, case, expected) in [
            ("{case.go}", "TestA/b_(c)", Some(r"^TestA$/^b_\(c\)$")),
            ("{class}#{case}", "bank::api :: tests::pay", Some("bank::api#tests::pay")),
            ("{case.junit}", "A::b", Some("method:A#b()")),
            (
                "{case.junit}",
                "A::b(Long, int)[2]",
                Some("iteration:method:A#b(java.lang.Long,int)[1]"),
            ),
            ("{case.junit}", "A::b(Account)[1]", None),
            ("{case.junit}", "A::b()[1][2]", None),
        ] {
            assert_eq!(selected(&["run", placeholder], case).as_deref(), expected);
        }
    }

    #[test]
    fn the_file_of_a_case_of_pytest_is_found_from_its_class() {
        let project = tempfile::tempdir().unwrap();
        fs::create_dir(project.path().join("tests")).unwrap();
        fs::write(project.path().join("tests/a.py"), "").unwrap();
        let mut command = command(&["pytest", "{case.pytest}"]);
        command.directory = Some(project.path().to_owned());
        for case in ["tests.a.B::c[d.e::f]", "a.B::c[d.e::f]"] {
            assert_eq!(
                select(&command, case, true).unwrap().arguments,
                ["tests/a.py::B::c[d.e::f]"]
            );
        }
        assert!(select(&command, "tests.b::c", true).is_err());
    }
}
