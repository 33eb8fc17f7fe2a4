//! The page of a run as one file that needs no server: `report.html`.
//!
//! Its content security policy allows only the hashes of its one style sheet and its one script, so
//! nothing else runs or loads. `embedded.js` replaces `source.js`, and answers the server's
//! requests from sections of the file, each deflated and in base64. The columns are stored as
//! variable-length differences, which `packed.js` expands.
//!
//! - `bundle` makes one script of the page's modules.
//! - `sections` chooses the data that fits.

mod bundle;
mod sections;

use std::path::Path;

use askama::Template;
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use sections::Sections;
use sha2::{Digest, Sha256};

use super::{Inlined, RunPage, style_sheet};

/// The maximum size of the file in bytes, unless the findings alone are larger.
const MAX_BYTES: usize = 2 << 20;
/// The minimum room for the data, in bytes.
const MIN_ROOM: usize = 256 << 10;
/// Room reserved for the sentence about omissions, which depends on the chosen data.
const SPARE: usize = 16 << 10;

/// Why the page can't be generated.
#[derive(Debug, thiserror::Error)]
pub enum ReportError {
    /// The run can't be read.
    #[error("the run can't be read: {0}")]
    Read(#[from] std::io::Error),
    /// The template failed.
    #[error("the page can't be generated: {0}")]
    Page(#[from] askama::Error),
}

/// The page of the run in a directory, without the content of its sockets' traffic.
pub fn page(directory: &Path) -> Result<String, ReportError> {
    page_with(directory, false)
}

pub(crate) fn page_with(directory: &Path, has_payloads: bool) -> Result<String, ReportError> {
    let name = |path: Option<&Path>| {
        path.and_then(Path::file_name).unwrap_or_default().to_string_lossy().into_owned()
    };
    let relative = format!("{}/{}", name(directory.parent()), name(Some(directory)));
    let page = RunPage::read(&relative, directory);
    let (style, script) = (style_sheet()?, bundle::script());
    let hash = |text: &str| BASE64_STANDARD.encode(Sha256::digest(text));
    // This makes the browser enforce that no other script runs and that nothing is loaded.
    let policy = format!(
        "default-src 'none'; script-src 'sha256-{}'; style-src 'sha256-{}'; \
         form-action 'none'; base-uri 'none'; require-trusted-types-for 'script'",
        hash(&script),
        hash(&style)
    );
    let used = page.render()?.len() + style.len() + script.len();
    let room = (MAX_BYTES - SPARE).saturating_sub(used).max(MIN_ROOM);
    let Sections { parts, left_out, .. } = Sections::read(directory, room, has_payloads)?;
    let inlined = Inlined { policy, style, script, sections: parts, left_out };
    Ok(page.with(inlined).render()?)
}
