/**
 * Builds the site:
 *
 *     npm run build -- CORE MODULE [DIRECTORY]
 *
 * MODULE is `glomers.wasm`, and CORE is the same program without the bundled nodes and the rarer commands. DIRECTORY
 * defaults to `target/playground` of the repository.
 *
 * Each file but the pages and `offline.js` has a hash of its content in its name, so that no cache can mix two versions.
 */

import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join, resolve } from "node:path";
import { gzipSync } from "node:zlib";
import { type BuildOptions, build } from "esbuild";
import { readBook } from "./book.ts";
import { readCourse } from "./course.ts";
import { glomersOf } from "./glomers.ts";
import { buildLibrary, pythonTexts } from "./library.ts";
import { licenses } from "./licenses.ts";
import { isOnDemand } from "./on-demand.ts";
import { readQuickjs } from "./quickjs.ts";

const here = resolve(import.meta.dirname, "..");
const [core, module, directory = join(here, "../target/playground")] = process.argv.slice(2);
if (!core || !module) {
  console.error("Usage: npm run build -- CORE MODULE [DIRECTORY]");
  process.exit(2);
}

/** Bundles a program and returns its text. */
async function bundle(entry: string, options: BuildOptions): Promise<string> {
  const { outputFiles } = await build({
    absWorkingDir: here,
    entryPoints: [entry],
    bundle: true,
    minify: true,
    write: false,
    target: "es2022",
    legalComments: "inline",
    ...options,
  });
  return outputFiles?.[0]?.text ?? "";
}

/** Writes a file with the hash of its content in its name. */
function put(name: string, content: string | Uint8Array): { name: string; bytes: number } {
  const hash = createHash("sha256").update(content).digest("hex").slice(0, 8);
  const hashed = name.replace(".", `-${hash}.`);
  writeFileSync(join(directory, hashed), content);
  return { name: hashed, bytes: content.length };
}

/** What a browser compares a file with. */
function integrityOf(content: string | Uint8Array): string {
  return `sha256-${createHash("sha256").update(content).digest("base64")}`;
}

/**
 * Packs a part of the workbench, which the page unpacks: static servers don't compress WebAssembly. Xz makes it a third smaller than gzip
 * does, which browsers could unpack by themselves.
 */
function pack(name: string, input: string | Uint8Array): { name: string; bytes: number } {
  // The decoder knows this check only, and needs memory for the whole dictionary. The instructions of WebAssembly have no alignment.
  const options = ["--stdout", "--check=crc32", "--lzma2=preset=9e,dict=8MiB,lc=4,pb=0"];
  const packed = execFileSync("xz", options, { input, maxBuffer: 1 << 28 });
  return put(`${name}.bin`, packed);
}

/** Packs an ES module for `importPacked`, and returns its name. */
const packScript = (name: string, script: string): string => put(`${name}.bin`, gzipSync(script, { level: 9 })).name;

/** Writes a page of `src/site` with other texts in place of some. */
function page(name: string, values: Record<string, string>): void {
  let text = readFileSync(join(here, "src/site", name), "utf8");
  for (const [place, value] of Object.entries(values)) {
    if (!text.includes(place)) throw new Error(`${name} has no ${place}`);
    text = text.replaceAll(place, () => value);
  }
  writeFileSync(join(directory, name), text);
}

const { challenges: course, solutions } = await readCourse(glomersOf(resolve(module)));
const frame = course[0]?.skeletons.javascript?.["node.js"] ?? "";
const start = { "broadcast.js": readFileSync(join(here, "src/start/broadcast.js"), "utf8"), "node.js": frame };

rmSync(directory, { recursive: true, force: true });
mkdirSync(directory, { recursive: true });
page("report.html", {});
const cell = await bundle("src/cell/cell.ts", { format: "iife" });
page("cell.html", { '<script src="cell.ts"></script>': `<script>${cell}</script>` });
const library = JSON.stringify(await buildLibrary());
const pyodide = (name: string) => readFileSync(createRequire(import.meta.url).resolve(`pyodide/${name}`));
const python = {
  script: pack("python-script", pyodide("pyodide.asm.mjs")).name,
  module: pack("python", pyodide("pyodide.asm.wasm")).name,
  library: put("python-library.zip", pyodide("python_stdlib.zip")).name,
  lock: JSON.stringify({ ...JSON.parse(pyodide("pyodide-lock.json").toString()), packages: {} }),
  texts: pythonTexts(),
};
const nodes = pack("nodes", readFileSync(module)).name;
const known = { LIBRARY: library, PYTHON: JSON.stringify(python), NODES: JSON.stringify(nodes) };
const parts = {
  worker: pack(
    "worker",
    await bundle("src/worker/main.ts", { format: "iife", define: known, external: ["node:*", "ws"] }),
  ),
  glomers: pack("glomers", readFileSync(core)),
  quickjs: pack("quickjs", readQuickjs()),
};
const define = {
  PARTS: JSON.stringify(parts),
  COURSE: JSON.stringify(course),
  RAFT: JSON.stringify(solutions["7b"]?.javascript?.files),
  START: JSON.stringify(start),
  SOLUTIONS: JSON.stringify(packScript("solutions", `export default ${JSON.stringify(solutions)}`)),
  TYPESCRIPT: JSON.stringify(packScript("typescript", await bundle("src/typescript/strip.ts", { format: "esm" }))),
};
const script = packScript("page", await bundle("src/page/main.ts", { format: "esm", define }));
const loader = await bundle("src/loader/loader.ts", {
  format: "esm",
  define: { SCRIPT: JSON.stringify(script) },
});
const style = put("page.css", await bundle("src/page/style.css", {}));
const icon = put("icon.svg", readFileSync(join(here, "../crates/report/assets/icon.svg")));
page("index.html", {
  // The policy lets this script run, and what it unpacks.
  "'loader'": `'${integrityOf(loader)}'`,
  ">loader<": `>${loader}<`,
  "style.css": style.name,
  "icon.svg": icon.name,
});

// After all that a visit needs, since it has their hashes.
const files = readdirSync(directory)
  .filter((name) => !isOnDemand(name))
  .map((name) => [name, integrityOf(readFileSync(join(directory, name)))]);
const version = integrityOf(JSON.stringify(files));
const offline = {
  FILES: JSON.stringify(Object.fromEntries(files)),
  VERSION: JSON.stringify(version),
  ON_DEMAND: JSON.stringify(readdirSync(directory).filter(isOnDemand)),
};
writeFileSync(
  join(directory, "offline.js"),
  await bundle("src/offline/offline.ts", { format: "iife", define: offline }),
);

// These have no hash in their names, so they are not kept offline.
for (const [name, content] of Object.entries({ ...readBook(style.name, icon.name), "licences.txt": licenses() })) {
  writeFileSync(join(directory, name), content);
}

for (const name of readdirSync(directory).sort()) console.log(`${statSync(join(directory, name)).size} ${name}`);
