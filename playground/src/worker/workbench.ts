/** Runs command lines of `glomers` in a file system in memory. */

import { WASI, wasi } from "@bjorn3/browser_wasi_shim";
import type { Directory as Contents, Files, Progress } from "../contract.ts";
import { areDirectories, NoInput, Printer, Root } from "./descriptors.ts";
import { Directory, lookFor, makeDirectories, open, RegularFile, removeDirectory } from "./memory.ts";
import type { Interpreter } from "./program.ts";
import { Programs } from "./programs.ts";

const PROJECT = "/project";
/** The project's directory of stored runs. */
const STORE = "store";
/** The exit status for an internal error. */
const INTERNAL_ERROR = 255;

export type Print = (stream: "stdout" | "stderr", text: string) => void;

export class Workbench {
  readonly files = new Directory();
  /** The program. It can be replaced between commands, and the files stay. */
  module: WebAssembly.Module;

  constructor(module: WebAssembly.Module) {
    this.module = module;
    for (const path of [PROJECT, "/home", "/tmp"]) makeDirectories(this.files, path);
  }

  /** Runs a command line, whose first word is the one after `glomers`, and returns its exit status. */
  async run(
    words: string[],
    interpreters: Interpreter[],
    print: Print,
    progressed: (progress: Progress) => void = () => {},
  ): Promise<number> {
    const descriptors = [
      new NoInput(),
      new Printer((text) => print("stdout", text)),
      new Printer((text) => print("stderr", text)),
      new Root(this.files),
    ];
    const system = new WASI(["glomers", ...words], [`PWD=${PROJECT}`, "HOME=/home"], descriptors, { debug: false });
    const programs = new Programs(this.files, interpreters, progressed);
    const instance = await WebAssembly.instantiate(this.module, {
      wasi_snapshot_preview1: { ...system.wasiImport, ...additions(system) },
      glomers_programs: programs.imports,
    });
    programs.memory = instance.exports.memory as WebAssembly.Memory;
    try {
      return system.start(instance as Parameters<WASI["start"]>[0]);
    } catch (error) {
      // Glomers has already printed the reason, if it could.
      print("stderr", `${error instanceof Error ? error.stack : error}\n`);
      return INTERNAL_ERROR;
    } finally {
      programs.endAll();
    }
  }

  /** Replaces the project's files, except for the store. */
  replaceProject(files: Files): void {
    const project = makeDirectories(this.files, PROJECT);
    for (const name of project.entries.keys()) if (name !== STORE) project.entries.delete(name);
    for (const [path, text] of Object.entries(files)) {
      makeDirectories(project, path.split("/").slice(0, -1).join("/"));
      const file = open(project, path, { creates: true, empties: true });
      if (file instanceof RegularFile) file.write(new TextEncoder().encode(text), 0);
    }
    // Directories of nodes that an earlier run left behind.
    removeDirectory(this.files, "/tmp", true);
    makeDirectories(this.files, "/tmp");
  }

  /** Copies of the files below a directory of the project. */
  read(path: string): Contents {
    const directory = lookFor(makeDirectories(this.files, PROJECT), path);
    return Object.fromEntries(directory instanceof Directory ? filesBelow(directory, "") : []);
  }
}

function* filesBelow({ entries }: Directory, prefix: string): Generator<[string, Uint8Array<ArrayBuffer>]> {
  for (const [name, entry] of entries) {
    if (entry instanceof RegularFile) yield [prefix + name, entry.bytes.slice()];
    else if (entry instanceof Directory) yield* filesBelow(entry, `${prefix}${name}/`);
  }
}

/** Additions to the WASI library, and fixes for it. */
function additions(system: WASI): WebAssembly.ModuleImports {
  const memory = () => system.inst.exports.memory.buffer;
  const text = (address: number, length: number) => new TextDecoder().decode(new Uint8Array(memory(), address, length));
  return {
    // The library counts characters here, but later writes bytes.
    args_sizes_get(count: number, size: number): number {
      const bytes = system.args.reduce((sum, word) => sum + new TextEncoder().encode(word).length + 1, 0);
      const view = new DataView(memory());
      view.setUint32(count, system.args.length, true);
      view.setUint32(size, bytes, true);
      return wasi.ERRNO_SUCCESS;
    },
    path_symlink(target: number, targetLength: number, fd: number, path: number, length: number): number {
      const [directory] = areDirectories(system.fds[fd], system.fds[fd]) ?? [];
      return directory?.symlink(text(path, length), text(target, targetLength)) ?? wasi.ERRNO_BADF;
    },
    path_rename(fd: number, path: number, length: number, newFd: number, newPath: number, newLength: number): number {
      const directories = areDirectories(system.fds[fd], system.fds[newFd]);
      if (!directories) return wasi.ERRNO_BADF;
      const [from, to] = directories;
      return from.rename(text(path, length), to, text(newPath, newLength));
    },
    sched_yield: (): number => wasi.ERRNO_SUCCESS,
  };
}
