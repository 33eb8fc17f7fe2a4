/** All drafts and all progress as one file. */

import { keepVersions, type Version } from "./drafts.ts";
import { keep, names, recall } from "./notebook.ts";
import { type Draft, isDraft, isSame } from "./project.ts";
import { isScore } from "./score.ts";

const FORMAT = "glomers-playground";
const VERSION = 1;

/** What an import added. `skipped` lists the entries that this version does not understand. */
export type Imported = { drafts: number; replaced: number; solved: number; skipped: string[] };

const isVersion = (value: Partial<Version> | null): boolean =>
  isDraft(value?.draft) && typeof value.reason === "string" && typeof value.time === "number";

/** The kinds of stored values that belong in the file, by the first part of their names. */
const KINDS = new Map<string, (value: unknown) => boolean>([
  ["draft", isDraft],
  ["original", isDraft],
  ["versions", (value) => Array.isArray(value) && value.every(isVersion)],
  ["solved", (value) => Array.isArray(value) && value.every((number) => typeof number === "string")],
  ["hints", Number.isInteger],
  ["score", isScore],
  ["language", (value) => value === "javascript" || value === "python"],
]);

const kindOf = (name: string): string => name.split(".")[0] ?? "";

export function exportWork(): string {
  const entries = names().flatMap((name) => (KINDS.has(kindOf(name)) ? [[name, recall(name)]] : []));
  return `${JSON.stringify({ format: FORMAT, version: VERSION, entries: Object.fromEntries(entries) }, null, 1)}\n`;
}

/** Merges a file into the stored work. A draft that it replaces becomes an earlier version. Throws on other files. */
export function importWork(text: string): Imported {
  const imported: Imported = { drafts: 0, replaced: 0, solved: 0, skipped: [] };
  for (const [name, value] of Object.entries(entriesOf(text))) {
    const kind = kindOf(name);
    const exercise = name.slice(kind.length + 1);
    if (!KINDS.get(kind)?.(value)) {
      imported.skipped.push(name);
    } else if (kind === "draft") {
      const draft = recall<Draft>(name);
      if (draft && !isSame(draft, value as Draft)) {
        keepVersions(exercise, [{ draft, reason: "importing", time: Date.now() }]);
        imported.replaced++;
      }
      keep(name, value);
      imported.drafts++;
    } else if (kind === "versions") {
      keepVersions(exercise, value as Version[]);
    } else if (kind === "solved") {
      keep(name, [...new Set([...(recall<string[]>(name) ?? []), ...(value as string[])])]);
      imported.solved = (value as string[]).length;
    } else if (kind === "hints") {
      keep(name, Math.max(recall<number>(name) ?? 0, value as number));
    } else if (recall(name) === null) {
      keep(name, value);
    }
  }
  return imported;
}

function entriesOf(text: string): object {
  let file: { format?: unknown; version?: unknown; entries?: unknown } | null = null;
  try {
    file = JSON.parse(text);
  } catch {
    // Reported below, like any other file that is not an export.
  }
  if (file?.format !== FORMAT) throw new Error("it was not exported from this playground, or it is incomplete");
  if (file.version !== VERSION) throw new Error("it is from a newer version of the playground");
  if (typeof file.entries !== "object" || file.entries === null) throw new Error("it is incomplete");
  return file.entries;
}
