//! The keys that a built-in runner adds to the test.

use std::collections::BTreeSet;
use std::env;
use std::path::{Path, PathBuf};

use glomers_launcher::CASE;
use glomers_plan::cluster_file::definition::MIGRATE;
use glomers_plan::cluster_file::template::escape_placeholders;
use glomers_plan::document::{Item, Mistake, advice};
use glomers_plan::project::project_root;
use glomers_run::requests::sources::{DEPENDENCIES, test_code_pattern};
use glomers_world::behind_shim;
use toml::Table;
use toml::de::DeTable;

use super::{BUILD_FOLDER, Expander, set_search_path, set_variable};
use crate::project::runners::{self, Runner, split_case};
use crate::project::{paths, script};

impl Expander<'_> {
    pub(super) fn runner(
        &self,
        value: &Item<'_>,
        test: &DeTable<'_>,
        can_migrate: bool,
    ) -> Result<Table, Mistake> {
        let name = self.string(value)?;
        let Some(runner) = runners::named(name) else {
            let advice = advice(name, &runners::names());
            return Err(self.error(value, format!("`{name}` is not a built-in runner. {advice}")));
        };
        let directory = test.get("directory").map_or(Ok("."), |it| self.string(it))?;
        let directory = self.here.join(directory.replace("{here}", "."));
        let mut folders =
            program_folders(runner, self.here, &directory).map_err(|it| self.error(value, it))?;
        folders.extend(paths::search_path());
        folders.extend(self.folders.iter().cloned());

        let mut keys = runner.keys.clone();
        keys.insert("directory".into(), ".".into());
        keys.extend(self.commands(runner, test)?);
        let has_sign = runner.migrates_if.iter().all(|file| directory.join(file).exists());
        if !(can_migrate && has_sign) {
            keys.remove(MIGRATE);
        }

        keys.insert("files".into(), table_of_files(runner.files()).into());
        if runner.marks_calls {
            self.describe_sources(test, &directory, &mut keys)?;
        }
        set_search_path(&mut keys, folders);
        for name in &runner.inherits {
            if let Ok(value) = env::var(name) {
                set_variable(&mut keys, name, &value);
            }
        }
        if keys.contains_key("build") {
            let stem = self.path.file_stem().unwrap_or_default().to_string_lossy();
            set_variable(&mut keys, BUILD_FOLDER, &format!(".glomers/{stem}"));
        }
        Ok(keys)
    }

    /// The keys that the runner adds to each of the project's own hosts.
    pub(super) fn keys_of_servers(&self, runner: &Item<'_>) -> Option<Table> {
        let runner = runners::named(self.string(runner).ok()?).filter(|_| self.is_isolated)?;
        let files = Some(table_of_files(runner.files_of_servers())).filter(|it| !it.is_empty())?;
        Some(Table::from_iter([("files".to_owned(), files.into())]))
    }

    /// Tells the runner's files what is test code. The files that `tests` names always are.
    fn describe_sources(
        &self,
        test: &DeTable<'_>,
        directory: &Path,
        keys: &mut Table,
    ) -> Result<(), Mistake> {
        let directory = directory.canonicalize().unwrap_or_else(|_| directory.to_owned());
        let tests = self.words(test.get("tests"))?;
        let files =
            tests.iter().map(|item| directory.join(split_case(item).0)).filter(|it| it.is_file());
        let mut listed = Vec::from_iter(files.map(|file| paths::relative(self.here, &file)));
        keys.insert("test-code".into(), listed.clone().into());

        listed.extend(self.words(test.get("test-code"))?);
        set_variable(
            keys,
            "GLOMERS_PROJECT",
            &paths::relative(&directory, project_root(self.here)),
        );
        set_variable(keys, "GLOMERS_TEST_CODE", &test_code_pattern(self.here, &listed));
        set_variable(keys, "GLOMERS_DEPENDENCIES", DEPENDENCIES);
        Ok(())
    }

    fn commands(&self, runner: &Runner, test: &DeTable<'_>) -> Result<Table, Mistake> {
        let mut tests = self.words(test.get("tests"))?;
        if tests.is_empty() {
            tests.clone_from(&runner.default_tests);
        }
        let arguments = self.words(test.get("args"))?;
        let mut files = Vec::from_iter(tests.iter().map(|item| split_case(item).0.to_owned()));
        let mut seen = BTreeSet::new();
        files.retain(|file| seen.insert(file.clone()));
        let slots = [
            ("@ARGS@", script::words(&arguments)),
            ("@TESTS@", script::words(&tests)),
            ("@FILES@", script::words(&files)),
            ("@TEST_LINES@", script::words(&[tests.join("\n")])),
            ("@BUILD_ARGS@", script::words_of_build(&arguments)),
            ("@BUILD_TESTS@", script::words_of_build(&tests)),
        ];

        let mut commands = Table::new();
        for (key, mut command) in runner.scripts.commands(&runner.name, &slots) {
            if key == CASE {
                command += &format!(" {}", runner.selectors.join(" "));
            }
            commands.insert(key, command.into());
        }
        Ok(commands)
    }
}

fn table_of_files<'a>(files: impl Iterator<Item = (&'a str, &'a str)>) -> Table {
    files.map(|(name, text)| (name.to_owned(), escape_placeholders(text).into())).collect()
}

/// The folders in which a runner's programs are to be found first.
fn program_folders(runner: &Runner, here: &Path, directory: &Path) -> Result<Vec<PathBuf>, String> {
    let directory = directory.canonicalize().unwrap_or_else(|_| directory.to_owned());
    let own =
        runner.folders.iter().flat_map(|folder| paths::in_ancestors(here, &directory, folder));
    let mut folders = Vec::from_iter(own);

    let program = &runner.program;
    let mut all = folders.iter().cloned().chain(paths::search_path());
    let Some(folder) = all.find(|folder| paths::has_program(folder, program)) else {
        return Err(match runner.folders.first() {
            Some(own) => format!(
                "`{program}` is neither in {own} nor in the PATH. Install the project's \
                 dependencies first."
            ),
            None => format!("`{program}` is not in the PATH. Install it first."),
        });
    };

    // A shim would look for the project's version again at each start.
    let interpreter = behind_shim(&folder.join(program), &directory);
    folders.extend(interpreter.and_then(|path| Some(path.parent()?.to_owned())));
    Ok(folders)
}
