//! Histories of short lines.

use glomers_check::{History, Operation, OperationKind, Value, edn};

/// A history of lines such as `0 ok add 7`, a millisecond apart; `final` stands for `read` with
/// `:final? true`.
pub(crate) fn history(lines: &[&str]) -> History {
    let entry = |(index, line): (usize, &&str)| {
        let [process, kind, f, value] = line.splitn(4, ' ').collect::<Vec<_>>()[..] else {
            panic!("four parts in {line}")
        };
        let (f, last) = if f == "final" { ("read", ", :final? true") } else { (f, "") };
        let time_ns = index * 1_000_000;
        format!(
            "{{:index {index}, :time {time_ns}, :type :{kind}, :process {process}, :f :{f}, :value \
             {value}{last}}}\n"
        )
    };
    History::from_edn(&lines.iter().enumerate().map(entry).collect::<String>()).expect("a history")
}

/// A history of sequential operations, half a second apart. Each line is a completion such as
/// `0 ok add 7`, and its invocation is derived from it. `timeout` is a read that timed out.
/// `final` and `final-poll` are a read and a poll at the end of a run.
pub(crate) fn sequential(lines: &[impl AsRef<str>]) -> History {
    let mut operations = Vec::new();
    for line in lines {
        let line = line.as_ref();
        let [process, kind, f, value] = line.splitn(4, ' ').collect::<Vec<_>>()[..] else {
            panic!("four parts in {line}")
        };
        let value = edn::read(value).expect("EDN");
        let (f, extra) = match f {
            "final" => ("read", vec![("final?".into(), true.into())]),
            "final-poll" => ("poll", vec![("poll-ms".into(), 1000.into())]),
            f => (f, Vec::new()),
        };
        let process = process.parse().expect("a number");
        let invocation = Operation { extra, ..Operation::invoke(process, f, request(f, &value)) };
        let completion = match (kind, f) {
            ("timeout", "poll") => timed_out(&invocation, OperationKind::Info),
            ("timeout", _) => timed_out(&invocation, OperationKind::Fail),
            (kind, _) => {
                invocation.completed(OperationKind::from_name(kind).expect("a kind"), value)
            }
        };
        operations.extend([invocation, completion]);
    }
    let at = |(index, operation): (u64, Operation)| operation.at(index, (index + 1) * 500_000_000);
    History::new((0..).zip(operations).map(at).collect())
}

fn timed_out(invocation: &Operation, kind: OperationKind) -> Operation {
    invocation.completed(kind, invocation.value.clone()).with_error(Value::keyword("net-timeout"))
}

/// The value of the invocation that a completion with this value answers.
fn request(f: &str, value: &Value) -> Value {
    let step = |step: &Value| match step.as_sequence().expect("a step") {
        [f, key, _] if f.as_keyword() == Some("r") => vec![f.clone(), key.clone(), Value::Nil],
        [f, key, Value::Vector(sent)] => vec![f.clone(), key.clone(), sent[1].clone()],
        [f, _] => vec![f.clone()],
        step => step.to_vec(),
    };
    match f {
        "read" | "generate" | "dequeue" => Value::Nil,
        "txn" | "send" | "poll" => {
            value.as_sequence().expect("steps").iter().map(step).collect::<Vec<_>>().into()
        }
        _ => value.clone(),
    }
}
