/** Warms up the first run, which would be slow because browsers compile a function on its first call. */

import { firstProgram } from "./exercise.ts";
import { split } from "./words.ts";
import type { Workbench } from "./workbench.ts";

/** A brief run with as many nodes as the largest challenge. The next run deletes its store. */
const COMMAND =
  "test --virtual --report -w broadcast --bin ./broadcast.js --node-count 25 --time-limit 0.3 --rate 100 --store /tmp/store";

/** Runs the sample program without showing anything. */
export async function warmUp(workbench: Workbench): Promise<void> {
  await workbench.run(split(COMMAND), firstProgram);
}
