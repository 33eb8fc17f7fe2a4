/** Unit tests of the page's pure functions. */

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { deflateSync, strToU8 } from "fflate";
import { differences } from "../../src/page/difference.ts";
import { faultsIn, lineOf, manualFaults, withFault, withLine, withoutFaults } from "../../src/page/faults.ts";
import { decode, encode, MAX_CHARACTERS } from "../../src/page/link.ts";
import { merged } from "../../src/page/log.ts";
import { mistakesIn, printsIn } from "../../src/page/mistakes.ts";
import { suggestionAfter } from "../../src/page/next.ts";
import type { Draft } from "../../src/page/project.ts";
import { scoreOf } from "../../src/page/score.ts";
import { commandsIn, join, split } from "../../src/page/words.ts";

test("a command line is split as a shell does", () => {
  const lines: [string, string[]][] = [
    ["test -w  echo\t--seed 1 ", ["test", "-w", "echo", "--seed", "1"]],
    [`--expect 'a<3' "two words" ''`, ["--expect", "a<3", "two words", ""]],
    [`a\\ b 'it'\\''s' "say \\"so\\""`, ["a b", "it's", 'say "so"']],
    [`--seed="1`, ["--seed=1"]],
  ];
  for (const [line, words] of lines) assert.deepEqual(split(line), words, line);
  const awkward = ["it's", "", "two words", "--expect", "a<3", "ü"];
  assert.deepEqual(split(join(awkward)), awkward);
});

test("commands are extracted from pasted text", () => {
  for (const copied of [
    "test -w echo --seed 1",
    "  glomers test -w echo --seed 1\r\n",
    "# Three nodes\n$ PYTHONHASHSEED=0 glomers test -w echo --seed 1\n\n",
    "./maelstrom test -w echo --seed 1",
    "target/release/glomers test -w echo --seed 1\nglomers",
  ]) {
    assert.deepEqual(commandsIn(copied), ["test -w echo --seed 1"], copied);
  }
  assert.deepEqual(commandsIn("glomers test \\\n  -w echo\nwhy").map(split), [["test", "-w", "echo"], ["why"]]);
  assert.deepEqual(commandsIn("help glomers\n \n"), ["help glomers"]);
});

test("a link preserves a program, unless it is damaged or too long", () => {
  const draft = { commands: "test -w echo --seed 1", files: { "echo.js": "// ü €\n".repeat(40), "node.js": "" } };
  const fragment = encode(draft);
  assert.ok(fragment && fragment.length < 300);
  assert.match(fragment, /^program=[\w-]+$/);
  assert.deepEqual(decode(fragment), draft);
  assert.equal(decode("3c"), null);
  for (const damaged of [fragment.slice(0, -9), "program=", "program=%20", `program=${btoa("no program")}`]) {
    assert.throws(() => decode(damaged), damaged);
  }
  const random = Array.from({ length: 300 }, (_, at) => createHash("sha256").update(String(at)).digest("hex")).join("");
  assert.ok(random.length > MAX_CHARACTERS && encode({ commands: "", files: { "a.js": random } }) !== null);
  assert.ok(encode({ commands: "", files: { "a.js": random, "b.js": random.split("").reverse().join("") } }) === null);
});

test("a link of an earlier version opens", () => {
  const draft = { commands: "glomers test 3c --seed 1\nwhy", files: { "a.js": "" } };
  const packed = deflateSync(strToU8(JSON.stringify({ ...draft, revision: 3 })));
  const old = `program=${Buffer.from(packed).toString("base64url")}`;
  assert.deepEqual(decode(old), draft);
});

