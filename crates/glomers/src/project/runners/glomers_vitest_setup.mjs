// Makes Vitest run only the selected cases of a file, and each of them once.

import { createRequire } from "node:module";
import { beforeAll, beforeEach, expect, vi } from "vitest";

const require = createRequire(`${process.env.GLOMERS_DATA_DIR}/`);
const { announceFailure, itemsOf, withSpaces } = require("./glomers_selection.cjs");

await require("./glomers_marks.cjs").prepare();

/** @param {import("vitest").RunnerTask} task */
function turnOffRetries(task) {
  task.retry = 0;
  task.tasks?.forEach(turnOffRetries);
}

/**
 * Vitest's versions differ in what they put between the titles of a name.
 *
 * @param {{name: string}} item
 */
function patternOf({ name }) {
  const escaped = withSpaces(name).replace(/[\\^$.|?*+()[\]{}]/g, "\\$&");
  return `^ *${escaped.replaceAll(" ", "( [>›])? ")} *$`;
}

const items = itemsOf(expect.getState().testPath);
if (items) {
  vi.setConfig({ testNamePattern: new RegExp(["(?!)", ...items.map(patternOf)].join("|")) });
}

// The position of the file among the arguments depends on the version.
beforeAll(function () {
  [...arguments].filter((argument) => argument?.tasks).forEach(turnOffRetries);
});

// Vitest records the errors of a case before it runs the hooks that follow.
beforeEach(({ task }) => {
  let { state } = task.result;
  const set = (value) => {
    if (value === "fail" && state !== value && !task.fails) {
      announceFailure();
    }
    state = value;
  };
  Object.defineProperty(task.result, "state", { configurable: true, enumerable: true, get: () => state, set });
});
