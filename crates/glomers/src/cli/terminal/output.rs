//! All writes to stdout and stderr.
//!
//! Results go to stdout, and the command fails if they can't be written. Everything else goes to
//! stderr, where a full disk or a closed terminal must not end a run. `clippy.toml` forbids the
//! print macros, which panic in both cases.

use std::borrow::Cow;
use std::io::{self, Write};

use glomers_platform::shell;
pub(crate) use glomers_platform::tty::columns;
use glomers_protocol::text;
use glomers_report::junit::{self, Case};

use super::{bar, workflow};
use crate::cli::error::{CliError, OutputError};
use crate::text::wrap;

/// Prints results on stdout, in color on a terminal. A closed pipe, as in `glomers doc | head`, is
/// not an error.
///
/// # Errors
/// When stdout can't be written, such as on a full disk.
pub(crate) fn print(text: &str) -> Result<(), OutputError> {
    write_out(&for_display(text, columns(&io::stdout())))
}

/// Prints text without wrapping it or rewriting its commands.
///
/// # Errors
/// As [`print`].
pub(crate) fn print_page(text: &str) -> Result<(), OutputError> {
    write_out(&harmless(text))
}

/// Prints any number of lines like [`print_page`], until the reader closes the pipe.
///
/// # Errors
/// As [`print`].
pub(crate) fn print_lines(lines: &mut dyn Iterator<Item = String>) -> Result<(), OutputError> {
    const LINES_PER_WRITE: usize = 256;
    let mut chunks = std::iter::from_fn(|| {
        let chunk: String = lines.take(LINES_PER_WRITE).map(|line| line + "\n").collect();
        (!chunk.is_empty()).then_some(chunk)
    });
    unless_closed(chunks.try_for_each(|chunk| write(&harmless(&chunk))))
}

/// Text whose lines fit the terminal and whose commands can be pasted.
fn for_display(text: &str, columns: Option<usize>) -> String {
    harmless(&wrap::fit(&shell::with_own_name(text), columns)).into_owned()
}

/// Defuses text so that a CI server does not mistake it for a command.
fn harmless(text: &str) -> Cow<'_, str> {
    if workflow::is_here() { Cow::Owned(workflow::defuse(text)) } else { Cow::Borrowed(text) }
}

fn write_out(text: &str) -> Result<(), OutputError> {
    unless_closed(write(text))
}

fn write(text: &str) -> io::Result<()> {
    bar::above(|| {
        let mut stdout = anstream::stdout().lock();
        stdout.write_all(text.as_bytes()).and_then(|()| stdout.flush())
    })
}

fn unless_closed(written: io::Result<()>) -> Result<(), OutputError> {
    match written {
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => Err(OutputError(error)),
        _ => Ok(()),
    }
}

/// Prints a JSON or EDN document without changing its meaning. It may quote nodes, so invisible
/// characters are escaped.
///
/// # Errors
/// As [`print`].
pub(crate) fn print_document(text: &str) -> Result<(), OutputError> {
    // GitHub's runner obeys `##[` anywhere in a line. In a document it occurs only in strings.
    let text = text::escape_document(text);
    if workflow::is_here() {
        write_out(&text.replace("##[", r"#\u0023["))
    } else {
        write_out(&text)
    }
}

/// Prints a JUnit report, which is the same on a terminal, in a file and on a CI server.
///
/// # Errors
/// As [`print`].
pub(crate) fn print_junit<'a>(
    suite: &str,
    cases: impl IntoIterator<Item = Case<'a>>,
) -> Result<(), CliError> {
    let xml = junit::report(suite, cases)?;
    Ok(write_out(&xml.replace("##[", "##&#91;"))?)
}

/// Prints a line on stderr, if it can be written.
pub(crate) fn note(line: &str) {
    command(&for_display(line, columns(&io::stderr())));
}

/// Prints a command for the CI server on stderr.
pub(crate) fn command(line: &str) {
    let _ = bar::above(|| writeln!(anstream::stderr().lock(), "{line}"));
}

/// A writer for stderr that prints above the status line.
pub(crate) struct Above;

impl Write for Above {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        bar::above(|| io::stderr().write(bytes))
    }

    fn flush(&mut self) -> io::Result<()> {
        io::stderr().flush()
    }
}
