//! Operations as columns: Jepsen's log, and `history.txt`.

use std::io::BufRead;

use super::layout::LayoutOptions;
use super::lines::Lines;
use super::table::{self, Heading, Table};
use super::{Notes, excerpt};
use crate::{HistoryError, Name, Operation, OperationKind, Process, edn};

/// How many words may precede the columns of an operation: a date, a level, a thread and a logger.
const PREFIX_WORDS: usize = 12;

/// Reads lines of process, type, function, value and error. Jepsen's log has other lines between
/// them, which are skipped; those among them that look like a damaged operation are noted.
///
/// The columns appear alone, as in `history.txt`; after ` - `, as in Jepsen's terminal output; or
/// after the logger's name and a colon, as in `jepsen.log`. They may also be those of a [`Table`].
pub(super) struct LogReader<R> {
    /// The source, until a table takes it over.
    lines: Option<Lines<R>>,
    pub(super) table: Option<Box<Table<R>>>,
    options: LayoutOptions,
    next_index: u64,
    line_count: usize,
}

impl<R: BufRead> LogReader<R> {
    pub(super) fn new(source: R, options: LayoutOptions) -> Self {
        Self { lines: Some(Lines::new(source)), table: None, options, next_index: 0, line_count: 0 }
    }

    pub(super) fn next_operation(
        &mut self,
        notes: &mut Notes,
    ) -> Result<Option<Operation>, HistoryError> {
        if let Some(table) = &mut self.table {
            return table.next_operation();
        }
        while let Some(lines) = &mut self.lines
            && let Some((line, text)) = lines.next_line()?
        {
            self.line_count = line;
            let Some(entry) = Entry::of(text) else {
                if self.next_index == 0
                    && let Some(heading) = heading(text, &self.options)
                {
                    self.table = self.lines.take().map(Lines::into_rest).map(|(first, rest)| {
                        Box::new(Table::new(heading, line, first, rest, self.options.clone()))
                    });
                    return self.next_operation(notes);
                }
                if looks_damaged(text) {
                    notes.add(line, || {
                        format!(
                            "was skipped, but it looks like a damaged operation: {:?}",
                            excerpt(text)
                        )
                    });
                }
                continue;
            };
            let Some(operation) = entry.operation() else {
                let found = excerpt(text);
                if lines.is_last_line_open() {
                    return Err(HistoryError::CutShort { line });
                }
                let expected = "process, type, function and value, such as `3 :ok :read 5`";
                return Err(HistoryError::Line { line, expected, found });
            };
            let operation = operation.at(self.next_index, 0);
            self.next_index += 1;
            return Ok(Some(operation));
        }
        match self.next_index {
            0 => Err(HistoryError::NoOperation { lines: self.line_count }),
            _ => Ok(None),
        }
    }
}

/// Whether the line begins or ends an operation.
pub(super) fn is_entry(line: &str) -> bool {
    Entry::of(line).is_some()
}

/// Whether operations start at this line: it is an operation or the header of a table.
pub(super) fn is_beginning(line: &str, options: &LayoutOptions) -> bool {
    is_entry(line) || heading(line, options).is_some()
}

/// The heading, if a table begins with this line. A `history.txt` in which a spreadsheet has
/// changed the separator, or put cells in quotes, is a table without a header.
fn heading(line: &str, options: &LayoutOptions) -> Option<Heading> {
    Heading::of(line, options).or_else(|| {
        let columns = ["process", "type", "f", "value", "error"].map(Name::from_static);
        let (separator, _) =
            table::separated(line).find(|(_, cells)| is_entry(&cells.join("\t")))?;
        Some(Heading { separator, columns: Some(columns.to_vec()) })
    })
}

/// Whether the line is a log line: it begins with a level or a date.
pub(super) fn is_log_line(line: &str) -> bool {
    let first = line.split_whitespace().next().unwrap_or_default();
    let is_date = |word: &str| {
        let digits = |range| {
            word.get::<std::ops::Range<usize>>(range)
                .is_some_and(|part| part.bytes().all(|byte| byte.is_ascii_digit()))
        };
        word.len() >= 10
            && digits(0..4)
            && digits(5..7)
            && digits(8..10)
            && word.as_bytes()[4] == b'-'
            && word.as_bytes()[7] == b'-'
    };
    matches!(first, "INFO" | "WARN" | "ERROR" | "DEBUG") || is_date(first)
}

