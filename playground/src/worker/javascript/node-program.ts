/**
 * A Node.js program in its own interpreter. This class plays the operating system: it schedules the program and serves
 * its calls.
 */

import type { Directory } from "../memory.ts";
import type { Program, Start, StepResult } from "../program.ts";
import {
  ALARM_MS,
  ANY_TEXT,
  INPUT_FORM,
  IS_BUSY,
  MAILBOX_LENGTH,
  NEWLINES,
  NOW_MS,
  NOW_NS,
  ONE_LINE,
  OUTCOME,
  POLLS,
  PRINTED_STDERR,
  PRINTED_STDOUT,
  RAN,
  READS_INPUT,
  REJECTED,
  REJECTIONS,
  WAITS,
} from "./border.ts";
import { type Box, type Engine, type HostCallbacks, MODULE, SCRIPT, Thrown } from "./engine.ts";
import { Files } from "./files.ts";
import { isFileError, Modules, namesExportedBy, pathOf, urlOf } from "./modules.ts";
import type { Prepared } from "./prepared.ts";

/** A step takes too long after this many interrupt checks, each after a few thousand calls and loop iterations. */
const MAX_INTERRUPT_CHECKS = 4000;
/** A step is also interrupted once it has grown the heap by this much, while memory is left to report where it was. */
const MAX_STEP_GROWTH_BYTES = 64 << 20;
/** How many clock reads a step may make before time is advanced, and the bounds of each advance. */
const MAX_POLLS = 500;
const POLLS_AFTER_PAUSE = 50;
const FIRST_PAUSE_NS = 10_000;
const LONGEST_PAUSE_NS = 10_000_000;
/** Node.js polls for events before it blocks. After a timer, repeated polls take this much virtual time each. */
const POLL_NS = 1000;
/** Node.js polls the clock at startup, which advances virtual time by this much. */
const START_NS = 10_000;
const NEWLINE = 0x0a;
const CARRIAGE_RETURN = 0x0d;
/** The first UTF-8 byte of Unicode's line separators, among other characters. */
const MAYBE_SEPARATOR = 0xe2;
/** The maximum size of one read in Node.js. */
const CHUNK_BYTES = 65536;

const ENDLESS =
  "the program kept running without waiting for input or a timer. Look for an endless loop near this line.";
/** Thrown through the interpreter to leave a program that an interrupt did not stop. */
class Abandoned extends Error {}

const OUT_OF_MEMORY = "out of memory";
/** The status of a program that the system aborted. */
const ABORTED = 134;

const NOTHING = new Uint8Array(0);

/** What the program waits for, besides input. */
interface Wait {
  untilNs: number;
  /** If this wait is a poll, the timeout of the wait that follows it. */
  thenMs?: number;
}

export class NodeProgram implements Program, HostCallbacks {
  readonly #engine: Engine;
  readonly #prepared: Prepared;
  readonly #modules: Modules;
  readonly #files: Files;
  readonly #start: Start;
  readonly #release: () => void;
  #beginsAtNs: number | undefined;
  #hasBegun = false;
  #wait: Wait | undefined;
  #nowNs = 0;
  /** How far its reads have advanced the monotonic clock. */
  #driftNs = 0;
  /** When a wait last timed out. */
  #expiredAtNs = -1;
  /** How many polls have found nothing in this step. */
  #emptyPolls = 0;
  #unread: Uint8Array = NOTHING;
  #exit = -1;
  #isInterrupted = false;
  #hasKeptFiles = true;
  #isBroken = false;
  /** Whether the library is printing why the program was stopped, which must not be interrupted. */
  #isReporting = false;
  /** The stack of an interrupt that a promise turned into a rejection. */
  #interruptStack = "";
  #interruptChecks = 0;
  #bytesBeforeStep = 0;
  #polls = 0;
  #pauseNs = FIRST_PAUSE_NS;
  #message = "";
  #numbers = new Float64Array(0);
  readonly #unhandled = new Map<number, [promise: Box, reason: Box]>();

