#!/usr/bin/env node
// Starts the binary for this platform, which is in PLATFORM/bin beside this file.
"use strict";

const { spawn } = require("node:child_process");
const { existsSync, readdirSync } = require("node:fs");
const { constants } = require("node:os");
const { join } = require("node:path");

const platform = `${process.platform}-${process.arch}`;
const program = join(__dirname, platform, "bin", "glomers");
if (!existsSync(program)) {
  const has = readdirSync(__dirname).filter((name) => existsSync(join(__dirname, name, "bin")));
  console.error(`glomers: this package has no binary for ${platform}. Available: ${has.join(", ") || "none"}.`);
  process.exit(255);
}

// `kill` and `timeout` reach only this process. A terminal reaches both, and the program treats two
// signals within 250 ms as one. Handling SIGUSR1 also keeps Node.js from opening its debugger.
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP", "SIGUSR1"]) process.on(signal, () => glomers.kill(signal));
const glomers = spawn(program, process.argv.slice(2), { argv0: "glomers", stdio: "inherit" });
glomers.on("error", (error) => {
  console.error(`glomers: ${error.message}`);
  process.exit(255);
});
glomers.on("exit", (status, signal) => process.exit(status ?? 128 + constants.signals[signal]));
