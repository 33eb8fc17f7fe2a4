/** TypeScript files, which run with their types stripped. They are not type-checked. */

import type { Files } from "../contract.ts";
import { importPacked } from "../loader/unpack.ts";
import type { Mistake } from "./editor.ts";

/** The name of the packed script with `strip`. The build fills it in. */
declare const TYPESCRIPT: string;

type Strip = (source: string) => string;

/** A TypeScript file can't be parsed. */
export class Unparsable extends Error {
  constructor(readonly mistake: Mistake) {
    super(`${mistake.file}, line ${mistake.line}: ${mistake.message}`);
  }
}

export const isTypeScript = (name: string): boolean => /\.[cm]?ts$/.test(name);

let strip: Strip | undefined;

/** The files with their types stripped, under the same names. Loads the compiler if one of them needs it. */
export async function runnable(files: Files): Promise<Files> {
  if (!Object.keys(files).some(isTypeScript)) return files;
  strip ??= ((await importPacked(TYPESCRIPT)) as { strip: Strip }).strip;
  return stripped(files, strip);
}

/** Strips types, and makes imports name their files in full, as Node.js requires. */
export function stripped(files: Files, strip: Strip): Files {
  const convert = (file: string, source: string): string => {
    try {
      return withImports(strip(source), (specifier) => completed(specifier, file, files));
    } catch (error) {
      const { loc, message } = error as Error & { loc?: { line: number } };
      // Sucrase backtracks out of an arrow function whose body has an error, and reports the function's start.
      const isArrow = source.split("\n")[(loc?.line ?? 1) - 1]?.includes("=>");
      const text = message.replace(/ \(\d+:\d+\)$/, "") + (isArrow ? ", here or inside this function" : "");
      throw new Unparsable({ file, line: loc?.line ?? 1, message: `SyntaxError: ${text}` });
    }
  };
  return Object.fromEntries(
    Object.entries(files).map(([name, text]) => [name, isTypeScript(name) ? convert(name, text) : text]),
  );
}

/** TypeScript projects import `a.ts` as `./a` or as `./a.js`, and `a/index.ts` as `./a`. */
function completed(specifier: string, from: string, files: Files): string {
  const stem = specifier.replace(/\/$/, "");
  const endings = ["", ".ts", ".js", "/index.ts", "/index.js"];
  const candidates = [...endings.map((ending) => stem + ending), stem.replace(/(\.[cm]?)js$/, "$1ts")];
  return candidates.find((candidate) => Object.hasOwn(files, pathOf(candidate, from))) ?? specifier;
}

/** The file that a relative specifier in another file names. */
export const pathOf = (specifier: string, from: string): string =>
  new URL(specifier, `file:///${from}`).pathname.slice(1);

/** Replaces the relative specifiers of `import`, `export … from` and `require`. */
export function withImports(source: string, replace: (specifier: string) => string): string {
  const pattern = /(\b(?:from|import|require)\s*\(?\s*)(["'])(\.\.?(?:\/[\w./-]*)?)\2/g;
  return source.replace(pattern, (_, before, quote, specifier) => `${before}${quote}${replace(specifier)}${quote}`);
}
