// Makes Vitest run only the selected cases of a file, and each of them once.

import { createRequire } from "node:module";
import { beforeAll, expect, vi } from "vitest";

const { itemsOf, withSpaces } = createRequire(`${process.env.GLOMERS_DATA_DIR}/`)("./glomers_selection.cjs");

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
