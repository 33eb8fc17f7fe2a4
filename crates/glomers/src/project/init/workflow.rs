//! Reads the job that runs the tests in a project's GitHub workflows.

use std::path::{Path, PathBuf};

use glomers_workbench::internal::Variables;

use super::service::{Service, Setup, parse_ports};
use super::yaml::{self, Node, Problem, Value};
use crate::project::{paths, servers};

/// Takes the place of a repository's secret. It is valid as hex and as base64.
const STAND_IN: &str = "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa";

/// What GitHub gives every job, by the texts with which a project may read it.
const OF_GITHUB: [(&str, &[&str]); 3] = [
    ("CI", &["\"CI\"", "'CI'", "env.CI"]),
    ("GITHUB_ACTIONS", &["GITHUB_ACTIONS"]),
    ("GITHUB_WORKFLOW", &["GITHUB_WORKFLOW"]),
];

/// The variables of GitHub that these settings read, since they may select the job's servers.
pub(super) fn implicit_variables(settings: &str) -> Variables {
    let read = OF_GITHUB.iter().filter(|(_, texts)| texts.iter().any(|it| settings.contains(it)));
    read.map(|(name, _)| ((*name).to_owned(), "true".to_owned())).collect()
}

/// The workflows of the repository that the project is in.
pub(super) fn files(root: &Path) -> Vec<PathBuf> {
    paths::glob(paths::repository(root), ".github/workflows/*.y*ml")
}

/// The job that runs tests beside the most built-in servers, or else with the address of one or
/// beside Docker.
pub(super) fn read(root: &Path, files: &[PathBuf]) -> Result<Setup, String> {
    let mut best = ((false, false, 0, false, false), Setup::default());
    for path in files {
        let workflow = yaml::read(root, path)?;
        let located = |problem| yaml::located(root, path, problem);
        for (name, job) in workflow.entries("jobs").map_err(located)? {
            let mut setup = Job { workflow: &workflow, job }.read().map_err(located)?;
            setup.is_job = true;
            setup.source = format!("the job {name} in {}", paths::relative(root, path));

            let servers = setup.services.iter().filter(|it| it.server().is_some()).count();
            let runs_tests = setup.commands.iter().any(|line| runs_tests(line));
            let uses_docker = setup.commands.iter().any(|line| line.starts_with("docker"));
            let mut urls = setup.variables.values().filter_map(|it| it.split_once("://"));
            let has_address = urls.any(|(scheme, _)| servers::named(scheme).is_some());
            let rank = (servers > 0, runs_tests, servers, name.contains("test"), has_address);
            if (servers > 0 || runs_tests && (has_address || uses_docker)) && rank > best.0 {
                best = (rank, setup);
            }
        }
    }
    Ok(best.1)
}

fn runs_tests(line: &str) -> bool {
    let is_runner = |word: &str| {
        word.starts_with("test")
            || word.ends_with("test")
            || word.ends_with("spec")
            || ["jest", "mocha", "verify", "coverage", "tox"].contains(&word)
    };
    line.split([' ', '/', ':']).any(is_runner) && !line.contains("install")
}

/// The variable that `echo NAME=value >> $GITHUB_ENV` gives the later steps. A computed value is
/// unknown, but any will do for a secret.
fn exported(line: &str) -> Option<(String, String)> {
    let (command, _) = line.split_once(">>").filter(|(_, file)| file.contains("GITHUB_ENV"))?;
    let [_, assignment] = &crate::text::shell::split(command).ok()?[..] else { return None };
    let (name, value) = assignment.split_once('=')?;
    if !value.contains(['$', '`']) {
        return Some((name.to_owned(), value.to_owned()));
    }
    let is_secret = ["SECRET", "KEY", "TOKEN"].iter().any(|word| name.contains(word));
    is_secret.then(|| (name.to_owned(), STAND_IN.to_owned()))
}

struct Job<'a> {
    workflow: &'a Node,
    job: &'a Node,
}

