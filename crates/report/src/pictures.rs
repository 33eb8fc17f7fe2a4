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
mod file;
pub mod messages;
pub mod plots;
pub mod timeline;

pub use glomers_canvas::{ink, raster, svg};

pub use self::file::ReportError;
use self::file::write_file;