/// Whether the type of an operation and its function appear among the first words.
fn looks_damaged(line: &str) -> bool {
    let words = || line.split_whitespace().take(PREFIX_WORDS);
    words().zip(words().skip(1)).any(|(word, next)| kind(word).is_some() && next.starts_with(':'))
}

fn kind(word: &str) -> Option<OperationKind> {
    OperationKind::from_name(word.strip_prefix(':')?)
}

fn process(word: &str) -> Option<Process> {
    match word {
        ":nemesis" => Some(Process::Nemesis),
        number => number.parse().ok().map(Process::Client),
    }
}

/// A line whose first two columns identify it as an operation.
struct Entry<'a> {
    process: Process,
    kind: OperationKind,
    rest: &'a str,
}

impl<'a> Entry<'a> {
    fn of(line: &'a str) -> Option<Self> {
        let (mut rest, mut words) = (line, [""; 3]);
        for _ in 0..PREFIX_WORDS {
            let (word, behind) = column(rest)?;
            let [before_last, last, number] = words;
            // The process follows nothing, a dash, a logger after a dash, a logger with a colon, or
            // a date in brackets.
            let is_prefix = last.is_empty()
                || last == "-"
                || before_last == "-"
                || last.ends_with(':')
                || last.ends_with(']');
            if is_prefix
                && let Some(kind) = kind(word)
                && let Some(process) = process(number)
            {
                return Some(Self { process, kind, rest: behind });
            }
            words = [last, number, word];
            rest = behind;
        }
        None
    }

    fn operation(&self) -> Option<Operation> {
        let (f, rest) = column(self.rest)?;
        let f = f.strip_prefix(':').filter(|name| Name::is_plain(name))?;
        let value = edn::read_forms(rest).next()?.ok()?;
        let operation =
            Operation { process: self.process, kind: self.kind, ..Operation::invoke(0, f, value) };
        // Errors are printed as free text, so only some can be parsed.
        let error = rest.rsplit_once('\t').and_then(|(_, error)| edn::read(error).ok());
        let has_error = operation.kind != OperationKind::Invoke && rest.trim_start().contains('\t');
        Some(match error {
            Some(error) if has_error => operation.with_error(error),
            _ => operation,
        })
    }
}

/// The first word, and what follows it.
fn column(text: &str) -> Option<(&str, &str)> {
    let text = text.trim_start();
    let end = text.find(char::is_whitespace).unwrap_or(text.len());
    (end > 0).then(|| text.split_at(end))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_operation_is_found_behind_every_prefix_that_jepsen_writes() {
        for prefix in [
            "",
            "INFO  jepsen.util - ",
            "INFO [2021-04-13 23:32:29,761] jepsen worker 0 - jepsen.util ",
            "2021-04-13 23:32:29,761{GMT}\tINFO\t[jepsen worker 0] jepsen.util: ",
            "INFO\t[jepsen worker 0] jepsen.print: ",
            "[ 1350999542 ] ",
        ] {
            for (columns, process) in [
                ("0\t:ok\t:read\t5", Process::Client(0)),
                (":nemesis\t:info\t:start\tnil", Process::Nemesis),
            ] {
                let line = format!("{prefix}{columns}");
                let entry = Entry::of(&line).unwrap_or_else(|| panic!("{line}"));
                assert_eq!(entry.operation().unwrap().process, process, "{line}");
            }
        }
        for line in [
            "",
            "x 0 :ok :read 5",
            "INFO worker 0 :ok :read 5",
            "0 :okay :read 5",
            ":ok 0 :ok",
            "a - b c 0 :ok :read 1",
        ] {
            assert!(Entry::of(line).is_none(), "{line}");
        }
    }
}
