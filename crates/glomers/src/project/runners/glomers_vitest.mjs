// A reporter for Vitest, which is the only plugin that its command line can add. It installs a setup
// file, and reports the names in `tests` that select nothing.

import { createRequire } from "node:module";
import { dirname } from "node:path";
import { fileURLToPath } from "node:url";

const { reportMissing, selects } = createRequire(import.meta.url)("./glomers_selection.cjs");

const FOLDER = dirname(fileURLToPath(import.meta.url));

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
    for (const { config, vite } of vitest.projects) {
      config.setupFiles = [...config.setupFiles, `${FOLDER}/glomers_vitest_setup.mjs`];
      // For an environment such as jsdom, Vite serves only the files that are listed here.
      vite?.config.server.fs.allow.push(FOLDER);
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
