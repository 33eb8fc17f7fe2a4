/**
 * The protocol between the page and its Worker. The Worker runs `glomers` command lines on an in-memory file system. To
 * stop a run, the page terminates the Worker and starts a new one with the same compiled modules.
 *
 * The Worker lives in a sandboxed frame without network or storage, so that no program can access the page, its URL or
 * its stored data. It can't fetch, so the page sends it the files that it needs.
 */

/** Text files by path below the project's directory. */
export type Files = Record<string, string>;

/** Binary files by path below a directory. */
export type Directory = Record<string, Uint8Array<ArrayBuffer>>;

/** How far a command has come: the number of its current run, from 1, and the virtual time of that run. */
export type Progress = { run: number; seconds: number };

export type Request =
  /** The first message: the compiled workbench and the compiled interpreter of JavaScript. */
  | { kind: "start"; glomers: WebAssembly.Module; quickjs: WebAssembly.Module }
  /** Runs `glomers` with these arguments. `files` first replace the project's files, except for the store. */
  | { kind: "run"; id: number; words: string[]; files: Files }
  /** Asks for all files below a directory, such as `store/latest`. */
  | { kind: "read"; id: number; path: string }
  /** A file that the Worker requested, unpacked; `null` if it is unavailable, for example offline. */
  | { kind: "asset"; name: string; bytes: ArrayBuffer | null };

export type Reply =
  /** The first run can begin. */
  | { kind: "ready" }
  | { kind: "printed"; id: number; stream: "stdout" | "stderr"; text: string }
  | { kind: "ended"; id: number; status: number; milliseconds: number }
  | { kind: "progress"; id: number; progress: Progress }
  /** Empty if there is no such directory. */
  | { kind: "files"; id: number; files: Directory }
  /** Asks for a file of the site, by its name in the site's directory, such as a part of Pyodide. */
  | { kind: "wanted"; name: string }
  /** The Worker can't continue. */
  | { kind: "broken"; id?: number; reason: string };
