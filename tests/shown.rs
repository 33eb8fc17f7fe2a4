//! Checks the listings on a page against their sources: a part of a file, or the report of a run. A
//! comment on the page names the source, and the block below it holds a copy, so that the page is
//! complete in any viewer:
//!
//! ````markdown
//! <!-- nodes/first-steps/src/echo.rs: async fn echo -->
//! ```rust
//! …
//! ```
//! ````

use std::path::Path;
use std::sync::{Mutex, PoisonError};
use std::{env, fs};

/// Several tests of a program may write to the same page.
static WRITING: Mutex<()> = Mutex::new(());

/// Compares the block below the comment `<!-- NAME -->` with its source. If `GLOMERS_UPDATE_DOCS`
/// is set, rewrites the block instead.
#[track_caller]
pub(crate) fn assert_shown(page: &Path, name: &str, text: &str) {
    let _writing = WRITING.lock().unwrap_or_else(PoisonError::into_inner);
    let written =
        fs::read_to_string(page).unwrap_or_else(|error| panic!("{}: {error}", page.display()));
    let place = || format!("{}, below `<!-- {name} -->`", page.display());
    let mark = format!("<!-- {name} -->\n```");
    let (before, block) =
        written.split_once(&mark).unwrap_or_else(|| panic!("{}: there is no block", place()));
    // An empty block begins with the line break before its end.
    let (language, block) = block.split_at(block.find('\n').expect("a fence ends its line"));
    let (shown, after) =
        block.split_once("\n```").unwrap_or_else(|| panic!("{}: the block does not end", place()));
    let text = text.trim_end();
    if env::var_os("GLOMERS_UPDATE_DOCS").is_some() {
        fs::write(page, format!("{before}{mark}{language}\n{text}\n```{after}")).expect("writable");
    } else {
        assert_eq!(
            shown.trim_start(),
            text.trim_start(),
            "{}: run this test with GLOMERS_UPDATE_DOCS=1 to rewrite it",
            place()
        );
    }
}
