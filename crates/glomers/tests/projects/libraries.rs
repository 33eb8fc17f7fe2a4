//! What the starter libraries offer besides messages: a node's state, assertions across nodes, and
//! storage. Each language has the same node, which stores and shows a counter for unique IDs, and
//! sends one request when it starts.

use std::fs;
use std::path::PathBuf;

use glomers_trace::EventKind;
use glomers_world::journal::JournalReader;
use serde_json::Value;

use super::{can_try, make};
use crate::support::{Sandbox, compile_with_libraries};

const PYTHON: &str = r#"#!/usr/bin/env python3
from node import Node
node = Node()
count = max((record["count"] for record in node.load()), default=0)
@node.on("generate")
def generate(_request):
    global count
    count += 1
    node.save({"count": count})
    node.show({"count": count, "set": {10, 9}, "odd": {(1, 2): float("nan")}})
    node.assert_same(count, {"a": 1, "b": [count]}, "true")
    node.assert_same(count, node.id, "false")
    return {"id": f"{node.id}-{count}"}
async def greet():
    await node.rpc("lin-kv", {"type": "write", "key": 0, "value": 0}, 60)
node.run(lambda: node.spawn(greet()))
"#;

const JAVASCRIPT: &str = r"#!/usr/bin/env node
import { assertSame, load, node, on, rpc, run, save, show } from './node.js';
let count = load().at(-1)?.count ?? 0;
on('generate', () => {
  save({ count: ++count });
  show({ cycle: globalThis });
  show({ count, set: new Set([9, 10]), odd: new Map([[1, 2n]]) });
  assertSame(count, { a: 1, b: [count] }, 'true');
  assertSame(count, node.id, 'false');
  return { id: `${node.id}-${count}` };
});
run(() => rpc('lin-kv', { type: 'write', key: 0, value: 0 }, 60000));
";

const GO: &str = r#"package main
import ("fmt"; "sync"; maelstrom "github.com/jepsen-io/maelstrom/demo/go")
type Record struct{ Count int }
func main() {
	node, count, lock := maelstrom.NewNode(), 0, &sync.Mutex{}
	for _, record := range load[Record](node) { count = record.Count }
	node.Handle("generate", func(request maelstrom.Message) error {
		lock.Lock()
		defer lock.Unlock()
		count++
		save(Record{count})
		show(map[string]any{"count": count, "set": map[any]struct{}{10: {}, 9: {}}, "odd": main})
		assertSame(count, map[string]any{"a": 1, "b": []int{count}}, "true")
		assertSame(count, node.ID(), "false")
		id := fmt.Sprint(node.ID(), "-", count)
		return node.Reply(request, map[string]any{"type": "generate_ok", "id": id})
	})
	node.Handle("init", func(maelstrom.Message) error {
		write := map[string]any{"type": "write", "key": 0, "value": 0}
		return node.RPC("lin-kv", write, func(maelstrom.Message) error { return nil })
	})
	node.Run()
}
"#;

const JAVA: &str = r#"import java.util.*;
final class LinKv {
    static long count;
    public static void main(String[] arguments) throws Exception {
        Node node = new Node();
        for (Map<String, Object> record : node.load()) count = (Long) record.get("count");
        node.on("generate", request -> {
            synchronized (node) {
                node.save(Map.of("count", ++count));
                node.show(Map.of("count", count, "set", new TreeSet<>(Set.of(10, 9))));
                node.assertSame(count, Map.of("a", 1, "b", List.of(count)), "true");
                node.assertSame(count, node.id(), "false");
                return Map.of("id", List.of(node.id(), count));
            }
        });
        node.run(() -> node.spawn(() -> {
            try {
                node.rpc("lin-kv", "write", Map.of("key", 0, "value", 0));
            } catch (Exception error) {}
        }));
    }
}
"#;

const OPTIONS: &str = "-w unique-ids --node-count 2 --time-limit 1 --rate 40 --seed 1";

/// Creates the skeleton of challenge 7a, and returns its directory.
fn skeleton(sandbox: &Sandbox, language: &str) -> PathBuf {
    sandbox.glomers(format!("new 7a --unsolved --language {language}")).expect_code(0);
    sandbox.path().join("7a")
}

/// The events of the latest run.
fn events(sandbox: &Sandbox) -> impl Iterator<Item = EventKind> {
    let journal = JournalReader::open(&sandbox.run_directory().join("run.journal"));
    let records = journal.expect("it has a journal").map(|record| record.expect("it is intact"));
    glomers_trace::read(records).map(|event| event.kind)
}

fn number(json: &str, key: &str) -> u64 {
    serde_json::from_str::<Value>(json).expect("it is JSON")[key].as_u64().expect("a number")
}

/// The counts that a node showed in the latest run.
fn shown_counts(sandbox: &Sandbox, node: &str) -> Vec<u64> {
    let counts = events(sandbox).filter_map(|event| match event {
        EventKind::State(host, state) if host == node => Some(number(&state, "count")),
        _ => None,
    });
    counts.collect()
}

