// Tells test code from the project's own, and prepares the project's ES modules for marks.
"use strict";

const { realpathSync } = require("node:fs");
const { fileURLToPath } = require("node:url");

// A test may start processes in other folders.
const ROOT = (process.env.GLOMERS_PROJECT = realpathSync(process.env.GLOMERS_PROJECT ?? "."));
const TEST_CODE = new RegExp(process.env.GLOMERS_TEST_CODE ?? "");
const DEPENDENCIES = new RegExp(process.env.GLOMERS_DEPENDENCIES ?? "");

/** @type {Map<string, "test" | "project" | "library">} */
const kinds = new Map();

/** @param {string} file */
function kindOf(file) {
  if (!kinds.has(file)) {
    const own = file.slice(ROOT.length + 1);
    const isLibrary = !file.startsWith(`${ROOT}/`) || DEPENDENCIES.test(own);
    kinds.set(file, isLibrary ? "library" : TEST_CODE.test(own) ? "test" : "project");
  }
  return kinds.get(file);
}

/**
 * Only its own code can assign to the exports of an ES module. So it ends by handing out a way to do
 * that, and its constant functions become variables. No line or column moves.
 *
 * @param {string} code
 * @param {string} file
 * @param {string} specifier by which it imports itself
 */
function withOpenExports(code, file, specifier) {
  const opened = code.replace(/^(export )?const(?= \w+ = (async\b|function\b|\(|\w+ =>))/gm, "$1let  ");
  const report = `(import.meta.glomers ?? globalThis[Symbol.for("glomers")])`;
  return `${opened}\n;import * as glomersExports from ${JSON.stringify(specifier)};
${report}?.(${JSON.stringify(file)}, glomersExports, globalThis, (glomersCode, glomersValue) => eval(glomersCode));`;
}

/** @type {import("node:module").LoadHook} A hook for `module.register`. */
async function load(url, context, next) {
  const loaded = await next(url, context);
  const file = url.startsWith("file:") ? fileURLToPath(url) : "";
  if (!loaded.format?.startsWith("module") || kindOf(file) !== "project") {
    return loaded;
  }
  return { ...loaded, source: withOpenExports(Buffer.from(loaded.source).toString(), file, url) };
}

module.exports = { kindOf, load, withOpenExports };
