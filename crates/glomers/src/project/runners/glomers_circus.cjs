// Makes Jest's runner, Circus, run only the selected cases, and each of them once.
"use strict";

const fs = require("node:fs");
const { prepare } = require("./glomers_marks.cjs");
const { announceFailure, selects } = require("./glomers_selection.cjs");

const caseDescriptor = process.env.GLOMERS_CASE_DESCRIPTOR;
/** @type {string | undefined} */
let onlyCase;

/** @param {string} name as a report or Jest has it */
function simplified(name) {
  return name.replace(/\s+/g, " ").trim();
}

/**
 * Waits for the name of the only case, if there is one. Until then, the runs of a file's cases are the same.
 *
 * @param {string} file
 * @param {string[]} titles
 */
function isSelected(file, titles) {
  if (caseDescriptor === undefined) {
    return selects(file, titles);
  }
  onlyCase ??= fs.readFileSync(Number(caseDescriptor), "utf8").replace(/^.*? › /, "");
  return simplified(titles.join(" ")) === simplified(onlyCase);
}

/**
 * @param {import("@jest/types").Circus.DescribeBlock} group
 * @param {string} file
 * @param {string[]} titles those of the group and its parents
 */
function skipUnselected(group, file, titles) {
  for (const child of group.children) {
    if (child.type === "describeBlock") {
      skipUnselected(child, file, [...titles, child.name]);
    } else if (!isSelected(file, [...titles, child.name])) {
      child.mode = "skip";
    }
  }
}

/**
 * Prepares the environment of a file before Circus gets it.
 *
 * @param {import("@jest/environment").JestEnvironment} environment
 * @param {string} file
 */
module.exports = (environment, file) => {
  // `jest.retryTimes` sets the first, or calls the second for an entire group.
  for (const name of ["RETRY_TIMES", "RETRY_TIMES_SETTER"]) {
    Object.defineProperty(environment.global, Symbol.for(name), { configurable: true, get() {}, set() {} });
  }

  const handle = environment.handleTestEvent?.bind(environment);
  environment.handleTestEvent = (event, state) => {
    if (event.name === "run_start") {
      return prepare().then(() => {
        skipUnselected(state.rootDescribeBlock, file, []);
        return handle?.(event, state);
      });
    }
    if (event.name === "test_fn_failure") {
      announceFailure();
    }
    return handle?.(event, state);
  };
};
