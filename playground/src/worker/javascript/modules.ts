/** Module resolution, as in Node.js. */

import { Directory, type FileError, lookFor, RegularFile } from "../memory.ts";

/** The built-in modules of Node.js. Subpaths such as `fs/promises` belong to their parent. */
const BUILT_IN = new Set(
  (
    "assert async_hooks buffer child_process cluster console constants crypto dgram diagnostics_channel dns events fs http " +
    "http2 https inspector module net os path perf_hooks process punycode querystring readline repl stream string_decoder " +
    "sys test timers tls tty url util v8 vm wasi worker_threads zlib"
  ).split(" "),
);

const MODULE_URL = "file://";

/** The URL of an ES module, as it appears in stack traces. */
export const urlOf = (path: string): string => MODULE_URL + path;
export const pathOf = (name: string): string =>
  name.startsWith(MODULE_URL) ? decodeURIComponent(name.slice(MODULE_URL.length)) : name;

export class Modules {
  readonly #root: Directory;

  constructor(root: Directory) {
    this.#root = root;
  }

  text(path: string): string {
    const file = lookFor(this.#root, path);
    if (!(file instanceof RegularFile)) throw new Error(`Cannot find module '${path}'`);
    return new TextDecoder().decode(file.bytes);
  }

  /** Resolves a specifier of `require` to a path, or to `node:NAME` for a built-in module. */
  forRequire(specifier: string, from: string): string {
    const builtIn = builtInOf(specifier);
    if (builtIn) return builtIn;
    for (const path of this.#candidates(specifier, from)) {
      const found = this.#fileOrIndex(path);
      if (found) return found;
    }
    throw new Error(`Cannot find module '${specifier}'\nRequire stack:\n- ${from}`);
  }

  /** Resolves a specifier of `import`, which adds no file extension. */
  forImport(specifier: string, from: string): string {
    const builtIn = builtInOf(specifier);
    if (builtIn) return builtIn;
    const isPackage = !/^(\.{0,2}\/|file:)/.test(specifier);
    const candidates = this.#candidates(pathOf(specifier), from);
    for (const path of candidates) {
      const found = isPackage ? this.#fileOrIndex(path) : this.#file(path);
      if (found) return found;
    }
    const missing = isPackage ? `package '${specifier}'` : `module '${candidates[0]}'`;
    throw new Error(`Cannot find ${missing} imported from ${from}`);
  }

  /** The `type` of the package that a file belongs to. */
  typeOf(path: string): string | undefined {
    for (const directory of directoriesAbove(path)) {
      const description = this.#description(directory);
      if (description) return description.type;
    }
    return undefined;
  }

  #candidates(specifier: string, from: string): string[] {
    const directory = from.slice(0, from.lastIndexOf("/"));
    if (specifier.startsWith("/")) return [specifier];
    if (/^\.\.?(\/|$)/.test(specifier)) return [normalize(`${directory}/${specifier}`)];
    return directoriesAbove(from).map((above) => `${above}/node_modules/${specifier}`);
  }

  #file(path: string): string | undefined {
    return lookFor(this.#root, path) instanceof RegularFile ? path : undefined;
  }

  #fileOrIndex(path: string): string | undefined {
    const found = ["", ".js", ".json", ".cjs"].map((ending) => this.#file(path + ending)).find(Boolean);
    if (found || !(lookFor(this.#root, path) instanceof Directory)) return found;
    const main = this.#description(path)?.main;
    return (main && this.#fileOrIndex(normalize(`${path}/${main}`))) || this.#file(`${path}/index.js`);
  }

  #description(directory: string): { type?: string; main?: string } | undefined {
    const file = lookFor(this.#root, `${directory}/package.json`);
    return file instanceof RegularFile ? JSON.parse(new TextDecoder().decode(file.bytes)) : undefined;
  }
}

/** The exports of a CommonJS file that can be detected statically. */
export function namesExportedBy(text: string): string[] {
  return [...new Set([...text.matchAll(/\bexports\.([A-Za-z_$][\w$]*)\s*=[^=]/g)].map(([, name]) => name ?? ""))];
}

export const isFileError = (error: unknown): error is FileError => error instanceof Error && "reason" in error;

function builtInOf(specifier: string): string | undefined {
  const name = specifier.replace(/^node:/, "");
  const isKnown = BUILT_IN.has(name.split("/")[0] ?? "");
  if (specifier.startsWith("node:") && !isKnown) throw new Error(`No such built-in module: ${specifier}`);
  return isKnown ? `node:${name}` : undefined;
}

function directoriesAbove(path: string): string[] {
  const names = path.split("/").slice(0, -1);
  return names.map((_, index) => names.slice(0, names.length - index).join("/"));
}

function normalize(path: string): string {
  const names: string[] = [];
  for (const name of path.split("/")) {
    if (name === "..") names.pop();
    else if (name && name !== ".") names.push(name);
  }
  return `/${names.join("/")}`;
}