test("an error is marked at a line of the program", () => {
  const files = {
    "echo.js": "one\n  throw new RpcError(10, 'write the handler for `echo`');\n",
    "node.js": "",
    "echo.py": "",
  };
  const stack = `[0.000160] { type: 'echo' } TypeError: request.echo is not a function
[0.000160]     at file:///project/echo.js:7:3
[0.000160]     at answer (/project/node.js:51:2)`;
  const locate = (text: string) =>
    mistakesIn([text], [], files).map(({ file, line, message }) => `${file}:${line}: ${message}`);
  assert.deepEqual(locate(stack), ["echo.js:7: TypeError: request.echo is not a function"]);
  const nested = mistakesIn(["Error: no\n    at f (file:///project/lib/a.ts:3:1)"], [], { "a.ts": "", "lib/a.ts": "" });
  assert.deepEqual(nested, [{ file: "lib/a.ts", line: 3, message: "Error: no" }]);
  const syntax =
    "file:///project/echo.js:3\n  on('echo' async () => {\n            ^^^^^\n\nSyntaxError: missing ) after argument list\n    at node:internal:1";
  assert.deepEqual(locate(syntax), ["echo.js:3: SyntaxError: missing ) after argument list"]);
  const traceback = `Traceback (most recent call last):
  File "/project/node.py", line 60, in answer
  File "/project/echo.py", line 12, in echo
    return {"echo": request["ehco"]}
KeyError: 'ehco'`;
  assert.deepEqual(locate(traceback), ["echo.py:12: KeyError: 'ehco'"]);
  const unawaited = "/project/echo.py:7: RuntimeWarning: coroutine 'Node.rpc' was never awaited";
  assert.deepEqual(locate(unawaited), ["echo.py:7: RuntimeWarning: coroutine 'Node.rpc' was never awaited"]);
  const message = "write the handler for `echo`";
  assert.deepEqual(mistakesIn([], [message, "not in the program"], files), [{ file: "echo.js", line: 2, message }]);
  // Keys and message types are not errors.
  assert.deepEqual(locate('The reply lacks `echo`: {"type": "echo_ok", "msg_id": 1, "echo": 2}'), []);
  const unanswered = `RpcError: n1 did not answer gossip
    at RpcError (file:///project/node.js:12:11)
    at rpc (file:///project/node.js:44:62)`;
  const sender = { "broadcast.js": "\n// 'gossip'\non('gossip', f);\nrpc(peer, { type: 'gossip' });", "node.js": "" };
  assert.deepEqual(mistakesIn([unanswered], [], sender), [
    { file: "broadcast.js", line: 4, message: "RpcError: n1 did not answer gossip" },
  ]);
  const missing = "n1 has no handler for `gossip`";
  assert.deepEqual(mistakesIn([`[0.100000] ${missing}\n`], [], sender), [
    { file: "broadcast.js", line: 4, message: missing },
  ]);
  assert.deepEqual(locate("Error: connect\n    at other.js:3:1\nValue 0 is lost."), []);
});

test("endless loops and stray prints are marked", () => {
  const stopped = `file:///project/echo.js:2
  while (true) {}
  ^

Stopped: it computed without waiting for input or a timer
    at file:///project/echo.js:2:3`;
  const [mistake] = mistakesIn([stopped], [], { "echo.js": "\n  while (true) {}\n" });
  assert.deepEqual(mistake, {
    file: "echo.js",
    line: 2,
    message: "Stopped: it computed without waiting for input or a timer",
  });
  const prints = printsIn({
    "echo.js": "console.log('got', 1);\nconsole.log(JSON.stringify(reply));\nconsole.error(1);\n// console.log(1)\n",
    "echo.py": "print(request)\nprint(json.dumps(reply))\nprint(1, file=sys.stderr)\npprint(1)\n",
  });
  assert.deepEqual(
    prints.map(({ file, line }) => `${file}:${line}`),
    ["echo.js:1", "echo.py:1"],
  );
  const debugging = printsIn({ "echo.js": "import { on } from './node.js';\nconsole.log(JSON.stringify(request));\n" });
  assert.deepEqual(
    debugging.map(({ line }) => line),
    [2],
  );
  const python = '  File "/project/echo.py", line 3, in echo\n    while True: pass\nStopped: an endless loop';
  assert.deepEqual(mistakesIn([python], [], { "echo.py": "" }), [
    { file: "echo.py", line: 3, message: "Stopped: an endless loop" },
  ]);
});

test("manual faults form a script in time order", () => {
  const loss = lineOf({ line: "at 455533114ns for 2ns lose message 1 from n4 to n1", label: "Lose share" });
  const script = withLine("# Mine\nat 20ms pause n1\nat 1.5s for 2s kill n2\n", loss);
  assert.equal(script, `# Mine\nat 20ms pause n1\n${loss}\nat 1.5s for 2s kill n2\n`);
  assert.equal(withLine(script, loss), script);
  assert.deepEqual(
    faultsIn(script).map(({ label }) => label),
    ["at 20ms pause n1", "Lose share", "at 1.5s for 2s kill n2"],
  );
  // A message's type is the program's text, and must not add a statement.
  assert.equal(faultsIn(lineOf({ line: "at 1s heal", label: "Lose a\nat 2s kill n0" })).length, 1);
});

test("a manual fault pins the run's seed, and keeps the node's arguments last", () => {
  const [line, seed] = ["test --bin ./a.js -- --seed 5", "18446744073709551615"];
  const [draft] = withFault({ files: {}, commands: line }, { line, seed }, { line: "at 1s heal", label: "Heal" }, {});
  assert.deepEqual(draft, {
    files: { "faults.txt": "at 1s heal  # Heal\n" },
    commands: `test --bin ./a.js --seed ${seed} --nemesis-script faults.txt -- --seed 5`,
  });
});