  constructor(engine: Engine, prepared: Prepared, root: Directory, start: Start, release: () => void) {
    this.#engine = engine;
    this.#prepared = prepared;
    this.#modules = new Modules(root);
    this.#files = new Files(root, start.directory);
    this.#start = start;
    this.#release = release;
    engine.host = this;
  }

  step(nowNs: number, input: Uint8Array): StepResult {
    // The program's clock is ahead if it has been busy-waiting.
    this.#nowNs = Math.max(this.#nowNs, nowNs);
    this.#interruptChecks = this.#polls = this.#emptyPolls = 0;
    this.#bytesBeforeStep = this.#engine.bytes().length;
    this.#hasKeptFiles = true;
    this.#pauseNs = FIRST_PAUSE_NS;
    if (input.length > 0) this.#unread = this.#unread.length > 0 ? concatenated(this.#unread, input) : input;
    try {
      this.#publishTime();
      if (!this.#hasBegun) {
        this.#beginsAtNs ??= this.#nowNs + START_NS;
        if (this.#nowNs < this.#beginsAtNs) return { ...this.#result(), deadlineNs: this.#beginsAtNs };
        this.#hasBegun = true;
        this.#begin();
        this.#run();
      } else if (this.#wakes()) {
        this.#run();
      }
    } catch (error) {
      this.#fail(error);
    }
    // The input buffer is borrowed, so copy what remains of it.
    if (input.length > 0 && this.#unread.length > 0) this.#unread = this.#unread.slice();
    try {
      return this.#result();
    } catch (error) {
      // Collecting the output allocates, so it can run out of memory too.
      this.#fail(error);
      this.#isBroken = true;
      this.#message ||= `FATAL ERROR: ${error instanceof Error ? error.message : error}\n`;
      return this.#result();
    }
  }

  end(): void {
    if (!this.#isBroken) this.#release();
  }

  #begin(): void {
    const { seed, ...start } = this.#start;
    const values = JSON.stringify({ ...start, seed: seed.toString() });
    const { exports } = this.#engine;
    exports.qjs_free_value(this.#engine.call(this.#prepared.library.start, this.#engine.box(values)));
    this.#engine.runJobs();
  }

  /** Whether what it waited for has come. */
  #wakes(): boolean {
    if (this.#deliverInput()) return true;
    const wait = this.#wait;
    if (!wait || wait.untilNs > this.#nowNs) return false;
    this.#expiredAtNs = this.#nowNs;
    return wait.thenMs === undefined || !this.#waitFor(wait.thenMs);
  }

  /** Runs the program until it blocks. */
  #run(): void {
    while (this.#exit < 0) {
      const outcome = this.#turn();
      if (outcome === RAN) this.#engine.runJobs();
      else if (outcome === REJECTED) this.#reportRejections();
      else if (this.#waits(outcome === POLLS)) return;
    }
  }

  /** Runs one turn of the event loop, if there is work. */
  #turn(): number {
    const mailbox = this.#mailbox();
    if (!mailbox[IS_BUSY] && !mailbox[REJECTIONS] && mailbox[READS_INPUT] && this.#leftMs(mailbox) !== 0) return WAITS;
    const { exports } = this.#engine;
    const { library, nothing } = this.#prepared;
    mailbox[OUTCOME] = 0;
    const result = exports.qjs_call(library.next, nothing, 0, 0);
    exports.qjs_free_value(result);
    const outcome = this.#mailbox()[OUTCOME] ?? 0;
    if (outcome === 0) throw this.#engine.thrown();
    return outcome;
  }

  /** The time until the next timers are due, in milliseconds; negative if there are none. */
  #leftMs(mailbox: Float64Array): number {
    const alarmMs = mailbox[ALARM_MS] ?? Number.POSITIVE_INFINITY;
    return alarmMs === Number.POSITIVE_INFINITY ? -1 : Math.max(0, alarmMs - (mailbox[NOW_MS] ?? 0));
  }

  /** Polls for input, as Node.js does before it blocks. Returns whether the program must block. */
  #waits(hasMoreToDo: boolean): boolean {
    if (this.#deliverInput()) return false;
    const timeoutMs = hasMoreToDo ? 0 : this.#leftMs(this.#mailbox());
    const isFree = this.#emptyPolls++ < this.#start.pollsAfterTimeout || this.#expiredAtNs !== this.#nowNs;
    if (isFree) return this.#waitFor(timeoutMs);
    this.#wait = { untilNs: this.#nowNs + POLL_NS, thenMs: timeoutMs };
    return true;
  }

  #waitFor(timeoutMs: number): boolean {
    this.#wait = { untilNs: timeoutMs < 0 ? Number.POSITIVE_INFINITY : this.#nowNs + timeoutMs * 1e6 };
    return timeoutMs !== 0;
  }

  /** Delivers pending input if the program is reading. Returns whether it did. */
  #deliverInput(): boolean {
    if (this.#unread.length === 0 || !this.#mailbox()[READS_INPUT]) return false;
    let chunk = this.#unread;
    if (chunk.length > CHUNK_BYTES) {
      // Don't split a character, since the chunk is decoded as text.
      let end = CHUNK_BYTES;
      while (((chunk[end] ?? 0) & 0xc0) === 0x80) end--;
      chunk = chunk.subarray(0, end);
    }
    this.#unread = chunk === this.#unread ? NOTHING : this.#unread.subarray(chunk.length);
    const { exports } = this.#engine;
    const form = formOf(chunk);
    this.#mailbox()[INPUT_FORM] = form;
    const text = this.#engine.boxText(form === ONE_LINE ? chunk.subarray(0, -1) : chunk);
    exports.qjs_free_value(this.#engine.invoke(this.#prepared.library.receive, text));
    exports.qjs_free_value(text);
    this.#engine.runJobs();
    return true;
  }

  #reportRejections(): void {
    const { exports } = this.#engine;
    const rejections = [...this.#unhandled.values()];
    this.#unhandled.clear();
    this.#mailbox()[REJECTIONS] = 0;
    for (const [promise, reason] of rejections) {
      exports.qjs_free_value(promise);
      exports.qjs_free_value(this.#engine.call(this.#prepared.library.reject, reason));
    }
  }

  /** Ends the program after an exception that it could not catch. */
  #fail(error: unknown): void {
    if (this.#exit >= 0) return;
    if (this.#interruptStack) {
      this.#isBroken = true;
      this.#message = `Error: ${ENDLESS}\n${this.#interruptStack}\n`;
      return;
    }
    if (!(error instanceof Thrown)) {
      // The WebAssembly instance has trapped, so it can't be called again.
      this.#isBroken = true;
      this.#message = `the interpreter crashed: ${error instanceof Error ? error.message : error}\n`;
      this.#exit = ABORTED;
      return;
    }
    const isOutOfMemory = error.message === OUT_OF_MEMORY;
    const reason = this.#isInterrupted ? ENDLESS : isOutOfMemory ? "JavaScript heap out of memory" : error.message;
    this.#exit = this.#isInterrupted ? -1 : ABORTED;
    this.#isReporting = true;
    const { stop } = this.#prepared.library;
    try {
      const report = this.#engine.call(stop, this.#engine.box(reason), this.#engine.box(error.stackOfProgram));
      this.#engine.exports.qjs_free_value(report);
    } catch {
      this.#message = `FATAL ERROR: ${reason}\n${error.stackOfProgram}`;
    }
  }

  #result(): StepResult {
    const wait = this.#wait?.untilNs ?? Number.POSITIVE_INFINITY;
    return {
      deadlineNs: Number.isFinite(wait) ? wait : -1,
      exit: this.#exit,
      // An endless loop may have printed millions of messages.
      stdout: this.#isInterrupted ? NOTHING : this.#taken(1, PRINTED_STDOUT),
      stderr: this.#message ? new TextEncoder().encode(this.#message) : this.#taken(2, PRINTED_STDERR),
      isInterrupted: this.#isInterrupted,
      hasKeptFiles: this.#hasKeptFiles,
    };
  }

  #taken(stream: 1 | 2, flag: number): Uint8Array {
    if (this.#isBroken || !this.#mailbox()[flag]) return NOTHING;
    const text = this.#engine.invoke(this.#prepared.library.take, this.#prepared.streams[stream - 1] as Box);
    const bytes = this.#engine.utf8(text, (bytes) => bytes.slice());
    this.#engine.exports.qjs_free_value(text);
    return bytes;
  }

  #publishTime(): void {
    const mailbox = this.#mailbox();
    mailbox[NOW_NS] = this.#nowNs;
    mailbox[NOW_MS] = Math.floor(this.#nowNs / 1e6);
  }

  #mailbox(): Float64Array {
    const { buffer } = this.#engine.exports.memory;
    if (this.#numbers.buffer !== buffer) {
      this.#numbers = new Float64Array(buffer, this.#prepared.library.mailbox, MAILBOX_LENGTH);
    }
    return this.#numbers;
  }

  // What the interpreter asks for.

  shouldInterrupt(): boolean {
    if (this.#exit >= 0) return true;
    // A promise turns an interrupt into a rejection, and the loop around it would continue until memory runs out.
    if (this.#interruptStack && !this.#isReporting) throw new Abandoned();
    if (this.#isInterrupted) return !this.#isReporting;
    const growth = this.#engine.bytes().length - this.#bytesBeforeStep;
    if (++this.#interruptChecks < MAX_INTERRUPT_CHECKS && growth < MAX_STEP_GROWTH_BYTES) return false;
    this.#isInterrupted = true;
    return true;
  }

  clockNs(isMonotonic: boolean): bigint {
    if (++this.#polls > MAX_POLLS) {
      // Virtual time is frozen while a program computes, so advance it for a program that busy-waits.
      this.#polls = MAX_POLLS - POLLS_AFTER_PAUSE;
      this.#nowNs += this.#pauseNs;
      this.#pauseNs = Math.min(2 * this.#pauseNs, LONGEST_PAUSE_NS);
      this.#publishTime();
    }
    if (!isMonotonic) return BigInt(Math.trunc(this.#start.unixStartNs + this.#nowNs));
    this.#driftNs += this.#start.tickNs;
    return BigInt(this.#nowNs + this.#driftNs);
  }

  resolve(from: string, specifier: string): string {
    const found = this.#modules.forImport(specifier, pathOf(from));
    return found.startsWith("/") ? urlOf(found) : found;
  }

  load(name: string): string {
    if (name.startsWith("node:")) {
      const members = this.#engine.call(this.#prepared.library.members, this.#engine.box(name));
      const names = this.#engine.text(members);
      this.#engine.exports.qjs_free_value(members);
      return moduleOf(name, names.split(","));
    }
    const path = pathOf(name);
    const format = this.#formatOf(path);
    const text = this.#modules.text(path);
    if (format === "json") return `export default ${text}`;
    if (format === "commonjs") return moduleOf(path, namesExportedBy(text));
    const about = `import.meta.url=${JSON.stringify(name)};import.meta.filename=${JSON.stringify(path)};`;
    return (text.includes("import.meta") ? about : "") + withoutHashbang(text);
  }

  rejected(promise: Box, reason: Box, isHandled: boolean): void {
    const { exports } = this.#engine;
    const identity = exports.qjs_get_value_ptr(promise);
    if (this.#isInterrupted && !this.#interruptStack) {
      const stack = this.#engine.text(this.#engine.property(reason, "stack"));
      this.#interruptStack = stack.match(/^ +at .*/gm)?.join("\n") ?? "";
    }
    if (isHandled) {
      const known = this.#unhandled.get(identity) ?? [];
      this.#unhandled.delete(identity);
      for (const box of [promise, reason, ...known]) exports.qjs_free_value(box);
    } else {
      this.#unhandled.set(identity, [promise, reason]);
    }
    this.#mailbox()[REJECTIONS] = this.#unhandled.size;
  }

  call(name: string, boxes: Box[]): Box {
    const engine = this.#engine;
    const [first = 0, second = 0] = boxes;
    try {
      switch (name) {
        case "exit":
          this.#exit = Number(engine.plain(first)) & 255;
          engine.isStopped = true;
          return engine.box(undefined);
        case "encode":
          return engine.encode(first);
        case "decode":
          return engine.decode(first);
        case "compile":
          return this.#evaluated(functionOf(this.#modules.text(engine.text(first))), engine.text(first), SCRIPT);
        case "include": {
          const text = `export * as default from ${JSON.stringify(urlOf(engine.text(first)))}`;
          return this.#evaluated(text, "node:internal/start", MODULE);
        }
        case "resolve":
          return engine.box(this.#modules.forRequire(engine.text(first), engine.text(second)));
        case "format":
          return engine.box(this.#formatOf(engine.text(first)));
        case "file": {
          this.#hasKeptFiles = false;
          const [call, ...values] = boxes.map((box) => engine.plain(box));
          return engine.box(this.#files.call(String(call), values));
        }
        default:
          throw new Error(`there is no function ${name}`);
      }
    } catch (error) {
      if (error instanceof Thrown || error instanceof Abandoned || error instanceof WebAssembly.RuntimeError)
        throw error;
      return engine.throwError(
        isFileError(error) ? error.reason : error instanceof Error ? error.message : String(error),
      );
    }
  }

  /** Evaluates code. An exception stays pending, so that the program can catch it. */
  #evaluated(text: string, name: string, kind: number): Box {
    const { exports } = this.#engine;
    const result = this.#engine.tryEvaluate(text, name, kind);
    if (!exports.qjs_is_exception(result)) return result;
    exports.qjs_free_value(result);
    return 0;
  }

  /** Which syntax a file has: a file without a type is CommonJS if that compiles, as in Node.js. */
  #formatOf(path: string): "commonjs" | "module" | "json" {
    if (path.endsWith(".json")) return "json";
    if (/\.m[jt]s$/.test(path)) return "module";
    // TypeScript projects use `import` whatever their package's type is.
    const type = path.endsWith(".cjs") ? "commonjs" : /\.c?ts$/.test(path) ? undefined : this.#modules.typeOf(path);
    if (type === "module" || type === "commonjs") return type;
    const text = this.#modules.text(path);
    const hasModuleSyntax = /^\s*(import|export)\b(?!\s*\()/m.test(text) || /\bimport\.meta\b|\bawait\b/.test(text);
    return hasModuleSyntax && !this.#engine.compiles(functionOf(text)) ? "module" : "commonjs";
  }
}

/** The source of an ES module that re-exports the members of a CommonJS module. */
function moduleOf(path: string, members: string[]): string {
  const names = members.filter((name) => /^[A-Za-z_$][\w$]*$/.test(name) && name !== "default");
  const required = `globalThis[Symbol.for("node:internal")].require(${JSON.stringify(path)})`;
  // Use aliases, since a member's name may be a keyword.
  const list = names.map((name, index) => `_${index} as ${name}`).join(",");
  const values = names.map((name, index) => `_${index}=_.${name}`).join(",");
  return `const _=${required};export default _;${values && `const ${values};export{${list}}`}`;
}

/** Wraps a CommonJS file in a function, preserving its line numbers. */
const functionOf = (text: string): string =>
  `(function (exports, require, module, __filename, __dirname) {${withoutHashbang(text)}\n})`;

const withoutHashbang = (text: string): string => text.replace(/^#!/, "//");

function formOf(text: Uint8Array): number {
  if (text.includes(CARRIAGE_RETURN) || text.includes(MAYBE_SEPARATOR)) return ANY_TEXT;
  return text.indexOf(NEWLINE) === text.length - 1 ? ONE_LINE : NEWLINES;
}

function concatenated(one: Uint8Array, other: Uint8Array): Uint8Array {
  const all = new Uint8Array(one.length + other.length);
  all.set(one);
  all.set(other, one.length);
  return all;
}
