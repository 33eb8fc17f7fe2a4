/** Exports a program as a project for an installed `glomers`. */

import { strToU8, type Zippable, zipSync } from "fflate";
import type { Draft } from "./exercise.ts";
import { commandsIn } from "./words.ts";

/** A ZIP file with the program, and a README that explains how to reproduce the run. */
export function archive(title: string, { files, commands }: Draft): Uint8Array<ArrayBuffer> {
  const names = Object.keys(files);
  // Without this, Python orders its sets differently in every process.
  const setting = names.some((name) => name.endsWith(".py")) ? "PYTHONHASHSEED=0 " : "";
  // The page always uses virtual time; elsewhere it is an option.
  const native = commandsIn(commands).map(
    (command) => `    ${setting}glomers ${command.replace(/^test\b(?! --virtual)/, "test --virtual")}`,
  );
  const readme = `# ${title}

These commands reproduce the run from the playground. They require x86-64 Linux.

${native.join("\n")}

Without \`--virtual\`, they run the nodes in real time, on any system.
`;
  const entries: Zippable = { "README.md": strToU8(readme) };
  for (const name of names) {
    // Programs are executable on Unix.
    const isProgram = /\.(js|py)$/.test(name);
    entries[name] = [strToU8(files[name] ?? ""), { os: 3, attrs: (isProgram ? 0o100755 : 0o100644) << 16 }];
  }
  if (names.some((name) => name.endsWith(".js"))) {
    entries["package.json"] = strToU8('{ "type": "module", "private": true }\n');
  }
  return zipSync(entries) as Uint8Array<ArrayBuffer>;
}
