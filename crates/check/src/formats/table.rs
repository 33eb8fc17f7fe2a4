//! Rows of a table, as spreadsheets and scripts write them: CSV with a header.

use std::io::{Chain, Cursor, Read, Take};

use super::layout::{LayoutOptions, Notation, Role, names};
use super::maps::Maps;
use super::{MAX_ENTRY_BYTES, excerpt};
use crate::{HistoryError, Name, Operation, Value, edn};

/// Appended to the text, because the parser accepts a truncated row and an unclosed quote without
/// an error. The last cell then ends with the first byte, or with all of them.
const END_MARK: &str = "\0\n\0";

/// The first line of a table.
pub(super) struct Heading {
    pub(super) separator: u8,
    /// The names of the columns, if the line is a row rather than a header.
    pub(super) columns: Option<Vec<Name>>,
}

/// Reads a table. Each row is one entry, or a [whole operation](super::whole).
pub(super) struct Table<R> {
    rows: Rows<R>,
    pub(super) maps: Maps,
}

/// A table's first line, the rest of its text, and the end mark.
type Text<R> = Chain<Chain<Cursor<Vec<u8>>, R>, &'static [u8]>;

struct Rows<R> {
    parser: csv::Reader<Take<Text<R>>>,
    row: csv::ByteRecord,
    /// How many lines precede the table.
    preamble_lines: usize,
    columns: Option<Vec<Name>>,
}

impl Heading {
    /// The heading, if the line names the fields of operations: a function, and a type or a time.
    pub(super) fn of(line: &str, options: &LayoutOptions) -> Option<Self> {
        let is_header = |(_, cells): &(u8, Vec<&str>)| {
            let role = |cell: &&str| options.role_of(cell).or_else(|| names::role(cell));
            let roles: Vec<Role> = cells.iter().filter_map(role).collect();
            roles.contains(&Role::Function)
                && roles.iter().any(|role| *role == Role::Type || role.is_time())
        };
        separated(line).find(is_header).map(|(separator, _)| Self { separator, columns: None })
    }
}

impl<R: Read> Table<R> {
    /// Reads the table that begins on line `line`, whose bytes are `first`.
    pub(super) fn new(
        heading: Heading,
        line: usize,
        first: Vec<u8>,
        rest: R,
        options: LayoutOptions,
    ) -> Self {
        let text = Cursor::new(first).chain(rest).chain(END_MARK.as_bytes());
        let parser = csv::ReaderBuilder::new()
            .delimiter(heading.separator)
            .terminator(csv::Terminator::Any(b'\n'))
            .has_headers(false)
            .flexible(true)
            .from_reader(text.take(0));
        let row = csv::ByteRecord::new();
        let rows = Rows { parser, row, preamble_lines: line - 1, columns: heading.columns };
        Self { rows, maps: Maps::new(Notation::Table, options) }
    }

    pub(super) fn next_operation(&mut self) -> Result<Option<Operation>, HistoryError> {
        self.maps.next_operation(&mut || self.rows.next_map())
    }
}

impl<R: Read> Rows<R> {
    /// The next row as a map, and the line on which it begins.
    fn next_map(&mut self) -> Result<Option<(usize, Value)>, HistoryError> {
        loop {
            self.parser.get_mut().set_limit(MAX_ENTRY_BYTES as u64);
            if !self.parser.read_byte_record(&mut self.row).map_err(std::io::Error::from)? {
                return Ok(None);
            }
            let bytes = self.row.as_slice();
            let is_unclosed = bytes.ends_with(END_MARK.as_bytes());
            let is_too_long = self.parser.get_ref().limit() == 0;
            // The parser's position is after the row, which may have several lines.
            let breaks = memchr::memchr_iter(b'\n', bytes).count()
                + usize::from(!is_unclosed && !is_too_long);
            let line = (self.preamble_lines + self.parser.position().line() as usize)
                .saturating_sub(breaks);
            if is_too_long {
                return Err(HistoryError::TooLong { line, limit: MAX_ENTRY_BYTES });
            }
            let lacks_newline = bytes.ends_with(b"\0");
            let cells: Result<Vec<&str>, _> = self.row.iter().map(str::from_utf8).collect();
            let mut cells = cells.map_err(|_| HistoryError::NotText { line })?;
            cells.iter_mut().for_each(|cell| *cell = cell.trim_end_matches('\0').trim());
            // Spreadsheets leave empty rows.
            if cells.iter().all(|cell| cell.is_empty()) {
                continue;
            }
            let Some(columns) = &self.columns else {
                self.columns =
                    Some(cells.into_iter().map(|cell| Name::new(unquoted(cell))).collect());
                continue;
            };
            // An error is free text, and rows without one often omit its cell.
            let ends_in_error =
                columns.last().and_then(|last| names::role(last)) == Some(Role::Error);
            if is_unclosed
                || lacks_newline && cells.len() + usize::from(ends_in_error) < columns.len()
            {
                return Err(HistoryError::CutShort { line });
            }
            if !ends_in_error && cells.iter().skip(columns.len()).any(|cell| !cell.is_empty()) {
                let expected =
                    "one cell per column; a cell that contains the separator needs quotes";
                return Err(HistoryError::Line {
                    line,
                    expected,
                    found: excerpt(&cells.join(" | ")),
                });
            }
            let map = columns.iter().zip(cells).filter(|(column, _)| !column.is_empty());
            let map = map.map(|(column, cell)| (Value::Keyword(column.clone()), value_of(cell)));
            return Ok(Some((line, Value::Map(map.collect()))));
        }
    }
}

