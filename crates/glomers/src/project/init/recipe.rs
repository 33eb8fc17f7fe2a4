//! One way in which a project may run its tests: the commands to observe, and the drafts that
//! follow from what they have started.

use std::cmp::Reverse;
use std::collections::{BTreeSet, VecDeque};
use std::io;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use glomers_plan::cluster_file::variables::Variables;
use glomers_workloads::test_program::completion::CONTAINER_ADVICE;
use glomers_world::exec_filter::{Exec, ExecFilter};

use super::call::{Arguments, Call};
use super::command::TestCommand;
use super::draft::{Draft, Repairs, Servers};
use super::observer::{Observation, Observer, shell_variables};
use super::origin::Origins;
use super::prelude::Prelude;
use super::render::Files;
use super::setup::Surroundings;
use super::suite::Suite;
use super::variables::{Environment, resolved};
use super::{docker, guesses, hosts, migrations, workflow};
use crate::project::{paths, runners, servers};

/// How many calls of runners are worth a try.
const MAX_CALLS: usize = 3;
/// A call with one of these words is likely to need a server.
const INTEGRATION_WORDS: [&str; 2] = ["e2e", "integration"];

/// The project's files and commands, and what is known about them so far.
pub(crate) struct Recipe {
    root: PathBuf,
    /// The project's own files.
    files: Vec<PathBuf>,
    surroundings: Surroundings,
    guessed_suite: Option<Suite>,
    /// The user's command, or nothing.
    typed: Vec<String>,
    /// The next is observed only if none so far has started a runner.
    commands: VecDeque<TestCommand>,
    /// The last command, and what it has started.
    observed: Option<(TestCommand, Observation)>,
}

/// A command that is ready to be observed.
pub(crate) struct Trial {
    /// The command, in words.
    pub(crate) title: String,
    pub(crate) files: Files,
    command: TestCommand,
    observer: Observer,
}

impl Trial {
    pub(crate) fn filter(&self) -> ExecFilter {
        self.observer.filter()
    }
}

impl Recipe {
    /// # Errors
    /// A message, if the project has no tests or no database.
    pub(super) fn new(
        root: &Path,
        files: &[PathBuf],
        surroundings: Surroundings,
        typed: &[String],
    ) -> Result<Self, String> {
        let guessed_suite = Suite::guess(root, files);
        let directory = guessed_suite.as_ref().map_or(root, |suite| &suite.directory);
        let commands = match typed {
            [] => TestCommand::of_project(root, directory, &surroundings.job),
            _ => vec![TestCommand::typed(root, typed)],
        };
        let recipe = Self {
            root: root.to_owned(),
            files: files.to_vec(),
            surroundings,
            guessed_suite,
            typed: typed.to_vec(),
            commands: commands.into(),
            observed: None,
        };

        if recipe.guessed_suite.is_none() && recipe.commands.is_empty() {
            return Err(no_suite());
        }
        let mut omissions = Vec::new();
        if recipe.servers(recipe.guessed_suite.as_ref(), &mut omissions).hosts.is_empty() {
            let Some(suite) = recipe.guessed_suite else { return Err(no_suite()) };
            return Err(no_database(&suite.manifests, &omissions));
        }
        Ok(recipe)
    }

    /// Its servers and their source, in words.
    pub(crate) fn describe(&self) -> String {
        let Servers { hosts, source, .. } =
            self.servers(self.guessed_suite.as_ref(), &mut Vec::new());
        let hosts = hosts.iter().map(|host| format!("{} ({})", host.name, host.builtin));
        format!("{} in {source}", Vec::from_iter(hosts).join(", "))
    }

    /// Whether a command has started a runner.
    pub(crate) fn has_runner(&self) -> bool {
        self.observed.as_ref().is_some_and(|(_, observation)| !observation.runners.is_empty())
    }

    /// The next command to observe, unless one has started a runner. `name` is that of the cluster
    /// file.
    pub(crate) fn next_trial(&mut self, name: &str) -> io::Result<Option<Trial>> {
        let Some(command) = self.commands.pop_front().filter(|_| !self.has_runner()) else {
            return Ok(None);
        };
        let observer = Observer::new(&self.root, &command.variables, &command.steps)?;
        let files =
            self.servers(self.guessed_suite.as_ref(), &mut Vec::new()).files(name, &observer);
        Ok(Some(Trial { title: command.title.clone(), files, command, observer }))
    }

    /// Takes note of what a command has started. Returns whether that was a runner, or something
    /// that leads to one.
    ///
    /// # Errors
    /// If it has used a malformed Compose file.
    pub(crate) fn learn(&mut self, trial: Trial) -> Result<bool, String> {
        let Trial { command, observer, .. } = trial;
        let observation = observer.finish(&self.root);
        self.add(command, observation)
    }

