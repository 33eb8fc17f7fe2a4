/**
 * Runs have the same trace hash in the playground as with real processes under virtual time. They need a native `glomers` (`GLOMERS`, or the
 * one that was built last) and the module (`GLOMERS_WASM`, or the one of `make playground`).
 */

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { chmodSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import type { Files } from "../../src/contract.ts";
import type { Interpreter } from "../../src/worker/program.ts";
import { PYTHON_ENVIRONMENT } from "../../src/worker/python/interpreter.ts";
import { Workbench } from "../../src/worker/workbench.ts";
import { MODULE, NATIVE, REPOSITORY } from "../built.ts";
import { BUNDLED, commandFor } from "../bundled.ts";
import { interpreterOn, pythonOn } from "./support.ts";

const skip = NATIVE && MODULE ? false : "this needs a native glomers and glomers.wasm";

const PROJECTS = join(REPOSITORY, "crates/glomers/projects/javascript");
const PYTHON = join(REPOSITORY, "crates/glomers/projects/python");
const PROGRAMS = join(import.meta.dirname, "programs");

/** The files of a directory that programs consist of. */
const filesOf = (directory: string): Files =>
  Object.fromEntries(
    readdirSync(directory)
      .filter((name) => /\.(js|mjs|json|py)$/.test(name))
      .map((name) => [name, readFileSync(join(directory, name), "utf8")]),
  );

/** A directory with programs, one of them, and the words for the test. */
const RUNS: [directory: string, program: string, words: string][] = [
  [PROJECTS, "echo.js", "-w echo --node-count 3 --time-limit 5"],
  [PROJECTS, "unique_ids.js", "-w unique-ids --node-count 3 --time-limit 5 --rate 50 --nemesis partition"],
  [PROJECTS, "broadcast.js", "-w broadcast --node-count 5 --time-limit 10 --latency 20 --nemesis partition,loss"],
  [PROJECTS, "g_counter.js", "-w g-counter --node-count 3 --time-limit 8 --rate 20 --nemesis pause"],
  [PROJECTS, "kafka.js", "-w kafka --node-count 3 --time-limit 5 --rate 20 --latency 5"],
  [PROJECTS, "txn.js", "-w txn-rw-register --node-count 3 --time-limit 10 --rate 20 --nemesis-script kills.txt"],
  // No timeouts, because they take one more loop iteration in Python 3.11 than in 3.14.
  [PYTHON, "broadcast.py", "-w broadcast --node-count 3 --time-limit 5 --latency 20"],
  [PYTHON, "kafka.py", "-w kafka --node-count 2 --time-limit 3 --rate 20"],
  [PROGRAMS, "blocking.py", "-w broadcast --node-count 3 --time-limit 3 --latency 5"],
  [PROGRAMS, "events.js", "-w echo --node-count 2 --time-limit 3 --rate 5"],
  [PROGRAMS, "environment.js", "-w unique-ids --node-count 2 --time-limit 2 --rate 10"],
  [PROGRAMS, "environment.py", "-w unique-ids --node-count 2 --time-limit 2 --rate 10"],
  [PROGRAMS, "lines.mjs", "-w broadcast --node-count 4 --time-limit 5 --latency 7 --latency-dist exponential"],
];

/** Random kills would differ: natively they aim at system calls, which a page can't see. */
const KILLS = "at 2s for 2s kill n1\nat 6s for 1s kill n0, n2\n";

const all = mkdtempSync(join(tmpdir(), "glomers-traces-"));
after(() => rmSync(all, { recursive: true }));

let workbench: Workbench;
const interpreters: Record<string, Interpreter> = {};

/** The interpreter of a program, which is started once. */
async function interpreterOf(program: string): Promise<Interpreter> {
  const ending = program.replace(/.*\./, "");
  interpreters[ending] ??= ending === "py" ? await pythonOn(workbench.files) : interpreterOn(workbench.files);
  return interpreters[ending];
}

const hashIn = (text: string): string => text.match(/trace hash ([0-9a-f]{16})/)?.[1] ?? text;

for (const [directory, program, words] of RUNS) {
  test(`the same trace as natively: ${program} ${words}`, { skip }, async () => {
    const files = { ...filesOf(directory), "kills.txt": KILLS };
    const scratch = mkdtempSync(join(all, "run-"));
    for (const [name, text] of Object.entries(files)) writeFileSync(join(scratch, name), text);
    chmodSync(join(scratch, program), 0o755);
    const command = ["test", "--virtual", "--bin", `./${program}`, "--seed", "11", ...words.split(" ")];
    const expected = spawnSync(NATIVE ?? "", command, {
      cwd: scratch,
      encoding: "utf8",
      env: { ...process.env, ...PYTHON_ENVIRONMENT },
    });

    workbench ??= new Workbench(new WebAssembly.Module(readFileSync(MODULE ?? "")));
    workbench.replaceProject(files);
    let printed = "";
    const status = await workbench.run(command, [await interpreterOf(program)], (_, text) => {
      printed += text;
    });
    assert.equal(hashIn(printed), hashIn(expected.stdout + expected.stderr));
    assert.equal(status, expected.status);
  });
}

test("progress counts the runs of a sweep, and their virtual time", { skip }, async (context) => {
  // Progress is throttled by real time, so let that pass quickly.
  let calls = 0;
  context.mock.method(performance, "now", () => ++calls * 1000);
  workbench ??= new Workbench(new WebAssembly.Module(readFileSync(MODULE ?? "")));
  workbench.replaceProject(filesOf(PROJECTS));
  const command = "sweep --seeds 0..3 -w echo --bin ./echo.js --node-count 2 --time-limit 4 --rate 20";
  const latest = new Map<number, number>();
  const interpreters = [await interpreterOf("echo.js")];
  await workbench.run(
    command.split(" "),
    interpreters,
    () => {},
    ({ run, seconds }) => latest.set(run, seconds),
  );
  assert.ok(
    latest.size >= 3 && [...latest.values()].every((seconds) => seconds > 3 && seconds < 6),
    String([...latest]),
  );
});

// A build without the feature `nodes` has none.
const hasNodes = !skip && spawnSync(NATIVE ?? "", ["node", "--help"]).status === 0;

for (const node of BUNDLED) {
  test(`the same trace as natively: the bundled node ${node}`, { skip: skip || !hasNodes }, async () => {
    const cwd = mkdtempSync(join(all, "run-"));
    const expected = spawnSync(NATIVE ?? "", commandFor(node, NATIVE ?? ""), { cwd, encoding: "utf8" });
    workbench ??= new Workbench(new WebAssembly.Module(readFileSync(MODULE ?? "")));
    let printed = "";
    const status = await workbench.run(commandFor(node, "/bin/glomers"), [], (_, text) => {
      printed += text;
    });
    assert.equal(hashIn(printed), hashIn(expected.stdout + expected.stderr));
    assert.equal(status, expected.status);
  });
}
