//! Reads a job for one entry of its matrix.

use std::path::Path;

use glomers_plan::cluster_file::variables::Variables;
use glomers_platform::shell;

use super::expression;
use super::matrix::Entry;
use crate::project::init::service::{Service, parse_ports};
use crate::project::init::setup::{Setup, Step};
use crate::project::init::yaml::{self, Node, Problem};

/// Takes the place of a repository's secret. It is valid as hex and as base64.
pub(in crate::project::init) const STAND_IN: &str = "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa";
/// A step with one of these may give the tests their variables, files, servers or schema.
const PREPARATIONS: [&str; 7] =
    ["GITHUB_ENV", ".env", "cp ", "docker compose", "docker-compose", "docker run", "migrat"];

const DIRECTORY: &str = "working-directory";

/// The values that expressions can refer to.
#[derive(Debug, Clone)]
pub(super) struct Scope<'a> {
    pub(super) repository: &'a Path,
    pub(super) matrix: &'a Entry,
    pub(super) inputs: Variables,
    pub(super) variables: Variables,
}

impl Scope<'_> {
    /// The steps end with the last one that may run tests.
    pub(super) fn read(mut self, workflow: &Node, job: &Node) -> Result<Setup, Problem> {
        let mut setup = Setup::default();
        for node in [workflow, job] {
            self.variables.extend(self.values(node, "env", &mut setup.omissions));
        }
        for (name, node) in job.entries("services")? {
            let service = self.service(name, node, &mut setup.omissions)?;
            // A matrix turns a service off with an empty image.
            if !service.image.is_empty() {
                setup.services.push(service);
            }
        }

        let default = |node: &Node| self.value(node.get("defaults")?.get("run")?, DIRECTORY);
        let directory = default(job).or_else(|| default(workflow)).unwrap_or_default();
        for step in job.items("steps").iter().filter(|step| self.runs(step)) {
            self.add_step(step, &directory, Variables::new(), &mut setup);
            self.add_action(step, &mut setup);
        }
        let last = setup.steps.iter().rposition(|step| runs_tests(&step.script));
        setup.steps.truncate(last.map_or(0, |index| index + 1));
        setup.variables = self.variables;
        Ok(setup)
    }

    /// Whether a job or a step runs, as far as that is known.
    pub(super) fn runs(&self, node: &Node) -> bool {
        let condition = |text| expression::condition(text, &|path| self.lookup(path));
        node.text_of("if").and_then(condition) != Some(false)
    }

    /// The text at a key, with the values of its expressions.
    pub(super) fn value(&self, node: &Node, key: &str) -> Option<String> {
        self.expand(node.text_of(key)?)
    }

    /// The same for the map at a key.
    pub(super) fn values(&self, node: &Node, key: &str, omissions: &mut Vec<String>) -> Variables {
        let mut values = Variables::new();
        for (name, value) in node.entries(key).unwrap_or_default() {
            let Some(value) = self.expand(value.text().unwrap_or_default()) else {
                omissions.push(format!("the variable {name}: only GitHub knows its value"));
                continue;
            };
            if value.contains(STAND_IN) {
                omissions
                    .push(format!("the value of {name}: it is a secret, so it has a stand-in"));
            }
            values.insert(name.clone(), value);
        }
        values
    }

    /// The inputs of an action or a workflow: those of its `caller`, or else their defaults.
    pub(super) fn inputs(&self, declaration: Option<&Node>, caller: Option<&Node>) -> Variables {
        let declared = declaration.and_then(|it| it.entries("inputs").ok()).unwrap_or_default();
        let default =
            |(name, input): (&String, _)| Some((name.clone(), self.value(input, "default")?));
        let mut inputs = Variables::from_iter(declared.into_iter().filter_map(default));
        inputs.extend(caller.iter().flat_map(|it| self.values(it, "with", &mut Vec::new())));
        inputs
    }

    fn add_step(&self, step: &Node, directory: &str, mut variables: Variables, setup: &mut Setup) {
        let Some(text) = step.text_of("run") else { return };
        let mut omissions = Vec::new();
        variables.extend(self.values(step, "env", &mut omissions));
        let mut scope = self.clone();
        scope.variables.extend(variables.clone());

        // The rest of a script is of use even if one expression, such as a commit's hash, is
        // unknown.
        let known = |path: &[&str]| scope.lookup(path).or(Some(String::new()));
        let lines = text.replace("\\\n", " ");
        let lines =
            Vec::from_iter(lines.lines().filter_map(|line| expression::expand(line, &known)));
        setup.commands.extend(lines.iter().map(|line| line.trim().to_owned()));

        let script = lines.join("\n");
        if runs_tests(&script) || PREPARATIONS.iter().any(|sign| script.contains(sign)) {
            let directory = self.value(step, DIRECTORY).unwrap_or_else(|| directory.to_owned());
            setup.steps.push(Step {
                script,
                directory: self.repository.join(directory),
                variables,
            });
            setup.omissions.extend(omissions);
        }
    }

    /// Adds the steps of a composite action of the same repository.
    fn add_action(&self, step: &Node, setup: &mut Setup) {
        let Some(folder) = step.text_of("uses").and_then(|it| it.strip_prefix("./")) else {
            return;
        };
        for path in
            ["action.yml", "action.yaml"].map(|name| self.repository.join(folder).join(name))
        {
            let Ok(action) = yaml::read(self.repository, &path) else { continue };
            let variables = self.values(step, "env", &mut setup.omissions);
            let scope = Self { inputs: self.inputs(Some(&action), Some(step)), ..self.clone() };
            let steps = action.get("runs").map(|runs| runs.items("steps")).unwrap_or_default();
            for step in steps.iter().filter(|step| scope.runs(step)) {
                scope.add_step(step, "", variables.clone(), setup);
            }
            setup.files.push(path);
        }
    }

    fn service(
        &self,
        name: &str,
        node: &Node,
        omissions: &mut Vec<String>,
    ) -> Result<Service, Problem> {
        let texts =
            |key| node.items(key).iter().filter_map(|it| Some((it, self.expand(it.text()?)?)));
        let image = node.get("image").unwrap_or(node).text().unwrap_or_default();
        let mut service = Service {
            name: name.to_owned(),
            // An unknown version still leaves the server's name.
            image: self.expand(image).unwrap_or_else(|| image.replace(['$', '{', '}', ' '], "")),
            variables: self.values(node, "env", omissions),
            ..Service::default()
        };
        for (command, line) in texts("command") {
            service.command = shell::split(&line).map_err(|problem| (command.line, problem))?;
        }
        for (port, text) in texts("ports") {
            let expected = || (port.line, "expected a port such as 5433:5432".to_owned());
            service.ports.extend(parse_ports(&text).ok_or_else(expected)?);
        }
        for (_, text) in texts("volumes") {
            if let [source, target, ..] = Vec::from_iter(text.split(':'))[..] {
                service.mount(self.repository.join(source), target);
            }
        }
        Ok(service)
    }

    fn expand(&self, text: &str) -> Option<String> {
        expression::expand(text, &|path| self.lookup(path))
    }

    fn lookup(&self, path: &[&str]) -> Option<String> {
        let or_empty =
            |values: &Variables, name: &str| values.get(name).cloned().unwrap_or_default();
        match path {
            ["env", name] => self.variables.get(*name).cloned(),
            ["inputs", name] => Some(or_empty(&self.inputs, name)),
            ["matrix", fields @ ..] => {
                Some(or_empty(self.matrix, &fields.join("."))).filter(|it| !it.contains("${{"))
            }
            ["secrets", _] => Some(STAND_IN.to_owned()),
            ["job", "services", _, "ports", port] => Some((*port).to_owned()),
            ["github", "workspace"] => Some(self.repository.display().to_string()),
            ["runner", "os"] => Some("Linux".to_owned()),
            ["runner", "temp"] => Some("/tmp".to_owned()),
            _ => None,
        }
    }
}

/// Whether a script has a word that suggests tests. Observing it shows whether it starts any.
pub(in crate::project::init) fn runs_tests(script: &str) -> bool {
    let is_runner = |word: &str| {
        word.starts_with("test")
            || ["test", "tests", "spec"].iter().any(|end| word.ends_with(end))
            || [
                "ci",
                "cover",
                "coverage",
                "gotestsum",
                "jest",
                "mocha",
                "mvn",
                "mvnw",
                "nox",
                "rake",
                "tox",
            ]
            .contains(&word)
    };
    let is_installation = |line: &str| {
        ["install", "npm ci"].iter().any(|word| line.contains(word)) && !line.contains("mvn")
    };
    let commands = script.lines().filter(|line| !line.trim_start().starts_with('#'));
    let commands = commands.flat_map(|line| line.split("&&")).filter(|it| !is_installation(it));
    commands.flat_map(|command| command.split([' ', '/', ':', '-', '.'])).any(is_runner)
}
