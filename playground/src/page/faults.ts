/** Manual faults, as lines of a fault script or a replay file. */

import type { Files } from "../contract.ts";
import { type Draft, without } from "./project.ts";
import { commandsIn, join, split } from "./words.ts";

const OPTION = "--nemesis-script";

/** A fault that the user chose in the report. `time` is in nanoseconds since the workload started. */
export type Fault = { line: string; label: string; time: number; message?: object };

/** A line of a script, and its description. */
export type Listed = { line: string; label: string };

/** The texts of the scripts that are part of Glomers, by names such as `builtin:failover`. */
export type Builtins = Record<string, string>;

/** Whether a file has the name of a script that the page created. */
export const isOwnScript = (name: string): boolean => /^faults(?:-\d+)?\.txt$/.test(name);

const NS_PER_UNIT: Record<string, number> = { ns: 1, us: 1e3, µs: 1e3, ms: 1e6, s: 1e9, min: 60e9, h: 3600e9 };

/** When the last statement of a line starts; NaN for comments and for statements that wait for a message. */
function timeOf(line: string): number {
  const starts = [...line.replace(/#.*/, "").matchAll(/(?:^|;)\s*at +([\d.]+) ?([a-zµ]+)/g)];
  const [, number, unit = ""] = starts.at(-1) ?? [];
  return Number(number) * (NS_PER_UNIT[unit] ?? Number.NaN);
}

/** The line for a fault, with its label as a comment. */
export const lineOf = ({ line, label }: Listed): string => `${line}  # ${label}`.replace(/[\r\n]/g, " ");

/** Adds a line to a script or a replay file, whose statements must be in time order. */
export function withLine(script: string, line: string): string {
  const lines = script.split("\n").filter((other) => other.trim() !== "");
  const later = lines.findIndex((other) => timeOf(other) > timeOf(line));
  if (!lines.includes(line)) lines.splice(later < 0 ? lines.length : later, 0, line);
  return `${lines.join("\n")}\n`;
}

/** The lines of a script that have statements. */
export function faultsIn(script: string): Listed[] {
  return script.split("\n").flatMap((line) => {
    const [statement = "", comment] = line.split(/#(.*)/).map((part) => part.trim());
    return statement ? [{ line, label: comment || statement }] : [];
  });
}

/**
 * Adds a fault to the script of one of a draft's commands, and pins the seed of its run. A built-in script is first
 * copied to a file, whose first line names it. Returns the draft and the changed command.
 */
export function withFault(
  { files, commands }: Draft,
  run: { line: string; seed: string },
  fault: Listed,
  builtins: Builtins,
): [Draft, string] {
  const current = scriptOf(run.line) ?? "";
  const name = Object.hasOwn(files, current) ? current : unusedName(files);
  const script = files[name] ?? (Object.hasOwn(builtins, current) ? `# ${current}\n${builtins[current]}` : "");
  const line = withOption(withOption(run.line, "--seed", run.seed), OPTION, name);
  const lines = commandsIn(commands).map((other) => (other === run.line ? line : other));
  return [{ files: { ...files, [name]: withLine(script, lineOf(fault)) }, commands: lines.join("\n") }, line];
}

/** The faults in the scripts of a draft's commands, apart from those that were copied from a built-in script. */
export function manualFaults(draft: Draft, builtins: Builtins): Listed[] {
  return scriptsOf(draft).flatMap(([, script]) => manualIn(script, builtins));
}

/** Removes faults. A script goes with its last manual fault, which restores the command that used it. */
export function withoutFaults(draft: Draft, removed: string[], builtins: Builtins): Draft {
  let { files, commands } = draft;
  for (const [name, script] of scriptsOf(draft)) {
    const rest = script
      .split("\n")
      .filter((line) => !removed.includes(line))
      .join("\n");
    files = { ...files, [name]: rest };
    if (manualIn(rest, builtins).length > 0) continue;
    files = without(files, name);
    const restore = (line: string) => (scriptOf(line) === name ? withOption(line, OPTION, builtinOf(script)) : line);
    commands = commandsIn(commands).map(restore).join("\n");
  }
  return { files, commands };
}

const builtinOf = (script: string): string | undefined => script.match(/^# (builtin:\S+)/)?.[1];

function manualIn(script: string, builtins: Builtins): Listed[] {
  const copied = builtins[builtinOf(script) ?? ""]?.split("\n") ?? [];
  return faultsIn(script).filter(({ line }) => !copied.includes(line));
}

function scriptsOf({ files, commands }: Draft): [name: string, script: string][] {
  const names = commandsIn(commands).map(scriptOf);
  return Object.entries(files).filter(([name]) => names.includes(name));
}

function unusedName(files: Files): string {
  let name = "faults.txt";
  for (let number = 2; Object.hasOwn(files, name); number++) name = `faults-${number}.txt`;
  return name;
}

function scriptOf(line: string): string | undefined {
  const { words, at, length } = findOption(line, OPTION);
  return [undefined, words[at]?.slice(OPTION.length + 1), words[at + 1]][length]?.replace(/^\.\//, "");
}

/** Sets an option, or removes it if there is no value. */
function withOption(line: string, name: string, value: string | undefined): string {
  const { words, at, length } = findOption(line, name);
  words.splice(at, length, ...(value === undefined ? [] : [name, value]));
  return join(words);
}

/** The words of an option, or the position for it: before `--`, which begins the node's own arguments. */
function findOption(line: string, name: string): { words: string[]; at: number; length: number } {
  const words = split(line);
  const at = [...words, "--"].findIndex((word) => [name, "--"].includes(word) || word.startsWith(`${name}=`));
  return { words, at, length: words[at] === name ? 2 : words[at]?.startsWith(name) ? 1 : 0 };
}
