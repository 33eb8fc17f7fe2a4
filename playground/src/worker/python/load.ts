/** Loads Pyodide from files that the page sends, since the Worker can't fetch. */

import { loadPyodide } from "pyodide";
import type { Files } from "../../contract.ts";
import { PYTHON_ENVIRONMENT, type Pyodide } from "./interpreter.ts";

/** Provided by the build: the names of Pyodide's files on the site, its package list, and our own Python files. */
export interface Parts {
  script: string;
  module: string;
  library: string;
  lock: string;
  texts: Files;
}

/** A URL that is never requested, because all files are supplied. */
const NOWHERE = "http://playground.invalid/";

export async function loadPython(parts: Parts, get: (name: string) => Promise<ArrayBuffer>): Promise<Pyodide> {
  const [script, module, library] = await Promise.all([parts.script, parts.module, parts.library].map(get));
  const files: Record<string, [ArrayBuffer | undefined, string]> = {
    "pyodide.asm.wasm": [module, "application/wasm"],
    "python_stdlib.zip": [library, "application/zip"],
  };
  const { fetch } = globalThis;
  globalThis.fetch = async (address) => {
    const [bytes, type] = files[String(address).replace(/.*\//, "")] ?? [];
    return bytes ? new Response(bytes, { headers: { "content-type": type ?? "" } }) : Response.error();
  };
  try {
    return await loadPyodide({
      indexURL: NOWHERE,
      lockFileContents: parts.lock,
      packageBaseUrl: NOWHERE,
      env: PYTHON_ENVIRONMENT,
      createPyodideModule: functionOf(new TextDecoder().decode(script)),
    } as Parameters<typeof loadPyodide>[0]);
  } finally {
    globalThis.fetch = fetch;
  }
}

/**
 * Evaluates an ES module, which a classic Worker can't import. The module must end with the export of one function.
 */
function functionOf(text: string): unknown {
  const [, name] = text.match(/export default (\w+);\s*$/) ?? [];
  if (!name) throw new Error("Pyodide's script has an unexpected format");
  const body = text.replace(/export default \w+;\s*$/, "").replaceAll("import.meta.url", JSON.stringify(NOWHERE));
  return new Function(`${body}\nreturn ${name};`)();
}
