/** What a program sees of its input, of time, and of its limits. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { runProgram, Stepped } from "./support.ts";

const INPUT = '{"text":"grüße"}\n{"text":"2"}\r\n{"text":"3"}\npart';

/** Each prints every whole line of its input. */
const READERS: Record<string, string> = {
  "readline with events":
    "require('readline').createInterface({ input: process.stdin }).on('line', (line) => console.log(line));",
  "readline with a loop":
    "(async () => { for await (const line of require('readline').createInterface(process.stdin)) console.log(line); })();",
  buffers:
    "let rest = Buffer.alloc(0); process.stdin.on('data', (chunk) => { rest = Buffer.concat([rest, chunk]); for (let end; (end = rest.indexOf('\\n')) >= 0; rest = rest.subarray(end + 1)) console.log(rest.subarray(0, end).toString().trim()); });",
  text: "let rest = ''; process.stdin.setEncoding('utf8'); process.stdin.on('data', (chunk) => { const lines = (rest + chunk).split('\\n'); rest = lines.pop(); lines.forEach((line) => console.log(line.trim())); });",
  "a loop over standard input":
    "(async () => { let rest = ''; for await (const chunk of process.stdin) { const lines = (rest + chunk).split('\\n'); rest = lines.pop(); for (const line of lines) console.log(line.trim()); } })();",
  readable:
    "let rest = ''; process.stdin.on('readable', () => { for (let chunk; (chunk = process.stdin.read()) !== null; ) { const lines = (rest + chunk).split('\\n'); rest = lines.pop(); for (const line of lines) console.log(line.trim()); } });",
};

for (const [name, text] of Object.entries(READERS)) {
  test(`lines come through ${name}`, () => {
    const program = new Stepped({ "main.js": text });
    assert.deepEqual(
      [program.run().exit, program.run(INPUT).stdout],
      [-1, '{"text":"grüße"}\n{"text":"2"}\n{"text":"3"}\n'],
    );
    program.end();
  });
}

test("a long input arrives whole", () => {
  const program = new Stepped({ "main.js": READERS["readline with events"] ?? "" });
  program.run();
  const line = "é".repeat(150_001);
  assert.equal(program.run(`${line}\n`).stdout, `${line}\n`);
  program.end();
});

test("only timers advance time", () => {
  const done = runProgram({
    "main.js":
      "const from = Date.now(); for (let i = 0; i < 1e4; i++) Math.sqrt(i); setTimeout(() => console.log(Date.now() - from, performance.now() >= 3.6e6), 3.6e6);",
  });
  assert.equal(done.stdout, "3600000 true\n");
});

test("successive reads of a fine clock differ", () => {
  for (const read of ["process.hrtime.bigint()", "performance.now()"]) {
    const done = runProgram({ "main.js": `console.log(new Set(Array.from({ length: 100 }, () => ${read})).size);` });
    assert.equal(done.stdout, "100\n", read);
  }
});

test("a program that waits for the clock in a loop ends", () => {
  const done = runProgram({ "main.js": "const end = Date.now() + 50; while (Date.now() < end); console.log('done');" });
  assert.deepEqual([done.stdout, done.exit], ["done\n", 0]);
});

test("an endless loop is stopped, and its line is reported", () => {
  const text = "function spin() {\n  let count = 0;\n  for (;;) count += 1;\n}\nspin();";
  const [one, two] = [runProgram({ "main.js": text }), runProgram({ "main.js": text })];
  assert.equal(one.isInterrupted, true);
  assert.match(one.stderr, /endless loop[\s\S]*at spin \(.*main\.js:\d/);
  assert.deepEqual(one, two);
});

test("an endless loop that creates promises is stopped before memory runs out", () => {
  const library = readFileSync(new URL("../../../crates/glomers/projects/javascript/node.js", import.meta.url), "utf8");
  const text = `import { rpc, sleep } from './node.js';
async function gossip() {
  while (true) {
    sleep(100);
    for (const peer of ['n1']) rpc(peer, { type: 'gossip', all: [] }).catch(() => {});
  }
}
gossip();`;
  const done = runProgram({ "main.js": text, "node.js": library });
  assert.equal(done.isInterrupted, true, done.stderr);
  assert.match(done.stderr, /endless loop[\s\S]*main\.js:\d/);
});

test("a program that takes too much memory ends alone", () => {
  const done = runProgram({ "main.js": "const all = [];\nfor (;;) all.push(new Uint8Array(1e6));" });
  assert.equal(done.exit, 134);
  assert.match(done.stderr, /heap out of memory/);
});

test("random numbers are derived from the seed", () => {
  const sample = (seed: bigint) => {
    const program = new Stepped(
      {
        "main.js":
          "console.log(Math.random(), require('crypto').randomUUID(), crypto.getRandomValues(new Uint8Array(3)))",
      },
      seed,
    );
    const { stdout } = program.run();
    program.end();
    return stdout;
  };
  assert.equal(sample(5n), sample(5n));
  assert.notEqual(sample(5n), sample(6n));
});

test("programs share nothing, and their files outlive them", () => {
  const text =
    "const fs = require('fs'); globalThis.count = (globalThis.count ?? 0) + 1; fs.appendFileSync('log', 'x'); console.log(count, fs.readFileSync('log', 'utf8'));";
  const first = runProgram({ "main.js": text }).stdout;
  assert.match(first, /^1 x/);
  assert.equal(runProgram({ "main.js": text }).stdout, first.replace("\n", "x\n"));
});

test("an unsupported API throws an error that names it", () => {
  const done = runProgram({ "main.js": "const { createServer } = require('node:net');\n\ncreateServer();" });
  assert.match(done.stderr, /main\.js:3[\s\S]*net\.createServer is not available in the playground/);
});

test("fs writes to stdout and stderr in order with the streams", () => {
  const done = runProgram({
    "main.js": `const fs = require('fs');
console.log(1);
console.log(fs.writeSync(1, 'é\\n'));
fs.writeSync(process.stdout.fd, Buffer.from('-4\\n'), 1);
fs.writeFileSync('/dev/stderr', 'log');`,
  });
  assert.deepEqual([done.stdout, done.stderr], ["1\né\n3\n4\n", "log"]);
});