impl Job<'_> {
    fn read(&self) -> Result<Setup, Problem> {
        let mut setup = Setup::default();
        for (name, node) in self.job.entries("services")? {
            let service = self.service(name, node, &mut setup.omissions)?;
            setup.services.push(service);
        }

        // The steps that migrate and test may each have a part of the variables.
        let mut scopes = vec![self.workflow, self.job];
        for step in self.job.items("steps") {
            let script = step.text_of("run").unwrap_or_default().replace("\\\n", " ");
            let lines = script.lines().filter_map(|line| self.evaluate(line.trim()));
            let lines = Vec::from_iter(lines.filter(|it| !it.is_empty() && !it.starts_with('#')));
            if lines.iter().any(|line| runs_tests(line) || line.contains("migrat")) {
                scopes.push(step);
            }
            setup.commands.extend(lines);
        }
        setup.variables.extend(setup.commands.iter().filter_map(|line| exported(line)));
        for scope in scopes {
            setup.variables.extend(self.variables(scope, &mut setup.omissions));
        }
        Ok(setup)
    }

    fn service(
        &self,
        name: &str,
        node: &Node,
        omissions: &mut Vec<String>,
    ) -> Result<Service, Problem> {
        let value = |node: Option<&Node>| self.evaluate(node?.text()?);
        let mut service = Service {
            name: name.to_owned(),
            image: value(node.get("image").or(Some(node))).unwrap_or_default(),
            variables: self.variables(node, omissions),
            ..Service::default()
        };
        if let Some(command) = node.get("command") {
            let line = value(Some(command)).unwrap_or_default();
            service.command =
                crate::text::shell::split(&line).map_err(|problem| (command.line, problem))?;
        }
        for port in node.items("ports") {
            let Some(text) = value(Some(port)) else { continue };
            let expected = || (port.line, "expected a port such as 5433:5432".to_owned());
            service.ports.extend(parse_ports(&text).ok_or_else(expected)?);
        }
        Ok(service)
    }

    fn variables(&self, scope: &Node, omissions: &mut Vec<String>) -> Variables {
        let mut variables = Variables::new();
        for (name, value) in scope.entries("env").unwrap_or_default() {
            let text = value.text().unwrap_or_default();
            if text.contains("secrets.") {
                omissions
                    .push(format!("the value of {name}: it is a secret, so it has a stand-in"));
            }
            match self.evaluate(text) {
                Some(value) => drop(variables.insert(name.clone(), value)),
                None => omissions.push(format!("the variable {name}: only GitHub knows its value")),
            }
        }
        variables
    }

    /// Replaces each `${{ … }}`. `None` if one is more than the name of a known value.
    fn evaluate(&self, text: &str) -> Option<String> {
        replace_expressions(text, &|path| match path {
            ["env", name] => {
                let scopes = [self.job, self.workflow].into_iter();
                let value = scopes.filter_map(|scope| scope.get("env")?.text_of(name)).next()?;
                replace_expressions(value, &|path| self.constant(path))
            }
            _ => self.constant(path),
        })
    }

    /// The value of an expression that refers to no variable. A matrix has its first value.
    fn constant(&self, path: &[&str]) -> Option<String> {
        match path {
            ["secrets", _] => Some(STAND_IN.to_owned()),
            ["job", "services", _, "ports", port] => Some((*port).to_owned()),
            ["matrix", name, fields @ ..] => {
                let matrix = self.job.get("strategy")?.get("matrix")?;
                let included = matrix.items("include").iter().filter_map(|it| it.get(name));
                let first = matrix.items(name).iter().chain(included).next()?;
                match &fields.iter().try_fold(first, |node, field| node.get(field))?.value {
                    Value::Text(text) if !text.contains("${{") => Some(text.clone()),
                    _ => None,
                }
            }
            _ => None,
        }
    }
}

fn replace_expressions(text: &str, value: &dyn Fn(&[&str]) -> Option<String>) -> Option<String> {
    let mut result = String::new();
    let mut rest = text;
    while let Some((before, inside)) = rest.split_once("${{") {
        let (expression, after) = inside.split_once("}}")?;
        let parts = expression.trim().split(['.', '[', ']', '\'']).filter(|it| !it.is_empty());
        result.extend([before, &value(&Vec::from_iter(parts))?]);
        rest = after;
    }
    Some(result + rest)
}
