//! Operations: the requests of clients and their outcomes.

use std::fmt::{self, Write};

use serde::{Deserialize, Serialize};

use crate::edn::write_value;
use crate::{Name, Value};

/// One entry of a history: an invocation or a completion.
///
/// An operation is two entries of one process: an [`OperationKind::Invoke`] and its completion. A
/// process that ends with [`OperationKind::Info`] never appears again, since its operation may
/// still be running.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Operation {
    /// The position in the history, from 0. It decides the order of events; times do not.
    pub index: u64,
    /// Nanoseconds since the run began.
    pub time_ns: u64,
    /// Whether the operation begins here, or how it ended.
    pub kind: OperationKind,
    /// The process that performs the operation.
    pub process: Process,
    /// The function: `read`, `write`, `txn`.
    pub f: Name,
    /// The argument or the result.
    pub value: Value,
    /// The error, if the operation did not succeed.
    pub error: Option<Value>,
    /// Extra fields that some workloads and clients record, such as `:final?` and `:exception`.
    pub extra: Vec<(Name, Value)>,
}

/// Whether an operation begins or how it ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum OperationKind {
    /// The operation begins.
    Invoke,
    /// The operation took effect.
    Ok,
    /// The operation did not take effect, and never will.
    Fail,
    /// Unknown: it may have happened, may happen at any later time, or never.
    Info,
}

/// The errors with which a node refuses an operation because of its current state, as histories
/// name them.
pub const REFUSALS: [&str; 4] =
    ["key-does-not-exist", "key-already-exists", "precondition-failed", "txn-conflict"];

/// The performer of an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Process {
    /// A client, which does one operation at a time.
    Client(u64),
    /// The fault injector. Both entries of its operations are [`OperationKind::Info`].
    Nemesis,
}

impl Operation {
    /// The client's name or number in the file from which the entry was read.
    pub fn client_name(&self) -> String {
        let Some(name) = self.get("process-name") else { return self.process.to_string() };
        name.as_keyword().or_else(|| name.as_str()).map_or_else(|| name.to_string(), str::to_owned)
    }

    /// Creates a client invocation with index and time 0.
    ///
    /// ```
    /// use glomers_check::Operation;
    /// let read = Operation::invoke(3, "read", ()).at(0, 1_000);
    /// assert_eq!(
    ///     read.to_string(),
    ///     "{:index 0, :time 1000, :type :invoke, :process 3, :f :read, :value nil}"
    /// );
    /// ```
    pub fn invoke(client: u64, f: impl Into<Name>, value: impl Into<Value>) -> Self {
        Self {
            index: 0,
            time_ns: 0,
            kind: OperationKind::Invoke,
            process: Process::Client(client),
            f: f.into(),
            value: value.into(),
            error: None,
            extra: Vec::new(),
        }
    }

    /// Creates a nemesis entry with index and time 0.
    ///
    /// ```
    /// use glomers_check::Operation;
    /// let healed = Operation::nemesis("stop-partition", ()).at(4, 1_000);
    /// let line =
    ///     "{:index 4, :time 1000, :type :info, :process :nemesis, \
    ///      :f :stop-partition, :value nil}";
    /// assert_eq!(healed.to_string(), line);
    /// ```
    pub fn nemesis(f: impl Into<Name>, value: impl Into<Value>) -> Self {
        Self { kind: OperationKind::Info, process: Process::Nemesis, ..Self::invoke(0, f, value) }
    }

    /// Creates the completion of this operation, with the returned value.
    #[must_use]
    pub fn completed(&self, kind: OperationKind, value: impl Into<Value>) -> Self {
        Self { kind, value: value.into(), ..self.clone() }
    }

    /// Sets the index and the time.
    #[must_use]
    pub fn at(mut self, index: u64, time_ns: u64) -> Self {
        self.index = index;
        self.time_ns = time_ns;
        self
    }

    /// Sets the error.
    #[must_use]
    pub fn with_error(mut self, error: impl Into<Value>) -> Self {
        self.error = Some(error.into());
        self
    }

    /// Looks up an extra field.
    pub fn get(&self, key: &str) -> Option<&Value> {
        self.extra.iter().find_map(|(name, value)| (name == key).then_some(value))
    }

    /// Whether the entry is an invocation.
    pub fn is_invoke(&self) -> bool {
        self.kind == OperationKind::Invoke
    }

    /// Whether the entry is a successful completion.
    pub fn is_ok(&self) -> bool {
        self.kind == OperationKind::Ok
    }

    /// The name of the error with which a node answered, such as `precondition-failed`.
    pub fn error_name(&self) -> Option<&str> {
        self.error.as_ref()?.as_sequence()?.first()?.as_keyword()
    }

    /// Whether the client gave up waiting for the reply.
    pub(crate) fn has_timed_out(&self) -> bool {
        self.error.as_ref().and_then(Value::as_keyword) == Some("net-timeout")
    }

    /// Replaces `edn` and `text` with the entry's lines of `history.edn` and `history.txt`, without
    /// their newlines.
    pub fn history_lines(&self, edn: &mut String, text: &mut String) {
        edn.clear();
        text.clear();
        let written = self.write_edn(edn).and_then(|()| self.write_text(text));
        written.expect("writing to a string cannot fail");
    }

