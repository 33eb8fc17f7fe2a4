// Makes Jest's runner, Circus, run only the selected cases, and each of them once.
"use strict";

const { selects } = require("./glomers_selection.cjs");

/**
 * @param {import("@jest/types").Circus.DescribeBlock} group
 * @param {string} file
 * @param {string[]} titles those of the group and its parents
 */
function skipUnselected(group, file, titles) {
  for (const child of group.children) {
    if (child.type === "describeBlock") {
      skipUnselected(child, file, [...titles, child.name]);
    } else if (!selects(file, [...titles, child.name])) {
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
      skipUnselected(state.rootDescribeBlock, file, []);
    }
    return handle?.(event, state);
  };
};