    pub(super) fn add(
        &mut self,
        command: TestCommand,
        observation: Observation,
    ) -> Result<bool, String> {
        let earlier_servers = self.describe();
        let mut steps = Vec::new();
        for exec in &observation.docker {
            steps.extend(docker::apply(&self.root, exec, &mut self.surroundings)?);
        }

        let next = if !steps.is_empty() && !command.is_in_container {
            Some(TestCommand::in_container(steps))
        } else {
            // It may have waited for a server that was not known.
            (self.describe() != earlier_servers && !command.is_repeated).then(|| command.repeated())
        };
        let has_next = next.is_some();
        self.commands.extend(next);
        self.commands.rotate_right(usize::from(has_next));
        self.observed = Some((command, observation));
        Ok(has_next || self.has_runner())
    }

    /// The drafts to try, in order: those of the observed calls, and then guesses.
    ///
    /// # Errors
    /// A message, if there is none.
    pub(crate) fn drafts(&self) -> Result<Vec<Draft>, String> {
        let mut drafts = self.observed_drafts();
        if drafts.is_empty() {
            drafts.push(self.guessed_draft().ok_or_else(no_suite)?);
        }
        let first = drafts[0].clone();
        drafts.extend(guesses::scripts(&first));
        drafts.extend(guesses::environments(&first, &self.surroundings));
        Ok(drafts)
    }

    /// The draft that follows from the project's files alone.
    pub(crate) fn guessed_draft(&self) -> Option<Draft> {
        let (suite, job) = (self.guessed_suite.as_ref()?, &self.surroundings.job);
        let mut variables = job.variables.clone();
        variables.extend(job.steps.iter().flat_map(|step| step.variables.clone()));
        if !job.steps.is_empty() {
            variables.extend(workflow::implicit_variables());
        }

        let environment = Environment { files: Vec::new(), variables };
        let mut draft = self.draft(suite, Arguments::default(), environment, None);
        let guess = format!("the runner {} from the project's files", suite.runner.name);
        draft.guesses.insert(0, guess);
        Some(draft)
    }

    fn observed_drafts(&self) -> Vec<Draft> {
        let Some((command, observation)) = &self.observed else { return Vec::new() };
        let calls = observation.runners.iter();
        let mut ranked =
            Vec::from_iter(calls.filter_map(|it| self.draft_of_call(command, observation, it)));
        ranked.sort_by_key(|(rank, _)| Reverse(*rank));

        // Several scripts often start the runner in the same way.
        let mut texts = BTreeSet::new();
        let is_new = |draft: &Draft| {
            texts.insert(Draft { guesses: Vec::new(), ..draft.clone() }.files("").cluster)
        };
        ranked.into_iter().map(|(_, draft)| draft).filter(is_new).take(MAX_CALLS).collect()
    }

    /// The draft, after how promising it is. `None` if the call runs none of the project's tests.
    fn draft_of_call(
        &self,
        command: &TestCommand,
        observation: &Observation,
        (call, exec): &(Call, Exec),
    ) -> Option<((i32, bool), Draft)> {
        let mut suite = Suite::new(call.runner, &exec.directory, &self.files);
        let arguments = call.arguments(&|word| suite.is_selected_by(word));
        suite.narrow(&arguments.operands);
        if suite.is_empty() {
            return None;
        }

        let inherited = &self.inherited(command, observation);
        let mut environment = Environment::observed(&exec.variables, inherited, &observation.read);
        environment.add_options(call, &arguments);
        let variables = resolved(&environment.files, &environment.variables);
        let prelude = Prelude {
            observation,
            files: &self.files,
            directory: &suite.directory,
            variables,
            inherited,
        };

        let mut draft = self.draft(&suite, arguments, environment, prelude.migration().as_deref());
        (draft.prepare, draft.further_preparation) =
            (prelude.copies(), prelude.copies_and_scripts());
        draft.guesses.extend(command.guess(exec));
        if let Some(other) = &call.replaced {
            draft.guesses.push(format!("that {} can run the tests of {other}", call.runner.name));
        }
        draft.omissions.extend(foreign_environment(call, exec));

        let is_integration = |word: &String| INTEGRATION_WORDS.iter().any(|it| word.contains(it));
        Some(((suite.score(), exec.arguments.iter().any(is_integration)), draft))
    }

    /// The variables that a command has got from the shell, and that no draft needs.
    fn inherited(&self, command: &TestCommand, observation: &Observation) -> Variables {
        let mut inherited = observation.initial.clone().unwrap_or_default();
        inherited.retain(|name, _| !command.sets(name));
        // The user's own command uses the user's own addresses.
        inherited.retain(|_, value| self.typed.is_empty() || !guesses::is_address(value));
        inherited
    }

