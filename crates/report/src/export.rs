//! `glomers export`: converts a run for other tools.
//!
//! - `perfetto`: a trace for Perfetto, hosts as processes, operations as slices, messages as flows.
//! - `shiviz`: every event with its vector clock, for ShiViz.
//! - `otlp`: OpenTelemetry spans as JSON lines, which `glomers check --otlp` reads back.
//! - `pcap`: the traffic of sockets as packets, for Wireshark.

pub(crate) mod otlp;
#[cfg(unix)]
mod pcap;
mod perfetto;
mod shiviz;

use std::io::{self, Write};
use std::path::{Path, PathBuf};

use clap::ValueEnum;
use clap::builder::PossibleValue;
use glomers_protocol::text::escape;
use glomers_store::run_directory::files;
use glomers_store::run_directory::journal::{Damage, Journal};
use glomers_store::run_directory::manifest::RunFile;
use glomers_trace::Message;

/// The most characters exported of a body or value that is only for display.
const MAX_TEXT: usize = 2_000;

/// The tool that a run is exported for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Target {
    /// A native Perfetto trace, for <https://ui.perfetto.dev> and `trace_processor`.
    Perfetto,
    /// Events with vector clocks, for ShiViz.
    Shiviz,
    /// OpenTelemetry spans as JSON lines, in the collector's format; `glomers check --otlp` reads
    /// them.
    Otlp,
}

/// The values of `--to`: a trace of the journal, or the captured traffic.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Tool {
    Trace(Target),
    #[cfg(unix)]
    Pcap,
}

impl ValueEnum for Tool {
    fn value_variants<'a>() -> &'a [Self] {
        &[
            Self::Trace(Target::Perfetto),
            Self::Trace(Target::Shiviz),
            Self::Trace(Target::Otlp),
            #[cfg(unix)]
            Self::Pcap,
        ]
    }

    fn to_possible_value(&self) -> Option<PossibleValue> {
        match self {
            Self::Trace(target) => target.to_possible_value(),
            #[cfg(unix)]
            Self::Pcap => Some(
                PossibleValue::new("pcap")
                    .help("The TCP and UDP traffic with its content, for Wireshark"),
            ),
        }
    }
}

/// Why a run can't be exported.
#[derive(Debug, thiserror::Error)]
pub enum ExportError {
    /// The path is not a run directory.
    #[error("can't export {}: its {file} is unreadable: {source}. Pass the directory of a \
        run.", path.display())]
    Run {
        /// The directory.
        path: PathBuf,
        /// The file that is missing or damaged.
        file: &'static str,
        /// The I/O error.
        source: io::Error,
    },
    /// The export can't be written.
    #[error("can't write the export: {0}")]
    Write(#[from] io::Error),
}

/// The outcome of an export.
#[derive(Debug, Default)]
pub struct Exported {
    /// Warnings about damage to the journal, and about anything that was left out.
    pub notes: Vec<String>,
}

/// Exports the run in `directory`. Reads its journal once, or twice for ShiViz.
///
/// # Errors
/// When the directory holds no run, or `out` can't be written.
pub fn export(
    directory: &Path,
    target: Target,
    out: &mut impl Write,
) -> Result<Exported, ExportError> {
    export_for(directory, Tool::Trace(target), out)
}

pub fn export_for(
    directory: &Path,
    tool: Tool,
    out: &mut impl Write,
) -> Result<Exported, ExportError> {
    let unreadable =
        |file| move |source| ExportError::Run { path: directory.to_owned(), file, source };
    let run = RunFile::read(directory).map_err(unreadable(files::RUN))?;
    let journal = Journal::open(directory).map_err(unreadable(files::JOURNAL))?;
    let (written, damage) = journal.read(|journal| match tool {
        #[cfg(unix)]
        Tool::Pcap => {
            pcap::write(journal, glomers_store::run_directory::timeline::payloads(directory), out)
        }
        Tool::Trace(Target::Perfetto) => perfetto::write(journal, out).map(|()| None),
        Tool::Trace(Target::Shiviz) => shiviz::write(journal, out),
        Tool::Trace(Target::Otlp) => otlp::write(journal, &run, directory, out).map(|()| None),
    });
    let left_out = written?;
    out.flush()?;
    let damage = damage.map(|damage: Damage| format!("the export is incomplete: {damage}."));
    Ok(Exported { notes: damage.into_iter().chain(left_out).collect() })
}

/// The `type` of a body. Every body has one, unless a node breaks the protocol.
fn kind_of(message: &Message) -> String {
    /// A type is normally one word, but a node may send any text.
    const MAX_KIND: usize = 80;
    shown(message.kind().unwrap_or("(no type)"), MAX_KIND)
}

/// Escapes control characters and shortens the text for display in another tool.
fn shown(text: &str, max_chars: usize) -> String {
    glomers_protocol::text::shorten(&escape(text), max_chars).into_owned()
}
