/** `require`, and the modules of Node.js behind it. */

import { EventEmitter } from "events/";
import path from "path-browserify";
import * as stream from "readable-stream";
import { StringDecoder } from "string_decoder/";
import { assert } from "./assert.ts";
import { Buffer } from "./buffer.ts";
import { console } from "./console.ts";
import { promises as filePromises, fs } from "./fs.ts";
import { host } from "./host.ts";
import * as loop from "./loop.ts";
import { complete } from "./missing.ts";
import { process } from "./process.ts";
import { crypto } from "./random.ts";
import * as readline from "./readline.ts";
import { clearTimer, setInterval, setTimeout } from "./timers.ts";
import { util } from "./util.ts";

const { once } = EventEmitter;

export const timers = {
  setTimeout,
  setInterval,
  setImmediate: loop.setImmediate,
  clearTimeout: clearTimer,
  clearInterval: clearTimer,
  clearImmediate: loop.clearImmediate,
};

const sleep = (ms?: number, value?: unknown) => new Promise((resolve) => setTimeout(resolve, ms, value));

const timerPromises = {
  setTimeout: sleep,
  setImmediate: (value?: unknown) => new Promise((resolve) => loop.setImmediate(resolve, value)),
  async *setInterval(ms?: number, value?: unknown) {
    for (;;) yield await sleep(ms, value);
  },
  scheduler: { wait: sleep },
};

const os = {
  EOL: "\n",
  hostname: () => "playground",
  platform: () => "linux",
  type: () => "Linux",
  arch: () => "x64",
  tmpdir: () => "/tmp",
  homedir: () => "/home",
  cpus: () => [{ model: "", speed: 0 }],
  availableParallelism: () => 1,
};

const url = {
  fileURLToPath: (address: string | { href: string }) =>
    decodeURIComponent((typeof address === "string" ? address : address.href).replace(/^file:\/\//, "")),
};

const builtIn: Record<string, object> = {
  assert,
  "assert/strict": assert.strict,
  buffer: { Buffer },
  console,
  crypto,
  // It is an async function in Node.js, which decides when its promise is settled.
  events: Object.assign(EventEmitter, {
    EventEmitter,
    once: async (...values: Parameters<typeof once>) => once(...values),
  }),
  fs,
  "fs/promises": filePromises,
  os,
  path: Object.assign(path, { posix: path }),
  perf_hooks: { performance },
  process,
  readline: { createInterface: readline.createInterface, Interface: readline.Interface, promises: readline.promises },
  "readline/promises": readline.promises,
  stream: Object.assign(stream.Stream, stream),
  "stream/promises": stream.promises,
  string_decoder: { StringDecoder },
  timers: { ...timers, promises: timerPromises },
  "timers/promises": timerPromises,
  url,
  util,
};

const completed = new Map<string, object>();

function builtInModule(name: string): object {
  const known = completed.get(name);
  if (known) return known;
  const module = complete(name, builtIn[name] ?? {});
  completed.set(name, module);
  return module;
}

/** The names that a module of Node.js exports. */
export const namesOf = (name: string): string =>
  Object.getOwnPropertyNames(builtInModule(name.replace(/^node:/, ""))).join(",");

class Module {
  exports: unknown = {};
  loaded = false;
  readonly id: string;
  readonly path: string;
  readonly require: NodeRequire;

  constructor(readonly filename: string) {
    this.id = filename;
    this.path = path.dirname(filename);
    this.require = requireFrom(filename);
  }
}

type NodeRequire = ((specifier: string) => unknown) & { main?: Module; cache: Record<string, Module> };

const cache: Record<string, Module> = {};
let main: Module | undefined;

function requireFrom(filename: string): NodeRequire {
  const require = (specifier: string): unknown => {
    const found = resolve(specifier, filename);
    return found.startsWith("node:") ? builtInModule(found.slice(5)) : load(found);
  };
  return Object.assign(require, {
    main,
    cache,
    resolve: (specifier: string) => resolve(specifier, filename),
  }) as NodeRequire;
}

function resolve(specifier: string, from: string): string {
  try {
    return host.resolve(specifier, from);
  } catch (error) {
    throw Object.assign(new Error((error as Error).message), { code: "MODULE_NOT_FOUND", requireStack: [from] });
  }
}

export const requireHere = requireFrom("/");

function load(filename: string): unknown {
  const known = cache[filename];
  if (known) return known.exports;
  const module = new Module(filename);
  cache[filename] = module;
  try {
    run(module);
  } catch (error) {
    delete cache[filename];
    throw error;
  }
  return module.exports;
}

function run(module: Module): void {
  const { filename } = module;
  const format = host.format(filename);
  if (format === "json") {
    module.exports = JSON.parse(fsText(filename));
  } else if (format === "module") {
    throw Object.assign(
      new Error(`require() of ES Module ${filename} is not available in the playground: use import`),
      {
        code: "ERR_REQUIRE_ESM",
      },
    );
  } else {
    host.compile(filename).call(module.exports, module.exports, module.require, module, filename, module.path);
  }
  module.loaded = true;
}

const fsText = (filename: string): string =>
  (fs.readFileSync as (path: string, encoding: string) => string)(filename, "utf8");

/** Runs the program. */
export function runMain(filename: string): void {
  if (host.format(filename) !== "module") {
    main = new Module(filename);
    main.require.main = main;
    cache[filename] = main;
    run(main);
    return;
  }
  process.isMainSettled = false;
  const settled = () => {
    process.isMainSettled = true;
  };
  host.include(filename).then(settled, (error: unknown) => {
    settled();
    loop.on.uncaught(error);
  });
}
