// A reporter for Jest that prints TAP as the cases end.
"use strict";

const path = require("node:path");
const { reportMissing } = require("./glomers_selection.cjs");

class Reporter {
  count = 0;

  /**
   * @param {{path: string}} file
   * @param {{fullName: string, status: string, failureMessages: string[]}} result
   */
  onTestCaseResult(file, { fullName, status, failureMessages }) {
    if (status === "passed" || status === "failed") {
      this.report(`${path.relative(".", file.path)} › ${fullName}`, status === "passed", failureMessages);
    }
  }

  /**
   * A file fails by itself if it can't be loaded, or if a hook after its cases fails.
   *
   * @param {{path: string}} file
   * @param {{testExecError?: {message?: string, stack?: string}}} result
   */
  onTestFileResult(file, { testExecError }) {
    if (testExecError) {
      this.report(path.relative(".", file.path), false, [testExecError.message || testExecError.stack || ""]);
    }
  }

  onRunComplete() {
    process.stdout.write(`\n1..${this.count}\n`);
    // After a failure, a case may be missing only because its file could not be loaded.
    process.once("exit", (status) => status === 0 && reportMissing());
  }

  /**
   * @param {string} name
   * @param {boolean} hasPassed
   * @param {string[]} messages
   */
  report(name, hasPassed, messages) {
    this.count += 1;
    const title = name.replace(/[\\#]/g, "\\$&").replace(/\n/g, " ");
    const lines = [`${hasPassed ? "ok" : "not ok"} ${this.count} - ${title}`];
    if (!hasPassed) {
      const text = messages.join("\n").split("\n");
      lines.push("  ---", "  message: |-", ...text.map((line) => `    ${line}`), "  ...");
    }
    process.stdout.write(`\n${lines.join("\n")}\n`);
  }
}

module.exports = Reporter;
