//! The commands of a cluster file, with their placeholders replaced and their programs found.

use std::ffi::{OsStr, OsString};
use std::net::SocketAddrV4;
use std::path::{self, Path, PathBuf};
use std::{env, fs};

use glomers_launcher::{CASE, POSTGRES_STATE, RUN, ServerCommand};
use glomers_plan::ClusterFile;
use glomers_plan::cluster_file::TEST;
use glomers_plan::cluster_file::definition::{
    Command, Definition, Environment, Role, Server, Task,
};
use glomers_plan::cluster_file::template::Scope;
use glomers_plan::cluster_file::variables::{Variables, read_env_file, substitute};
use glomers_plan::document::Mistake;
use glomers_world::{HostSpec, ProcessSpec, Secrets, behind_shim, plain_path};
use which::which;

/// The commands of a shell that often precede a program, and are not programs themselves.
const SHELL_BUILTINS: [&str; 8] = [".", "cd", "exec", "export", "set", "source", "ulimit", "umask"];

/// The commands of a host's servers and tasks.
pub(super) fn of_host(
    file: &ClusterFile,
    definition: &Definition,
    scope: Scope<'_>,
    is_first_start: bool,
) -> Result<Vec<ServerCommand>, Mistake> {
    let servers = definition.servers_on(scope.index).map(|(server, run, settings)| {
        let run = settings.bootstrap.as_ref().filter(|_| is_first_start).unwrap_or(run);
        let command = resolve(file, definition, run, &settings.environment, scope)?;
        let address = scope.machine.address(scope.index).zip(settings.ready.port);
        let probe = address.map(|(ip, port)| SocketAddrV4::new(ip, port));
        Ok(ServerCommand { probe, ..of_server(command, server) })
    });
    let tasks = definition.tasks_on(scope.index);
    servers
        .chain(tasks.map(|(name, task)| of_task(file, definition, &name, &task, scope)))
        .collect()
}

/// The command of a task or a client. The file's arguments go to [`RUN`] and [`CASE`].
pub(super) fn of_task(
    file: &ClusterFile,
    definition: &Definition,
    name: &str,
    task: &Task,
    scope: Scope<'_>,
) -> Result<ServerCommand, Mistake> {
    let mut command = resolve(file, definition, &task.run, &task.environment, scope)?;
    if name == RUN || name == CASE {
        command.arguments.extend_from_slice(&file.arguments);
    }
    let Task { is_unprivileged, timeout, .. } = *task;
    Ok(ServerCommand { name: name.to_owned(), is_unprivileged, timeout, ..command })
}

/// The `prepare` commands of a role. Each has those of its variables that don't depend on a node.
pub(super) fn preparations(
    file: &ClusterFile,
    definition: &Definition,
    role: &Role,
) -> Result<Vec<ServerCommand>, Mistake> {
    let prepare = |command, mut environment: Environment| {
        environment.variables.retain(|_, value| value.is_constant());
        environment.directory.take_if(|(path, _)| !path.is_constant());
        resolve(file, definition, command, &environment, Scope::without_nodes(file.directory()))
    };

    let mut commands = Vec::new();
    for server in &role.servers {
        let Some(command) = &server.prepare else { continue };
        let environment = Environment { directory: None, ..server.others.environment.clone() };
        commands.push(of_server(prepare(command, environment)?, server));
    }
    if let Some(Task { run, environment, .. }) = &role.prepare {
        commands
            .push(ServerCommand { name: TEST.to_owned(), ..prepare(run, environment.clone())? });
    }
    Ok(commands)
}

/// The variables of the keys `env-file` and `env`.
pub(super) fn variables(
    file: &ClusterFile,
    environment: &Environment,
    scope: Scope<'_>,
) -> Result<Variables, Mistake> {
    let of_files = file_variables(file, environment)?;
    let mut variables = of_files.clone();
    for (name, value) in &environment.variables {
        variables.insert(name.clone(), substitute(&value.text(scope), &of_files));
    }
    Ok(variables)
}

