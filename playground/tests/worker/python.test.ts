/** What a Python program sees of timers, locks, threads, modules and files. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Files } from "../../src/contract.ts";
import { lookFor, RegularFile } from "../../src/worker/memory.ts";
import { type Done, pythonOn, root, Stepped } from "./support.ts";

const python = await pythonOn(root);

/** Runs a program until only input can wake it, then gives it a line. */
function run(files: Files | string, input?: string): Done {
  const program = new Stepped(typeof files === "string" ? { "main.py": files } : files, 1n, python);
  const done = program.run();
  const more = input === undefined ? undefined : program.run(input);
  program.end();
  return more ? { ...more, stdout: done.stdout + more.stdout, stderr: done.stderr + more.stderr } : done;
}

test("timers fire in order of time while the program waits for input", () => {
  const { stdout, stderr } = run(
    `
from sys import stdin
from threading import Lock, Timer
from time import monotonic, sleep
lock, start = Lock(), monotonic()
def say(text):
    with lock:
        print(text, round(monotonic() - start, 3), flush=True)
def slow():
    sleep(2)
    say("slept")
canceled = Timer(1, say, ["canceled"])
for timer in [canceled, Timer(1.5, say, kwargs={"text": "second"}), Timer(0.5, slow), Timer(0.1, lambda: 1 / 0)]:
    timer.start()
Timer(0.25, canceled.cancel).start()
while line := stdin.readline():
    say(line.strip())
`,
    "input\n",
  );
  assert.equal(stdout, "second 1.5\nslept 2.5\ninput 2.5\n");
  assert.match(stderr, /ZeroDivisionError/);
});

test("successive reads of a fine clock differ", () => {
  for (const clock of ["time_ns", "monotonic_ns", "perf_counter_ns", "monotonic", "perf_counter"]) {
    const { stdout, stderr } = run(`
import time
class Ids:
    next = time.${clock}
print(len({Ids().next() for _ in range(100)}))
`);
    assert.equal(stdout + stderr, "100\n", clock);
  }
});

test("a timer can wake an event loop", () => {
  const { stdout, nowNs } = run(`
import asyncio, threading
async def main():
    event = asyncio.Event()
    threading.Timer(3, asyncio.get_running_loop().call_soon_threadsafe, [event.set]).start()
    await event.wait()
    print("woken")
asyncio.run(main())
`);
  assert.deepEqual([stdout, nowNs], ["woken\n", 3e9]);
});

test("what needs a second thread fails at its line, and points to the native program", () => {
  for (const line of [
    "threading.Thread(target=print).start()",
    "concurrent.futures.ThreadPoolExecutor().submit(print)",
    "concurrent.futures.ThreadPoolExecutor().map(print, [])",
    "queue.Queue().get()",
    "lock = threading.Lock(); lock.acquire(); lock.acquire()",
  ]) {
    const { exit, stderr } = run(`import concurrent.futures, queue, threading\n${line}`);
    assert.equal(exit, 1, line);
    assert.match(stderr, /main\.py", line 2[\s\S]*has no threads.*native glomers/, line);
  }
});

test("modules are found beside the program, in packages and at the top", () => {
  const { stdout, stderr } = run(
    {
      "3c/main.py":
        "from lib.io import lines\nimport near\nfor line in lines():\n    print(near.WORD, line, flush=True)",
      "3c/near.py": "WORD = 'got'",
      "lib/io.py": "import sys\ndef lines():\n    for line in sys.stdin:\n        yield line.strip()",
    },
    "it\n",
  );
  assert.equal(stdout, "got it\n", stderr);
});

test("each program logs to its own stderr, and exits alone", () => {
  for (const text of ["one", "two"]) {
    const { stderr, exit } = run(`import logging, os\nlogging.warning("${text}")\nos._exit(3)`);
    assert.deepEqual([stderr, exit], [`WARNING:root:${text}\n`, 3]);
  }
});

test("files are shared with Glomers, and survive a restart", () => {
  const text = `
import os
with open("next", "w") as file:
    file.write((open("state").read() if os.path.exists("state") else "") + "x")
    file.flush()
    os.fsync(file.fileno())
os.replace("next", "state")
os.fsync(os.open(".", os.O_RDONLY))
with open("state", "a") as file:
    file.write("y")
print(open("state").read(), os.listdir())
`;
  assert.deepEqual([run(text).stdout, run(text).stdout], ["xy ['state']\n", "xyxy ['state']\n"]);
  const file = lookFor(root, "/nodes/n0/state");
  assert.equal(file instanceof RegularFile && new TextDecoder().decode(file.bytes), "xyxy");
});
