// A reporter for Vitest, which is the only plugin that its command line can add. It installs a setup
// file, and reports the names in `tests` that select nothing.

import { createRequire } from "node:module";
import { fileURLToPath } from "node:url";

const { reportMissing, selects } = createRequire(import.meta.url)("./glomers_selection.cjs");

/**
 * @param {import("vitest").RunnerTask[]} tasks
 * @param {string} file
 * @param {string[]} titles those of their groups
 */
function visitCases(tasks, file, titles) {
  for (const task of tasks) {
    if ("tasks" in task) {
      visitCases(task.tasks, file, [...titles, task.name]);
    } else {
      selects(file, [...titles, task.name]);
    }
  }
}

export default class Reporter {
  /** @param {import("vitest/node").Vitest} vitest */
  onInit(vitest) {
    this.vitest = vitest;
    for (const { config } of vitest.projects) {
      config.setupFiles = [...config.setupFiles, fileURLToPath(new URL("glomers_vitest_setup.mjs", import.meta.url))];
    }
    process.once("exit", (status) => status === 0 && this.checkNames());
  }

  checkNames() {
    for (const file of this.vitest.state.getFiles()) {
      visitCases(file.tasks, file.filepath, []);
    }
    reportMissing();
  }
}
