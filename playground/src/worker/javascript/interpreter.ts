/** Starts Node.js programs, each in its own interpreter. */

import type { Directory } from "../memory.ts";
import type { Interpreter, Start } from "../program.ts";
import { Engine } from "./engine.ts";
import { NodeProgram } from "./node-program.ts";
import { type Prepared, prepare } from "./prepared.ts";

/** The maximum number of idle interpreters that are kept for reuse. */
const MAX_IDLE = 32;
const MAX_IDLE_BYTES = 16 << 20;

export class JavaScript implements Interpreter {
  readonly #module: WebAssembly.Module;
  readonly #files: Directory;
  readonly #prepared: Prepared;
  readonly #idle: Engine[] = [];

  /** `library` is the script that implements the Node.js API. */
  constructor(module: WebAssembly.Module, library: string, files: Directory) {
    this.#module = module;
    this.#files = files;
    const engine = new Engine(module);
    this.#prepared = prepare(engine, library);
    this.#idle.push(engine);
  }

  /** The page has stripped the types from TypeScript files. */
  runs(path: string): boolean {
    return /\.[cm]?[jt]s$/.test(path);
  }

  start(start: Start): NodeProgram {
    const { image } = this.#prepared;
    const idle = this.#idle.pop();
    idle?.restore(image);
    const engine = idle ?? new Engine(this.#module, image);
    return new NodeProgram(engine, this.#prepared, this.#files, start, () => this.#recycle(engine));
  }

  #recycle(engine: Engine): void {
    engine.host = undefined;
    const isSmall = engine.bytes().length <= MAX_IDLE_BYTES;
    if (isSmall && this.#idle.length < MAX_IDLE) this.#idle.push(engine);
  }
}
