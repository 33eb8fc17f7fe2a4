/** Runs a command line of the Worker in Node.js, on files of this machine: `tsx tests/worker/run.ts MODULE DIRECTORY WORDS…`. */

import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import type { Files } from "../../src/contract.ts";
import { Workbench } from "../../src/worker/workbench.ts";
import { interpreterOn, pythonOn } from "./support.ts";

export function filesIn(directory: string): Files {
  const names = readdirSync(directory).filter((name) => statSync(join(directory, name)).isFile());
  return Object.fromEntries(names.map((name) => [name, readFileSync(join(directory, name), "utf8")]));
}

const [module = "", directory = "", ...words] = process.argv.slice(2);
const workbench = new Workbench(new WebAssembly.Module(readFileSync(module)));
let time = performance.now();
const lap = (name: string) => {
  console.error(`${name}: ${(performance.now() - time).toFixed()} ms`);
  time = performance.now();
};
const isPython = words.some((word) => word.endsWith(".py"));
const interpreter = isPython ? await pythonOn(workbench.files) : interpreterOn(workbench.files);
lap("interpreter");
for (let round = 0; round < Number(process.env.ROUNDS ?? 1); round++) {
  workbench.replaceProject(filesIn(directory));
  const status = await workbench.run(words, [interpreter], (stream, text) => process[stream].write(text));
  lap(`status ${status}`);
  const { SHOW } = process.env;
  if (SHOW) process.stdout.write(workbench.read("store/latest")[SHOW] ?? "");
}
