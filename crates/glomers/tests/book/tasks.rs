//! The tasks of the challenges on their page are the texts of `glomers challenge`.

use std::path::Path;
use std::{env, fs};

use glomers_workloads::challenges;

/// The end marker of a task, which begins with `<!-- task 3c -->`.
const END: &str = "<!-- end of the task -->";

/// Whether a comment belongs to a task.
pub(crate) fn is_mark(comment: &str) -> bool {
    comment.starts_with("task ") || END.contains(comment)
}

/// Checks that the tasks on the page equal those of the program, or rewrites them if
/// `GLOMERS_UPDATE_DOCS` is set. The page has the first paragraph of each task.
pub(crate) fn check(path: &Path) {
    let mut page = fs::read_to_string(path).expect("the page is there");
    for challenge in challenges::course() {
        let number = challenge.number;
        let mark = format!("<!-- task {number} -->\n");
        let (before, rest) =
            page.split_once(&mark).unwrap_or_else(|| panic!("the page has no {mark}"));
        let (shown, after) =
            rest.split_once(END).unwrap_or_else(|| panic!("task {number} does not end"));
        let text = challenge.advice.asks;
        if env::var_os("GLOMERS_UPDATE_DOCS").is_some() {
            page = format!("{before}{mark}\n{text}\n\n{END}{after}");
        } else {
            assert_eq!(
                shown.trim(),
                text,
                "run this test with GLOMERS_UPDATE_DOCS=1 to rewrite it"
            );
        }
    }
    if env::var_os("GLOMERS_UPDATE_DOCS").is_some() {
        fs::write(path, page).expect("writable");
    }
}
