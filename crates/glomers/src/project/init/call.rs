//! Recognizes the programs that a project's command starts, and sorts the arguments of a runner.

use std::path::Path;
use std::sync::LazyLock;

use globset::GlobMatcher;

use crate::project::paths;
use crate::project::runners::{self, Detection, Runner};

/// The programs that load their first operand into their own process, or only measure it.
const INTERPRETERS: &str = "{python,python[0-9]*,coverage,node,nyc,c8,ruby,bundle}";
/// Their options with a value, and their commands that precede the operand.
const INTERPRETER_OPTIONS: [&str; 13] = [
    "-I",
    "-W",
    "-X",
    "-r",
    "--data-file",
    "--import",
    "--include",
    "--loader",
    "--omit",
    "--rcfile",
    "--reporter",
    "--require",
    "--source",
];
const INTERPRETER_COMMANDS: [&str; 2] = ["exec", "run"];
/// A script has the same name with one of these.
const EXTENSIONS: [&str; 4] = [".js", ".cjs", ".mjs", ".rb"];

static COMMANDS: LazyLock<Vec<(Pattern, &Runner, Relation)>> = LazyLock::new(|| {
    let mut all = Vec::new();
    for runner in runners::ALL.iter() {
        let Detection { commands, loaders, replaces, .. } = &runner.detection;
        let mut add = |command, relation| all.push((Pattern::new(command), runner, relation));
        commands.iter().for_each(|command| add(command, Relation::Starts));
        loaders.iter().for_each(|(command, option)| add(command, Relation::Implies(option)));
        replaces.iter().for_each(|command| add(command, Relation::IsReplaced));
    }
    all
});

/// What a command has to do with a runner.
#[derive(Debug, Clone, Copy)]
enum Relation {
    Starts,
    /// It starts the runner with this option.
    Implies(&'static String),
    IsReplaced,
}

/// A program's name, followed by its first operands or by one of its options. Each word may have
/// wildcards.
pub(super) struct Pattern(Vec<(GlobMatcher, bool)>);

/// One program of a command line: the first, or one that an interpreter loads.
#[derive(Debug, Clone, Copy)]
pub(super) struct Layer<'a> {
    pub(super) name: &'a str,
    /// All words after its name.
    pub(super) arguments: &'a [String],
    /// How many of them are its own, and not those of the program that it loads.
    own: usize,
}

/// What a project passes to its runner.
#[derive(Debug, Clone, Default, PartialEq)]
pub(super) struct Arguments {
    /// The options for the key `args`, each with its value.
    pub(super) known: Vec<String>,
    /// The same for those that the runner's definition does not list.
    pub(super) unknown: Vec<String>,
    /// Those that follow `--`.
    pub(super) passed: Vec<String>,
    /// The words that are not options.
    pub(super) operands: Vec<String>,
    /// The names of the options that select cases.
    pub(super) selecting: Vec<String>,
}

/// The start of a runner.
#[derive(Debug, Clone)]
pub(super) struct Call {
    pub(super) runner: &'static Runner,
    words: Vec<String>,
    /// The options of the Node.js that loads it.
    pub(super) node_options: Vec<String>,
    /// The name of the runner that the project starts instead, if any.
    pub(super) replaced: Option<String>,
}

/// The programs of a command line, the outermost first. `words` begins with the program.
pub(super) fn layers(mut words: &[String]) -> Vec<Layer<'_>> {
    static IS_INTERPRETER: LazyLock<Pattern> = LazyLock::new(|| Pattern::new(INTERPRETERS));
    let mut layers = Vec::new();
    while let [program, arguments @ ..] = words {
        let mut layer = Layer { name: name(program), arguments, own: arguments.len() };
        if IS_INTERPRETER.matches(layer).is_some() {
            layer.own = first_operand(arguments);
        }
        layers.push(layer);
        words = &arguments[layer.own..];
    }
    layers
}

fn name(program: &str) -> &str {
    let name = program.rsplit('/').next().unwrap_or(program);
    EXTENSIONS.iter().find_map(|extension| name.strip_suffix(extension)).unwrap_or(name)
}

