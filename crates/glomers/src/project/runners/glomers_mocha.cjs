// Makes Mocha run only the selected cases, and each of them once.
"use strict";

const path = require("node:path");
const { prepare } = require("./glomers_marks.cjs");
const { reportMissing, selects } = require("./glomers_selection.cjs");

/** `--grep` would conflict with the options `fgrep` and `invert` of a configuration. */
const ONLY_CASE = new RegExp(process.env.GLOMERS_CASE ?? "");

/** @param {import("mocha").Suite} suite */
function prune(suite) {
  suite.tests = suite.tests.filter((test) => isInTests(test) && ONLY_CASE.test(test.fullTitle()));
  for (const test of suite.tests) {
    // This also overrides a call of `this.retries` within the case.
    test.retries = () => 0;
  }
  suite.suites.forEach(prune);
}

/**
 * Mocha adds the `spec` of its configuration to the files on its command line.
 *
 * @param {import("mocha").Test} test
 */
function isInTests(test) {
  const file = test.file ?? "";
  // A path may lack its extension. Before version 20.17, Node.js can't match a pattern.
  const matches = (/** @type {string} */ pattern) =>
    [file, file.replace(/\.\w+$/, "")].some((name) => path.matchesGlob?.(name, path.resolve(pattern)) ?? true);
  return selects(file, test.titlePath(), matches);
}

if (process.env.GLOMERS_TEST_CODE) {
  require("./glomers_calls.cjs").markImports();
}

/** @this {import("mocha").Runner} */
exports.mochaGlobalSetup = async function () {
  await prepare();
  prune(this.suite);
  this.total = this.grepTotal(this.suite);

  reportMissing();
  if (process.exitCode) {
    process.exit();
  }
};
