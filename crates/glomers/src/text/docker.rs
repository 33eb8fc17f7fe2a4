//! How to run a command in Docker, on a system that has no virtual time.

use std::env;

use glomers_platform::shell;

/// The advice for the command line of this process, if a container would have virtual time.
pub(crate) fn advice() -> Option<String> {
    let directory = env::current_dir().ok().filter(|_| cfg!(target_os = "macos"))?;
    let arguments = env::args_os().skip(1).map(|word| word.into_string().ok());
    let command = command(directory.to_str()?, &arguments.collect::<Option<Vec<_>>>()?);
    Some(format!(
        "To run this command on Linux, in Docker:\n\n  {command}\n\n\
         Build the image first, with `docker build --tag glomers .` in a clone of Glomers.\n\
         It has Python and Node.js. Compile other nodes for Linux, and add any servers."
    ))
}

/// The directory keeps its path, because stored runs refer to their programs by absolute paths.
fn command(directory: &str, arguments: &[String]) -> String {
    let (directory, arguments) = (shell::quoted(directory), shell::command_line(arguments));
    format!(
        "docker run --rm --init --cap-add=SYS_PTRACE -v {directory}:{directory} -w {directory} \
         glomers {arguments}"
    )
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_directory_and_the_arguments_are_quoted() {
        assert_eq!(
            super::command("/my nodes", &["shrink".into(), "$run".into()]),
            "docker run --rm --init --cap-add=SYS_PTRACE -v '/my nodes':'/my nodes' -w '/my nodes' \
             glomers shrink '$run'"
        );
    }
}
