//! Tests each checker with its own file, against a correct and a broken server, and the errors for
//! invalid files.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::mem;
use std::rc::Rc;
use std::time::Duration;

use glomers_check::Validity;
use glomers_node::{ErrorCode, Router, RpcError, messages};
use glomers_workbench::{Outcome, Simulation};
use glomers_workloads::file::functions::{self, Argument, DataType, Output};
use glomers_workloads::file::read;
use serde_json::{Value as Json, json};

messages! {
    "ask" struct Ask { f: String, #[serde(default)] value: Json }
        => "ask_ok" struct Answer { value: Json };
}

/// A server for any checker. All servers of a run share one object.
struct Server {
    checker: &'static str,
    is_wrong: bool,
    object: Rc<RefCell<Object>>,
}

#[derive(Default)]
struct Object {
    items: Vec<Json>,
    registers: BTreeMap<String, Json>,
    former: Json,
    sum: i64,
    is_held: bool,
}

impl Server {
    async fn ask(&self, Ask { f, value }: Ask) -> Result<Answer, RpcError> {
        let mut object = self.object.borrow_mut();
        let refused = |is_refused| match is_refused {
            true => Err(RpcError::new(ErrorCode::PRECONDITION_FAILED, "not now")),
            false => Ok(Json::Null),
        };
        let value = match (f.as_str(), self.checker) {
            (_, "stats") => refused(self.is_wrong)?,
            ("acquire", _) => refused(mem::replace(&mut object.is_held, true) && !self.is_wrong)?,
            ("release", _) => refused(!mem::replace(&mut object.is_held, false))?,
            ("generate", _) => json!(if self.is_wrong { 7 } else { object.next() }),
            ("echo", _) if self.is_wrong => json!("something else"),
            ("echo", _) => value,
            ("txn", _) | (_, "long-fork") => object.transact(&value, self.is_wrong),
            (_, "register" | "cas-register") => object.register(&f, &value, self.is_wrong)?,
            ("add", "counter" | "pn-counter") => {
                object.sum += value.as_i64().expect("a number");
                Json::Null
            }
            ("read", "counter" | "pn-counter") => json!(object.sum + i64::from(self.is_wrong)),
            ("transfer", _) => Json::Null,
            // Nothing is ever transferred, which this checker does not mind.
            ("read", "bank") => {
                json!({"0": 10, "1": 10 + if self.is_wrong { object.next() % 2 } else { 0 }})
            }
            ("read", _) => {
                json!(object.items[usize::from(self.is_wrong).min(object.items.len())..])
            }
            ("dequeue", _) if object.items.is_empty() => Json::Null,
            ("dequeue", _) if self.is_wrong && object.next() % 5 == 0 => object.items[0].clone(),
            ("dequeue", _) => object.items.remove(0),
            ("put", _) => {
                object.items = vec![value];
                Json::Null
            }
            _ => {
                object.items.push(value);
                Json::Null
            }
        };
        Ok(Answer { value })
    }
}

impl Object {
    fn next(&mut self) -> i64 {
        self.sum += 1;
        self.sum
    }

    fn register(&mut self, f: &str, value: &Json, is_wrong: bool) -> Result<Json, RpcError> {
        let register = self.registers.entry(String::new()).or_default();
        match f {
            "read" if is_wrong => return Ok(self.former.clone()),
            "read" => return Ok(register.clone()),
            "cas" if *register != value[0] => {
                return Err(RpcError::new(ErrorCode::PRECONDITION_FAILED, "it has another value"));
            }
            "cas" => self.former = mem::replace(register, value[1].clone()),
            "delete" => self.former = mem::take(register),
            _ => self.former = mem::replace(register, value.clone()),
        }
        Ok(Json::Null)
    }

    /// A broken server reads values that were never written.
    fn transact(&mut self, transaction: &Json, is_wrong: bool) -> Json {
        let step = |step: &Json| {
            let register = self.registers.entry(step[1].to_string()).or_default();
            match step[0].as_str() {
                Some("r") if is_wrong && register.is_array() => json!(["r", step[1], [1_000_000]]),
                Some("r") if is_wrong && !register.is_null() => json!(["r", step[1], 1_000_000]),
                Some("r") => json!(["r", step[1], register]),
                Some("append") => {
                    let mut items = register.as_array().cloned().unwrap_or_default();
                    items.push(step[2].clone());
                    *register = Json::Array(items);
                    step.clone()
                }
                _ => {
                    *register = step[2].clone();
                    step.clone()
                }
            }
        };
        transaction.as_array().expect("a list").iter().map(step).collect()
    }
}

/// A file with everything that a checker knows.
fn text(checker: &str, data_type: &DataType) -> String {
    let any = [functions::Function::any("poke")];
    let functions = if data_type.functions.is_empty() { &any[..] } else { data_type.functions };
    let operations = functions.iter().map(|function| {
        let value = match function.takes {
            Argument::Nothing => "",
            Argument::Change => r#", value = ["$from", "$to"]"#,
            Argument::Transfer => r#", value = ["$from", "$to", "$amount"]"#,
            _ => r#", value = "$value""#,
        };
        let output = if function.output == Output::Nothing { "$any" } else { "$value" };
        let name = function.name;
        format!(
            "[operations.{name}]\nrequest = {{ type = \"ask\", f = \"{name}\"{value} }}\nok = {{ \
             type = \"ask_ok\", value = \"{output}\" }}\n"
        )
    });
    format!("name = \"a-test\"\nchecker = \"{checker}\"\n{}", operations.collect::<String>())
}

fn run(text: &str, checker: &'static str, is_wrong: bool) -> Outcome {
    let object = Rc::new(RefCell::default());
    let simulation = Simulation::of_file(text).node_count(2).concurrency(4).rate_hz(50.0);
    simulation.time_limit(Duration::from_secs(3)).recovery_time(Duration::ZERO).run(move |_| {
        Router::new(Server { checker, is_wrong, object: Rc::clone(&object) }).on(Server::ask)
    })
}

#[test]
fn every_checker_works_with_a_workload_file() {
    for data_type in functions::ALL {
        for checker in data_type.checkers {
            let text = text(checker, data_type);
            let good = run(&text, checker, false);
            assert_eq!(
                good.validity,
                Validity::Valid,
                "{checker}: {}\n{:?}",
                good.sentence,
                good.findings
            );
            let bad = run(&text, checker, true);
            assert_eq!(
                bad.validity,
                Validity::Invalid,
                "{checker}: {}\n{:?}",
                bad.sentence,
                bad.findings
            );
        }
    }
}

#[test]
fn every_checker_is_in_the_reference_or_has_a_reason_not_to_be() {
    for entry in glomers_check::registry::ALL {
        let is_known =
            functions::ALL.iter().any(|data_type| data_type.checkers.contains(&entry.name));
        let is_excused = functions::UNSUPPORTED.iter().any(|(name, _)| *name == entry.name);
        assert!(is_known != is_excused, "{}", entry.name);
    }
}

const QUEUE: &str = r#"name = "jobs"
checker = "queue"

[operations.enqueue]
request = { type = "ask", f = "enqueue", value = "$value" }
ok = { type = "ask_ok", value = "$any" }
weight = 3

[operations.dequeue]
request = { type = "ask", f = "dequeue" }
ok = { type = "ask_ok", value = "$value" }
"#;

/// The errors for the queue's file after replacing `old` by `new`.
fn mistakes(old: &str, new: &str) -> Vec<String> {
    assert!(QUEUE.contains(old), "{old}");
    let error =
        read(&QUEUE.replacen(old, new, 1)).err().unwrap_or_else(|| panic!("{new} was accepted"));
    error.mistakes.iter().map(ToString::to_string).collect()
}

#[test]
fn each_error_has_its_position_and_what_was_expected() {
    for (old, new, expected) in [
        (
            "\"queue\"",
            "\"queu\"",
            "line 2, column 11: there is no checker \"queu\". Did you mean `queue`?",
        ),
        (
            "\"queue\"",
            "\"kafka\"",
            "line 2, column 11: the checker kafka can't be used in a workload file",
        ),
        ("\"jobs\"", "\"Jobs\"", "line 1, column 8: expected a name of lower-case letters"),
        ("\"jobs\"", "\"echo\"", "line 1, column 8: echo is a built-in workload"),
        ("name = \"jobs\"\n", "", "line 1, column 1: the file needs the key `name`: The name"),
        (
            ".dequeue]",
            ".deqeue]",
            "line 9, column 13: the checker queue has no operation deqeue. Did you mean `dequeue`?",
        ),
        (
            "weight",
            "wieght",
            "line 7, column 1: an operation has no key `wieght`. Did you mean `weight`?",
        ),
        (
            "weight = 3",
            "weight = -3",
            "line 7, column 10: expected an integer, 0 or more, found -3",
        ),
        (
            "\"$value\"",
            "\"$vlaue\"",
            "line 5, column 50: there is no variable `$vlaue` here. Did you mean `$value`?",
        ),
        (
            "\"$value\"",
            "5",
            "line 5, column 11: `$value` is missing: the node needs it for enqueue",
        ),
        (
            "ok = { type = \"ask_ok\", value = \"$value\" }",
            "ok = 20",
            "line 11, column 6: `$value` is missing",
        ),
        (
            "\"$any\" }",
            "\"$any\" }\nfail = { type = \"ask_ok\", value = 3 }",
            "line 7, column 8: this reply can never match",
        ),
        (
            "\"$any\" }",
            "\"$any\" }\nfail = { type = \"error\", code = 3 }",
            "line 7, column 17: an error is written as its code",
        ),
        ("\"$any\" }", "\"$any\" }\nfinal = true", "line 7, column 9: enqueue takes an argument"),
        ("\"$any\" }", "\"$any\" }\nvalues = []", "line 7, column 10: expected a list of values"),
        (
            "{ type = \"ask\", f = \"dequeue\" }",
            "{ f = \"dequeue\" }",
            "line 10, column 11: a message needs its `type`",
        ),
        ("f = \"dequeue\"", "msg_id = 3", "line 10, column 27: the protocol sets `msg_id`"),
        ("f = \"dequeue\"", "f = \"$key\"", "some requests have a `$key` and some have none"),
        ("[operations.enqueue]", "[operations.enqueue", "line 4, column "),
    ] {
        let said = mistakes(old, new);
        assert!(said.iter().any(|mistake| mistake.contains(expected)), "{new}: {said:?}");
    }
    let (start, _) = QUEUE.split_once("[operations.dequeue]").expect("it is there");
    let blind = read(start).err().expect("nothing can be wrong").to_string();
    assert!(
        blind.contains("the checker queue would have nothing to check: add dequeue"),
        "{blind}"
    );
    let still = read(&start.replace("weight = 3", "weight = 0"))
        .err()
        .expect("nothing happens")
        .to_string();
    assert!(still.contains("all weights are 0"), "{still}");
}

#[test]
fn several_errors_are_reported_together_and_in_order() {
    let said = mistakes(
        "weight = 3\n\n[operations.dequeue]\nrequest",
        "wait = 3\n\n[operations.dequeue]\nreqest",
    );
    let places: Vec<&str> = said.iter().filter_map(|mistake| mistake.split(',').next()).collect();
    assert_eq!(places, ["line 7", "line 9", "line 10"], "{said:?}");
}

#[test]
fn a_file_may_name_the_values_the_keys_and_what_errors_mean() {
    let text = r#"
        name = "colors"
        checker = "register"
        timeout = "1s"

        [set-up]
        request = { type = "ask", f = "set-up", value = "$nodes" }
        ok = { type = "ask_ok", value = "$any" }

        [operations.read]
        request = { type = "ask", f = "read", value = { key = "$key" } }
        ok = [{ type = "ask_ok", value = { color = "$value" } }, 20]

        [operations.write]
        request = { type = "ask", f = "write", value = { key = "$key", color = "$value", price = "$$5" } }
        ok = { type = "ask_ok", value = "$any" }
        fail = 14
        info = 11
        values = ["red", "green"]
    "#;
    #[derive(Default)]
    struct Colors {
        by_key: RefCell<BTreeMap<String, Json>>,
        asked: RefCell<u64>,
    }
    impl Colors {
        async fn ask(&self, Ask { f, value }: Ask) -> Result<Answer, RpcError> {
            let key = value["key"].to_string();
            match f.as_str() {
                "set-up" => assert_eq!(value, json!(["n0"])),
                "read" => {
                    let absent = || RpcError::new(ErrorCode::KEY_DOES_NOT_EXIST, "no such key");
                    let color = self.by_key.borrow().get(&key).cloned().ok_or_else(absent)?;
                    return Ok(Answer { value: json!({"color": color}) });
                }
                _ => {
                    assert_eq!(value["price"], "$5");
                    *self.asked.borrow_mut() += 1;
                    if self.asked.borrow().is_multiple_of(10) {
                        return Err(RpcError::new(
                            ErrorCode::TEMPORARILY_UNAVAILABLE,
                            "come back later",
                        ));
                    }
                    self.by_key.borrow_mut().insert(key, value["color"].clone());
                }
            }
            Ok(Answer { value: Json::Null })
        }
    }
    let simulation = Simulation::of_file(text)
        .node_count(1)
        .concurrency(4)
        .rate_hz(50.0)
        .setting("key-count", "3");
    let outcome = simulation.run(|_| Router::new(Colors::default()).on(Colors::ask));
    outcome.assert_valid();
    let history = outcome.history_edn();
    for part in
        [":value [0 \"red\"]", ":f :read, :value [1 nil]", ":type :info", "temporarily-unavailable"]
    {
        assert!(history.contains(part), "{part} is not in {history}");
    }
}

#[test]
fn a_queue_is_drained_at_the_end() {
    let text = QUEUE.replace("\"queue\"\n", "\"total-queue\"\n");
    let outcome = run(&text, "total-queue", false);
    outcome.assert_valid();
    let drained = outcome.history.iter().filter(|operation| operation.get("final?").is_some());
    // With three enqueues per dequeue, two of three elements are left.
    assert!(drained.count() > 100, "{}", outcome.history_edn());
}

#[test]
fn the_replay_of_a_run_has_its_file() {
    let outcome = run(QUEUE, "queue", true);
    let text = outcome.replay.to_string();
    let object = Rc::new(RefCell::default());
    let again = Simulation::replay(&text).run(move |_| {
        Router::new(Server { checker: "queue", is_wrong: true, object: Rc::clone(&object) })
            .on(Server::ask)
    });
    assert_eq!(again.failure, outcome.failure);
}
