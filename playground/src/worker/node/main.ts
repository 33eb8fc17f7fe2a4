/**
 * The Node.js API, implemented for QuickJS. This script runs once, and each program starts from a snapshot of the
 * memory.
 *
 * `loop` and `timers` schedule callbacks, `streams` and `printed` do I/O, `process` handles the exit, and `modules`
 * implements `require`.
 */

import { AbortController, AbortSignal } from "abort-controller";
import { Event, EventTarget } from "event-target-shim";
import type { Library } from "../javascript/border.ts";
import { forget, know } from "./before.ts";
import { Buffer, TextDecoder, TextEncoder } from "./buffer.ts";
import { console } from "./console.ts";
import { crashReport, prepareStackTrace } from "./errors.ts";
import { type Host, setHost } from "./host.ts";
import { next, run } from "./loop.ts";
import { complete } from "./missing.ts";
import { namesOf, requireHere, runMain, timers } from "./modules.ts";
import { take } from "./printed.ts";
import { process, reject } from "./process.ts";
import { random, seedWith, webcrypto } from "./random.ts";
import { stderr, stdin } from "./streams.ts";
import { mailbox } from "./timers.ts";
import { structuredClone } from "./util.ts";

function define(target: object, members: object): void {
  for (const [name, value] of Object.entries(members)) {
    Object.defineProperty(target, name, { value, writable: true, configurable: true });
  }
}

/** The maximum depth of a stack trace, before this library's frames are removed. */
const SITES = 30;

/** Where modules find `require`, under a name that no program has. */
const INTERNAL = Symbol.for("node:internal");

function start(text: string): void {
  const { path, directory, words, variables, seed } = JSON.parse(text);
  process.argv.push(process.execPath, path, ...words);
  Object.assign(process.env, { PATH: "/usr/bin:/bin" }, variables);
  process.directory = directory;
  seedWith(seed);
  run(() => runMain(path));
}

/** Prints why and where the program was stopped. */
function stop(reason: string, stack: string): void {
  const error = new Error(reason);
  error.name = "Stopped";
  error.stack = [`Stopped: ${reason}`, ...stack.split("\n").slice(1)].join("\n");
  stderr.write(crashReport(error));
}

export function boot(host: Host): Library<unknown, Float64Array> {
  setHost(host);
  define(Math, { random });
  Object.assign(Error, { prepareStackTrace, stackTraceLimit: SITES });
  define(globalThis, {
    global: globalThis,
    process,
    console,
    Buffer,
    ...timers,
    crypto: webcrypto,
    structuredClone,
    TextDecoder,
    TextEncoder,
    AbortController,
    AbortSignal,
    Event,
    EventTarget,
  });
  Object.defineProperty(globalThis, INTERNAL, { value: { require: requireHere } });
  forget();
  know(process);
  complete("globalThis", globalThis);
  return { mailbox, start, next, receive: (text: string) => stdin.receive(text), take, reject, stop, members: namesOf };
}
