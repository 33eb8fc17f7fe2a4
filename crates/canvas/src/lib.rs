//! Drawings that become SVG files or PNGs.
//!
//! - [`svg`] is a drawing, in the colors of [`ink`];
//! - [`raster`] turns it into pixels;
//! - [`escape`] makes untrusted text safe in XML and HTML.

pub mod escape;
pub mod ink;
pub mod raster;
pub mod svg;
