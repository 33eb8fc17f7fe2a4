//! The book, by page or by section: `glomers doc getting-started`, `glomers doc python`.

use std::fmt::Write as _;

use glomers_plan::document::advice;

use super::doc;

/// The pages of `docs/src`, each with its name, as `build.rs` has collected them.
const PAGES: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/book.rs"));

/// The page with the table of contents.
const CONTENTS: &str = "SUMMARY";

/// The names of former pages, each with its `page` or `page#section`, from `docs/book.toml`.
const REDIRECTS: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/redirects.rs"));

/// Texts that are generated from the registries, so they are available without the book.
const GENERATED: [Generated; 2] =
    [("protocol", doc::protocol_page), ("workload-file", doc::workload_file_page)];

/// A text's name and the function that generates it.
type Generated = (&'static str, fn() -> String);

/// The name and the title of each page, by part, in Markdown.
pub(crate) fn contents() -> String {
    let mut text = "`glomers doc PAGE` prints one of these pages.\n".to_owned();
    let Some(summary) = lookup(PAGES, CONTENTS) else {
        return format!("{text}\n{}\n", GENERATED.map(|(name, _)| name).join(", "));
    };
    for line in summary.lines().skip(1) {
        let link = line.strip_prefix("- [").and_then(|link| link.strip_suffix(".md)"));
        let _ = match link.and_then(|link| link.split_once("](")) {
            Some((title, name)) => writeln!(text, "- `{name}`: {title}"),
            None => writeln!(text, "{line}"),
        };
    }
    text
}

/// The glossary's entry for a term, in Markdown. Case, hyphens and a plural don't matter.
pub(crate) fn definition(term: &str) -> Option<&'static str> {
    let term = term.to_lowercase().replace('-', " ");
    let singular = term.strip_suffix('s').unwrap_or(&term);
    lookup(PAGES, "glossary")?.lines().find_map(|row| {
        let (names, meaning) = row.strip_prefix("| ")?.strip_suffix(" |")?.split_once(" | ")?;
        let names = names.replace('-', " ");
        names.split(", ").any(|name| name == term || name == singular).then_some(meaning)
    })
}

/// A page by its current or former name, or a section by its heading, in Markdown.
///
/// # Errors
/// If there is no such page. The error suggests known pages.
pub(crate) fn page(name: &str) -> Result<String, String> {
    let name = name.trim_end_matches(".md").to_lowercase().replace(['_', ' '], "-");
    if let Some(generate) = lookup(&GENERATED, &name) {
        return Ok(generate());
    }
    let target = lookup(REDIRECTS, &name).unwrap_or(&name);
    let text = match target.split_once('#') {
        Some((page, heading)) => lookup(PAGES, page).and_then(|text| section(text, heading)),
        None => lookup(PAGES, target).map(str::to_owned).or_else(|| {
            let sections: Vec<String> =
                PAGES.iter().filter_map(|(_, text)| section(text, target)).collect();
            (!sections.is_empty()).then(|| sections.join("\n"))
        }),
    };
    let Some(text) = text else {
        let mut known = GENERATED.map(|(name, _)| name).to_vec();
        known.extend(PAGES.iter().map(|(name, _)| *name).filter(|name| *name != CONTENTS));
        known.sort_unstable();
        known.dedup();
        return Err(format!("there is no page named {name:?}. {}", advice(&name, &known)));
    };
    // HTML comments mark the blocks that tests compare with their sources.
    Ok(text.split_inclusive('\n').filter(|line| !line.starts_with("<!--")).collect())
}

fn lookup<T: Copy>(table: &[(&str, T)], name: &str) -> Option<T> {
    table.iter().find(|(known, _)| *known == name).map(|(_, value)| *value)
}

/// The second-level section with this anchor, in which a leading "the" is optional.
fn section(page: &str, anchor: &str) -> Option<String> {
    let text = page.split("\n## ").skip(1).find(|text| {
        let mut own = text.lines().next().unwrap_or_default().to_lowercase().replace(' ', "-");
        own.retain(|character| character.is_alphanumeric() || character == '-');
        own.trim_start_matches("the-") == anchor.trim_start_matches("the-")
    })?;
    Some(format!("## {text}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::text::{markdown, wrap};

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

    #[test]
    fn the_contents_name_every_page() {
        let contents = contents();
        for (name, _) in PAGES.iter().filter(|(name, _)| *name != CONTENTS) {
            assert!(contents.contains(&format!("- `{name}`: ")), "{name} is not in:\n{contents}");
        }
    }

    #[test]
    fn former_pages_and_headings_are_found() {
        assert_eq!(lookup(REDIRECTS, "figures"), Some("slow-sweeps"));
        for (name, target) in REDIRECTS {
            assert!(page(name).is_ok() && page(target).is_ok(), "{name}: {target}");
            assert!(lookup(PAGES, name).is_none(), "a redirect hides the page {name}");
        }
        let python = page("Python").expect("there is such a section");
        assert!(python.starts_with("## Python\n") && !python.contains("## Java"), "{python}");
    }

    #[test]
    fn every_page_fits_a_terminal_and_keeps_its_code() {
        for (name, _) in PAGES.iter().filter(|(name, _)| *name != CONTENTS) {
            let source = page(name).expect("the page exists");
            let blocks = source.split("```").skip(1).step_by(2);
            let code: Vec<&str> = blocks.flat_map(|block| block.lines().skip(1)).collect();
            let text = markdown::plain(&source);
            assert!(code.iter().all(|line| text.contains(line.trim_end())), "{name}");
            for line in text.lines().filter(|line| wrap::width(line) > wrap::PAGE_COLUMNS) {
                assert!(code.iter().any(|code| code.trim() == line.trim()), "{name}: {line}");
            }
        }
    }
}
