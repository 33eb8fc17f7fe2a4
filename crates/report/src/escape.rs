//! Makes untrusted text safe in pages.

use std::fmt::{self, Write};

pub use glomers_canvas::escape::*;

/// [`Escaped`] as the escaper of all page templates; `askama.toml` names it.
#[derive(Clone, Copy, Debug)]
pub struct Page;

impl askama::filters::Escaper for Page {
    fn write_escaped_str<W: Write>(&self, mut page: W, text: &str) -> fmt::Result {
        write!(page, "{}", Escaped(text))
    }
}
