//! The text formats of histories: detecting the format, and streaming the operations.
//!
//! ```
//! use glomers_check::formats::{Format, Reader};
//! let reader =
//!     Reader::new(r#"{"type": "invoke", "process": 0, "f": "read", "value": null}"#.as_bytes())?;
//! assert_eq!(reader.format(), Format::Json);
//! let operations = reader.collect::<Result<Vec<_>, _>>()?;
//! assert_eq!(
//!     operations[0].to_string(),
//!     "{:index 0, :time 0, :type :invoke, :process 0, :f :read, :value nil}"
//! );
//! # Ok::<(), glomers_check::HistoryError>(())
//! ```
//!
//! The meaning of a file's fields is inferred once, as its [`Layout`]. [`LayoutOptions`] override
//! parts of it, and [`settle`] checks a file that fits several layouts.
//!
//! A byte order mark is skipped. With the feature `compressed`, gzip and zstd files are
//! decompressed. For known but unsupported files, such as Jepsen's binary format, the error names
//! the format and says what to do.

mod awdit;
mod edn;
mod entry;
mod error;
mod forms;
mod json;
mod keywords;
mod layout;
mod lines;
mod log;
mod maps;
pub mod otlp;
mod plume;
mod record;
mod source;
mod steps;
mod table;
mod utf16;
mod whole;

use std::fmt;
use std::io::{BufRead, BufReader, Cursor, Read};

use self::awdit::Awdit;
use self::edn::EdnReader;
pub use self::error::HistoryError;
use self::json::JsonReader;
pub use self::layout::{
    Ambiguity, Layout, LayoutOptions, Order, Reading, Role, TimeUnit, UnknownName, settle,
};
use self::log::LogReader;
use self::plume::Plume;
use self::source::{Begun, Text};
use self::steps::StepReader;
use crate::Operation;

/// The longest accepted entry of a history, in bytes. No real operation comes near it, and it keeps
/// a file that is not a history from filling the memory.
pub(crate) const MAX_ENTRY_BYTES: usize = 64 << 20;

/// A text format of histories.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Format {
    /// Jepsen's `history.edn`: maps, with or without the tag `#jepsen.history.Op`, one after the
    /// other or in one vector, as Knossos keeps them.
    ///
    /// If `:index` is missing, entries are numbered consecutively; if `:time` is missing, it is 0.
    /// If some times have fractions, all are in seconds. A named process is assigned a number of
    /// 1,000,000,000 or more, and its entries keep the name as `:process-name`; a quoted number is
    /// read as that number. A transaction may omit `:f`, as Elle's histories do. A completed
    /// transaction may also omit `:process`, and is then assigned its own process.
    Edn,
    /// The same maps as JSON objects, one after the other or in one array. Keywords may keep their
    /// colon.
    ///
    /// Here and in EDN the fields may have other names and cases, such as `client` and `op`, and a
    /// record may be a whole operation, with the times of its `call` and its `return`.
    Json,
    /// Columns of process, type, function and value, as in `history.txt`, `jepsen.log` and Jepsen's
    /// terminal output. Other lines are skipped; see [`Reader::notes`].
    ///
    /// A table with a header is read too, separated by commas, semicolons, tabs or bars: its
    /// columns are those of [`Format::Json`], in any order.
    Log,
    /// AWDIT's steps of transactions, by session.
    Awdit,
    /// Transaction steps in the format of Plume, PolySI and IsoVista:
    /// `r(KEY,VALUE,SESSION,TRANSACTION)` and `w(…)`. An unwritten key reads as 0, and the steps of
    /// transaction `-1` were aborted.
    Plume,
}

impl Format {
    /// Every format.
    pub const ALL: [Self; 5] = [Self::Edn, Self::Json, Self::Log, Self::Awdit, Self::Plume];

