//! The options of `glomers check` that say which spans of an OpenTelemetry trace are operations.

use std::time::Duration;

use clap::Args;
use glomers_check::Value;
use glomers_check::formats::otlp::Mapping;

use crate::cli::args::values;

/// `--otlp` and the options that depend on it.
#[derive(Debug, Args)]
#[command(next_help_heading = "Traces")]
pub(super) struct TraceArguments {
    /// Read the files as OpenTelemetry traces, with spans as operations. The format is the JSON of
    /// the collector's file exporter. The options below name attributes of a span or of its
    /// resource.
    #[arg(long)]
    otlp: bool,

    /// The attribute with the operation, such as read. Spans without it are skipped. The default is
    /// the span's name.
    #[arg(long, value_name = "ATTRIBUTE", requires = "otlp")]
    operation: Option<String>,

    /// The attribute with the key. Every operation must have it.
    #[arg(long, value_name = "ATTRIBUTE", requires = "otlp")]
    key: Option<String>,

    /// The attribute with the argument, such as the value to write.
    #[arg(long, value_name = "ATTRIBUTE", requires = "otlp")]
    value: Option<String>,

    /// The attribute with the result, such as the value read. If a span lacks it, --value is used.
    #[arg(long, value_name = "ATTRIBUTE", requires = "otlp")]
    result: Option<String>,

    /// The result of a span that has neither attribute, as EDN. For example, nil. Without this
    /// option, such a span is an error.
    #[arg(long, value_name = "VALUE", requires = "otlp", value_parser = values::edn)]
    absent: Option<Value>,

    /// The attributes that identify a client. Separate them with commas. A client runs one
    /// operation at a time. Without this option, operations are ordered only by time.
    #[arg(long, value_name = "ATTRIBUTE,…", requires = "otlp", value_delimiter = ',')]
    process: Vec<String>,

    /// Attribute values that mark a definite failure. For example,
    /// error.type=conflict,http.response.status_code=409.
    #[arg(
        long,
        value_name = "ATTRIBUTE=VALUE,…",
        requires = "otlp",
        value_delimiter = ',',
        value_parser = parse_pair
    )]
    failures: Vec<(String, String)>,

    /// The maximum clock skew between two services. It is in milliseconds or has a unit. Each
    /// operation is extended by this much.
    #[arg(
        long,
        value_name = "MS",
        requires = "otlp",
        conflicts_with = "process",
        value_parser = values::milliseconds
    )]
    clock_error: Option<Duration>,
}

impl TraceArguments {
    /// The mapping for traces, or `None` without `--otlp`. If `functions` is not empty, only their
    /// spans are operations.
    pub(super) fn mapping(&self, functions: &[(String, String)]) -> Option<Mapping> {
        let clock_error = self.clock_error.unwrap_or_default();
        self.otlp.then(|| Mapping {
            operation: self.operation.clone(),
            functions: functions.to_vec(),
            key: self.key.clone(),
            value: self.value.clone(),
            result: self.result.clone(),
            absent: self.absent.clone(),
            process: self.process.clone(),
            failures: self.failures.clone(),
            clock_error_ns: u64::try_from(clock_error.as_nanos()).unwrap_or(u64::MAX),
        })
    }
}

/// Parses `NAME=MEANING`. Splits at the last `=`, because names in traces may contain one.
pub(super) fn parse_pair(text: &str) -> Result<(String, String), String> {
    match text.rsplit_once('=') {
        Some((name, meaning)) if !name.trim().is_empty() && !meaning.trim().is_empty() => {
            Ok((name.trim().to_owned(), meaning.trim().to_owned()))
        }
        _ => Err("expected NAME=VALUE".to_owned()),
    }
}
