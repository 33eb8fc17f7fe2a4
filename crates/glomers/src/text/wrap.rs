//! Wraps text to fit a terminal.

use textwrap::core::{Word, display_width};
use textwrap::{Options, WordSeparator, WordSplitter};

/// The width of a page, in columns.
pub(crate) const PAGE_COLUMNS: usize = 80;

/// Wraps a text to [`PAGE_COLUMNS`], ignoring its own line breaks and repeated spaces.
pub(crate) fn lines(text: &str, first_indent: &str, next_indent: &str) -> String {
    reflow(text, first_indent, next_indent, PAGE_COLUMNS)
}

/// As [`lines`], for any width.
pub(crate) fn reflow(text: &str, first_indent: &str, next_indent: &str, columns: usize) -> String {
    let words: Vec<&str> = text.split_ascii_whitespace().collect();
    fill(&words.join(" "), first_indent, next_indent, columns)
}

/// Wraps each line of a text to `columns`, or only indents it if that is `None`. Continuation lines
/// keep the indentation of their line.
pub(crate) fn hang(
    text: &str,
    first_indent: &str,
    next_indent: &str,
    columns: Option<usize>,
) -> String {
    let lines = text.lines().enumerate().map(|(index, line)| {
        let indent = if index == 0 { first_indent } else { next_indent };
        let Some(columns) = columns else { return format!("{indent}{line}") };
        let (own, words) = line.split_at(line.len() - line.trim_start_matches(' ').len());
        fill(words, &format!("{indent}{own}"), &format!("{next_indent}{own}"), columns)
    });
    lines.collect::<Vec<_>>().join("\n")
}

/// The columns that a line takes on a terminal.
pub(crate) fn width(line: &str) -> usize {
    display_width(line)
}

/// The rows that a text takes on a terminal of [`PAGE_COLUMNS`].
pub(crate) fn height(text: &str) -> usize {
    text.lines().map(|line| width(line).div_ceil(PAGE_COLUMNS).max(1)).sum()
}

/// Cuts a text so that [`hang`] wraps it into at most `rows` rows of [`PAGE_COLUMNS`]. An ellipsis
/// marks the cut.
pub(crate) fn clip(text: &str, first_indent: &str, next_indent: &str, rows: usize) -> String {
    let fits =
        |text: &str| height(&hang(text, first_indent, next_indent, Some(PAGE_COLUMNS))) <= rows;
    if fits(text) {
        return text.to_owned();
    }
    let cut = |end: usize| format!("{}…", text[..end].trim_end());
    let ends: Vec<usize> =
        text.char_indices().map(|(end, _)| end).take(rows * PAGE_COLUMNS).collect();
    let fitting = ends.partition_point(|&end| fits(&cut(end)));
    let end = ends.get(fitting.saturating_sub(1)).copied().unwrap_or_default();
    // Half a number would read as another number.
    let is_separator = |character: char| !character.is_alphanumeric();
    let boundary = text[..end].rfind(is_separator).filter(|boundary| end - boundary < 20);
    cut(if text[end..].starts_with(is_separator) { end } else { boundary.unwrap_or(end) })
}

/// Breaks lines at spaces, so that paths and options can be copied whole, and inside long JSON.
fn fill(line: &str, first_indent: &str, next_indent: &str, columns: usize) -> String {
    if line.is_empty() {
        // textwrap would drop the indent, which may be a label.
        return first_indent.to_owned();
    }
    let options = Options::new(columns).initial_indent(first_indent).subsequent_indent(next_indent);
    let options = options.word_separator(WordSeparator::Custom(words)).break_words(false);
    textwrap::fill(line, options.word_splitter(WordSplitter::NoHyphenation))
}

/// The parts of a line that are never broken.
fn words(line: &str) -> Box<dyn Iterator<Item = Word<'_>> + '_> {
    /// Longer JSON is broken after its commas, and then wherever it is still too long.
    const JSON_COLUMNS: usize = 30;
    let mut words = Vec::new();
    for word in WordSeparator::AsciiSpace.find_words(line) {
        if word.len() <= JSON_COLUMNS || !word.contains(['{', '[', '"']) {
            words.push(word);
            continue;
        }
        for part in word.word.split_inclusive(',') {
            words.extend(Word::from(part).break_apart(JSON_COLUMNS));
        }
        if let Some(last) = words.last_mut() {
            last.whitespace = word.whitespace;
        }
    }
    Box::new(words.into_iter())
}

