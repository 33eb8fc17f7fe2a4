/** Programs in the playground's interpreter, without Glomers around them. */

import { fileURLToPath } from "node:url";
import { loadPyodide } from "pyodide";
import { buildLibrary, pythonTexts } from "../../build/library.ts";
import { readQuickjs } from "../../build/quickjs.ts";
import type { Files } from "../../src/contract.ts";
import { JavaScript } from "../../src/worker/javascript/interpreter.ts";
import { Directory, makeDirectories, open, RegularFile } from "../../src/worker/memory.ts";
import type { Interpreter, Program, StepResult } from "../../src/worker/program.ts";
import { PYTHON_ENVIRONMENT, Python } from "../../src/worker/python/interpreter.ts";

const quickjs = new WebAssembly.Module(readQuickjs());
const library = await buildLibrary();

export function interpreterOn(files: Directory): JavaScript {
  return new JavaScript(quickjs, library, files);
}

/** Python takes seconds to load, so only tests that need it do. */
export async function pythonOn(files: Directory): Promise<Python> {
  const directory = fileURLToPath(new URL(".", import.meta.resolve("pyodide")));
  const pyodide = await loadPyodide({ indexURL: directory, env: PYTHON_ENVIRONMENT });
  return new Python(pyodide, pythonTexts(), files);
}

export const root = new Directory();
const javascript = interpreterOn(root);
const text = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);

/** A program's output and state when it exited or blocked on input. */
export interface Done {
  stdout: string;
  stderr: string;
  exit: number;
  isInterrupted: boolean;
  nowNs: number;
}

/** A program that is stepped by hand. */
export class Stepped {
  readonly #program: Program;
  result: StepResult | undefined;
  nowNs = 0;

  constructor(files: Files, seed = 1n, interpreter: Interpreter = javascript) {
    const directory = "/nodes/n0";
    makeDirectories(root, directory);
    makeDirectories(root, "/project").entries.clear();
    for (const [name, content] of Object.entries(files)) {
      makeDirectories(root, `/project/${name}`.split("/").slice(0, -1).join("/"));
      const file = open(root, `/project/${name}`, { creates: true, empties: true });
      if (file instanceof RegularFile) file.write(new TextEncoder().encode(content), 0);
    }
    const path = `/project/${Object.keys(files)[0]}`;
    this.#program = interpreter.start({
      directory,
      path,
      words: ["one", "two"],
      variables: {},
      seed,
      unixStartNs: 1767225600e9,
      pollsAfterTimeout: 4,
      tickNs: 1,
    });
  }

  /** Delivers input, and runs the program until only input can wake it. */
  run(input = ""): Done {
    const done: Done = { stdout: "", stderr: "", exit: -1, isInterrupted: false, nowNs: this.nowNs };
    let bytes = new TextEncoder().encode(input);
    for (;;) {
      const result = this.#program.step(this.nowNs, bytes);
      bytes = new Uint8Array(0);
      done.stdout += text(result.stdout);
      done.stderr += text(result.stderr);
      if (result.exit < 0 && !result.isInterrupted && result.deadlineNs >= 0) {
        this.nowNs = result.deadlineNs;
        continue;
      }
      return Object.assign(done, { exit: result.exit, isInterrupted: result.isInterrupted, nowNs: this.nowNs });
    }
  }

  end(): void {
    this.#program.end();
  }
}

/** Runs a program to its end. */
export function runProgram(files: Files, input?: string): Done {
  const program = new Stepped(files);
  const done = program.run(input);
  program.end();
  return done;
}