    fn draft(
        &self,
        suite: &Suite,
        mut arguments: Arguments,
        mut environment: Environment,
        migration: Option<&str>,
    ) -> Draft {
        let (mut guesses, mut omissions) = (Vec::new(), Vec::new());
        let servers = self.servers(Some(suite), &mut omissions);
        if self.surroundings.source().is_empty() {
            guesses.push("the servers from the project's dependencies".to_owned());
        }

        if let Some(option) = suite.option().filter(|option| !arguments.has(option)) {
            guesses.push(format!("the option {option} from the files of the tests"));
            arguments.known.push(option.clone());
        }
        for name in &arguments.selecting {
            omissions.push(format!("the option {name}: only `tests` may select cases"));
        }

        let of_build = &suite.runner.detection.build_variables;
        let is_of_build = |name: &String| of_build.iter().any(|it| paths::matches(it, name));
        for name in environment.variables.keys().filter(|name| is_of_build(name)) {
            omissions.push(format!("the variable {name}: it only configures the build"));
        }
        let settings = suite.settings(&self.files);
        environment
            .variables
            .retain(|name, _| !is_of_build(name) && !workflow::is_unread(name, &settings));
        environment.override_defaults(suite.runner);

        let mut seen = BTreeSet::new();
        omissions.retain(|omission| seen.insert(omission.clone()));
        let commands = self.surroundings.parts().map(|part| part.commands.as_slice()).concat();
        let candidates = suite.candidates();
        let advice = |library| format!("This project uses {library}. {CONTAINER_ADVICE}");
        Draft {
            servers,
            runner: suite.runner,
            directory: suite.directory.clone(),
            arguments,
            environment,
            prepare: None,
            further_preparation: None,
            tests: candidates[..1].to_vec(),
            candidates,
            repeats: true,
            container_advice: suite.container_library().map(advice),
            repairs: Repairs::new(migrations::candidates(
                &self.root,
                &suite.directory,
                migration,
                &commands,
            )),
            guesses,
            omissions,
            is_finished: false,
        }
    }

    /// Without any in the project's files, the drivers among the dependencies of `suite` decide.
    fn servers(&self, suite: Option<&Suite>, omissions: &mut Vec<String>) -> Servers {
        let mut hosts = self.surroundings.hosts(&self.root, omissions);
        let mut source = self.surroundings.source();
        if hosts.is_empty() {
            let suites = suite.into_iter().chain(&self.guessed_suite);
            hosts = hosts::of_drivers(&String::from_iter(suites.map(|it| it.manifests.as_str())));
            source = "the project's dependencies".to_owned();
        }
        Servers { root: self.root.clone(), source, hosts, origins: Rc::new(self.origins(suite)) }
    }

    fn origins(&self, suite: Option<&Suite>) -> Origins {
        let directory = suite.map_or(&self.root, |suite| &suite.directory);
        let mut files = BTreeSet::from_iter(guesses::env_files(&self.root, directory));
        files.insert(directory.join("package.json"));
        for part in self.surroundings.parts() {
            files.extend(part.files.iter().flat_map(|it| [it.clone(), it.with_file_name(".env")]));
            files.extend(part.services.iter().flat_map(|service| service.env_files.clone()));
        }
        files.extend(self.observed.iter().flat_map(|(_, observation)| observation.read.clone()));
        files.retain(|path| path.is_file());

        let of_servers = servers::ALL.iter().flat_map(|server| server.client_variables.values());
        let mut own = vec![migrations::own_words(), workflow::STAND_IN.to_owned()];
        own.extend(of_servers.chain(workflow::implicit_variables().values()).cloned());
        own.extend(suite.and_then(Suite::option).cloned());
        own.extend(suite.iter().flat_map(|it| it.runner.detection.loaders.values().cloned()));

        let assignments =
            self.typed.iter().filter(|word| word.contains('=') && !word.starts_with('-'));
        let typed = Vec::from_iter(shell_variables().into_values().chain(assignments.cloned()));
        Origins::new(&self.root, &Vec::from_iter(files), &own.join(" "), &typed.join(" "))
    }
}

/// The omission for a virtual environment of Python that a runner would not find.
fn foreign_environment(call: &Call, exec: &Exec) -> Option<String> {
    let programs = Path::new(exec.variables.get("VIRTUAL_ENV")?).join("bin");
    let is_found = call.runner.folders.iter().any(|folder| programs.ends_with(folder))
        || paths::search_path().contains(&programs);
    (!is_found)
        .then(|| "the command's virtual environment: activate it before you run Glomers".to_owned())
}

fn no_suite() -> String {
    format!(
        "this folder is not empty, and has no tests of a known runner: {}.\nIf a command starts \
         one, pass it, as in `glomers init -- make test`. For another runner, write the cluster \
         file by hand; see `glomers doc cluster-file`. To create a new project, run `glomers new \
         NAME`.",
        runners::names().join(", ")
    )
}

fn no_database(manifests: &str, omissions: &[String]) -> String {
    let omitted = String::from_iter(omissions.iter().map(|it| format!("\n  omitted {it}")));
    let remark = if manifests.to_lowercase().contains("sqlite") {
        " SQLite is not enough, since a fault needs a server."
    } else {
        ""
    };
    format!(
        "this project has no built-in server in its workflows, its Compose files or its \
         dependencies.{remark}{omitted}\nThe built-in servers are {}. If another Compose file has \
         one, pass it with --from. For other servers, see `glomers doc cluster-file`.",
        servers::names().join(", ")
    )
}