/// Wraps a text to `columns`. In a table row, whose cells are two spaces apart, only the last cell
/// is wrapped, if it has half of the width. Commands are not wrapped.
pub(crate) fn fit(text: &str, columns: Option<usize>) -> String {
    let Some(columns) = columns else { return text.to_owned() };
    let fit = |line: &str| {
        let words = line.trim_start();
        let cell = words.rfind("  ").map_or(words, |gap| &words[gap + 2..]);
        let head = &line[..line.len() - cell.len()];
        let is_command = !head.is_empty()
            && cell.split(' ').next().is_some_and(|word| word.ends_with("glomers") || word == "cd");
        // A quoted log line may have two spaces anywhere.
        let wrapped = [cell, words].into_iter().find_map(|cell| {
            let head = &line[..line.len() - cell.len()];
            let indent = display_width(head) + if cell.starts_with("- ") { 2 } else { 0 };
            (display_width(line) > columns && !is_command && indent <= columns / 2)
                .then(|| hang(cell, head, &" ".repeat(indent), Some(columns)))
        });
        wrapped.unwrap_or_else(|| line.to_owned())
    };
    text.split('\n').map(fit).collect::<Vec<_>>().join("\n")
}

/// Every paragraph of a text in lines of at most [`PAGE_COLUMNS`]. Paragraphs are separated by an
/// empty line.
pub(crate) fn paragraphs(text: &str) -> String {
    let paragraphs = text.split("\n\n").map(|paragraph| lines(paragraph, "", ""));
    paragraphs.collect::<Vec<_>>().join("\n\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_line_is_wider_than_a_page_and_no_word_is_lost() {
        let text = "one two three ".repeat(50);
        let wrapped = lines(&text, "", "    ");
        assert!(wrapped.lines().all(|line| line.chars().count() <= PAGE_COLUMNS), "{wrapped}");
        assert!(wrapped.lines().skip(1).all(|line| line.starts_with("    ")), "{wrapped}");
        assert_eq!(
            wrapped.split_whitespace().collect::<Vec<_>>(),
            text.split_whitespace().collect::<Vec<_>>()
        );
        let long = "x".repeat(100);
        assert_eq!(lines(&format!("a {long} b"), "", " "), format!("a\n {long}\n b"));
    }

    #[test]
    fn a_terminal_gets_lines_that_fit_and_a_pipe_whole_ones() {
        let text = "one two three four\n  {\"a\":  1}\nx";
        assert_eq!(hang(text, "- ", "  ", None), "- one two three four\n    {\"a\":  1}\n  x");
        assert_eq!(
            hang(text, "- ", "  ", Some(11)),
            "- one two\n  three\n  four\n    {\"a\":\n    1}\n  x"
        );
        assert_eq!(
            hang("\u{1b}[1m12345\u{1b}[0m 789", "", "", Some(9)),
            "\u{1b}[1m12345\u{1b}[0m 789"
        );
        assert_eq!(hang("\na", "- ", "  ", Some(9)), "- \n  a");
        assert_eq!(hang(&"x".repeat(20), "", "", Some(9)), "x".repeat(20));
    }

    #[test]
    fn sentences_fit_the_terminal_and_commands_stay_whole() {
        let text = "one two three\n  - four five six\n  a  one two three\n  again  cd x && glomers \
            test\n  ./glomers why store/echo/1\n";
        assert_eq!(fit(text, None), text);
        let fitted = "one two\nthree\n  - four\n    five\n    six\n  a  one\n     two\n     \
            three\n  again  cd x && glomers test\n  ./glomers why store/echo/1\n";
        assert_eq!(fit(text, Some(10)), fitted);
    }

    #[test]
    fn two_spaces_late_in_a_sentence_make_no_table() {
        let fitted = fit("  the log says FATAL:  no space is left", Some(24));
        assert_eq!(fitted, "  the log says FATAL:\n  no space is left");
    }

    #[test]
    fn long_json_is_wrapped_with_its_indent() {
        let numbers: Vec<String> = (0..60).map(|number| number.to_string()).collect();
        let json = format!(r#"{{"messages":[{}],"text":"{}"}}"#, numbers.join(","), "x".repeat(99));
        let wrapped = hang(&format!("{json} end"), "1 s  ", "     ", Some(PAGE_COLUMNS));
        assert!(wrapped.lines().all(|line| width(line) <= PAGE_COLUMNS), "{wrapped}");
        assert_eq!(wrapped.replace("\n     ", ""), format!("1 s  {json} end"));
    }

    #[test]
    fn clipped_text_fits_its_rows_and_keeps_numbers_whole() {
        for word in ["12345 ", "日本 ", "x", "[12345,", "a\n"] {
            for rows in 1..4 {
                let clipped = clip(&word.repeat(500), "note: ", "  ", rows);
                let wrapped = hang(&clipped, "note: ", "  ", Some(PAGE_COLUMNS));
                assert!(height(&wrapped) <= rows && clipped.ends_with('…'), "{wrapped}");
                assert!(!word.contains('1') || clipped.contains("12345"), "{clipped}");
                assert!(!["1…", "2…", "3…", "4…"].iter().any(|end| clipped.ends_with(end)));
            }
        }
        assert_eq!(clip("short", "", "", 1), "short");
    }

    #[test]
    fn a_wide_character_takes_two_columns() {
        assert_eq!(hang("日本 日本 日本", "", "", Some(9)), "日本 日本\n日本");
    }

    #[test]
    fn paragraphs_stay_apart() {
        assert_eq!(paragraphs("a\nb\n\nc"), "a b\n\nc");
    }
}
