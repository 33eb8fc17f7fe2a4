//! Reads the table `[client]` or `[test]`.

use glomers_launcher::{CASE, CHECK, CasePlaceholder, RUN};
use glomers_protocol::NodeId;
use toml::de::{DeTable, DeValue};

use super::servers::path_problem;
use super::{Reader, TASK_TIMEOUT};
use crate::cluster_file::accepted::Accepted;
use crate::cluster_file::definition::{
    Clients, Command, Driver, Environment, Faults, MIGRATE, Role, SETUP, Task, TestOptions,
};
use crate::document::{Item, Key, Mistake, advice};
use crate::test::ROLLBACKS;

const TEST_KEYS: [&str; 19] = [
    "runner",
    RUN,
    CASE,
    "results",
    CHECK,
    "build",
    "prepare",
    MIGRATE,
    SETUP,
    "files",
    "env",
    "env-file",
    "directory",
    "timeout",
    "allow-failure",
    "repeat",
    "faults",
    "localhost",
    "test-code",
];

impl Reader<'_> {
    /// The driver of a file. A test also adds its own role.
    pub(super) fn driver(
        &self,
        document: &DeTable<'_>,
        roles: &mut Vec<Role>,
    ) -> Result<Driver, Mistake> {
        match (document.get_key_value("client"), document.get_key_value("test")) {
            (Some((key, value)), None) => {
                self.clients(key, self.table(value)?, roles.len()).map(Driver::Clients)
            }
            (None, Some((key, value))) => {
                let table = self.table(value)?;
                roles.push(self.test_role(key, table)?);
                self.test_options(table).map(Driver::Test)
            }
            (Some(_), Some((key, _))) => {
                Err(self.error(key.span(), "a file has either [test] or [client], not both"))
            }
            (None, None) if !self.has_roles => Err(self.missing("[client]")),
            (None, None) => Err(self.missing("[test] or [client]")),
        }
    }

    fn clients(
        &self,
        key: &Key<'_>,
        table: &DeTable<'_>,
        role_count: usize,
    ) -> Result<Clients, Mistake> {
        self.check_keys(table, "[client]", &[RUN, "env", "env-file", "hosts", "faults"])?;
        let task = self.task(key, table)?;
        let roles = match table.get("hosts") {
            Some(value) => Some(self.role_indices(value)?)
                .filter(|roles| !roles.is_empty())
                .ok_or_else(|| self.expected(value, "at least one role"))?,
            None if role_count == 1 => vec![0],
            None => {
                let problem = "list the roles that serve requests, as in hosts = [\"api\"]";
                return Err(self.error(key.span(), problem));
            }
        };
        let faults = table.get("faults").map(|value| self.faults(value)).transpose()?;
        Ok(Clients { task, roles, faults: faults.unwrap_or(Faults::Only(Vec::new())) })
    }

    fn test_role(&self, key: &Key<'_>, table: &DeTable<'_>) -> Result<Role, Mistake> {
        self.check_keys(table, "[test]", &TEST_KEYS)?;
        let TestOptions { timeout, .. } = self.test_options(table)?;
        let task = Task { timeout: Some(timeout), ..self.task(key, table)? };
        let mut role = Role {
            hosts: self.nodes.len()..self.nodes.len() + 1,
            needs: (0..self.roles.len()).collect(),
            faults: table.get("faults").map_or(Ok(Faults::All), |value| self.faults(value))?,
            ..Role::default()
        };
        for name in [MIGRATE, SETUP, CHECK] {
            if let Some(value) = table.get(name) {
                role.tasks.insert(name, Task { run: self.command(value)?, ..task.clone() });
            }
        }
        if let Some(value) = table.get(CASE) {
            role.tasks.insert(CASE, Task { run: self.case_command(value)?, ..task.clone() });
        }
        if let Some(value) = table.get("build") {
            role.build = Some(Task { run: self.command(value)?, ..task.clone() });
        }
        if let Some(value) = table.get("prepare") {
            role.prepare = Some(Task { run: self.prepare(value)?, ..task.clone() });
        }
        if let Some(value) = table.get("files") {
            self.merge(value, &mut role.files, |path| path_problem(path, &[]))?;
        }
        role.tasks.insert(RUN, task);
        Ok(role)
    }

    fn test_options(&self, table: &DeTable<'_>) -> Result<TestOptions, Mistake> {
        let listed = table.get("allow-failure").filter(|value| value.get_ref().is_array());
        let messages = listed.map(|value| self.names(value)).transpose()?.unwrap_or_default();
        let test_code = table.get("test-code").map(|it| self.names(it)).transpose()?;
        let rollbacks = table.get("env").and_then(|env| env.get_ref().get(ROLLBACKS));
        Ok(TestOptions {
            timeout: table.get("timeout").map_or(Ok(TASK_TIMEOUT), |it| self.duration(it))?,
            has_check: table.contains_key(CHECK),
            allowed: messages.iter().map(|(text, _)| Accepted::containing(text)).collect(),
            results: table.get("results").map(|value| self.results(value)).transpose()?,
            selects_cases: table.contains_key(CASE),
            case_placeholders: placeholders(table.get(CASE).map_or(Ok(""), |it| self.string(it))?),
            allows_failure: listed.is_some() || self.flag(table, "allow-failure")? == Some(true),
            runs_once: self.flag(table, "repeat")? == Some(false),
            localhost: table.get("localhost").map_or(Ok(Vec::new()), |it| self.hosts(it))?,
            test_code: test_code.into_iter().flatten().map(|(path, _)| path.to_string()).collect(),
            commits: rollbacks.is_some_and(|it| it.get_ref().as_str() == Some("")),
            ..TestOptions::default()
        })
    }

    fn results(&self, value: &Item<'_>) -> Result<String, Mistake> {
        match self.string(value)? {
            path if path.is_empty() || path.contains(['{', '*']) => {
                Err(self.expected(value, "the plain path of a file or a folder"))
            }
            path => Ok(path.to_owned()),
        }
    }

    /// The launcher replaces each [`CasePlaceholder`], so they are literal text here.
    fn case_command(&self, value: &Item<'_>) -> Result<Command, Mistake> {
        let mut text = self.string(value)?.to_owned();
        let mut names = placeholders(&text);
        names.retain(|placeholder| *placeholder != CasePlaceholder::Class);
        for (written, _) in CasePlaceholder::ALL {
            text = text.replace(written, &format!("{{{written}}}"));
        }
        if names.len() > 1 && names.contains(&CasePlaceholder::Stdin) {
            let problem = "a command with {case.stdin} starts before its case is known, so its \
                only other placeholder for the case can be {class}";
            return Err(self.error(value.span(), problem));
        }
        if names.is_empty() {
            let expected = "a command with {case} in it, or {case.regex}, {case.go}, \
                {case.pytest}, {case.junit} or {case.stdin}";
            return Err(self.expected(value, expected));
        }
        self.command(&Item::new(value.span(), DeValue::String(text.into())))
    }

    /// A list of the names of hosts.
    fn hosts(&self, value: &Item<'_>) -> Result<Vec<NodeId>, Mistake> {
        let known: Vec<&str> = self.nodes.iter().map(NodeId::as_str).collect();
        let host =
            |(name, span): (String, _)| match known.contains(&name.as_str()) {
                true => Ok(name.into()),
                false => Err(self
                    .error(span, format!("there is no host `{name}`. {}", advice(&name, &known)))),
            };
        self.names(value)?.into_iter().map(host).collect()
    }

    /// The command `run` of a table, with its environment.
    fn task(&self, key: &Key<'_>, table: &DeTable<'_>) -> Result<Task, Mistake> {
        let Some(run) = table.get(RUN) else {
            let problem = format!("the {} needs a command in `run`", key.get_ref());
            return Err(self.error(key.span(), problem));
        };
        let (run, mut environment) = (self.command(run)?, Environment::default());
        self.environment(table, &mut environment)?;
        Ok(Task { run, environment, is_unprivileged: false, timeout: None })
    }
}

fn placeholders(command: &str) -> Vec<CasePlaceholder> {
    let all = CasePlaceholder::ALL.into_iter();
    all.filter_map(|(written, it)| command.contains(written).then_some(it)).collect()
}
