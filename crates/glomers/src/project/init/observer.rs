//! Observes a project's command inside the simulated machine, beside the project's servers.
//!
//! The command runs as it is, but some of its programs exit at once instead: the runners, whose
//! start is all that matters, and those that would need the network, Docker or a long time.

use std::fmt::Write;
use std::path::{Path, PathBuf};
use std::sync::{Arc, LazyLock, Mutex, PoisonError};
use std::{env, fs, io, mem};

use glomers_plan::cluster_file::variables::Variables;
use glomers_platform::scratch::Scratch;
use glomers_platform::shell::quoted;
use glomers_platform::system;
use glomers_world::exec_filter::{Disposition, Exec, ExecFilter};
use glomers_world::plain_path;
use glomers_world::used_files::{self, Use};

use super::call::{self, Call, Layer, Pattern};
use super::migrations;
use super::setup::Step;
use crate::project::{paths, runners};

/// The variable with the index of the step that has started a program.
pub(super) const STEP: &str = "GLOMERS_STEP";
const DOCKER: &str = "{docker,docker-compose,podman,podman-compose}";
/// The commands that install, build or lint, and the runners that are not built in.
const SKIPPED: [&str; 10] = [
    "{npm,pnpm,yarn,bun} {audit,ci,i,install}",
    "{bundle,gem,pdm,pip,pip3,pipenv,poetry,uv} {install,pip,sync}",
    "go {build,fmt,generate,get,install,mod,run,tool,vet}",
    "cargo {build,check,clippy,doc,fmt,install,run}",
    "{apt,apt-get,nox,service,sudo,systemctl,tox}",
    "{biome,eslint,prettier,standard,tsc,xo}",
    "{black,flake8,isort,mypy,pylint,ruff}",
    "{golangci-lint,staticcheck}",
    "rubocop",
    "{ava,cucumber*,cypress,ginkgo,gradle,gradlew,jasmine,karma,playwright,tap,tape}",
];
/// A shell does not try to start a program that it can't find, so these have a stand-in.
const STAND_INS: [&str; 15] = [
    "c8",
    "coverage",
    "docker",
    "docker-compose",
    "golangci-lint",
    "gotestsum",
    "hatch",
    "nyc",
    "pdm",
    "pipenv",
    "pnpm",
    "poetry",
    "sudo",
    "uv",
    "yarn",
];
/// They keep tools from using the network, and make `make` go on after an error.
const SETTINGS: [(&str, &str); 4] = [
    ("MAKEFLAGS", "-i"),
    ("UV_NO_SYNC", "1"),
    ("npm_config_offline", "true"),
    ("npm_config_update_notifier", "false"),
];
/// Gives the later steps what a step has written to `$GITHUB_ENV`.
const LOAD_VARIABLES: &str = r#"while IFS= read -r line; do
    case $line in [A-Za-z_]*=*) command export "$line" ;; esac
done <"$GITHUB_ENV""#;

/// The limits for the files in which the origin of a value is looked for.
const MAX_FILES: usize = 200;
const MAX_FILE_BYTES: u64 = 256 << 10;

/// A command to observe.
pub(super) struct Observer {
    /// The command for a shell.
    pub(super) script: String,
    /// The variables with which it starts.
    pub(super) variables: Variables,
    observation: Arc<Mutex<Observation>>,
    _stand_ins: Scratch,
}

/// The programs of interest that a command has started, each kind in order.
#[derive(Debug, Default)]
pub(super) struct Observation {
    /// The variables of its first program.
    pub(super) initial: Option<Variables>,
    pub(super) runners: Vec<(Call, Exec)>,
    pub(super) docker: Vec<Exec>,
    pub(super) migrations: Vec<Exec>,
    /// The calls of interpreters with a script.
    pub(super) scripts: Vec<Exec>,
    /// The calls of `cp` and `mv`.
    pub(super) copies: Vec<Exec>,
    /// The project's files that it has used.
    pub(super) read: Vec<PathBuf>,
}

impl Observer {
    /// `variables` are those of all steps.
    pub(super) fn new(root: &Path, variables: &Variables, steps: &[Step]) -> io::Result<Self> {
        let stand_ins = Scratch::new()?;
        for name in STAND_INS {
            let path = stand_ins.path().join(name);
            fs::write(&path, include_str!("stand-in.sh"))?;
            system::make_executable(&path)?;
        }

        // A user runs the command with the project's virtual environment.
        let mut folders = Vec::new();
        for step in steps {
            let own = runners::ALL.iter().flat_map(|runner| &runner.folders);
            folders.extend(own.flat_map(|it| paths::in_ancestors(root, &step.directory, it)));
        }
        folders.extend(paths::search_path().into_iter().chain([stand_ins.path().to_owned()]));
        let search_path = Vec::from_iter(folders.iter().map(|it| plain_path::encode(it))).join(":");

        let mut initial = shell_variables();
        initial.extend(SETTINGS.map(|(name, value)| (name.to_owned(), value.to_owned())));
        initial.insert("PATH".to_owned(), search_path);
        Ok(Self {
            script: script(root, variables, steps),
            variables: initial,
            observation: Arc::default(),
            _stand_ins: stand_ins,
        })
    }

