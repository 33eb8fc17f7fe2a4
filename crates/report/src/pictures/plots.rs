//! The three plots of a run: `latency-raw`, `latency-quantiles` and `rate`. Each is written as
//! `.svg` and, except in a web page, as `.png`.
//!
//! All three have the same frame: one panel per function, stacked over one time axis, with the
//! faults drawn above and through them. So a given time has the same x coordinate in every panel.

mod frame;
mod quantiles;
mod rate;
mod raw;

use std::path::Path;

use glomers_platform::threads::both;
use glomers_verdict::perf::Perf;
pub use quantiles::latency_quantiles;
pub use rate::rate;
pub use raw::latency_raw;

use super::raster;
use super::svg::Svg;
use crate::pictures::{ReportError, write_file};

/// The file names of [`write_plots`], without extensions, in the order in which a page shows them.
pub const PLOTS: [&str; 3] = ["latency-raw", "latency-quantiles", "rate"];

/// Draws the three plots into a run's directory. The title says which run it is: `lin-kv, seed 42`.
///
/// Takes some tens of milliseconds, regardless of the length of the run.
///
/// # Errors
///
/// When a file cannot be written.
pub fn write_plots(perf: &Perf, title: &str, directory: &Path) -> Result<(), ReportError> {
    let write = |index: usize, draw: fn(&Perf, &str) -> Svg| {
        write_plot(&draw(perf, title), &directory.join(PLOTS[index]))
    };
    // A run waits for this, and rasterizing takes most of the time, so each plot has its own
    // thread.
    let (raw, (quantiles, rate)) =
        both(|| write(0, latency_raw), || both(|| write(1, latency_quantiles), || write(2, rate)));
    raw.and(quantiles).and(rate)
}

fn write_plot(drawing: &Svg, path: &Path) -> Result<(), ReportError> {
    write_file(&path.with_extension("svg"), drawing.finish().as_bytes())?;
    // A web page shows the SVG. There, a PNG would take longer than the run, and its font would add
    // a tenth of a megabyte.
    if cfg!(unix) {
        let path = path.with_extension("png");
        let png = raster::png(drawing);
        let png = png.map_err(|source| ReportError::Raster { path: path.clone(), source })?;
        write_file(&path, &png)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests;
