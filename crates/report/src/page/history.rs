//! The history as the page's scripts read it.

use glomers_check::{Operation, Process, Value};
use serde::Deserialize;
use serde_json::json;

use crate::escape::shortened;

/// The maximum length of a value as text, in characters.
const MAX_VALUE: usize = 400;
/// The maximum size of a value as JSON, in bytes. Longer ones are left out.
const MAX_JSON: usize = 200_000;

/// How values are written.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Values {
    /// As a string of EDN, shortened.
    #[default]
    Text,
    /// As a string of JSON, shortened.
    JsonText,
    /// As JSON.
    Json,
}

/// An entry of the history as one line.
pub(crate) fn history_line(operation: &Operation, values: Values) -> String {
    let process = match operation.process {
        Process::Client(number) => Some(number),
        Process::Nemesis => None,
    };
    let shown = |value: &Value| match values {
        Values::JsonText => shortened(&value.to_json(), MAX_VALUE),
        Values::Text | Values::Json => shortened(&value.to_string(), MAX_VALUE),
    };
    let error = operation.error.as_ref().map(shown);
    let function = json!(shortened(&operation.f, MAX_VALUE));
    let [process, error] = [json!(process), json!(error)];
    let value = match values {
        Values::Text | Values::JsonText => Some(json!(shown(&operation.value)).to_string()),
        Values::Json => Some(operation.value.to_json()).filter(|value| value.len() <= MAX_JSON),
    };
    let (index, time_ns, kind) = (operation.index, operation.time_ns, operation.kind.name());
    let mut line = format!("[{index},{time_ns},{process},\"{kind}\",{function}");
    // A value that is too long is left out, and so is the error after it.
    if let Some(value) = value {
        line.push_str(&format!(",{value},{error}"));
    }
    line.push_str("]\n");
    line
}
