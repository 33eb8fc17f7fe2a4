//! `glomers serve` and `glomers playground`.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use clap::Args;
use glomers_platform::shell;
use glomers_store::run_directory::archive;

use super::challenge::stores_of_course;
use crate::cli::args::Sources;
use crate::cli::args::store::{DEFAULT_STORE, StoreArgument};
use crate::cli::args::words::{PathKind, Word};
use crate::cli::error::CliError;
use crate::cli::exit::ExitStatus;
use crate::cli::terminal::bar::SignOfLife;
use crate::cli::terminal::output;

/// The options of `glomers serve`.
#[derive(Debug, Args)]
pub(crate) struct ServeArguments {
    /// A zip file of runs to show instead of the store. A port, a store or a run is also accepted,
    /// in place of --port and --store.
    #[arg(value_name = "RUN.zip")]
    shown: Vec<String>,

    #[command(flatten)]
    listen: ListenArguments,

    #[command(flatten)]
    store: StoreArgument,
}

impl ServeArguments {
    pub(crate) fn run(mut self, sources: &Sources) -> Result<ExitStatus, CliError> {
        let archive = self.read_words()?;
        if archive.is_some() {
            sources.warn_unused(&["store"], "with a zip file");
        } else if self.store.path == Path::new(DEFAULT_STORE) && !self.store.path.exists() {
            suggest_other_stores();
        }
        let sign_of_life = SignOfLife::of("serve");
        // The unpacked runs are removed at the end.
        let unpacked = archive.as_deref().map(archive::unpack).transpose()?;
        let store = unpacked.as_ref().map_or(&*self.store.path, |unpacked| unpacked.store());
        let shown = archive.as_deref().unwrap_or(&self.store.path).display();
        glomers_report::serve::serve(
            store,
            self.listen.address(),
            self.listen.allow_host,
            |address| {
                drop(sign_of_life);
                output::note(&format!("Serving {shown} at http://{address}/ (Ctrl-C to stop)"));
            },
        )?;
        Ok(ExitStatus::Valid)
    }

    /// Applies the bare words that name a port or a store. Returns the zip file, if there is one.
    fn read_words(&mut self) -> Result<Option<PathBuf>, CliError> {
        let mut archive = None;
        for text in &self.shown {
            let refused = |expected| CliError::Arguments(format!("{text:?} is not {expected}."));
            match Word::of(text) {
                Word::Number => self.listen.port = text.parse().map_err(|_| refused("a port"))?,
                Word::Path(PathKind::Store | PathKind::Run | PathKind::Directory) => {
                    self.store.path = text.into();
                }
                _ if archive.is_none() => archive = Some(text.into()),
                _ => return Err(refused("a port or a store, and only one zip file can be shown")),
            }
        }
        Ok(archive)
    }
}

/// Each project of a course has its own store, and the folder around them has none.
fn suggest_other_stores() {
    let stores = stores_of_course(Path::new("."));
    if !stores.is_empty() {
        output::note("note: this folder has no runs, but other projects do:");
    }
    for store in stores {
        output::note(&format!("  {}", shell::own(&format!("serve {}", shell::path(&store)))));
    }
}

/// The address and the host names of a server.
#[derive(Debug, Args)]
struct ListenArguments {
    /// The port to listen on.
    #[arg(short, long, value_name = "NUMBER", default_value_t = 8080)]
    port: u16,

    /// The address to listen on. 0.0.0.0 exposes the server to the whole network.
    #[arg(short = 'b', long, value_name = "ADDRESS", default_value = "127.0.0.1")]
    host: std::net::IpAddr,

    /// A host name to accept besides localhost. May be repeated.
    #[arg(long, value_name = "NAME")]
    allow_host: Vec<String>,
}

impl ListenArguments {
    fn address(&self) -> SocketAddr {
        SocketAddr::new(self.host, self.port)
    }
}

/// The options of `glomers playground`.
#[derive(Debug, Args)]
pub(crate) struct PlaygroundArguments {
    #[command(flatten)]
    listen: ListenArguments,
}

impl PlaygroundArguments {
    pub(crate) fn run(self) -> Result<ExitStatus, CliError> {
        glomers_report::serve::playground(
            self.listen.address(),
            self.listen.allow_host,
            |address| {
                output::note(&format!("The playground is at http://{address}/ (Ctrl-C to stop)"));
            },
        )?;
        Ok(ExitStatus::Valid)
    }
}

#[cfg(test)]
mod tests {
    use clap::FromArgMatches;

    use super::*;

    #[test]
    fn bare_words_name_a_port_a_store_a_run_or_a_zip_file() {
        let scratch = tempfile::tempdir().expect("a scratch directory");
        let store = scratch.path().canonicalize().expect("it exists");
        let run = store.join("echo/20260101T000000.000Z");
        std::fs::create_dir_all(&run).expect("writable");
        std::fs::write(run.join("run.json"), "{}").expect("writable");
        let read = |word: &Path| {
            let command = ServeArguments::augment_args(clap::Command::new("serve"));
            let matches = command.get_matches_from([Path::new("serve"), word]);
            let mut serve = ServeArguments::from_arg_matches(&matches).expect("it has parsed");
            let archive = serve.read_words().ok()?;
            Some((serve.listen.port, serve.store.path, archive))
        };
        assert_eq!(read(Path::new("9000")), Some((9000, "store".into(), None)));
        assert_eq!(read(&store), Some((8080, store.clone(), None)));
        assert_eq!(read(&run), Some((8080, run.clone(), None)));
        assert_eq!(read(Path::new("a.zip")), Some((8080, "store".into(), Some("a.zip".into()))));
        assert_eq!(read(Path::new("70000")), None);
    }
}
