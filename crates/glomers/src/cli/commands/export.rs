//! `glomers export`: converts a run for other tools.

use std::io::{self, BufWriter, IsTerminal, Write};
use std::path::{Path, PathBuf};

use clap::Args;
use glomers_platform::{atomic_file, shell, system};
use glomers_protocol::text::escape_lines;
use glomers_report::export::{self, ExportError, Exported, Target, Tool};
use glomers_store::run_directory::files;

use crate::cli::args::runs::RunArgument;
use crate::cli::error::CliError;
use crate::cli::exit::ExitStatus;
use crate::cli::terminal::output;

/// The options of `glomers export`.
#[derive(Debug, Args)]
pub(crate) struct ExportArguments {
    #[command(flatten)]
    run: RunArgument,

    /// Tool to export the run for.
    #[arg(long, value_name = "TOOL")]
    to: Tool,

    /// File to write. The default, or `-`, is stdout.
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
}

impl ExportArguments {
    pub(crate) fn run(self) -> Result<ExitStatus, CliError> {
        if !matches!(self.to, Tool::Trace(_)) && !self.run.path.join(files::PAYLOADS).exists() {
            return Err(CliError::Arguments(format!(
                "{} has no captured traffic. Only runs with --cluster or --simulate-tcp have any; \
                 replay an older or a downloaded one to capture it.",
                shell::path(&self.run.path)
            )));
        }
        let out = self.out.as_deref().filter(|out| *out != Path::new("-"));
        let exported = match out {
            Some(path) => self.to_file(path)?,
            None => self.to_stdout()?,
        };
        for note in &exported.notes {
            output::note(&escape_lines(&format!("warning: {note}")));
        }
        if let Some(path) = out {
            output::note(&format!("Wrote {}. {}", path.display(), self.next_step(path)));
        }
        Ok(ExitStatus::Valid)
    }

    /// Writes the file atomically.
    fn to_file(&self, path: &Path) -> Result<Exported, CliError> {
        let mut exported = Ok(Exported::default());
        let written = atomic_file::write_with(path, &mut |file| {
            let mut out = BufWriter::with_capacity(1 << 18, file);
            exported = export::export_for(&self.run.path, self.to, &mut out);
            if exported.is_ok() { out.flush() } else { Err(io::ErrorKind::Other.into()) }
        });
        let exported = exported?;
        written.map_err(|error| {
            CliError::Arguments(format!("can't write --out {}: {error}.", path.display()))
        })?;
        Ok(exported)
    }

    fn to_stdout(&self) -> Result<Exported, CliError> {
        let stdout = io::stdout();
        if !matches!(self.to, Tool::Trace(Target::Shiviz | Target::Otlp)) && stdout.is_terminal() {
            return Err(CliError::Arguments(
                "this format is binary, and can't be printed to a terminal. Use --out FILE."
                    .to_owned(),
            ));
        }
        let mut out = BufWriter::with_capacity(1 << 18, stdout.lock());
        match export::export_for(&self.run.path, self.to, &mut out) {
            // It is not an error if the reader, such as `head`, closes the pipe.
            Err(ExportError::Write(error)) if error.kind() == io::ErrorKind::BrokenPipe => {
                // Discard the rest of the buffer, which can't be written.
                let _ = out.into_parts();
                Ok(Exported::default())
            }
            result => Ok(result?),
        }
    }

    /// Advice on how to use the file.
    fn next_step(&self, path: &Path) -> String {
        match self.to {
            #[cfg(unix)]
            Tool::Pcap => {
                "Open it in Wireshark. It has all that the hosts sent, even passwords.".to_owned()
            }
            Tool::Trace(Target::Perfetto) => {
                "Open it at https://ui.perfetto.dev, or with trace_processor.".to_owned()
            }
            Tool::Trace(Target::Shiviz) => {
                "Open it in ShiViz; the file includes the parser's regular expression.".to_owned()
            }
            Tool::Trace(Target::Otlp) => {
                let path =
                    shell::path(&system::canonical(path).unwrap_or_else(|_| path.to_owned()));
                format!(
                    "Load it into an OpenTelemetry tool, or check it with `glomers check --otlp \
                     {path}`."
                )
            }
        }
    }
}
