//! Turns the shell scripts of a built-in into commands. The user's words stay words in them.

use std::collections::BTreeMap;

use glomers_plan::cluster_file::variables::split_reference;
use glomers_platform::shell::quoted;
use serde::Deserialize;

/// Scripts by the keys that they become. `@ARGS@` in a script is the key `args`.
#[derive(Debug, Default, Deserialize)]
pub(super) struct Scripts {
    /// It precedes each of the others.
    #[serde(default)]
    prelude: String,
    #[serde(flatten)]
    by_key: BTreeMap<String, String>,
}

impl Scripts {
    pub(super) fn mention(&self, slot: &str) -> bool {
        self.by_key.values().chain([&self.prelude]).any(|script| script.contains(slot))
    }

    /// The key and the command of each script. `slots` has the shell code for words like `@ARGS@`.
    pub(super) fn commands(
        &self,
        name: &str,
        slots: &[(&str, String)],
    ) -> impl Iterator<Item = (String, String)> {
        self.by_key.iter().map(move |(key, script)| {
            let script = fill(&format!("{}\n{script}", self.prelude), slots);
            (key.clone(), format!("sh -ec {} {name}", quoted(&script)))
        })
    }
}

/// Replaces the slots of a script, but none that a replacement contains.
pub(super) fn fill(script: &str, slots: &[(&str, String)]) -> String {
    let mut filled = String::new();
    let mut rest = script;
    let next = |rest: &str| slots.iter().filter_map(|it| Some((rest.find(it.0)?, it))).min();
    while let Some((start, (slot, code))) = next(rest) {
        filled.extend([&rest[..start], code]);
        rest = &rest[start + slot.len()..];
    }
    filled + rest
}

/// Shell code for these words. Only `${NAME}` is expanded, and is never split.
pub(super) fn words(words: &[String]) -> String {
    Vec::from_iter(words.iter().map(|it| word(it, |name| format!("${name}")))).join(" ")
}

/// Like [`words`], for a build, which gets the variables of an env file only under other names.
pub(super) fn words_of_build(words: &[String]) -> String {
    let reference = |name: &str| format!("${{{}-${name}}}", withheld_name(name));
    Vec::from_iter(words.iter().map(|it| word(it, reference))).join(" ")
}

/// The name under which a build gets a variable of an env file, if its script refers to that name.
pub(super) fn withheld_name(name: &str) -> String {
    format!("GLOMERS_WITHHELD_{name}")
}

fn word(mut rest: &str, reference: impl Fn(&str) -> String) -> String {
    let mut code = String::new();
    while let Some((before, name, after)) = split_reference(rest) {
        code += &format!("{}\"{}\"", quoted(before), reference(name));
        rest = after;
    }
    code + &quoted(rest)
}

#[cfg(all(test, unix))]
mod tests {
    use std::process::Command;

    use super::*;

    #[test]
    fn an_argument_reaches_its_program_unchanged() {
        let scripts: Scripts = toml::from_str("run = \"printf '%s|' @ARGS@\"").unwrap();
        let arguments = ["a b", "it's", "$(false) `x` $HOME", "", "@ARGS@", "\\\n*", "-p=${WORD}."];
        let slots = [("@ARGS@", words(&arguments.map(str::to_owned)))];
        let (_, line) = scripts.commands("name", &slots).next().unwrap();

        let line = shlex::split(&line).unwrap();
        let output = Command::new(&line[0]).args(&line[1..]).env("WORD", "x  *").output().unwrap();
        let expected = arguments.join("|").replace("${WORD}", "x  *") + "|";
        assert_eq!(String::from_utf8_lossy(&output.stdout), expected);
    }
}
