/** A program's file system calls. */

import {
  Directory,
  fail,
  find,
  findDirectory,
  Link,
  makeDirectories,
  makeDirectory,
  makeLink,
  open,
  RegularFile,
  removeDirectory,
  removeFile,
  rename,
} from "../memory.ts";
import type { Plain } from "./engine.ts";

/** File descriptors start above those that Node.js uses itself. */
const FIRST_DESCRIPTOR = 17;

interface OpenFile {
  entry: RegularFile | Directory;
  position: number;
  appends: boolean;
}

export class Files {
  readonly #directory: Directory;
  readonly #open = new Map<number, OpenFile>();
  #next = FIRST_DESCRIPTOR;

  /** Relative paths begin at `directory`. */
  constructor(root: Directory, directory: string) {
    this.#directory = findDirectory(root, directory);
  }

  /** Executes a call by name. Throws `FileError`. */
  call(name: string, values: Plain[]): Plain {
    const [first, second, third] = values;
    const path = String(first);
    const from = this.#directory;
    switch (name) {
      case "open":
        return this.#opened(path, String(second));
      case "close":
        this.#entry(first);
        this.#open.delete(Number(first));
        return undefined;
      case "read":
        return this.#read(this.#entry(first), Number(second), third);
      case "write":
        return this.#write(this.#entry(first), second, third);
      case "truncate":
        this.#file(this.#entry(first)).resize(Number(second));
        return undefined;
      case "stat":
        return describe(typeof first === "number" ? this.#entry(first).entry : find(from, path, second !== false));
      case "list":
        return JSON.stringify([...findDirectory(from, path).entries].map(([name, entry]) => [name, kindOf(entry)]));
      case "mkdir":
        if (second) makeDirectories(from, path);
        else makeDirectory(from, path);
        return undefined;
      case "unlink":
        removeFile(from, path);
        return undefined;
      case "rmdir":
        removeDirectory(from, path, second === true);
        return undefined;
      case "rename":
        rename(from, path, from, String(second));
        return undefined;
      case "symlink":
        makeLink(from, String(second), path);
        return undefined;
      case "readlink": {
        const link = find(from, path, false);
        if (!(link instanceof Link)) fail("EINVAL");
        return link.target;
      }
      default:
        throw new Error(`there is no call ${name}`);
    }
  }

  /** Opens a file with the flags of Node.js, such as `a+` or `wx`. */
  #opened(path: string, flags: string): number {
    const writes = /[wa]/.test(flags);
    const entry = open(this.#directory, path, {
      creates: writes,
      isNew: flags.includes("x"),
      empties: flags.includes("w"),
    });
    if (entry instanceof Directory && (writes || flags.includes("+"))) fail("EISDIR");
    this.#open.set(this.#next, { entry, position: 0, appends: flags.includes("a") });
    return this.#next++;
  }

  #read(opened: OpenFile, length: number, position: Plain): Uint8Array {
    const start = typeof position === "number" ? position : opened.position;
    const bytes = this.#file(opened).bytes.subarray(start, start + length);
    if (typeof position !== "number") opened.position += bytes.length;
    return bytes;
  }

  #write(opened: OpenFile, data: Plain, position: Plain): number {
    const bytes = data instanceof Uint8Array ? data : new TextEncoder().encode(String(data));
    const file = this.#file(opened);
    const start = opened.appends ? file.length : typeof position === "number" ? position : opened.position;
    file.write(bytes, start);
    if (typeof position !== "number") opened.position = start + bytes.length;
    return bytes.length;
  }

  #entry(descriptor: Plain): OpenFile {
    const opened = this.#open.get(Number(descriptor));
    if (!opened) fail("EBADF");
    return opened;
  }

  #file({ entry }: OpenFile): RegularFile {
    if (entry instanceof RegularFile) return entry;
    fail("EISDIR");
  }
}

const kindOf = (entry: object): string =>
  entry instanceof Directory ? "directory" : entry instanceof Link ? "link" : "file";

function describe(entry: RegularFile | Directory | Link): string {
  const size = entry instanceof RegularFile ? entry.length : 0;
  return JSON.stringify({ kind: kindOf(entry), size, changedMs: entry.changedMs, number: entry.number });
}
