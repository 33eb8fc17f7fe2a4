/** Locates a program's errors in its source, from the nodes' logs and error replies. */

import type { Files } from "../contract.ts";
import type { Mistake } from "./editor.ts";

/** The maximum number of marks: one bug can print thousands of errors. */
const MAX = 20;

/** The error of the starter libraries for a message type without a handler. */
const NO_HANDLER = /\S+ has no handler for `(\w+)`/;

/**
 * The errors in logs and in error replies. A stack trace marks its innermost frame in the program's own files. An error
 * text that appears in the source, as in `throw new Error("…")`, marks that line.
 */
export function mistakesIn(logs: string[], errors: string[], files: Files): Mistake[] {
  const found = new Map<string, Mistake>();
  const add = (mistake: Mistake) => {
    const known = { ...mistake, ...requestIn(mistake.message, files) };
    const location = `${known.file}:${known.line}`;
    if (found.size < MAX && !found.has(location)) found.set(location, known);
  };
  for (const timed of [...logs, ...errors]) {
    // Each line of a node's log begins with its time.
    const text = timed.replace(/^\[\d+\.\d+\] /gm, "");
    for (const mistake of [...stacksOfJavaScript(text, files), ...tracebacksOfPython(text, files)]) add(mistake);
    const message = text.match(NO_HANDLER)?.[0] ?? "";
    const request = requestIn(message, files);
    if (request) add({ ...request, message });
  }
  for (const message of errors) {
    const location = lineWith(files, (line) => quotes(line, message));
    if (location) add({ ...location, message });
  }
  return [...found.values()];
}

/**
 * `TypeError: x is not a function`, then `    at handler (/project/echo.js:12:5)`. For a syntax error, the location
 * comes first.
 */
function* stacksOfJavaScript(text: string, files: Files): Generator<Mistake> {
  const lines = text.split("\n");
  let message: string | undefined;
  for (const [at, line] of lines.entries()) {
    const error = line.match(/\b(?:\w*Error|Uncaught|Unhandled\w*)\b.*/)?.[0];
    if (error && !/^\s+at /.test(line)) message = error;
    const location = locationIn(line, /([\w./-]+\.[cm]?[jt]s):(\d+)/, files);
    // The starter library's caller is more likely to be at fault.
    const caller = locationIn(lines[at + 1] ?? "", /^\s+at .*?([\w./-]+\.[cm]?[jt]s):(\d+)/, files);
    if (!location || (location.file === "node.js" && caller && /^\s+at /.test(line))) continue;
    if (/^\s+at /.test(line)) {
      if (message) yield { ...location, message };
      message = undefined;
    } else {
      const below = lines.slice(at, at + 6).find((other) => /^(?:\w*Error|Stopped)\b/.test(other));
      yield { ...location, message: below ?? error ?? line.trim() };
      message = undefined;
    }
  }
}

/**
 * `  File "/project/echo.py", line 12, in echo`, innermost last, and then the error. For a warning, the location comes
 * first.
 */
function* tracebacksOfPython(text: string, files: Files): Generator<Mistake> {
  let location: Omit<Mistake, "message"> | undefined;
  for (const line of text.split("\n")) {
    const [, warning] = line.match(/\.py:\d+: (\w*Warning: .*)/) ?? [];
    const warned = warning && locationIn(line, /([\w./-]+\.py):(\d+): /, files);
    if (warned) yield { ...warned, message: warning };
    const next = locationIn(line, /File "([\w./-]+\.py)", line (\d+)/, files);
    if (next) location = next;
    else if (location && /^(?:\w[\w.]*(?:Error|Exception|Interrupt|Exit)|Stopped)\b/.test(line)) {
      yield { ...location, message: line };
      location = undefined;
    }
  }
}

/** The lines that may have printed something other than a message to stdout. */
export function printsIn(files: Files): Mistake[] {
  const found: Mistake[] = [];
  for (const [file, source] of Object.entries(files)) {
    // With a starter library, only the library prints messages. Other programs print their own, as JSON.
    const usesLibrary = /['"]\.\/node\.js['"]|^(?:from|import) node\b/m.test(source);
    for (const [at, line] of source.split("\n").entries()) {
      const call = line.match(/\bconsole\.(?:log|info|debug)(?=\()|(?<![\w.])print(?=\()/)?.[0];
      if (!call || isComment(line) || /\bfile=/.test(line)) continue;
      if (!usesLibrary && /JSON\.stringify|json\.dumps/.test(line)) continue;
      const other = call === "print" ? "print(…, file=sys.stderr)" : "console.error";
      found.push({
        file,
        line: at + 1,
        message: `${call} writes to stdout, which is reserved for messages. Use ${other} to log.`,
      });
    }
  }
  return found.slice(0, MAX);
}

function locationIn(line: string, pattern: RegExp, files: Files): Omit<Mistake, "message"> | undefined {
  const [, path, number] = line.match(pattern) ?? [];
  const file = path?.replace(/^\/*project\//, "");
  return file && number && Object.hasOwn(files, file) ? { file, line: Number(number) } : undefined;
}

/** The line that sent a request which timed out or had no handler. Such errors are raised inside the library. */
function requestIn(message: string, files: Files): Omit<Mistake, "message"> | undefined {
  const [, type] = message.match(/ did not answer (\w+)/) ?? message.match(NO_HANDLER) ?? [];
  return type ? lineWith(files, (line) => /\brpc\(/.test(line) && quotes(line, type)) : undefined;
}

/** The first line of code that matches a predicate. */
function lineWith(files: Files, matches: (line: string) => boolean): Omit<Mistake, "message"> | undefined {
  for (const [file, source] of Object.entries(files)) {
    const line = source.split("\n").findIndex((line) => !isComment(line) && matches(line));
    if (line >= 0) return { file, line: line + 1 };
  }
  return undefined;
}

const isComment = (line: string): boolean => /^\s*(\/\/|#|\*)/.test(line);

/** Whether a line contains a text as a string literal. */
const quotes = (line: string, text: string): boolean =>
  ["'", '"', "`"].some((mark) => line.includes(mark + text + mark));
