//! Reads a page of Markdown as far as the tests need it.

use std::fs;
use std::path::{Path, PathBuf};

pub(crate) struct Page {
    pub(crate) path: PathBuf,
    text: String,
}

/// A fenced block: the word after the fence, and its lines.
pub(crate) struct Block<'a> {
    pub(crate) language: &'a str,
    pub(crate) lines: Vec<&'a str>,
}

impl Page {
    pub(crate) fn read(path: &Path) -> Self {
        let text =
            fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
        Self { path: path.to_owned(), text }
    }

    pub(crate) fn directory(&self) -> &Path {
        self.path.parent().expect("a page lies in a directory")
    }

    pub(crate) fn blocks(&self) -> Vec<Block<'_>> {
        let mut blocks = Vec::new();
        let mut open: Option<Block<'_>> = None;
        for line in self.text.lines() {
            match (line.trim_start().strip_prefix("```"), open.take()) {
                (Some(_), Some(block)) => blocks.push(block),
                (Some(language), None) => open = Some(Block { language, lines: Vec::new() }),
                (None, Some(mut block)) => {
                    block.lines.push(line);
                    open = Some(block);
                }
                (None, None) => {}
            }
        }
        assert!(open.is_none(), "{}: a block does not end", self.path.display());
        blocks
    }

    /// The lines outside of blocks.
    fn prose(&self) -> impl Iterator<Item = &str> {
        let mut is_block = false;
        self.text.lines().filter(move |line| {
            let is_fence = line.trim_start().starts_with("```");
            is_block ^= is_fence;
            !is_block && !is_fence
        })
    }

    /// The targets of the page's links, ignoring text in backticks.
    pub(crate) fn links(&self) -> impl Iterator<Item = &str> {
        self.prose().flat_map(|line| {
            line.match_indices("](").filter_map(|(index, _)| {
                let is_code =
                    line[..index].matches('`').count() % 2 == 1 && !line[..index].ends_with('`');
                let target = line[index + 2..].split(')').next()?;
                (!is_code).then_some(target)
            })
        })
    }

    /// The names of the texts that it shows: the comments above blocks.
    pub(crate) fn shown(&self) -> impl Iterator<Item = &str> {
        self.prose().filter_map(|line| line.strip_prefix("<!-- ")?.strip_suffix(" -->"))
    }

    /// Whether the page has directives that only mdBook resolves. Elsewhere a reader would see them
    /// verbatim.
    pub(crate) fn needs_mdbook(&self) -> bool {
        self.text.contains("{{#")
    }

    /// Whether a heading has that id, as mdBook and GitHub make them.
    pub(crate) fn has_heading(&self, id: &str) -> bool {
        let headings = self.prose().filter(|line| line.starts_with('#'));
        headings.map(|line| line.trim_start_matches('#').trim()).any(|heading| {
            let kept =
                heading.chars().filter(|next| next.is_alphanumeric() || " -_".contains(*next));
            kept.flat_map(char::to_lowercase)
                .map(|next| if next == ' ' { '-' } else { next })
                .eq(id.chars())
        })
    }
}
