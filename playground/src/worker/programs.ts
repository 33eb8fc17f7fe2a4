/** Implements the module `glomers_programs`, which Glomers imports instead of starting processes. */

import type { Progress } from "../contract.ts";
import { type Directory, Link } from "./memory.ts";
import type { Interpreter, Program, StepResult } from "./program.ts";

/** The size of a step's result: a time, then four integers. */
const RESULT_BYTES = 24;
const IS_INTERRUPTED = 1;
const KEPT_FILES = 2;
/** The minimum real time between two reports of progress. */
const PROGRESS_MS = 100;

interface Entry {
  program: Program;
  result?: StepResult;
  /** How far its clock is ahead of the run's; known from its first step. */
  offsetNs?: number;
}

const parentOf = (path: string): string => path.replace(/\/[^/]*$/, "");

export class Programs {
  memory: WebAssembly.Memory | undefined;
  readonly #files: Directory;
  readonly #interpreters: Interpreter[];
  readonly #programs = new Map<number, Entry>();
  readonly #progressed: (progress: Progress) => void;
  #started = 0;
  /** The current run, which is recognized by the directory that holds those of its nodes. */
  #run = { number: 0, directory: "", nowNs: 0 };
  #reportedAtMs = performance.now();

  constructor(files: Directory, interpreters: Interpreter[], progressed: (progress: Progress) => void) {
    this.#files = files;
    this.#interpreters = interpreters;
    this.#progressed = progressed;
  }

  readonly imports = {
    start: (
      text: number,
      length: number,
      seed: bigint,
      unixStartNs: number,
      pollsAfterTimeout: number,
      tickNs: number,
    ): number => {
      const parts = new TextDecoder().decode(this.#bytes(text, length)).split("\0");
      // Variables, as `NAME=value`, come before the directory.
      const first = parts.findIndex((part) => part.startsWith("/"));
      const variables = Object.fromEntries(parts.splice(0, first).map((part) => part.split(/=(.*)/s, 2)));
      const [real = "/", path = "", ...words] = parts;
      const interpreter = this.#interpreters.find((interpreter) => interpreter.runs(path));
      if (!interpreter) return -1;
      // As on Linux, a node sees its directory at a path that is the same in every run.
      const directory: string = variables.PWD ?? real;
      const parent = parentOf(real);
      if (directory !== real) this.#files.put(parentOf(directory).slice(1), new Link(parent));
      const time = { unixStartNs, pollsAfterTimeout, tickNs };
      const program = interpreter.start({ directory, path, words, variables, seed, ...time });
      if (parent !== this.#run.directory) this.#run = { number: this.#run.number + 1, directory: parent, nowNs: 0 };
      this.#programs.set(++this.#started, { program });
      return this.#started;
    },

    step: (number: number, nowNs: number, input: number, length: number, resultAt: number): void => {
      const entry = this.#entry(number);
      const result = entry.program.step(nowNs, this.#bytes(input, length));
      entry.result = result;
      entry.offsetNs ??= nowNs - this.#run.nowNs;
      this.#run.nowNs = Math.max(this.#run.nowNs, nowNs - entry.offsetNs);
      this.#report();
      const view = new DataView(this.#buffer, resultAt, RESULT_BYTES);
      view.setFloat64(0, result.deadlineNs, true);
      view.setInt32(8, result.exit, true);
      view.setInt32(12, result.stdout.length, true);
      view.setInt32(16, result.stderr.length, true);
      view.setInt32(20, (result.isInterrupted ? IS_INTERRUPTED : 0) | (result.hasKeptFiles ? KEPT_FILES : 0), true);
    },

    take: (number: number, stdout: number, stderr: number): void => {
      const { result } = this.#entry(number);
      if (!result) return;
      if (result.stdout.length > 0) this.#bytes(stdout, result.stdout.length).set(result.stdout);
      if (result.stderr.length > 0) this.#bytes(stderr, result.stderr.length).set(result.stderr);
    },

    end: (number: number): void => {
      this.#programs.get(number)?.program.end();
      this.#programs.delete(number);
    },
  };

  /** Ends the programs that Glomers has left running. */
  endAll(): void {
    for (const { program } of this.#programs.values()) program.end();
    this.#programs.clear();
  }

  #report(): void {
    if (performance.now() - this.#reportedAtMs < PROGRESS_MS) return;
    this.#reportedAtMs = performance.now();
    this.#progressed({ run: this.#run.number, seconds: this.#run.nowNs / 1e9 });
  }

  #entry(number: number) {
    const entry = this.#programs.get(number);
    if (!entry) throw new Error(`there is no program ${number}`);
    return entry;
  }

  get #buffer(): ArrayBuffer {
    if (!this.memory) throw new Error("Glomers has no memory yet");
    return this.memory.buffer as ArrayBuffer;
  }

  #bytes(address: number, length: number): Uint8Array {
    return new Uint8Array(this.#buffer, address, length);
  }
}
