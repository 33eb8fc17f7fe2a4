/** Programs print the same in the playground as in the Node.js that runs these tests. */

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { test } from "node:test";
import type { Files } from "../../src/contract.ts";
import { type Done, runProgram } from "./support.ts";

/** The first file is the program. */
const PROGRAMS: Record<string, Files> = {
  "the order of callbacks": {
    "main.js": `
      const say = (text) => () => console.log(text);
      setTimeout(say('later'), 230); setTimeout(say('between'), 215); setTimeout(say('first'), 200); setTimeout(say('second'), 200.7);
      setImmediate(() => { say('immediate')(); process.nextTick(say('tick of immediate')); Promise.resolve().then(say('reaction of immediate')); });
      setImmediate(say('second immediate'));
      process.nextTick(say('tick')); queueMicrotask(say('microtask')); Promise.resolve().then(() => process.nextTick(say('tick of reaction')));
      setTimeout(() => { let count = 0; const interval = setInterval(() => { console.log('interval'); if (++count === 3) clearInterval(interval); }, 7); }, 245);
      process.on('beforeExit', () => console.log('before exit')); process.on('exit', (code) => console.log('exit', code));
      console.log('main');`,
  },
  "modules of CommonJS": {
    "main.js": `
      const { twice, count } = require('./lib'); const again = require('./lib/index.js'); const data = require('./data.json');
      console.log(twice(4), count(), again.count(), data, require.main === module, __filename.endsWith('main.js'), module.exports === exports);
      try { require('./nothing'); } catch (error) { console.log(error.code, error.message.split('\\n')[0]); }
      console.log(require('./a').done, typeof require('node:fs').readFileSync);`,
    "lib/index.js": "let calls = 0; exports.twice = (n) => 2 * n; exports.count = () => ++calls;",
    "a.js": "exports.done = false; const b = require('./b'); console.log('b saw', b.saw); exports.done = true;",
    "b.js": "exports.saw = require('./a').done;",
    "data.json": '{ "name": "données", "list": [1, 2] }',
  },
  "modules of their own syntax": {
    "main.mjs": `
      import { readFileSync } from 'node:fs'; import events, { EventEmitter } from 'events'; import { add, later } from './lib.mjs';
      import old, { name } from './old.cjs'; import * as all from './lib.mjs';
      console.log(add(1, 2), events === EventEmitter, typeof readFileSync, old, name, Object.keys(all));
      console.log(await later, import.meta.url.endsWith('/main.mjs'), import.meta.filename.endsWith('/main.mjs'));
      const { add: dynamic } = await import('./lib.mjs'); console.log(dynamic === add);
      await import('./nothing.mjs').catch((error) => console.log(error.message.startsWith('Cannot find module')));`,
    "lib.mjs":
      "export const add = (a, b) => a + b; export const later = new Promise((done) => setTimeout(done, 5, 'came'));",
    "old.cjs": "exports.name = 'old'; exports.size = 3;",
  },
  "numbers as keys": {
    "main.js": `
      const map = new Map([0, 1, 2.5, NaN, 2 ** 31, 2 ** 53, 1e300, -7, 0.1 + 0.2].map((key, index) => [key, index]));
      console.log(map, [-0, 3 - 2, 5 / 2, 0 / 0, 2 ** 30 * 2, 2 ** 52 * 2, 1e299 * 10, -3.5 * 2, 0.3].map((key) => map.get(key)));
      const set = new Set(Array.from({ length: 5000 }, (_, index) => index)); set.delete(17);
      console.log(set.size, set.has(17), set.has(9998 / 2), set.has(5000), [...set].slice(15, 18));`,
  },
  "bytes and text": {
    "main.js": `
      const b = Buffer.from('grüße €'); console.log(b, b.length, b.toString('hex'), b.toString('base64'), b.slice(2, 5).toString());
      console.log(Buffer.concat([b, Buffer.alloc(2)]).equals(b), Buffer.byteLength('€'), Buffer.from('aGk=', 'base64').toString(), Buffer.isBuffer(b));
      console.log(new TextEncoder().encode('é'), new TextDecoder().decode(Uint8Array.of(0xe2, 0x82, 0xac)), b.reduce((sum, byte) => sum + byte, 0));
      console.log(b.readUInt16BE(0), JSON.stringify(Buffer.from('hi')), btoa('hi'), Buffer.from([255, 65]).toString());`,
  },
  "what the console shows": {
    "main.js": `
      class Node { constructor() { this.id = 'n1'; this.peers = new Set(['n2']); } } class Failure extends Error {}
      console.log('%s has %d of %j', 'n1', 4, { a: 1 }, [1, , 3], new Node(), new Map([['a', { b: { c: { d: 1 } } }]]));
      console.log([undefined, null, -0, 10n, Symbol('s'), /x/g, () => 1, new Date(0), 'it\\'s'], { 'a-b': 1, f() {}, get g() { return 1; } });
      console.log(Array.from({ length: 120 }, (_, i) => i), 'x'.repeat(10), [['a'.repeat(80)], 'b'.repeat(30)]);
      console.error(String(new Failure('full')), Object.assign(new Failure('x'), { code: 5 }).code); console.group('group'); console.info('inside'); console.groupEnd(); console.info('outside');
      const loop = {}; loop.self = loop; console.log(loop, [new WeakMap(), Object.create(null)]); console.assert(1 > 2, 'no'); console.count(); console.count();`,
  },
  files: {
    "main.js": `
      const fs = require('fs'); fs.writeFileSync('a.txt', 'one\\n'); fs.appendFileSync('a.txt', 'two\\n'); console.log(fs.readFileSync('a.txt', 'utf8'), fs.existsSync('b'));
      fs.mkdirSync('d/e', { recursive: true }); fs.renameSync('a.txt', 'd/b.txt'); console.log(fs.readdirSync('d'), fs.statSync('d/b.txt').size, fs.statSync('d').isDirectory());
      for (const act of [() => fs.readFileSync('no.txt'), () => fs.mkdirSync('d'), () => fs.rmdirSync('d'), () => fs.readFileSync('d'), () => fs.readdirSync('x')])
        try { act(); } catch (error) { console.log(error.code, error.message, error.errno, error.syscall); }
      const file = fs.openSync('log', 'w+'); fs.writeSync(file, 'abcdef'); fs.writeSync(file, 'X', 2); fs.fsyncSync(file); fs.ftruncateSync(file, 5);
      const buffer = Buffer.alloc(4); console.log(fs.readSync(file, buffer, 0, 4, 1), buffer.toString()); fs.closeSync(file);
      fs.promises.readFile('log', 'utf8').then((text) => { console.log(text); fs.readFile('none', (error) => { console.log(error.code); fs.rmSync('d', { recursive: true }); console.log(fs.readdirSync('.')); }); });`,
  },
  "events, streams and utilities": {
    "main.js": `
      const { EventEmitter, once } = require('events'); const { Readable, Transform, pipeline } = require('stream'); const util = require('util'); const assert = require('assert');
      const e = new EventEmitter(); e.once('a', (x) => console.log('once', x)); e.on('a', (x) => console.log('on', x)); console.log(e.emit('a', 1), e.emit('a', 2), e.emit('b'), e.listenerCount('a'));
      once(e, 'c').then(([value]) => console.log('awaited', value)); e.emit('c', 7);
      pipeline(Readable.from(['a', 'b']), new Transform({ transform(chunk, _, done) { done(null, String(chunk).toUpperCase()); } }), async function* (source) { for await (const chunk of source) console.log(String(chunk)); }, (error) => console.log('piped', error));
      util.promisify((value, done) => done(null, value + 1))(1).then(console.log); console.log(util.format('%s=%i', 'a', '42'), util.inspect({ a: { b: { c: {} } } }, { depth: 0 }), util.isDeepStrictEqual([1, { a: 2 }], [1, { a: 2 }]));
      for (const act of [() => assert.equal(1, 2), () => assert.ok(0, 'message'), () => assert.throws(() => {})]) try { act(); } catch (error) { console.log(error.code, error.message); }
      console.log(structuredClone(new Map([[1, { a: new Date(5) }]])), require('path').join('/a', '../b', 'c.js'), require('os').EOL === '\\n', process.argv.slice(2));`,
  },
  "a program that throws": {
    "main.js":
      "process.on('exit', (code) => console.log('exit', code));\nfunction fail() {\n  throw new TypeError('no good');\n}\nsetTimeout(fail, 5);",
  },
  "an unhandled rejection": {
    "main.js":
      "(async () => {\n  await null;\n  throw new RangeError('lost');\n})();\nsetTimeout(() => console.log('never'), 5);",
  },
  "a rejection that is handled in time": {
    "main.js":
      "const p = Promise.reject(new Error('x')); p.catch(() => console.log('caught')); process.on('unhandledRejection', (r) => console.log('seen', r)); Promise.reject(5);",
  },
  "a status of its own": {
    "main.js": "try { process.exitCode = 4; setTimeout(() => process.exit(), 1); } finally { console.log('on') }",
  },
  "an end in the middle": {
    "main.js": "try { console.log('a'); process.exit(3); } catch { console.log('b'); } finally { console.log('c'); }",
  },
  "waiting for what never comes": { "main.mjs": "console.log('a'); await new Promise(() => {});" },
};

/** Removes the expected differences: paths, and stack frames outside the program. */
function comparable({ stdout, stderr, exit }: Pick<Done, "stdout" | "stderr" | "exit">, directory: string) {
  const own = stderr.split("\n").filter((line) => !/^\s+at |^\s*\^+$|^$|node:internal/.test(line));
  return { stdout, stderr: own.join("\n").replaceAll(directory, "/project"), exit };
}

for (const [name, files] of Object.entries(PROGRAMS)) {
  test(`the same as in Node.js: ${name}`, () => {
    const directory = mkdtempSync(join(tmpdir(), "glomers-node-"));
    try {
      for (const [path, text] of Object.entries(files)) {
        mkdirSync(dirname(join(directory, path)), { recursive: true });
        writeFileSync(join(directory, path), text);
      }
      const cwd = join(directory, "cwd");
      mkdirSync(cwd);
      const main = join(directory, Object.keys(files)[0] ?? "");
      const native = spawnSync(process.execPath, [main, "one", "two"], { cwd, encoding: "utf8", env: {} });
      const expected = comparable({ ...native, exit: native.status ?? -1 }, directory);
      assert.deepEqual(comparable(runProgram(files), directory), expected);
    } finally {
      rmSync(directory, { recursive: true });
    }
  });
}
