// Reports each module that Node.js, Jest or Vitest has evaluated, and reads stacks with the lines of
// those modules' sources.
"use strict";

const { readFileSync } = require("node:fs");
const Module = require("node:module");
const { fileURLToPath } = require("node:url");
const vm = require("node:vm");

/**
 * @typedef {{exports: any}} Loaded
 * @typedef {(file: string, module: Loaded, realm: any) => void} Listener
 * @typedef {{file: string, line: number, name: string}} Frame
 */

/** @type {Listener[]} */
const listeners = [];
/** @type {Map<string, string>} The code that was evaluated for each of the project's files. */
const evaluated = new Map();
/** @type {Map<string, Module.SourceMap | "unchanged" | "unknown">} */
const mappings = new Map();

const isLibrary = (/** @type {string} */ file) => file.includes("/node_modules/") || file.startsWith(`${__dirname}/`);

/**
 * @param {unknown} file
 * @param {string} code
 * @returns {file is string}
 */
function remember(file, code) {
  const isFile = typeof file === "string" && file.startsWith("/");
  if (isFile && !isLibrary(file)) {
    evaluated.set(file, code);
  }
  return isFile;
}

/** @type {Listener} */
const report = (...loaded) => listeners.forEach((listener) => listener(...loaded));

const { _compile } = Module.prototype;
Module.prototype._compile = function (code, file, ...rest) {
  const isFile = remember(file, code);
  const result = _compile.call(this, code, file, ...rest);
  if (isFile) {
    report(file, this, globalThis);
  }
  return result;
};

/**
 * Jest turns a module into a function whose first parameter is `module`.
 *
 * @param {Function} evaluate
 * @param {string} file
 * @param {vm.Context} context
 */
function reporting(evaluate, file, context) {
  return function (module, ...rest) {
    const result = evaluate.call(this, module, ...rest);
    report(file, module, vm.runInContext("globalThis", context));
    return result;
  };
}

// Since Jest 30.
const { compileFunction } = vm;
vm.compileFunction = (code, parameters, options) => {
  const compiled = compileFunction(code, parameters, options);
  const isOfJest = parameters?.[0] === "module" && options?.parsingContext && remember(options.filename, code);
  return isOfJest ? reporting(compiled, options.filename, options.parsingContext) : compiled;
};

// Before it.
const JEST_KEY = "Object.<anonymous>";
vm.Script = class Script extends vm.Script {
  #file;

  constructor(code, options) {
    super(code, options);
    if (String(code).startsWith(`({"${JEST_KEY}"`) && remember(options?.filename, code)) {
      this.#file = options.filename;
    }
  }

  runInContext(context, options) {
    const result = super.runInContext(context, options);
    return this.#file ? { [JEST_KEY]: reporting(result[JEST_KEY], this.#file, context) } : result;
  }
};

// Vitest turns a module into an asynchronous function, one of whose parameters gets its exports.
const { runInThisContext } = vm;
vm.runInThisContext = (code, options) => {
  const evaluate = runInThisContext(code, options);
  const parameters = /^'use strict';async \(([^)]*)\)/.exec(code)?.[1].split(",") ?? [];
  const index = parameters.indexOf("__vite_ssr_exports__");
  if (index < 0 || !remember(options?.filename, code)) {
    return evaluate;
  }
  return async (...values) => {
    await evaluate(...values);
    report(options.filename, { exports: values[index] }, globalThis);
  };
};

/** @param {string} file */
function mappingOf(file) {
  const code = evaluated.get(file);
  // Only the end of the runner's wrapper may follow it.
  const inline = /sourceMappingURL=data:[^,]*base64,([\w+/=]+)[\s});]*$/.exec(code ?? "");
  if (inline) {
    return new Module.SourceMap(JSON.parse(Buffer.from(inline[1], "base64").toString()));
  }
  if (code === undefined) {
    // It is an ES module, which a loader may have transformed.
    return Module.findSourceMap(file) ?? (/\.m?js$/.test(file) ? "unchanged" : "unknown");
  }
  return code.includes(readFileSync(file, "utf8").replace(/^#!.*/, "")) ? "unchanged" : "unknown";
}

/**
 * A wrong line is worse than none, so it is 0 if the file was transformed without a source map.
 *
 * @param {string} file
 * @param {NodeJS.CallSite} site
 */
function lineOf(file, site) {
  if (!mappings.has(file)) {
    try {
      mappings.set(file, mappingOf(file));
    } catch {
      mappings.set(file, "unknown");
    }
  }
  const mapping = mappings.get(file);
  const line = site.getLineNumber() ?? 0;
  if (typeof mapping === "string") {
    return mapping === "unchanged" ? line : 0;
  }
  const entry = mapping.findEntry(line - 1, Math.max((site.getColumnNumber() ?? 1) - 1, 0));
  return entry.generatedLine === line - 1 ? entry.originalLine + 1 : 0;
}

/**
 * The callers of a function, innermost first. V8 includes the functions that await them.
 *
 * @param {Function} callee
 * @param {number} limit
 * @returns {{file: string, site: NodeJS.CallSite}[]}
 */
function callersOf(callee, limit) {
  const { prepareStackTrace, stackTraceLimit } = Error;
  const holder = {};
  Object.assign(Error, { prepareStackTrace: (_, sites) => sites, stackTraceLimit: limit });
  Error.captureStackTrace(holder, callee);
  const sites = Array.isArray(holder.stack) ? holder.stack : [];
  Object.assign(Error, { prepareStackTrace, stackTraceLimit });

  const pathOf = (name) => (name.startsWith("file:") ? fileURLToPath(name) : name);
  return sites.map((site) => ({ file: pathOf(site.getFileName() ?? ""), site }));
}

/**
 * Those of its callers that are in the project or its tests.
 *
 * @param {Function} callee
 * @returns {Frame[]}
 */
function framesOf(callee) {
  const own = callersOf(callee, 100).filter(({ file }) => file.startsWith("/") && !isLibrary(file));
  return own.map(({ file, site }) => ({ file, line: lineOf(file, site), name: site.getFunctionName() ?? "" }));
}

module.exports = { callersOf, framesOf, listeners };
