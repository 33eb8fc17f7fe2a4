/**
 * The protocol between the page and its Worker. The Worker runs `glomers` command lines on an in-memory file system. To
 * stop a run, the page terminates the Worker and starts a new one with the same compiled modules.
 *
 * The Worker lives in a sandboxed frame without network or storage, so that no program can access the page, its URL or
 * its stored data. It can't fetch, so the page sends it the files that it needs.
 */

/** Text files by path below the project's directory. */
export type Files = Record<string, string>;

export type Request =
  /** The first message: the compiled workbench and the compiled interpreter of JavaScript. */
  | { kind: "start"; glomers: WebAssembly.Module; quickjs: WebAssembly.Module }
  /** Runs `glomers` with these arguments. `files` first replace the project's files, except for the store. */
  | { kind: "run"; id: number; words: string[]; files: Files }
  /** Asks for a file, such as `store/latest/report.html`. */
  | { kind: "read"; id: number; path: string }
  /** A file that the Worker requested, unpacked; `null` if it is unavailable, for example offline. */
  | { kind: "asset"; name: string; bytes: ArrayBuffer | null };

export type Reply =
  /** The first run can begin. */
  | { kind: "ready" }
  | { kind: "printed"; id: number; stream: "stdout" | "stderr"; text: string }
  | { kind: "ended"; id: number; status: number; milliseconds: number }
  /** `null` if there is no such file. */
  | { kind: "file"; id: number; bytes: Uint8Array<ArrayBuffer> | null }
  /** Asks for a file of the site, by its name in the site's directory, such as a part of Pyodide. */
  | { kind: "wanted"; name: string }
  /** The Worker can't continue. */
  | { kind: "broken"; id?: number; reason: string };
