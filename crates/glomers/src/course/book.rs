//! The book, page by page: `glomers doc getting-started`.

use glomers_workbench::plan::document::advice;

use super::doc;

/// The pages of `docs/src`, each with its name, as `build.rs` has collected them.
const PAGES: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/book.rs"));

/// Pages that are generated from the registries, so they are available without the book.
const GENERATED: [Generated; 2] =
    [("protocol", doc::protocol_page), ("workload-file", doc::workload_file_page)];

/// A page's name and the function that generates it.
type Generated = (&'static str, fn() -> String);

/// A page by its name, in Markdown.
///
/// # Errors
/// If there is no such page. The error suggests known pages.
pub(crate) fn page(name: &str) -> Result<String, String> {
    let name = name.trim_end_matches(".md").to_lowercase().replace(['_', ' '], "-");
    if let Some((_, generate)) = GENERATED.iter().find(|(known, _)| *known == name) {
        return Ok(generate());
    }
    match PAGES.iter().find(|(known, _)| *known == name) {
        // HTML comments mark the blocks that tests compare with their sources.
        Some((_, text)) => {
            Ok(text.split_inclusive('\n').filter(|line| !line.starts_with("<!--")).collect())
        }
        None => {
            let mut known = GENERATED.map(|(name, _)| name).to_vec();
            let is_new = |name: &&str| !GENERATED.iter().any(|(generated, _)| generated == name);
            known.extend(PAGES.iter().map(|(name, _)| *name).filter(is_new));
            Err(format!("there is no page named {name:?}. {}", advice(&name, &known)))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_book_is_in_the_program() {
        assert!(
            page("Getting started")
                .is_ok_and(|page| page.starts_with("# ") && !page.contains("<!--"))
        );
        assert!(page("protocol.md").is_ok_and(|page| page == doc::protocol_page()));
        let error = page("zzz").expect_err("there is none");
        assert!(error.contains("getting-started") && error.contains("workload-file"), "{error}");
    }
}
