/** Reads the files, folders and ZIP files that the user drops or opens. */

import { unzipSync } from "fflate";
import type { Files } from "../contract.ts";
import { BUILD } from "./archive.ts";
import { isProgram, nameProblem } from "./project.ts";

/** A file that the user offers. It is read only if it is needed. */
export type Offered = { path: string; size: number; bytes: () => Promise<Uint8Array> };

/** The accepted files, and the paths of the others. A skipped folder is listed once. */
export type Intake = { files: Files; skipped: string[] };

const MAX_FILES = 200;
/** Drafts are saved in local storage, which holds about 5 MB in all. */
const MAX_BYTES = 1 << 20;
const MAX_ZIP_BYTES = 64 << 20;

/** Folders with dependencies, caches and build products, and hidden ones. */
const GENERATED = new RegExp(`^(?:node_modules|__pycache__|__MACOSX|venv|store|target|dist|${BUILD}|\\..*)$`);
const DATA = /(?<!package-lock|tsconfig)\.(?:json|txt|toml)$/;

export const offered = (file: File, path = file.webkitRelativePath || file.name): Offered => ({
  path,
  size: file.size,
  bytes: async () => new Uint8Array(await file.arrayBuffer()),
});

/** The files of a drop. Call it during the event, after which the browser withdraws them. */
export async function dropped({ items }: DataTransfer): Promise<Offered[]> {
  const found = [...items].map((item) => {
    const [entry, file] = [item.webkitGetAsEntry(), item.getAsFile()];
    return entry?.isDirectory ? filesBelow(entry) : file ? [offered(file)] : [];
  });
  return (await Promise.all(found)).flat();
}

async function filesBelow(entry: FileSystemEntry, depth = 0): Promise<Offered[]> {
  const path = entry.fullPath.slice(1);
  if (entry.isFile)
    return [offered(await new Promise((got, failed) => (entry as FileSystemFileEntry).file(got, failed)), path)];
  // Such a folder can have many thousands of files, so one placeholder stands for them.
  if (depth > 0 && GENERATED.test(entry.name)) return [offered(new File([], "…"), `${path}/…`)];
  const reader = (entry as FileSystemDirectoryEntry).createReader();
  const all: Offered[] = [];
  for (;;) {
    const batch = await new Promise<FileSystemEntry[]>((got, failed) => reader.readEntries(got, failed));
    if (batch.length === 0) return all;
    for (const inner of batch) all.push(...(await filesBelow(inner, depth + 1)));
  }
}

/** Reads the source and data files. A folder that holds everything is removed from the paths. Throws past a limit. */
export async function take(offers: Offered[]): Promise<Intake> {
  const all = (
    await Promise.all(
      offers.map((offer) => (/\.zip$/i.test(offer.path) && !offer.path.includes("/") ? unzipped(offer) : [offer])),
    )
  ).flat();
  const tops = new Set(all.map(({ path }) => path.match(/^[^/]*\//)?.[0] ?? "").filter((top) => top !== "__MACOSX/"));
  const [top = ""] = tops.size === 1 ? tops : [];
  const [wanted, skipped] = [new Map<string, Offered>(), new Set<string>()];
  for (const offer of all) {
    const name = offer.path.startsWith(top) ? offer.path.slice(top.length) : offer.path;
    const parts = name.split("/");
    const generated = parts.slice(0, -1).findIndex((part) => GENERATED.test(part));
    if (generated >= 0) skipped.add(`${parts.slice(0, generated + 1).join("/")}/`);
    else if ((isProgram(name) || DATA.test(name)) && !nameProblem(name, [])) wanted.set(name, offer);
    else skipped.add(name);
  }
  const bytes = [...wanted.values()].reduce((sum, { size }) => sum + size, 0);
  if (wanted.size > MAX_FILES || bytes > MAX_BYTES) {
    const size = `${wanted.size} files with ${Math.ceil(bytes / 1024)} KB`;
    throw new Error(`these are ${size}, and the limit is ${MAX_FILES} files with ${MAX_BYTES / 1024} KB`);
  }
  const entries: [string, string][] = [];
  for (const [name, offer] of [...wanted].sort(([left], [right]) => (left < right ? -1 : 1))) {
    const text = new TextDecoder().decode(await offer.bytes());
    if (text.includes("\0")) skipped.add(name);
    else entries.push([name, text]);
  }
  return { files: Object.fromEntries(entries), skipped: [...skipped] };
}

async function unzipped({ path, size, bytes }: Offered): Promise<Offered[]> {
  if (size > MAX_ZIP_BYTES) throw new Error(`${path} is larger than ${MAX_ZIP_BYTES >> 20} MB`);
  const zip = await bytes();
  const offers: Offered[] = [];
  const extract = async (wanted: string) => unzipSync(zip, { filter: ({ name }) => name === wanted })[wanted];
  try {
    // This only lists the entries.
    unzipSync(zip, {
      filter: ({ name, originalSize }) => {
        const read = async () => (await extract(name)) ?? new Uint8Array();
        if (!name.endsWith("/")) offers.push({ path: name, size: originalSize, bytes: read });
        return false;
      },
    });
  } catch {
    throw new Error(`${path} is not a valid ZIP file`);
  }
  return offers;
}
