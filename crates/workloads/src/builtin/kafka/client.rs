//! A consumer and producer in one: it remembers how far it has polled each of its keys, and commits
//! that after every poll.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use glomers_check::Process;
use glomers_protocol::ErrorCode;
use serde::Serialize;

use super::reached::{Offsets, highest};
use super::{ASSIGN, COMMIT_OFFSETS, LIST_COMMITTED_OFFSETS, POLL, SEND, SUBSCRIBE, TXN};
use crate::challenge_checks::LISTED_COMMITS;
use crate::prelude::*;

/// The clients of all processes.
pub(super) struct LogClient {
    /// The consumer state of each process. A process with an unknown outcome never returns, so its
    /// state is dropped.
    consumers: Rc<RefCell<BTreeMap<Process, Consumer>>>,
    /// Whether the completion of an `assign` has the committed offsets that the node listed.
    records_commits: bool,
}

#[derive(Default)]
struct Consumer {
    /// Where it polls next, for each of its keys.
    position: Offsets,
    /// The keys that it asks its group for, if it is in one.
    subscribed: Option<Vec<String>>,
    /// The committed offsets that the node has listed during the current operation.
    listed: Option<Value>,
}

#[derive(Serialize)]
struct WithOffsets<'a> {
    offsets: &'a Offsets,
}

#[derive(Serialize)]
struct WithKeys<'a> {
    keys: &'a [String],
}

impl LogClient {
    pub(super) fn new(records_commits: bool) -> Self {
        Self { consumers: Rc::default(), records_commits }
    }
}

impl Client for LogClient {
    fn check(&self, f: &str, value: &Value) -> Result<(), String> {
        let items = value.as_sequence().unwrap_or_default();
        let is_step = |step: &Value| match step.as_sequence() {
            Some([f, Value::String(_), _]) => f.as_keyword() == Some("send"),
            Some([f]) => f.as_keyword() == Some("poll"),
            _ => false,
        };
        let fits = match f {
            "crash" => true,
            "send" | "poll" | "txn" => !items.is_empty() && items.iter().all(is_step),
            _ if f == ASSIGN || f == SUBSCRIBE.name => {
                items.iter().all(|key| key.as_str().is_some())
            }
            _ => false,
        };
        let forms = "`send [[:send \"KEY\" MESSAGE]]`, `poll [[:poll]]`, `txn` with several of \
            these, `assign [\"KEY\"]`, `subscribe [\"KEY\"]` or `crash nil`";
        if fits { Ok(()) } else { Err(forms.to_owned()) }
    }

    fn invoke(&self, connection: Connection, operation: Operation) -> Completion {
        let consumers = Rc::clone(&self.consumers);
        let records_commits = self.records_commits;
        Box::pin(async move {
            let process = operation.process;
            let mut consumer = consumers.borrow_mut().remove(&process).unwrap_or_default();
            let is_idempotent = [ASSIGN, SUBSCRIBE.name, LIST_COMMITTED_OFFSETS.name]
                .contains(&operation.f.as_str());
            let mut ended = if operation.f == "crash" {
                Operation { kind: OperationKind::Info, ..operation }
            } else {
                let result = consumer.execute(&connection, &operation).await;
                complete(operation, result, is_idempotent)
            };
            if let Some(listed) = consumer.listed.take().filter(|_| records_commits) {
                ended.extra.push((LISTED_COMMITS.into(), listed));
            }
            if ended.kind != OperationKind::Info {
                consumers.borrow_mut().insert(process, consumer);
            }
            ended
        })
    }
}

impl Consumer {
    /// Executes the operation, and returns its value with the results filled in.
    async fn execute(
        &mut self,
        connection: &Connection,
        operation: &Operation,
    ) -> Result<Value, RequestFailure> {
        if operation.f == ASSIGN {
            self.assign(connection, operation).await?;
            return Ok(operation.value.clone());
        }
        if operation.f == SUBSCRIBE.name {
            self.subscribe(connection, keys_of(operation)).await?;
            return Ok(operation.value.clone());
        }
        if operation.f == LIST_COMMITTED_OFFSETS.name {
            return list_commits(connection, &keys_of(operation)).await;
        }
        let steps = operation.value.as_sequence().unwrap_or_default();
        let [step] = steps else { return self.transact(connection, steps).await };
        let done = match as_send(step) {
            Some(send) => sent(send, send_message(connection, send).await?),
            None => polled(self.poll(connection).await?),
        };
        Ok(Value::Vector(vec![done]))
    }

    /// Sends several messages, polls before that if there is such a step, and commits what was
    /// polled.
    async fn transact(
        &mut self,
        connection: &Connection,
        steps: &[Value],
    ) -> Result<Value, RequestFailure> {
        let pairs = steps.iter().filter_map(as_send).map(|[_, key, message]| [key, message]);
        let pairs = pairs.map(|pair| Value::Vector(pair.map(Value::clone).to_vec()));
        let sends = Value::Vector(pairs.collect());
        let polls = steps.iter().any(|step| as_send(step).is_none());
        let mut body = self
            .with_position(connection, async |position| {
                let position = position.iter().filter(|_| polls);
                let offsets =
                    position.map(|(key, offset)| (Value::from(key.as_str()), Value::from(*offset)));
                let request =
                    fields([("offsets", &Value::Map(offsets.collect())), ("sends", &sends)]);
                connection.call(&TXN, &request, DEFAULT_TIMEOUT).await
            })
            .await?;
        let messages = body.remove("msgs").unwrap_or_default();
        self.advance(highest(&messages));
        let offsets = body.remove("offsets").unwrap_or_default();
        let mut offsets = offsets.as_sequence().unwrap_or_default().iter();
        let done = steps.iter().map(|step| match as_send(step) {
            Some(send) => sent(send, offsets.next().cloned().unwrap_or_default()),
            None => polled(messages.clone()),
        });
        Ok(Value::Vector(done.collect()))
    }