/// The variables of the key `env-file`.
pub(super) fn file_variables(
    file: &ClusterFile,
    environment: &Environment,
) -> Result<Variables, Mistake> {
    let mut variables = Variables::new();
    for (path, span) in &environment.files {
        read_env_file(&file.directory().join(path), &mut variables)
            .map_err(|problem| Mistake::new(file.text(), span.clone(), problem))?;
    }
    Ok(variables)
}

/// A host on which `launcher` runs these commands.
pub(super) fn launch(mut launcher: ProcessSpec, commands: &[ServerCommand]) -> HostSpec {
    let json = |command| serde_json::to_string(command).expect("the program's path is UTF-8");
    launcher.arguments.extend(commands.iter().map(json));
    HostSpec::new(launcher)
}

fn of_server(command: ServerCommand, server: &Server) -> ServerCommand {
    ServerCommand { name: server.name.clone(), is_unprivileged: server.is_unprivileged, ..command }
}

fn resolve(
    file: &ClusterFile,
    definition: &Definition,
    command: &Command,
    environment: &Environment,
    scope: Scope<'_>,
) -> Result<ServerCommand, Mistake> {
    let mistake = |problem| Mistake::new(file.text(), command.span.clone(), problem);
    let mut arguments = command.line.words(scope).map_err(mistake)?;
    let variables = variables(file, environment, scope)?;
    let search_path = variables.get("PATH").map(OsString::from);
    let search_path = search_path.or_else(|| env::var_os("PATH")).unwrap_or_default();
    let program = find(&plain_path::decode(&arguments.remove(0)), scope.here, &search_path)
        .map_err(mistake)?;
    // A shim would look for the project's version in the host's directory, and at each start.
    let selected = definition.is_isolated.then(|| behind_shim(&program, scope.here)).flatten();
    let directory = environment.directory.as_ref().map(|(path, span)| {
        let path = scope.here.join(plain_path::decode(&path.text(scope)));
        let problem = format!("{} is not a directory", path.display());
        if path.is_dir() { Ok(path) } else { Err(Mistake::new(file.text(), span.clone(), problem)) }
    });
    Ok(ServerCommand {
        name: String::new(),
        program: selected.unwrap_or(program),
        arguments,
        variables: variables.into_iter().collect(),
        is_unprivileged: false,
        probe: None,
        directory: directory.transpose()?,
        timeout: None,
        is_deployed: false,
        secrets: Secrets::default(),
    })
}

/// Finds a program. A name with a slash is relative to `here`. Links are not resolved, because some
/// programs behave according to the name by which they are called.
fn find(name: &str, here: &Path, search_path: &OsStr) -> Result<PathBuf, String> {
    if name == POSTGRES_STATE {
        return Ok(name.into());
    }
    let beside = here.join(name.strip_prefix("./").unwrap_or(name));
    let program = if name.contains('/') {
        match fs::metadata(&beside) {
            Ok(_) if which(&beside).is_ok() => beside,
            Ok(_) => return Err(format!("{} is not an executable file", beside.display())),
            Err(error) => return Err(format!("can't run {}: {error}", beside.display())),
        }
    } else {
        let real =
            |path: PathBuf| path.to_str().map(plain_path::decode).map_or(path, PathBuf::from);
        let folders = env::split_paths(search_path).flat_map(|it| path::absolute(real(it)));
        // A decoded folder may contain the separator, so each is searched alone.
        let mut programs = folders.flat_map(|folder| which(folder.join(name)));
        programs.next().ok_or_else(|| match beside.is_file() {
            true => format!("`{name}` is not in the PATH. Did you mean `./{name}`?"),
            false if SHELL_BUILTINS.contains(&name) => {
                format!("`{name}` needs a shell, but commands run without one. Use sh -c '…'.")
            }
            false => format!("`{name}` is not in the PATH. Install it, or use its full path."),
        })?
    };
    match program.to_str() {
        Some(_) => Ok(program),
        None => Err(format!("the path {} is not valid UTF-8", program.display())),
    }
}