    /// The last line of the exception's message, if the client gave up on an unusable reply.
    pub fn exception(&self) -> Option<&str> {
        let exception = self.get("exception")?.get("via")?.as_sequence()?.first()?;
        let line =
            exception.get("message")?.as_str()?.lines().rfind(|line| !line.trim().is_empty())?;
        // Earlier versions wrote this prefix.
        Some(line.trim().trim_start_matches("which is wrong: "))
    }

    /// Whether a node refused the operation because of its current state, such as a compare-and-set
    /// that found another value. This is an ordinary result: see [`REFUSALS`].
    pub fn is_refused(&self) -> bool {
        self.kind == OperationKind::Fail
            && self.error_name().is_some_and(|error| REFUSALS.contains(&error))
    }

    /// Whether the process is a client rather than the nemesis.
    pub fn is_client(&self) -> bool {
        matches!(self.process, Process::Client(_))
    }

    /// The entry as a map, in the order in which upstream writes the keys.
    pub fn to_value(&self) -> Value {
        let mut map = Value::record([
            ("index", Value::from(self.index)),
            ("time", Value::from(self.time_ns)),
            ("type", Value::keyword(self.kind.name())),
            ("process", self.process.to_value()),
            ("f", Value::Keyword(self.f.clone())),
            ("value", self.value.clone()),
        ]);
        if let Value::Map(entries) = &mut map {
            entries.extend(
                self.extra
                    .iter()
                    .map(|(name, value)| (Value::Keyword(name.clone()), value.clone())),
            );
            entries.extend(self.error.iter().map(|error| (Value::keyword("error"), error.clone())));
        }
        map
    }

    /// The entry as upstream shows it among results: the map of [`Operation::to_value`], with its
    /// tag.
    ///
    /// ```
    /// use glomers_check::Operation;
    /// assert!(
    ///     Operation::invoke(0, "read", ())
    ///         .to_tagged_value()
    ///         .to_string()
    ///         .starts_with("#jepsen.history.Op{:index 0,")
    /// );
    /// ```
    pub fn to_tagged_value(&self) -> Value {
        Value::Tagged(Box::new((Name::from_static("jepsen.history.Op"), self.to_value())))
    }

    /// The entry's line of `history.txt`, without its newline: process, type, function, value and
    /// error between tabs.
    ///
    /// ```
    /// use glomers_check::{Operation, OperationKind};
    /// let write =
    ///     Operation::invoke(0, "write", 5).completed(OperationKind::Info, 5).with_error("lost");
    /// assert_eq!(write.to_text_line(), "0\t:info\t:write\t5\tlost");
    /// ```
    pub fn to_text_line(&self) -> String {
        const USUAL_BYTES: usize = 128;
        let mut line = String::with_capacity(USUAL_BYTES);
        self.write_text(&mut line).expect("writing to a string cannot fail");
        line
    }

    /// Appends the entry's line of `history.txt`.
    pub(crate) fn write_text(&self, line: &mut String) -> fmt::Result {
        match self.process {
            Process::Client(number) => line.push_str(itoa::Buffer::new().format(number)),
            Process::Nemesis => line.push_str(":nemesis"),
        }
        line.extend(["\t:", self.kind.name(), "\t:", &self.f, "\t"]);
        write_value(line, &self.value)?;
        let Some(error) = &self.error else { return Ok(()) };
        line.push('\t');
        // Upstream prints a string error without quotes.
        let Value::String(text) = error else { return write_value(line, error) };
        line.extend(
            text.chars().map(|character| if character.is_control() { ' ' } else { character }),
        );
        Ok(())
    }

    /// Writes the entry's line of `history.edn`.
    pub(crate) fn write_edn(&self, out: &mut impl Write) -> fmt::Result {
        // Write numbers as values, so that one beyond 64 bits gets the suffix that EDN requires.
        out.write_str("{:index ")?;
        write_value(out, &self.index.into())?;
        out.write_str(", :time ")?;
        write_value(out, &self.time_ns.into())?;
        out.write_str(", :type :")?;
        out.write_str(self.kind.name())?;
        out.write_str(", :process ")?;
        write_value(out, &self.process.to_value())?;
        out.write_str(", :f :")?;
        out.write_str(&self.f)?;
        out.write_str(", :value ")?;
        write_value(out, &self.value)?;
        for (name, value) in &self.extra {
            write!(out, ", :{name} {value}")?;
        }
        if let Some(error) = &self.error {
            write!(out, ", :error {error}")?;
        }
        out.write_char('}')
    }
}

impl fmt::Display for Operation {
    /// The entry's line of `history.edn`, without its newline.
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.write_edn(formatter)
    }
}

impl OperationKind {
    /// The name that histories use.
    pub fn name(self) -> &'static str {
        match self {
            Self::Invoke => "invoke",
            Self::Ok => "ok",
            Self::Fail => "fail",
            Self::Info => "info",
        }
    }

    /// Parses the name of a kind.
    pub fn from_name(name: &str) -> Option<Self> {
        [Self::Invoke, Self::Ok, Self::Fail, Self::Info]
            .into_iter()
            .find(|kind| kind.name() == name)
    }
}

impl fmt::Display for OperationKind {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.name())
    }
}

impl Process {
    /// The process as histories write it: a number, or `:nemesis`.
    pub fn to_value(self) -> Value {
        match self {
            Self::Client(number) => Value::from(number),
            Self::Nemesis => Value::keyword("nemesis"),
        }
    }
}

impl fmt::Display for Process {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Client(number) => write!(formatter, "{number}"),
            Self::Nemesis => formatter.write_str(":nemesis"),
        }
    }
}
