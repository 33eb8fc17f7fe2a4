/** What to do after a run: more seeds after a valid one, and a smaller run after an invalid one. */

import { join, split } from "./words.ts";

export type Suggestion = { label: string; line: string };

/** The limit for shrinking, which is low because a page has one thread. */
const MAX_RUNS = 200;

export function suggestionAfter(line: string, status: number): Suggestion | null {
  const [command, ...options] = split(line);
  if (command === "test" && status === 0) {
    const seed = options.indexOf("--seed");
    if (seed >= 0) options.splice(seed, 2);
    return { label: "Try 20 other seeds", line: `sweep --seeds 0..20 ${join(options)}` };
  }
  if ((command === "test" || command === "sweep") && status === 1) {
    return { label: "Find a smaller run", line: `shrink --max-runs ${MAX_RUNS}` };
  }
  return null;
}
