/** Manual faults, as statements of a script for `--nemesis-script`. */

import { join, split } from "./words.ts";

/** The file with the faults, beside the program. */
export const SCRIPT = "faults.txt";

/** The selection on the report's time axis. Times are nanoseconds since the first operation. */
export type Chosen = { time: number; message: Message | null };
export type Message = { type: string; from: string; to: string; sent: number };

/** The faults that can be applied to a node. */
export const KINDS = {
  cut: "Cut off",
  kill: "Kill",
  pause: "Pause",
  slow: "Slow down",
} as const;
export type Kind = keyof typeof KINDS;

/** A fault of a node. */
export function faultOf(kind: Kind, node: string, time: number, seconds: number): string {
  const what = {
    cut: `cut ${node} from others`,
    slow: `slow ${node} by 500ms`,
    kill: `kill ${node}`,
    pause: `pause ${node}`,
  };
  return `at ${moment(time)} for ${seconds}s ${what[kind]}`;
}

/** Loses one message: the link is cut while it is sent. */
export function loss({ from, to, sent }: Message): string {
  return `at ${moment(sent - 1)} for 2ns cut ${from} to ${to}`;
}

/** Delays one message by a second. */
export function delay({ from, to, sent }: Message): string {
  return `at ${moment(sent - 1)} for 2ns delay ${from} to ${to} by 1s`;
}

const moment = (time: number): string => `${Math.max(0, Math.round(time))}ns`;

/** Adds a statement to a script, keeping the statements in time order. */
export function withFault(script: string, fault: string): string {
  const lines = [...script.split("\n").filter((line) => line.trim() !== ""), fault];
  const timeOf = (line: string) => Number(line.match(/^\s*at (\d+)ns/)?.[1] ?? Number.NaN);
  // Don't reorder a script in which the user has written times in other units.
  if (lines.every((line) => !Number.isNaN(timeOf(line)))) lines.sort((left, right) => timeOf(left) - timeOf(right));
  return `${lines.join("\n")}\n`;
}

/** A command line that injects the script's faults. */
export function withScript(line: string): string {
  const words = split(line);
  return words.includes("--nemesis-script") ? line : `${line.trimEnd()} ${join(["--nemesis-script", SCRIPT])}`;
}