/// Splits a line at each plausible separator, to recognize the first line of a table.
pub(super) fn separated(line: &str) -> impl Iterator<Item = (u8, Vec<&str>)> {
    let split = |separator| (separator, line.split(char::from(separator)).map(unquoted).collect());
    b",;\t|".iter().copied().map(split).filter(|(_, cells): &(u8, Vec<&str>)| cells.len() > 2)
}

/// The parser keeps the quotes of a cell that begins with a space.
fn unquoted(cell: &str) -> &str {
    let cell = cell.trim();
    cell.strip_prefix('"').and_then(|cell| cell.strip_suffix('"')).unwrap_or(cell)
}

/// Parses a cell as a number, a collection or a string; nil if the cell is empty.
fn value_of(cell: &str) -> Value {
    let cell = unquoted(cell);
    let is_plain_number = |number: &i128| number.to_string() == cell;
    if matches!(cell, "" | "nil" | "null" | "None" | "NULL") {
        Value::Nil
    } else if let Some(number) = cell.parse().ok().filter(is_plain_number) {
        Value::Int(number)
    } else if let Some(number) = cell.contains('.').then(|| cell.parse().ok()).flatten() {
        Value::Float(number)
    } else if cell.starts_with(['[', '{', '(']) {
        Value::from_json(cell)
            .ok()
            .or_else(|| edn::read(cell).ok())
            .unwrap_or_else(|| Value::string(cell))
    } else if let Ok(truth) = cell.to_ascii_lowercase().parse() {
        Value::Bool(truth)
    } else {
        Value::string(cell)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cell_in_quotes_may_hold_anything() {
        let rows = |text: &str| {
            let heading = Heading { separator: b',', columns: None };
            let first = b"a,b,c\r\n".to_vec();
            let mut table =
                Table::new(heading, 3, first, text.as_bytes(), LayoutOptions::default());
            let rows = std::iter::from_fn(|| table.rows.next_map().transpose());
            let shown = rows.map(|row| {
                row.map_or_else(|error| error.to_string(), |(line, map)| format!("{line} {map}"))
            });
            shown.collect::<Vec<_>>()
        };
        assert_eq!(
            rows("1,\"a,\"\"b\"\"\nx\", \"c\"\r\n\n2,,3"),
            [r#"4 {:a 1, :b "a,\"b\"\nx", :c "c"}"#, "7 {:a 2, :b nil, :c 3}"]
        );
        for cut in ["1,2", "1,2,\"x\n4,5,6\n"] {
            assert_eq!(rows(cut), [HistoryError::CutShort { line: 4 }.to_string()], "{cut}");
        }
        assert!(rows("1,[2,3],4\n")[0].contains("needs quotes"));
    }

    #[test]
    fn cells_are_numbers_collections_and_texts() {
        for (cell, value) in [
            ("", "nil"),
            ("-3", "-3"),
            ("007", "\"007\""),
            ("1.5", "1.5"),
            ("[1, 2]", "[1 2]"),
            ("[:a nil]", "[:a nil]"),
            ("[x", "\"[x\""),
            ("TRUE", "true"),
            ("1.2.3", "\"1.2.3\""),
        ] {
            assert_eq!(value_of(cell).to_string(), value);
        }
    }
}
