/** What an exit status means, and what to do next: more seeds after a valid run, a smaller run after an invalid one. */

import type { Run } from "./run.ts";
import { join, split } from "./words.ts";

export type Suggestion = { label: string; line: string };

/** The limit for shrinking is low because a page has one thread. */
export const SHRINK = "shrink --max-runs 200";

/** The meanings of exit statuses: 0 to 2 for commands that give a verdict, and the others for all commands. */
const VERDICTS = ["Valid", "Invalid", "Unknown"];
const VERDICT_COMMANDS = ["test", "sweep", "shrink", "replay", "challenge", "diff"];
const OTHER_STATUSES: Record<number, string> = { 0: "Done", 254: "Invalid arguments", 255: "Failed" };

/** Failures that take seconds to reproduce, however small the run is. */
const RUNAWAY = ["cpu-limit", "endless-loop", "never-waits", "endless-exchange", "too-many-messages"];

export function verdictOf(line: string, status: number): string {
  const verdict = VERDICT_COMMANDS.includes(split(line)[0] ?? "") ? VERDICTS[status] : undefined;
  return verdict ?? OTHER_STATUSES[status] ?? `Status ${status}`;
}

/** Whether to shrink a run unasked. A missed target is about the whole run, and a failed start has no operations. */
export function isWorthShrinking(line: string, status: number, { file }: Pick<Run, "file">): boolean {
  const isPointless = file.headline?.limit || file.status === "failed" || RUNAWAY.includes(file.headline?.kind ?? "");
  return !isPointless && suggestionAfter(line, status)?.line === SHRINK;
}

export function suggestionAfter(line: string, status: number): Suggestion | null {
  const [command, ...options] = split(line);
  if (command === "test" && status === 0) {
    const seed = options.indexOf("--seed");
    if (seed >= 0) options.splice(seed, 2);
    return { label: "Try 20 other seeds", line: `sweep --seeds 0..20 ${join(options)}` };
  }
  return (command === "test" || command === "sweep") && status === 1
    ? { label: "Find a smaller run", line: SHRINK }
    : null;
}