test("manual faults join a built-in script, and removing them restores the commands", () => {
  const builtins = { "builtin:cut": "at 2s cut n0 from n1\n" };
  const lines = ["test --seed 1", "test --nemesis-script builtin:cut --seed 1"];
  const original = { files: { "a.js": "" }, commands: lines.join("\n") };
  let draft: Draft = original;
  for (const [at, line] of lines.entries()) {
    [draft] = withFault(draft, { line, seed: "1" }, { line: `at 1s kill n${at}`, label: `Kill ${at}` }, builtins);
  }
  assert.equal(draft.files["faults-2.txt"], "# builtin:cut\nat 1s kill n1  # Kill 1\nat 2s cut n0 from n1\n");
  const listed = manualFaults(draft, builtins);
  assert.deepEqual(
    listed.map(({ label }) => label),
    ["Kill 0", "Kill 1"],
  );
  assert.deepEqual(
    withoutFaults(
      draft,
      listed.map(({ line }) => line),
      builtins,
    ),
    original,
  );
});

test("the logs of all nodes are merged by time", () => {
  const lines = merged([
    ["n0", "[0.100000] one\n[2.000000] Error\n    at f\n"],
    ["n1", "[1.500000] two\n"],
    ["n2", ""],
  ]);
  assert.deepEqual(
    lines.map(({ seconds, node, text }) => `${seconds} ${node} ${text}`),
    ["0.1 n0 one", "1.5 n1 two", "2 n0 Error", "2 n0     at f"],
  );
});

test("a score compares each target with its measurement", () => {
  const [latency, traffic] = ["stable-latency.p50<1s", "net.servers.msgs-per-op<3.5"];
  const results = {
    expectations: [{ expected: latency, figure: 1250, "valid?": false }],
    net: { servers: { "msgs-per-op": 1.75 } },
  };
  const limits = { targets: [{ expect: latency, text: "latency" }], goals: [{ expect: traffic, text: "traffic" }] };
  assert.deepEqual(scoreOf(limits, [{ results }, { results: {} }]), [
    { text: "latency", measured: "1250 ms", isMet: false, share: 1.25 },
    { text: "traffic (optional)", measured: "1.75", isMet: true, share: 0.5 },
  ]);
});

test("a valid run suggests a sweep, and an invalid one a shrink", () => {
  const line = "test -w echo --bin ./echo.js --expect 'a<3' --seed 1";
  assert.equal(suggestionAfter(line, 0)?.line, "sweep --seeds 0..20 -w echo --bin ./echo.js --expect 'a<3'");
  assert.match(suggestionAfter(line, 1)?.line ?? "", /^shrink /);
  assert.equal(suggestionAfter(line, 254), null);
  assert.equal(suggestionAfter("shrink", 1), null);
});

test("two runs are compared by what the clients saw", () => {
  const history = (...reads: string[]) =>
    reads
      .flatMap((read, at) => [
        `{:index ${2 * at}, :time ${at}000000000, :type :invoke, :process 1, :f :read, :value nil}`,
        `{:index ${2 * at + 1}, :time ${at}000000009, ${read}}`,
      ])
      .join("\n");
  const [one, two] = [":type :ok, :process 1, :f :read, :value [1]", ":type :ok, :process 1, :f :read, :value [1 2]"];
  const failed = ":type :fail, :process 1, :f :read, :value nil, :error [:net-timeout nil]";
  assert.deepEqual(differences(history(one, two), history(one, two)), [
    "The clients saw no difference: all 2 operations ended as before.",
  ]);
  assert.deepEqual(differences(history(one, two), history(one, failed)), [
    "1 operation of 2 ended differently, the first at 1.000 s.",
    "1.000 s, read by client 1: [1 2] became failed (net-timeout)",
  ]);
  const finalReads = (time: number, ...values: string[]) =>
    values
      .flatMap((value, at) => [
        `{:index 0, :time ${time}, :type :invoke, :process ${at}, :f :read, :value nil, :final? true}`,
        `{:index 1, :time ${time}, :type :ok, :process ${at}, :f :read, :value ${value}, :final? true}`,
      ])
      .join("\n");
  assert.deepEqual(differences(finalReads(5e9, "[1]", "[1]"), finalReads(6e9, "[]", "[1]")), [
    "1 operation of 2 ended differently, the first at 6.000 s.",
    "6.000 s, read by client 0: [1] became []",
  ]);
});

test("the page has the colors of the reports", () => {
  const read = (path: string) => readFileSync(new URL(path, import.meta.url), "utf8");
  const inks = read("../../../crates/canvas/src/ink.rs");
  const [light, dark] = read("../../src/page/style.css").split("@media (prefers-color-scheme: dark)") as [
    string,
    string,
  ];
  for (const name of ["text", "muted", "grid", "paper", "ok", "info", "fail", "fault"]) {
    const colors = inks.match(new RegExp(`"${name}", "(#\\w+)", "(#\\w+)"`))?.slice(1) ?? [];
    assert.equal(colors.length, 2, name);
    for (const [at, part] of [light, dark].entries())
      assert.ok(part.includes(`--${name}: ${colors[at]};`), `--${name}: ${colors[at]}`);
  }
});