    /// The name of the format.
    pub fn name(self) -> &'static str {
        match self {
            Self::Edn => "EDN",
            Self::Json => "JSON",
            Self::Log => "a Jepsen log",
            Self::Awdit => "AWDIT's text format",
            Self::Plume => "Plume's text format",
        }
    }

    /// Detects the format from the beginning of a text. `None` if it does not look like a history.
    ///
    /// ```
    /// use glomers_check::formats::Format;
    /// assert_eq!(Format::of(b"[{:type :invoke"), Some(Format::Edn));
    /// assert_eq!(Format::of(b"INFO jepsen.util - 4 :invoke :read nil\n"), Some(Format::Log));
    /// assert_eq!(Format::of(b"w 1 7\n-----\n"), Some(Format::Awdit));
    /// assert_eq!(Format::of(b"once upon a time"), None);
    /// ```
    pub fn of(beginning: &[u8]) -> Option<Self> {
        Self::detect(beginning, &LayoutOptions::default())
    }

    fn detect(beginning: &[u8], options: &LayoutOptions) -> Option<Self> {
        // The prefix may end in the middle of a character. The bytes before that are still valid
        // text.
        let text = skip_gaps(beginning.utf8_chunks().next()?.valid());
        let (is_sequence, element) = match text.strip_prefix(['[', '(']) {
            Some(elements) => (true, skip_gaps(elements)),
            None => (false, text),
        };
        if let Some(map) = element.strip_prefix('{') {
            return Some(if skip_gaps(map).starts_with('"') { Self::Json } else { Self::Edn });
        }
        let mut lines = text.lines();
        let first = lines.clone().next().unwrap_or_default();
        if is_sequence && log::is_entry(first) {
            // It begins with a date in brackets.
            return Some(Self::Log);
        }
        let is_tag =
            element.strip_prefix('#').is_some_and(|rest| !rest.starts_with(char::is_whitespace));
        if is_sequence || is_tag {
            return Some(Self::Edn);
        }
        if awdit::is_line(first) {
            return Some(Self::Awdit);
        }
        if plume::is_line(first) {
            return Some(Self::Plume);
        }
        (log::is_log_line(first) || lines.any(|line| log::is_beginning(line, options)))
            .then_some(Self::Log)
    }
}

/// The error for a known but unsupported text format, with advice.
fn foreign(beginning: &[u8]) -> Option<HistoryError> {
    let text = skip_gaps(beginning.utf8_chunks().next()?.valid());
    if !text.starts_with(['{', '[', '(', '#'])
        && text.trim_end().contains('\r')
        && !text.contains('\n')
    {
        return Some(HistoryError::Foreign {
            format: "a text whose lines end with a carriage return alone",
            advice: r"convert it with `tr '\r' '\n'`",
        });
    }
    let vector = text.lines().next()?.strip_prefix('[').and_then(|line| line.strip_suffix(']'));
    if vector.is_some_and(log::is_entry) && Format::of(beginning) == Some(Format::Edn) {
        return Some(HistoryError::Foreign {
            format: "an early Knossos history, with one vector per line",
            advice: r"remove the outer brackets with `sed 's/^\[//; s/]$//'`",
        });
    }
    let map = text.strip_prefix('{').map(skip_gaps);
    let is_trace = map.is_some_and(|map| {
        map.starts_with("\"resourceSpans\"") || map.starts_with("\"resource_spans\"")
    });
    is_trace.then_some(HistoryError::Foreign {
        format: "an OpenTelemetry trace",
        advice: "read it with `glomers check --otlp` or formats::otlp",
    })
}

/// Skips whitespace, commas and comments.
fn skip_gaps(text: &str) -> &str {
    let rest =
        text.trim_start_matches(|character: char| character.is_whitespace() || character == ',');
    match rest.strip_prefix(';') {
        Some(comment) => skip_gaps(comment.split_once('\n').map_or("", |(_, rest)| rest)),
        None => rest,
    }
}

impl fmt::Display for Format {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.name())
    }
}

/// A warning about a line that a reader skipped.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Note {
    /// The line number, from 1.
    pub line: usize,
    /// The description of the line, which may quote it.
    pub sentence: String,
}

impl fmt::Display for Note {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "Line {} {}.", self.line, self.sentence)
    }
}

/// The notes of a reader.
#[derive(Debug, Default)]
struct Notes {
    kept: Vec<Note>,
    count: usize,
}

impl Notes {
    fn add(&mut self, line: usize, sentence: impl FnOnce() -> String) {
        /// How many notes are kept; further ones are only counted.
        const LIMIT: usize = 100;
        self.count += 1;
        if self.kept.len() < LIMIT {
            self.kept.push(Note { line, sentence: sentence() });
        }
    }
}

/// Reads the operations of a text in any [`Format`], without keeping them.
///
/// Entries are streamed, after up to 1,000 were read to infer the [`Layout`]. Operations that are
/// ordered by time are all read first. Reading stops after an error.
pub struct Reader<R> {
    format: Format,
    entries: Entries<Begun<Text<R>>>,
    notes: Notes,
    has_failed: bool,
}

enum Entries<R> {
    Edn(EdnReader<R>),
    Json(JsonReader<R>),
    Log(LogReader<R>),
    Awdit(StepReader<R, Awdit>),
    Plume(StepReader<R, Plume>),
}

impl<R: BufRead> Reader<R> {
    /// Creates a reader, detecting the format from the beginning of the text.
    ///
    /// # Errors
    /// The source cannot be read, is empty, is in a known but unsupported format, or does not look
    /// like a history.
    pub fn new(source: R) -> Result<Self, HistoryError> {
        Self::with_layout(source, &LayoutOptions::default())
    }