    pub(super) fn filter(&self) -> ExecFilter {
        let observation = Arc::clone(&self.observation);
        ExecFilter::new(move |exec| {
            observation.lock().unwrap_or_else(PoisonError::into_inner).add(exec)
        })
    }

    /// `root` is the project.
    pub(super) fn finish(self, root: &Path) -> Observation {
        let repository = paths::repository(root);
        let is_own = |path: &PathBuf| {
            let mut folders = path.ancestors().take_while(|folder| *folder != repository);
            path.starts_with(repository)
                && path.metadata().is_ok_and(|it| it.is_file() && it.len() <= MAX_FILE_BYTES)
                && !folders.any(|it| {
                    it.ends_with(".git") || it.ends_with(".glomers") || paths::is_foreign(it)
                })
        };
        let used = [Use::Read, Use::Execution].into_iter().flat_map(used_files::with_use);
        let read = used.filter(is_own).take(MAX_FILES).collect();

        let mut observation = self.observation.lock().unwrap_or_else(PoisonError::into_inner);
        Observation { read, ..mem::take(&mut *observation) }
    }
}

impl Observation {
    pub(super) fn add(&mut self, exec: Exec) -> Disposition {
        static IS_DOCKER: LazyLock<Pattern> = LazyLock::new(|| Pattern::new(DOCKER));
        static IS_SKIPPED: LazyLock<[Pattern; SKIPPED.len()]> =
            LazyLock::new(|| SKIPPED.map(Pattern::new));

        self.initial.get_or_insert_with(|| exec.variables.clone());
        let words = call::command_line(&exec.program, &exec.arguments);
        let layers = call::layers(&words);
        let is_skipped =
            |layer: &Layer<'_>| IS_SKIPPED.iter().any(|it| it.matches(*layer).is_some());

        if let Some(call) = Call::of(&layers) {
            self.runners.push((call, exec));
        } else if IS_DOCKER.matches(layers[0]).is_some() {
            self.docker.push(exec);
        } else if migrations::is_tool(&layers) {
            self.migrations.push(exec);
        } else if matches!(layers[0].name, "cp" | "mv") {
            self.copies.push(exec);
            return Disposition::Run;
        } else if !layers.iter().any(is_skipped) {
            if layers.len() > 1 {
                self.scripts.push(exec);
            }
            return Disposition::Run;
        }
        Disposition::Skip
    }
}

/// The variables of the user's shell, except those that belong to the real machine.
pub(super) fn shell_variables() -> Variables {
    let is_real = |name: &str| {
        ["GITHUB_", "GLOMERS_", "MAKE", "XDG_"].iter().any(|start| name.starts_with(start))
            || ["LD_PRELOAD", "OLDPWD", "PWD", "TEMP", "TMP", "TMPDIR"].contains(&name)
    };
    let all = env::vars_os();
    let all =
        all.filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)));
    all.filter(|(name, _)| is_name(name) && !is_real(name)).collect()
}

/// Whether a shell can have a variable of this name.
fn is_name(name: &str) -> bool {
    name.starts_with(|first: char| !first.is_ascii_digit())
        && name.chars().all(|it| it.is_ascii_alphanumeric() || it == '_')
}

/// An error does not end a step, since a skipped program may have caused it.
fn script(root: &Path, variables: &Variables, steps: &[Step]) -> String {
    let path = |path: &Path| quoted(&path.to_string_lossy());
    let assignments = |variables: &Variables| {
        let pairs = variables.iter().map(|(name, value)| quoted(&format!("{name}={value}")));
        Vec::from_iter(pairs).join(" ")
    };

    let workspace = path(paths::repository(root));
    let mut script = format!(
        "export GITHUB_ENV=/tmp/github-env GITHUB_OUTPUT=/dev/null GITHUB_PATH=/dev/null \
         GITHUB_WORKSPACE={workspace}\n: >\"$GITHUB_ENV\"\n"
    );
    // `env` also takes names such as `db.url`.
    let (mut exported, mut others) = (variables.clone(), variables.clone());
    exported.retain(|name, _| is_name(name));
    others.retain(|name, _| !is_name(name));
    if !exported.is_empty() {
        let _ = writeln!(script, "export {}", assignments(&exported));
    }
    for (index, step) in steps.iter().enumerate() {
        let (directory, body) = (path(&step.directory), quoted(&step.script));
        let own = [assignments(&others), assignments(&step.variables)].join(" ");
        let _ =
            writeln!(script, "(cd {directory} && exec env {STEP}={index} {own} bash -c {body})");
        let _ = writeln!(script, "{LOAD_VARIABLES}");
    }
    script
}