fn first_operand(arguments: &[String]) -> usize {
    let mut index = 0;
    while let Some(word) = arguments.get(index).map(String::as_str) {
        if INTERPRETER_OPTIONS.contains(&word) {
            index += 2;
        } else if word.starts_with('-') || INTERPRETER_COMMANDS.contains(&word) {
            index += 1;
        } else {
            break;
        }
    }
    index.min(arguments.len())
}

impl Pattern {
    pub(super) fn new(text: &str) -> Self {
        let word = |word| (paths::matcher(word).expect("a test reads it"), is_option(word));
        Self(text.split(' ').map(word).collect())
    }

    /// The arguments of a matching program, without the words of the pattern.
    pub(super) fn matches(&self, layer: Layer<'_>) -> Option<Vec<String>> {
        let ((program, _), rest) = self.0.split_first()?;
        if !program.is_match(layer.name) {
            return None;
        }
        let mut arguments = layer.arguments.to_vec();
        for (count, (pattern, wants_option)) in rest.iter().enumerate() {
            let mut own = arguments[..layer.own - count].iter();
            let index = match wants_option {
                true => own.position(|word| pattern.is_match(word))?,
                false => own.position(|word| !is_option(word))?,
            };
            if !pattern.is_match(arguments.remove(index)) {
                return None;
            }
        }
        Some(arguments)
    }
}

impl Call {
    /// `None` if the command line starts no runner.
    pub(super) fn of(layers: &[Layer<'_>]) -> Option<Self> {
        let mut node_options = Vec::new();
        for layer in layers {
            for (pattern, runner, relation) in COMMANDS.iter() {
                let Some(mut words) = pattern.matches(*layer) else { continue };
                let mut replaced = None;
                match *relation {
                    Relation::Starts => {}
                    Relation::Implies(option) => words.insert(0, option.clone()),
                    Relation::IsReplaced => {
                        words.retain(|word| !is_option(word));
                        replaced = Some(layer.name.to_owned());
                    }
                }
                return Some(Self { runner, words, node_options, replaced });
            }
            if layer.name == "node" {
                node_options.extend_from_slice(&layer.arguments[..layer.own]);
            }
        }
        None
    }

    /// `selects` tells whether a word names any tests, and so is not the value of an unknown
    /// option.
    pub(super) fn arguments(&self, selects: &dyn Fn(&str) -> bool) -> Arguments {
        let detection = &self.runner.detection;
        let mut sorted = Arguments::default();
        let mut needless = Vec::new();
        let mut words = self.words.iter().filter(|word| *word != "--").peekable();
        while let Some(word) = words.next() {
            if !is_option(word) {
                sorted.operands.push(word.clone());
                continue;
            }

            let mut name = word.split('=').next().unwrap_or(word);
            if detection.has_single_dashes {
                name = name.strip_prefix('-').filter(|it| is_option(it)).unwrap_or(name);
            }
            let find = |options: &[String]| takes_value(options, name);
            let (list, has_value) = if let Some(has_value) = find(&detection.selecting_options) {
                sorted.selecting.push(name.to_owned());
                (&mut needless, has_value)
            } else if let Some(has_value) = find(&detection.needless_options) {
                (&mut needless, has_value)
            } else if let Some(has_value) = find(&detection.passed_options) {
                (&mut sorted.passed, has_value)
            } else if let Some(has_value) = find(&detection.options) {
                (&mut sorted.known, has_value)
            } else {
                (&mut sorted.unknown, words.peek().is_some_and(|next| !selects(next)))
            };
            list.push(word.clone());
            if has_value && !word.contains('=') {
                list.extend(words.next_if(|next| !is_option(next)).cloned());
            }
        }
        sorted
    }
}

impl Arguments {
    /// Whether they have an option such as `-tags=a`, with any value.
    pub(super) fn has(&self, option: &str) -> bool {
        let name = |word: &str| word.trim_start_matches('-').split('=').next().map(str::to_owned);
        self.known.iter().any(|word| is_option(word) && name(word) == name(option))
    }

