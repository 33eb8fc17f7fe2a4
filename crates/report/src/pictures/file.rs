//! Writes a picture to its file.

use std::path::{Path, PathBuf};

use glomers_canvas::raster;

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
pub(super) fn write_file(path: &Path, bytes: &[u8]) -> Result<(), ReportError> {
    glomers_platform::atomic_file::store(path, bytes)
        .map_err(|source| ReportError::Write { path: path.to_owned(), source })
}