    /// Like [`Reader::new`], but overrides parts of the layout.
    ///
    /// # Errors
    /// As [`Reader::new`].
    pub fn with_layout(source: R, options: &LayoutOptions) -> Result<Self, HistoryError> {
        let detect = |beginning: &[u8]| Format::detect(beginning, options);
        let (format, source) = source::beginning(Text::open(source)?, detect)?;
        let beginning = source.get_ref().0.get_ref();
        if beginning.iter().all(u8::is_ascii_whitespace) {
            return Err(HistoryError::Empty);
        }
        if let Some(foreign) = foreign(beginning) {
            return Err(foreign);
        }
        let format = format.ok_or_else(|| HistoryError::UnknownFormat {
            beginning: excerpt(
                String::from_utf8_lossy(beginning).trim_start().lines().next().unwrap_or(""),
            ),
        })?;
        Ok(Self::from_text(source, format, options.clone()))
    }

    /// Reads a text that is known to be in this format. An empty one has no operations.
    pub fn with_format(source: R, format: Format) -> Self {
        let text = Text::Plain(Cursor::new(Vec::new()).chain(source));
        Self::from_text(Cursor::new(Vec::new()).chain(text), format, LayoutOptions::default())
    }

    fn from_text(source: Begun<Text<R>>, format: Format, options: LayoutOptions) -> Self {
        let entries = match format {
            Format::Edn => Entries::Edn(EdnReader::new(source, options)),
            Format::Json => Entries::Json(JsonReader::new(source, options)),
            Format::Log => Entries::Log(LogReader::new(source, options)),
            Format::Awdit => Entries::Awdit(StepReader::new(source)),
            Format::Plume => Entries::Plume(StepReader::new(source)),
        };
        Self { format, entries, notes: Notes::default(), has_failed: false }
    }

    /// The format that was detected from the beginning of the text.
    pub fn format(&self) -> Format {
        self.format
    }

    /// The layout of the records read so far. `None` before the first, and for formats without
    /// named fields.
    pub fn layout(&self) -> Option<&Layout> {
        match &self.entries {
            Entries::Edn(reader) => reader.maps.layout(),
            Entries::Json(reader) => reader.maps.layout(),
            Entries::Log(reader) => reader.table.as_ref()?.maps.layout(),
            Entries::Awdit(_) | Entries::Plume(_) => None,
        }
    }

    /// The first hundred log lines skipped so far that look like damaged operations.
    ///
    /// ```
    /// use glomers_check::formats::Reader;
    /// let log = "0 :invoke :write 1\nx :ok :write 1\n0 :ok :write 1\n";
    /// let mut reader = Reader::new(log.as_bytes())?;
    /// assert_eq!(reader.by_ref().count(), 2);
    /// let note = reader.notes()[0].to_string();
    /// assert_eq!(
    ///     note,
    ///     "Line 2 was skipped, but it looks like a damaged operation: \
    ///      \"x :ok :write 1\"."
    /// );
    /// # Ok::<(), glomers_check::HistoryError>(())
    /// ```
    pub fn notes(&self) -> &[Note] {
        &self.notes.kept
    }

    /// The total number of notes, including those that [`Reader::notes`] leaves out.
    pub fn note_count(&self) -> usize {
        self.notes.count
    }

    fn next_operation(&mut self) -> Result<Option<Operation>, HistoryError> {
        match &mut self.entries {
            Entries::Edn(reader) => reader.next_operation(),
            Entries::Json(reader) => reader.next_operation(),
            Entries::Log(reader) => reader.next_operation(&mut self.notes),
            Entries::Awdit(reader) => reader.next_operation(),
            Entries::Plume(reader) => reader.next_operation(),
        }
    }
}

impl<R: BufRead> Iterator for Reader<R> {
    type Item = Result<Operation, HistoryError>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.has_failed {
            return None;
        }
        let result = self.next_operation();
        self.has_failed = result.is_err();
        result.transpose()
    }
}

/// The first 80 characters of a line, for an error.
fn excerpt(line: &str) -> String {
    const LIMIT: usize = 80;
    match line.char_indices().nth(LIMIT) {
        Some((end, _)) => format!("{}…", &line[..end]),
        None => line.to_owned(),
    }
}

/// A reader of any source.
pub type AnyReader = Reader<BufReader<Box<dyn Read>>>;

/// [`Iterator::next`], compiled in this crate, which is optimized even if the caller is not.
#[inline(never)]
pub fn read_next(reader: &mut AnyReader) -> Option<Result<Operation, HistoryError>> {
    reader.next()
}
