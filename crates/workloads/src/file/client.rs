//! The client of a workload file.

use glomers_check::{Operation, OperationKind, Value};

use super::functions::Output;
use super::pattern::Pattern;
use super::{FileOperation, FileWorkload, payload};
use crate::clients::{Client, Completion, Connection, RequestFailure, complete};
use crate::transactions::with_keywords;

pub(super) struct FileClient(pub(super) &'static FileWorkload);

impl FileClient {
    fn operation(&self, f: &str) -> Option<&'static FileOperation> {
        self.0.operations.iter().find(|described| described.function.name == f)
    }
}

impl Client for FileClient {
    fn check(&self, f: &str, value: &Value) -> Result<(), String> {
        if self.operation(f).is_some_and(|described| described.takes(value)) {
            return Ok(());
        }
        let forms: Vec<String> = self.0.operations.iter().map(FileOperation::form).collect();
        Err(forms.join(" or "))
    }

    fn invoke(&self, connection: Connection, operation: Operation) -> Completion {
        let workload = self.0;
        let described =
            self.operation(&operation.f).unwrap_or_else(|| panic!("`check` refuses {operation}"));
        Box::pin(async move {
            let (key, argument) = described.split(&operation.value);
            let mut variables = described.function.takes.parts(&argument);
            variables.extend(key.clone().map(|key| ("key", key)));
            let request = payload(&described.request, &variables);
            let (kind, replies) = (described.rpc.name, &described.replies);
            match connection.call_any(kind, &request, replies, workload.timeout).await {
                Ok((reply, body)) => {
                    let (outcome, fields) = &described.meanings[reply];
                    if *outcome == OperationKind::Ok {
                        let find =
                            |(name, part): &(&str, Pattern)| part.find("value", body.get(name)?);
                        let output = fields.iter().find_map(find).cloned().unwrap_or_default();
                        return described.succeeded(operation, key, output);
                    }
                    let error = Value::from(replies[reply].name);
                    Operation { kind: *outcome, error: Some(error), ..operation }
                }
                Err(failure) => {
                    let outcome = match &failure {
                        RequestFailure::Error(error) => described.errors.get(&error.code.0),
                        _ => None,
                    };
                    if outcome == Some(&OperationKind::Ok) {
                        return described.succeeded(operation, key, Value::Nil);
                    }
                    let ended = complete(operation, Err(failure), described.function.is_read);
                    Operation { kind: outcome.copied().unwrap_or(ended.kind), ..ended }
                }
            }
        })
    }
}

impl FileOperation {
    /// Whether its client can invoke it with this value.
    fn takes(&self, value: &Value) -> bool {
        let (key, argument) = self.split(value);
        key.is_some() == self.has_key && self.function.takes.fits(&argument)
    }

    /// The operation's syntax in a replay, such as `write [KEY VALUE]`.
    fn form(&self) -> String {
        let argument = self.function.takes.form();
        match self.has_key {
            true => format!("`{} [KEY {argument}]`", self.function.name),
            false => format!("`{} {argument}`", self.function.name),
        }
    }

    /// The key of an operation, if it has one, and its argument.
    fn split(&self, value: &Value) -> (Option<Value>, Value) {
        match value.as_sequence() {
            Some([key, argument]) if self.has_key => (Some(key.clone()), argument.clone()),
            _ => (None, value.clone()),
        }
    }

    /// The successful completion of an operation, with the result from the reply.
    fn succeeded(&self, invoked: Operation, key: Option<Value>, output: Value) -> Operation {
        let value = match self.function.output {
            Output::Nothing => return Operation { kind: OperationKind::Ok, ..invoked },
            Output::Transaction => with_keywords(output),
            // As Maelstrom records it.
            Output::Value if self.function.name == "echo" => Value::record([("echo", output)]),
            _ => output,
        };
        let value = match key {
            Some(key) => Value::Vector(vec![key, value]),
            None => value,
        };
        Operation { kind: OperationKind::Ok, value, ..invoked }
    }
}