    /// Assigns these keys. Each is polled from the client's own position, else from the committed
    /// offset, else from the beginning.
    async fn assign(
        &mut self,
        connection: &Connection,
        operation: &Operation,
    ) -> Result<(), RequestFailure> {
        let keys = keys_of(operation);
        if operation.get("seek-to-beginning?").is_some() {
            self.position = keys.into_iter().map(|key| (key, 0)).collect();
            return Ok(());
        }
        let listed = list_commits(connection, &keys).await?;
        let committed = offsets(&listed);
        self.listed = Some(listed);
        let of = |key: &String| {
            self.position.get(key).or_else(|| committed.get(key)).copied().unwrap_or(0)
        };
        self.position = keys.iter().map(|key| (key.clone(), of(key))).collect();
        Ok(())
    }

    /// Asks the group for these keys, and takes over the keys and offsets that it is given.
    async fn subscribe(
        &mut self,
        connection: &Connection,
        keys: Vec<String>,
    ) -> Result<(), RequestFailure> {
        let mut body =
            connection.call(&SUBSCRIBE, &WithKeys { keys: &keys }, DEFAULT_TIMEOUT).await?;
        self.position = offsets(&body.remove("offsets").unwrap_or_default());
        self.subscribed = Some(keys);
        Ok(())
    }

    /// Polls, commits the offsets of the returned messages, and advances.
    async fn poll(&mut self, connection: &Connection) -> Result<Value, RequestFailure> {
        let mut body = self
            .with_position(connection, async |offsets| {
                connection.call(&POLL, &WithOffsets { offsets }, DEFAULT_TIMEOUT).await
            })
            .await?;
        let messages = body.remove("msgs").unwrap_or_default();
        let polled = highest(&messages);
        if !polled.is_empty() {
            let request = WithOffsets { offsets: &polled };
            let committed = connection.call(&COMMIT_OFFSETS, &request, DEFAULT_TIMEOUT).await;
            // If the commit fails, the client does not advance, so nothing is skipped. In a group
            // the commit may have succeeded without a reply. No client then polls these messages
            // again, so they must be in the history.
            if self.subscribed.is_none() {
                committed?;
            }
        }
        self.advance(polled);
        Ok(messages)
    }

    /// Requests messages from the client's position. If its group has rebalanced, it subscribes
    /// again and retries once.
    async fn with_position(
        &mut self,
        connection: &Connection,
        ask: impl AsyncFn(&Offsets) -> Result<Value, RequestFailure>,
    ) -> Result<Value, RequestFailure> {
        let answer = ask(&self.position).await;
        let is_outdated = matches!(
            &answer,
            Err(RequestFailure::Error(error)) if error.code == ErrorCode::PRECONDITION_FAILED
        );
        let Some(keys) = self.subscribed.clone().filter(|_| is_outdated) else { return answer };
        self.subscribe(connection, keys).await?;
        ask(&self.position).await
    }

    fn advance(&mut self, polled: Offsets) {
        for (key, offset) in polled {
            let next = self.position.entry(key).or_insert(0);
            *next = (*next).max(offset.saturating_add(1));
        }
    }
}

/// The parts of a step that sends: `:send`, the key and the message. Every other step polls.
fn as_send(step: &Value) -> Option<&[Value; 3]> {
    step.as_sequence()?.try_into().ok()
}

/// A step that sent a message, with the offset that the message got.
fn sent([send, key, message]: &[Value; 3], offset: Value) -> Value {
    Value::Vector(vec![send.clone(), key.clone(), Value::Vector(vec![offset, message.clone()])])
}

/// A poll step, with the returned messages.
fn polled(messages: Value) -> Value {
    Value::Vector(vec![Value::keyword("poll"), messages])
}

fn keys_of(operation: &Operation) -> Vec<String> {
    let keys = operation.value.as_sequence().unwrap_or_default();
    keys.iter().filter_map(|key| key.as_str().map(str::to_owned)).collect()
}

/// The offset of each key in a reply.
fn offsets(reply: &Value) -> Offsets {
    let offset = |(key, offset): &(Value, Value)| {
        Some((key.as_str()?.to_owned(), i64::try_from(offset.as_int()?).ok()?))
    };
    reply.as_map().unwrap_or_default().iter().filter_map(offset).collect()
}

async fn list_commits(connection: &Connection, keys: &[String]) -> Result<Value, RequestFailure> {
    let request = WithKeys { keys };
    let mut body = connection.call(&LIST_COMMITTED_OFFSETS, &request, DEFAULT_TIMEOUT).await?;
    Ok(body.remove("offsets").unwrap_or_default())
}

async fn send_message(
    connection: &Connection,
    [_, key, message]: &[Value; 3],
) -> Result<Value, RequestFailure> {
    let request = fields([("key", key), ("msg", message)]);
    let mut body = connection.call(&SEND, &request, DEFAULT_TIMEOUT).await?;
    Ok(body.remove("offset").unwrap_or_default())
}
