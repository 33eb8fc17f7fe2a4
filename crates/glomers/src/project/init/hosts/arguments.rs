//! Finds the options of a server: in its service's command, in the variables that its image turns
//! into options, and in the configuration file of Redis.

use std::path::Path;

use glomers_plan::cluster_file::variables::interpolate;
use glomers_platform::shell;

use super::Translation;
use crate::project::servers;

/// The words that end a command of a shell.
const OPERATORS: [&str; 7] = ["&&", "||", ";", "|", "&", ">", ">>"];
/// The programs that only run their arguments, or that the built-in server replaces.
const WRAPPERS: [&str; 3] = ["exec", "docker-entrypoint.sh", "run.sh"];
/// A part of an image's name, a variable of that image, and the option that gets its value.
const OPTION_VARIABLES: [(&str, &str, &str); 7] = [
    ("postg", "PGPORT", "-p"),
    ("pgvector", "PGPORT", "-p"),
    ("bitnami", "POSTGRESQL_PORT_NUMBER", "-p"),
    ("bitnami", "REDIS_PASSWORD", PASSWORD_OPTION),
    ("bitnami", "REDIS_PORT_NUMBER", "--port"),
    ("bitnami", "VALKEY_PASSWORD", PASSWORD_OPTION),
    ("bitnami", "VALKEY_PORT_NUMBER", "--port"),
];
/// The same for the variables that have whole options.
const LINE_VARIABLES: [(&str, &str); 3] = [
    ("redis-stack", "REDIS_ARGS"),
    ("bitnami", "REDIS_EXTRA_FLAGS"),
    ("valkey", "VALKEY_EXTRA_FLAGS"),
];
const PASSWORD_OPTION: &str = "--requirepass";
/// The directives of a configuration file of Redis that decide how a client connects.
const CONNECTION_DIRECTIVES: [&str; 3] = ["port", "requirepass", "user"];

impl Translation<'_> {
    pub(super) fn add_arguments(&mut self) {
        let mut words = self.command_arguments();
        if words.first().is_some_and(|first| is_configuration(first)) {
            let path = words.remove(0);
            self.add_configuration(&path);
        }
        words.splice(0..0, self.variable_arguments());

        for option in servers::options(&words) {
            let name = option_name(option);
            let has_path = option.iter().any(|word| word.starts_with('/') || word.contains("=/"));
            if self.host.server.durability_options.contains(&name.replace('-', "_")) {
                self.omit(
                    &format!("the option {name}"),
                    "a sweep needs the data to survive a kill",
                );
            } else if has_path && option[0] != PASSWORD_OPTION {
                self.omit(&format!("the argument {name}"), "it is a path in the container");
            } else {
                self.host.arguments.extend_from_slice(option);
            }
        }
    }

    /// The words that follow the server's name. An image adds that name before options.
    fn command_arguments(&mut self) -> Vec<String> {
        let mut words = [&self.service.entrypoint[..], &self.service.command].concat();
        if let [program, option, script, ..] = &words[..]
            && ["sh", "ash", "bash"].contains(&file_name(program))
            && option.ends_with('c')
        {
            let Some(inner) = self.words_of_script(script) else {
                self.omit("the command", "only a shell can evaluate it");
                return Vec::new();
            };
            words = inner;
        }

        let wrappers = words.iter().take_while(|word| WRAPPERS.contains(&file_name(word))).count();
        let words = &words[wrappers..];
        if words.first().is_none_or(|first| first.starts_with('-') || is_configuration(first)) {
            return words.to_vec();
        }

        let is_server = |word: &String| {
            let name = file_name(word).replace("-stack", "");
            self.host.server.flavors.iter().any(|flavor| flavor.server == name)
        };
        // The server's name may also be the value of an option, as in `-U postgres`.
        let is_start = |index: &usize| {
            is_server(&words[*index]) && (*index == 0 || !words[index - 1].starts_with('-'))
        };
        let Some(start) = (0..words.len()).rfind(is_start) else {
            self.omit("the command", "it is not the server itself");
            return Vec::new();
        };
        let rest = words[start + 1..].iter().take_while(|word| !OPERATORS.contains(&word.as_str()));
        let arguments = Vec::from_iter(rest.cloned());
        if arguments.len() + 1 < words.len() {
            self.omit("a part of the command", "only the server itself runs");
        }
        arguments
    }

    /// The words of the script in `sh -c`, with the service's variables and each `$(cat FILE)`.
    fn words_of_script(&self, script: &str) -> Option<Vec<String>> {
        let variables = self.service.all_variables();
        let lookup = |name: &str| {
            let value = variables.get(name)?;
            Some(if name.ends_with("_FILE") { value.clone() } else { format!("${{{name}}}") })
        };

        // Every second part is in single quotes.
        let mut parts = Vec::new();
        for (index, part) in script.split('\'').enumerate() {
            let is_quoted = index % 2 == 1;
            parts.push(if is_quoted {
                part.to_owned()
            } else {
                interpolate(part, &lookup).ok()?
            });
        }

        // A file's text may have quotes and spaces, so it is inserted after the words are split.
        let script = parts.join("'").replace("$(cat ", "$(cat:");
        let with_file = |word: String| {
            let Some((before, rest)) = word.split_once("$(cat:") else {
                return (!word.contains("$(")).then_some(word);
            };
            let (path, after) = rest.split_once(')')?;
            Some([before, &self.service.text_of(Path::new(path))?, after].concat())
        };
        shell::split(&script).ok()?.into_iter().map(with_file).collect()
    }

    fn variable_arguments(&self) -> Vec<String> {
        let variables = self.service.all_variables();
        let value = |image: &str, name: &str| {
            variables.get(name).filter(|it| self.service.image.contains(image) && !it.is_empty())
        };

        let mut words = Vec::new();
        for (image, name, option) in OPTION_VARIABLES {
            let file = value(image, &format!("{name}_FILE"));
            if value(image, name).is_some() {
                words.extend([option.to_owned(), format!("${{{name}}}")]);
            } else if let Some(text) = file.and_then(|it| self.service.text_of(Path::new(it))) {
                words.extend([option.to_owned(), text]);
            }
        }
        for line in LINE_VARIABLES.iter().filter_map(|(image, name)| value(image, name)) {
            words.extend(shell::split(line).unwrap_or_default());
        }
        words
    }

    /// The other directives are mostly about the container, or belong to one version.
    fn add_configuration(&mut self, path: &str) {
        let what = format!("the file {path}");
        let Some(text) = self.service.text_of(Path::new(path)) else {
            return self.omit(&what, "it is not one of the project");
        };
        for mut words in text.lines().filter_map(|line| shell::split(line).ok()) {
            if words.first().is_some_and(|name| CONNECTION_DIRECTIVES.contains(&name.as_str())) {
                words[0].insert_str(0, "--");
                self.host.arguments.extend(words);
            }
        }
        self.omit(&what, "only its port, password and users are kept");
    }
}

/// The name in `--name value`, `--name=value`, `-c name=value` or `-cname=value`.
fn option_name(option: &[String]) -> &str {
    let text = match option {
        [flag, setting, ..] if flag == "-c" => setting,
        _ => option[0].strip_prefix("-c").unwrap_or(&option[0]),
    };
    text.trim_start_matches('-').split('=').next().unwrap_or_default()
}

fn is_configuration(word: &str) -> bool {
    !word.starts_with('-') && Path::new(word).extension().is_some_and(|it| it == "conf")
}

fn file_name(word: &str) -> &str {
    word.rsplit('/').next().unwrap_or(word)
}
