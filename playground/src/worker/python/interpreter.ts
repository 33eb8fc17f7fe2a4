/** Starts programs in Python, all of them in one Pyodide. */

import type { loadPyodide } from "pyodide";
import type { Files } from "../../contract.ts";
import type { Directory } from "../memory.ts";
import { findDirectory } from "../memory.ts";
import type { Interpreter, Program, Start, StepResult } from "../program.ts";
import { type Emscripten, mount } from "./mount.ts";

export type Pyodide = Awaited<ReturnType<typeof loadPyodide>>;

/** String hashes determine the order of sets, so they must be the same in every run. */
export const PYTHON_ENVIRONMENT = { PYTHONHASHSEED: "0" };

/** The name under which Python finds our files; no project has a module of that name. */
const PACKAGE = "glomers_playground";
const PROJECT = "/project";
/** A step takes too long after this many interrupt checks. */
const MAX_INTERRUPT_CHECKS = 2_000_000;
const INTERRUPT = 2;
/** The monotonic clock when a program starts, as under virtual time natively. */
const CLOCK_START_MS = 1e6;

/** A proxy for a Python object. */
interface Kept {
  destroy(): void;
}

/** The functions of `nodes.py`. */
interface Nodes {
  install(): void;
  start(
    directory: string,
    path: string,
    words: string[],
    variables: [string, string][],
    seed: bigint,
    pollsAfterTimeout: number,
    tickNs: number,
  ): Kept;
  step(
    program: Kept,
    nowNs: number,
    input: Uint8Array,
  ): Kept & { toJs(): [number, number, Uint8Array, Uint8Array, boolean] };
  end(program: Kept): void;
}

export class Python implements Interpreter {
  readonly #pyodide: Pyodide;
  readonly #files: Directory;
  readonly #nodes: Nodes;
  #unmountProject?: () => void;
  #interruptChecks = 0;

  /** `texts` are the Python files beside this one. */
  constructor(pyodide: Pyodide, texts: Files, files: Directory) {
    this.#pyodide = pyodide;
    this.#files = files;
    pyodide.FS.mkdirTree(`/playground/${PACKAGE}`);
    for (const [name, text] of Object.entries(texts)) pyodide.FS.writeFile(`/playground/${PACKAGE}/${name}`, text);
    pyodide.runPython("import sys; sys.path.append('/playground')");
    this.#nodes = pyodide.pyimport(`${PACKAGE}.nodes`) as unknown as Nodes;
    this.#nodes.install();
    // Python polls the interrupt buffer regularly, so its reads can be counted.
    const answers = Object.defineProperty({}, 0, {
      get: () => (++this.#interruptChecks === MAX_INTERRUPT_CHECKS ? INTERRUPT : 0),
      set: () => {},
    });
    pyodide.setInterruptBuffer(answers as Uint8Array);
  }

  runs(path: string): boolean {
    return path.endsWith(".py");
  }

  start({ directory, path, words, variables, seed, unixStartNs, pollsAfterTimeout, tickNs }: Start): Program {
    // The project's files may have been replaced since the last start.
    this.#unmountProject?.();
    this.#unmountProject = this.#mount(PROJECT);
    const unmount = this.#mount(directory);
    const environment = Object.entries(variables);
    const program = at(0, unixStartNs, () =>
      this.#nodes.start(directory, path, words, environment, seed, pollsAfterTimeout, tickNs),
    );
    return {
      step: (nowNs: number, input: Uint8Array): StepResult => {
        this.#interruptChecks = 0;
        const result = at(nowNs, unixStartNs, () => this.#nodes.step(program, nowNs, input.slice()));
        const [deadlineNs, exit, stdout, stderr, isInterrupted] = result.toJs();
        result.destroy();
        return { deadlineNs, exit, stdout, stderr, isInterrupted };
      },
      end: () => {
        this.#nodes.end(program);
        unmount();
        program.destroy();
      },
    };
  }

  #mount(path: string): () => void {
    return mount(this.#pyodide.FS as unknown as Emscripten, path, findDirectory(this.#files, path));
  }
}

/** Runs an action while this Worker's clocks show a program's virtual time. */
function at<T>(nowNs: number, unixStartNs: number, act: () => T): T {
  const clocks = [Date, performance] as { now(): number }[];
  const real = clocks.map((clock) => Object.getOwnPropertyDescriptor(clock, "now"));
  const shown = [(unixStartNs + nowNs) / 1e6, CLOCK_START_MS + nowNs / 1e6];
  for (const [index, clock] of clocks.entries()) {
    Object.defineProperty(clock, "now", { value: () => shown[index], configurable: true, writable: true });
  }
  try {
    return act();
  } finally {
    for (const [index, clock] of clocks.entries()) {
      const own = real[index];
      if (own) Object.defineProperty(clock, "now", own);
      else Reflect.deleteProperty(clock, "now");
    }
  }
}
