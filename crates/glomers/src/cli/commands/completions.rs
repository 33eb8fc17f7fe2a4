//! `glomers completions` and `glomers man`, both generated from the definition of the command line.

use std::path::{Path, PathBuf};
use std::{fs, io};

use clap::{Args, Command};
use clap_complete::Shell;
use glomers_platform::atomic_file;

use crate::cli::error::CliError;
use crate::cli::exit::ExitStatus;
use crate::cli::terminal::output;

/// The options of `glomers completions`.
#[derive(Debug, Args)]
#[command(after_help = "Where to save the script:
  bash        ~/.local/share/bash-completion/completions/glomers
  zsh         a directory in $fpath, as _glomers
  fish        ~/.config/fish/completions/glomers.fish
  elvish      ~/.config/elvish/lib/glomers.elv, and add `use glomers` to rc.elv
  powershell  at the end of the file $PROFILE")]
pub(crate) struct CompletionArguments {
    /// Shell to print completions for.
    shell: Shell,
}

/// The options of `glomers man`.
#[derive(Debug, Args)]
pub(crate) struct ManArguments {
    /// Directory to write to. It is created if necessary.
    #[arg(value_name = "DIR")]
    directory: PathBuf,
}

impl CompletionArguments {
    pub(crate) fn run(self, mut command_line: Command) -> Result<ExitStatus, CliError> {
        let mut script = Vec::new();
        clap_complete::generate(self.shell, &mut command_line, "glomers", &mut script);
        output::print_page(&String::from_utf8_lossy(&script))?;
        Ok(ExitStatus::Valid)
    }
}

impl ManArguments {
    pub(crate) fn run(self, command_line: Command) -> Result<ExitStatus, CliError> {
        let mut command_line = command_line.disable_help_subcommand(true);
        command_line.build();
        let written = fs::create_dir_all(&self.directory)
            .and_then(|()| write_pages(&command_line, &self.directory));
        written.map_err(|source| CliError::Man { directory: self.directory, source })?;
        Ok(ExitStatus::Valid)
    }
}

/// Writes the manual pages of a command and its visible subcommands.
fn write_pages(command: &Command, directory: &Path) -> io::Result<()> {
    let page = clap_mangen::Man::new(command.clone());
    atomic_file::write_with(&directory.join(page.get_filename()), &mut |file| page.render(file))?;
    let mut visible = command.get_subcommands().filter(|inner| !inner.is_hide_set());
    visible.try_for_each(|inner| write_pages(inner, directory))
}
