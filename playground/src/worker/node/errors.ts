/** Error messages, stack traces and crash reports, in the format of Node.js. */

import { inspect } from "node-inspect-extracted";
import { readText } from "./fs.ts";

export const VERSION = "v20.20.2";

/** A stack frame, as QuickJS describes it. */
interface Site {
  getFileName(): string | null;
  getFunctionName(): string | null;
  getLineNumber(): number | null;
  getColumnNumber(): number | null;
  isNative(): boolean;
}

/** The files of this library, which are hidden from stack traces. */
const OWN_FILES = "node:internal";
const MAX_LINES = 10;

/** Translations from QuickJS's error messages to V8's. */
const TRANSLATIONS: [RegExp, string][] = [
  [/^cannot read property '(.*)' of (null|undefined)$/, "Cannot read properties of $2 (reading '$1')"],
  [/^cannot set property '(.*)' of (null|undefined)$/, "Cannot set properties of $2 (setting '$1')"],
  [/^[Uu]nexpected token.*: ('.*')$/, "Unexpected token $1"],
  [/^'.*' is read-only$/, "Assignment to constant variable."],
  [/^(\S+) is not initialized$/, "Cannot access '$1' before initialization"],
];

export function prepareStackTrace(error: Error, sites: Site[]): string {
  const own = sites.filter((site) => !site.isNative() && !site.getFileName()?.startsWith(OWN_FILES));
  const message = translated(error.message, own[0]);
  if (message !== error.message) error.message = message;
  return [String(error), ...own.slice(0, MAX_LINES).map(lineOf)].join("\n");
}

function lineOf(site: Site): string {
  const location = `${site.getFileName()}:${site.getLineNumber()}:${site.getColumnNumber()}`;
  const name = site.getFunctionName();
  return name && !name.startsWith("<") ? `    at ${name} (${location})` : `    at ${location}`;
}

function translated(message: string, site: Site | undefined): string {
  if (message === "not a function") {
    const name = site && calledAt(site);
    return name ? `${name} is not a function` : message;
  }
  for (const [pattern, words] of TRANSLATIONS) if (pattern.test(message)) return message.replace(pattern, words);
  return message;
}

/** The callee of the call at a stack frame, as source text. */
function calledAt(site: Site): string | undefined {
  const line = lineOfFile(site.getFileName() ?? "", site.getLineNumber() ?? 0);
  const column = (site.getColumnNumber() ?? 0) - 1;
  for (const match of line.matchAll(/[\w$]+(?:\??\.[\w$]+|\[[^\]]*\])*(?=\s*\()/g)) {
    if (match.index <= column && column <= match.index + match[0].length) return match[0];
  }
  return undefined;
}

function lineOfFile(name: string, line: number): string {
  try {
    return readText(name.replace(/^file:\/\//, "")).split("\n")[line - 1] ?? "";
  } catch {
    return "";
  }
}

/** What Node.js prints when an error ends a program. */
export function crashReport(error: unknown): string {
  const stack = error instanceof Error ? String(error.stack) : "";
  const [, name, line, column] = /^ {4}at (?:.*\()?([^()\n]+):(\d+):(\d+)\)?$/m.exec(stack) ?? [];
  const marked = name
    ? `${name}:${line}\n${lineOfFile(name, Number(line))}\n${" ".repeat(Number(column) - 1)}^\n\n`
    : "";
  const description = error instanceof Error ? inspect(error) : `Uncaught:\n${inspect(error)}`;
  return `${marked}${description}\n\nNode.js ${VERSION}\n`;
}

/** Wraps the reason of a rejection if it is not an error. */
export function unhandled(reason: unknown): Error {
  const message =
    "This error originated either by throwing inside of an async function without a catch block, or by rejecting a promise which was " +
    `not handled with .catch(). The promise rejected with the reason "${inspect(reason)}".`;
  const error = Object.assign(new Error(message), { code: "ERR_UNHANDLED_REJECTION" });
  error.name = "UnhandledPromiseRejection";
  error.stack = `${error.name}: ${message}`;
  return error;
}
