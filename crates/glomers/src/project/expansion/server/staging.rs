//! The project's files that a built-in server sees while it is prepared: those of the key `init`,
//! and those of its variables `NAME_FILE`.
//!
//! The workbench copies them to the host's folder `init`, under their indices. `servers/init.sh`
//! moves them from there to their paths in the container.

use std::path::{Path, PathBuf};

use glomers_plan::cluster_file::template::escape_placeholders;
use glomers_plan::cluster_file::variables::{Variables, read_env_file};
use glomers_plan::document::{Item, Mistake};
use glomers_platform::shell;
use toml::de::DeTable;

use super::{with_values, written_variables};
use crate::project::expansion::{Expander, items};
use crate::project::paths;
use crate::project::servers::{self, INIT_FOLDER, ScriptOrder, Server};

/// Where the file of a variable `NAME_FILE` goes.
const SECRETS_FOLDER: &str = "/run/secrets";

#[derive(Default)]
pub(super) struct Staging {
    /// Shell code for the folder that stands for the container's root.
    root: &'static str,
    /// The scripts among them are in the order in which they run.
    files: Vec<StagedFile>,
    /// The commands that set the variables which refer to files.
    assignments: Vec<String>,
}

struct StagedFile {
    /// Relative to the cluster file.
    source: String,
    target: PathBuf,
}

impl Staging {
    pub(super) fn sources(&self) -> Vec<String> {
        self.files.iter().map(|file| file.source.clone()).collect()
    }

    /// The images source a shell script in Bash.
    pub(super) fn needs_bash(&self) -> bool {
        self.scripts().any(|script| script.extension().is_some_and(|it| it == "sh"))
    }

    pub(super) fn stage_code(&self) -> String {
        let mut lines = vec![servers::INIT_SCRIPT.to_owned()];
        for (index, file) in self.files.iter().enumerate() {
            lines.push(format!("stage {index:05} {}", self.word(&file.target)));
        }
        lines.extend_from_slice(&self.assignments);
        lines.join("\n")
    }

    pub(super) fn run_code(&self) -> String {
        let scripts = Vec::from_iter(self.scripts().map(|it| self.word(it))).join(" ");
        let targets = Vec::from_iter(self.files.iter().map(|it| self.word(&it.target))).join(" ");
        format!("run_scripts {scripts}\nrm -f {targets}")
    }

    /// Shell code for a path in the container.
    fn word(&self, target: &Path) -> String {
        self.root.to_owned() + &shell::quoted(&escape_placeholders(&target.to_string_lossy()))
    }

    /// An image does not look into the subfolders of its folder.
    fn scripts(&self) -> impl Iterator<Item = &Path> {
        let targets = self.files.iter().map(|file| file.target.as_path());
        targets.filter(|target| target.parent() == Some(Path::new(INIT_FOLDER)))
    }

    /// Adds a file, or all files below a folder.
    fn add(&mut self, here: &Path, source: &Path, mut target: PathBuf, order: ScriptOrder) {
        if source.is_dir() {
            let mut children = paths::children(source);
            order.sort(&mut children);
            for child in children {
                let name = child.file_name().unwrap_or_default();
                self.add(here, &child, target.join(name), order);
            }
        } else if source.is_file() {
            // Some tools give each migration a folder, and all their scripts the same name.
            if self.files.iter().any(|file| file.target == target) {
                let name = target.file_name().unwrap_or_default().display();
                target.set_file_name(format!("{}-{name}", self.files.len()));
            }
            self.files.push(StagedFile { source: paths::relative(here, source), target });
        }
    }
}

impl Expander<'_> {
    pub(super) fn staging(
        &mut self,
        host: &DeTable<'_>,
        server: &Server,
        order: ScriptOrder,
    ) -> Result<Staging, Mistake> {
        // In older versions of the file, a host would write to the real machine's folders.
        let root = if self.is_isolated { "" } else { "\"$GLOMERS_DATA_DIR\"/root" };
        let mut staging = Staging { root, ..Staging::default() };
        if !server.runs_scripts() {
            let problem = "this server has no scripts for `init`".to_owned();
            return host.get("init").map_or(Ok(staging), |init| Err(self.error(init, problem)));
        }

        for item in host.get("init").map(items).unwrap_or_default() {
            for (source, target) in self.init_item(item)? {
                staging.add(self.here, &source, target, order);
            }
        }

        for (name, value) in self.variables_of(host) {
            let Some(plain_name) = name.strip_suffix("_FILE") else { continue };
            let is_read = server.variables.iter().any(|it| it == plain_name);
            let source = self.here.join(value.trim_start_matches("{here}/"));
            if !source.is_file() {
                if is_read && !value.is_empty() {
                    self.warnings.push(format!("{name} is ignored, since its file does not exist"));
                }
                continue;
            }

            let target = Path::new(SECRETS_FOLDER).join(&name);
            let path = staging.word(&target);
            staging.assignments.push(match is_read {
                true => format!("file_env {plain_name} {path}"),
                false => format!("export {}={path}", shell::quoted(&name)),
            });
            staging.add(self.here, &source, target, order);
        }
        Ok(staging)
    }

    /// The files and folders of `PATTERN` or `PATH:TARGET`, with their paths in the container.
    fn init_item(&self, item: &Item<'_>) -> Result<Vec<(PathBuf, PathBuf)>, Mistake> {
        let text = self.string(item)?.trim_start_matches("{here}/");
        let folder = Path::new(INIT_FOLDER);
        let root = if text.starts_with('/') { Path::new("/") } else { self.here };
        let mut matches = paths::glob(root, text);
        if matches.is_empty() {
            let (source, target) = text.rsplit_once(':').unwrap_or((text, ""));
            let path = self.here.join(source);
            if !path.exists() {
                return Err(self.error(item, format!("{source} does not exist")));
            }
            return Ok(vec![(path, folder.join(target))]);
        }

        servers::sort_by_version(&mut matches);
        let with_target = |path: PathBuf| {
            let name = path.file_name().filter(|_| !path.is_dir());
            let target = folder.join(name.unwrap_or_default());
            (path, target)
        };
        Ok(matches.into_iter().map(with_target).collect())
    }

    /// The variables of a host. The file's parser reports an env file that can't be read.
    fn variables_of(&self, host: &DeTable<'_>) -> Variables {
        let mut of_files = Variables::new();
        let files = host.get("env-file").map(items).unwrap_or_default();
        for file in files.iter().filter_map(|file| file.get_ref().as_str()) {
            let _result = read_env_file(&self.here.join(file), &mut of_files);
        }

        let mut variables = of_files.clone();
        for (name, value) in written_variables(host) {
            variables.insert(name, with_values(&value, &of_files));
        }
        variables
    }
}