/// Asserts that exactly the false assertion is violated, and that the counter is shown and survives
/// a kill.
fn assert_library_works(sandbox: &Sandbox, program: &str, options: &str) {
    sandbox.write("kill.txt", "at 400ms for 1ms kill n0");
    let ended = sandbox
        .glomers(format!("test {OPTIONS} --nemesis-script kill.txt {options} --bin 7a/{program}"));
    let reports = [r#"n0 reported "n0" at "#, r#"n1 reported "n1" at "#];
    ended.expect_code(1).expect_said(&[r#"violated "false": for key "#, reports[0], reports[1]]);
    let results: Value = serde_json::from_str(&sandbox.read("results.json")).expect("it is JSON");
    assert_eq!(results["assertions"]["violated"], serde_json::json!(["false"]));
    assert_eq!(results["assertions"]["seen"], serde_json::json!(["false", "true"]));
    assert_eq!(results["workload"]["valid?"], true);
    let counts = shown_counts(sandbox, "n0");
    assert!(!counts.is_empty() && counts.is_sorted_by(|one, next| one < next), "{counts:?}");
}

/// Checks that a language's skeleton runs, and then replaces its `file` and checks the library.
fn assert_language_works(language: &str, file: &str, text: &str, build: &str, program: &str) {
    let sandbox = Sandbox::new();
    let project = skeleton(&sandbox, language);
    if !build.is_empty() && !compile_with_libraries(&project, build) {
        return;
    }
    let short = format!("challenge 7a 7a/{program} --virtual --seed 1 --time-limit 0.2");
    sandbox.glomers(short).expect_code(1).expect_said(&["write the handler for", file]);
    fs::write(project.join(file), text).expect("writable");
    if !build.is_empty() {
        make(&sandbox, &project, "build").expect_code(0);
    }
    assert_library_works(&sandbox, program, "--virtual --nemesis-kill-storage unsynced-lost");
    assert!(shown_counts(&sandbox, "n0").len() > 10);
    let has_set = |state: &str| state.contains(r#""set":[9,10]"#);
    assert!(events(&sandbox).any(|it| matches!(it, EventKind::State(_, state) if has_set(&state))));
    let ids = events(&sandbox).filter_map(|event| match event {
        EventKind::Sent(sent) if sent.src == "n0" && sent.dest == "lin-kv" => {
            Some(number(&sent.body, "msg_id"))
        }
        _ => None,
    });
    let ids: Vec<u64> = ids.collect();
    assert!(ids.len() == 2 && ids[0] != ids[1], "a restart must not reuse message IDs: {ids:?}");
}

#[test]
#[ignore = "needs Python"]
fn in_python() {
    if can_try("python3", "--version") {
        assert_language_works("python", "lin_kv.py", PYTHON, "", "lin_kv.py");
    }
}

#[test]
#[ignore = "needs Node.js"]
fn in_javascript() {
    if can_try("node", "--version") {
        assert_language_works("javascript", "lin_kv.js", JAVASCRIPT, "", "lin_kv.js");
    }
}

#[test]
#[ignore = "needs Go"]
fn in_go() {
    if can_try("go", "version") {
        assert_language_works("go", "main.go", GO, "go build -o build/node .", "build/node");
    }
}

#[test]
#[ignore = "full: needs Java"]
fn in_java() {
    if can_try("javac", "--version") {
        let build = "javac -d build LinKv.java Node.java Json.java";
        assert_language_works("java", "LinKv.java", JAVA, build, "node.sh");
    }
}

#[test]
#[ignore = "needs Python"]
fn in_real_time() {
    if can_try("python3", "--version") {
        let sandbox = Sandbox::new();
        fs::write(skeleton(&sandbox, "python").join("lin_kv.py"), PYTHON).expect("writable");
        assert_library_works(&sandbox, "lin_kv.py", "");
    }
}

/// The node forgets its count, and contradicts what it reported before the kill.
#[test]
#[ignore = "full: needs Python"]
fn a_conflict_across_a_restart_is_explained_shrunk_and_kept() {
    if !can_try("python3", "--version") {
        return;
    }
    let sandbox = Sandbox::new();
    let node = skeleton(&sandbox, "python").join("lin_kv.py");
    let fixed = PYTHON
        .replace("count, node.id, \"false\"", "count, _request[\"msg_id\"], \"one request\"")
        .replace("{node.id}-{count}", "{_request['msg_id']}");
    fs::write(&node, fixed.replace("node.load()", "[]")).expect("writable");
    sandbox.write("kill.txt", "at 300ms for 1ms kill n0");
    let options = "-w unique-ids --node-count 1 --time-limit 0.5 --rate 20 --seed 1 --virtual";
    let test = format!("test {options} --nemesis-script kill.txt --bin 7a/lin_kv.py");
    let violation = r#"Node n0 violated "one request": for key 1, n0 reported "#;
    sandbox.glomers(test).expect_code(1).expect_said(&[violation]);
    sandbox.glomers("why").expect_said(&["n0 reports ", "n0 is killed", "n0 restarts"]);
    sandbox.glomers("shrink").expect_said(&["Shrunk to 2 operations, 1 fault", violation]);
    sandbox.glomers("keep").expect_code(0).expect_said(&["unique-ids-assertion-one-request"]);
    let replay = "replay regressions --bin 7a/lin_kv.py";
    sandbox.glomers(replay).expect_code(1);
    fs::write(&node, fixed).expect("writable");
    sandbox.glomers(replay).expect_code(0);
}

#[test]
#[ignore = "needs Python"]
fn an_unusable_state_is_a_warning_and_an_unreadable_assertion_makes_the_run_unknown() {
    if !can_try("python3", "--version") {
        return;
    }
    let sandbox = Sandbox::new();
    let node = skeleton(&sandbox, "python").join("lin_kv.py");
    let test = format!("test {OPTIONS} --virtual --bin 7a/lin_kv.py");
    let large = PYTHON.replace("node.id, \"false\"", "0, \"zero\"");
    let large = large.replace("show({", "show({\"log\": [0] * 1000, ");
    fs::write(&node, &large).expect("writable");
    sandbox.glomers(&test).expect_code(0).expect_said(&["state that was not recorded"]);
    assert_eq!(shown_counts(&sandbox, "n0"), [0; 0]);
    fs::write(&node, large.replace("0, \"zero\"", "float(\"nan\"), \"zero\"")).expect("writable");
    sandbox.glomers(&test).expect_code(2).expect_said(&["were not checked"]);
}