    /// The value of the key `args`.
    pub(super) fn to_words(&self) -> Vec<String> {
        let mut words = [&self.known[..], &self.unknown].concat();
        if !self.passed.is_empty() {
            words.push("--".to_owned());
            words.extend_from_slice(&self.passed);
        }
        words
    }
}

/// Whether an option takes a value, if it is listed.
fn takes_value(options: &[String], name: &str) -> Option<bool> {
    // A wildcard of a name does not match a slash, which a value such as that of `-Ilib/a` may
    // have.
    let name = name.split('/').next().unwrap_or(name);
    let listed = options.iter().find(|it| paths::matches(it.trim_end_matches('='), name))?;
    Some(listed.ends_with('='))
}

/// Cargo also has options such as `+nightly`.
pub(super) fn is_option(word: &str) -> bool {
    word.starts_with(['-', '+'])
}

/// The words of a command line, from the path of its program.
pub(super) fn command_line(program: &Path, arguments: &[String]) -> Vec<String> {
    [program.to_string_lossy().into_owned()].into_iter().chain(arguments.iter().cloned()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The runner, its `args`, and its operands.
    fn describe(line: &str) -> Option<String> {
        let call = Call::of(&layers(&shlex::split(line).unwrap()))?;
        let arguments = call.arguments(&|word| word.contains("test"));
        let parts = [call.node_options, arguments.to_words(), arguments.operands];
        Some(format!("{} {}", call.runner.name, parts.map(|words| words.join(" ")).join("|")))
    }

    #[test]
    fn a_runner_is_recognized_behind_its_interpreter() {
        for (line, expected) in [
            (".venv/bin/pytest -xvs --cov app -n 4 -m slow tests", "pytest |-m slow|tests"),
            (
                "python3.12 -W error -m coverage run --source a -m pytest --db pg",
                "pytest |--db pg|",
            ),
            ("pytest --slow tests/a.py --cov --ds=a.b", "pytest |--ds=a.b --slow|tests/a.py"),
            ("python manage.py test --parallel --settings a shop", "django |--settings a|shop"),
            ("django-admin test --pythonpath=. -v2", "django |--pythonpath=.|"),
            ("python -m unittest -b -s tests", "pytest ||tests"),
            ("go test -race -p 1 --tags it -run A -coverprofile=c ./...", "go |--tags it|./..."),
            ("gotestsum --format short -- -tags=it ./a", "go |-tags=it|./a"),
            (
                "node --experimental-vm-modules node_modules/jest/bin/jest.js -i -c a.json",
                "jest --experimental-vm-modules|-c a.json|",
            ),
            ("nyc --reporter lcov _mocha -r test/a.js --exit test", "mocha |-r test/a.js|test"),
            ("vitest run --coverage.enabled --project api", "vitest |--project api|"),
            ("tsx --test --test-reporter spec test/a.ts", "node |--import=tsx|test/a.ts"),
            (
                "cargo +nightly test -F pg -- --ignored --test-threads 1",
                "cargo |-F pg -- --ignored|",
            ),
            ("./mvnw -B clean verify -Pit -Durl=a/b", "maven |-Pit -Durl=a/b|clean verify"),
            ("bundle exec rspec -f d --tag db spec", "rspec |--tag db|spec"),
            ("ruby -Ilib bin/rails test -v", "minitest ||"),
        ] {
            assert_eq!(describe(line).as_deref(), Some(expected), "{line}");
        }
    }

    #[test]
    fn a_wrapper_that_may_add_variables_is_not_the_runner() {
        for line in [
            "npx jest",
            "uv run pytest",
            "node .bin/dotenv -e .env.test -- jest",
            "node .bin/cross-env A=1 node --test",
            "go build -o test",
            "python manage.py migrate",
            "python -W",
        ] {
            assert_eq!(describe(line), None, "{line}");
        }
    }
}
