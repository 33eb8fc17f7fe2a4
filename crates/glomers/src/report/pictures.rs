//! The static pictures in a run directory: plots, diagrams and the timeline.
//!
//! The pictures collect events during the run, in bounded memory, and are drawn once at the end.
//! Nothing outside the binary is needed: a drawing becomes an SVG file, or a PNG with an embedded
//! font.
//!
//! In reading order:
//!
//! - [`plots`] draws `latency-raw`, `latency-quantiles` and `rate`.
//! - [`messages`] collects the network's journal and draws the Lamport diagram `messages.svg`.
//! - [`timeline`] collects operations and writes `timeline.html`.
//! - [`cycles`] writes and draws the cycles of transactions that the checker found.
//! - [`svg`], [`ink`], [`axis`] and [`raster`] are helpers for the others.

pub mod axis;
pub mod cycles;
pub mod messages;
pub mod plots;
pub mod timeline;

use std::path::{Path, PathBuf};

pub use glomers_canvas::{ink, raster, svg};

/// Why a report could not be written.
#[derive(Debug, thiserror::Error)]
pub enum ReportError {
    /// Writing a file failed.
    #[error(
        "the report {path} could not be written: {source} (is the disk full, or the store not \
         writable?)"
    )]
    Write {
        /// The file that was being written.
        path: PathBuf,
        /// The I/O error.
        source: std::io::Error,
    },
    /// The drawing could not be turned into pixels.
    #[error("the plot {path} could not be rasterized: {source}")]
    Raster {
        /// The PNG that was being drawn.
        path: PathBuf,
        /// The rasterizer's error.
        source: raster::RasterError,
    },
}

/// Writes one whole file, naming it in the error.
fn write_file(path: &Path, bytes: &[u8]) -> Result<(), ReportError> {
    crate::platform::atomic_file::write(path, bytes)
        .map_err(|source| ReportError::Write { path: path.to_owned(), source })
}
