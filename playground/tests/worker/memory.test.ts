/** The file system in memory, where Glomers relies on it. */

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  Directory,
  find,
  lookFor,
  makeDirectories,
  makeDirectory,
  makeLink,
  open,
  RegularFile,
  removeDirectory,
  removeFile,
  rename,
} from "../../src/worker/memory.ts";

const bytes = (text: string) => new TextEncoder().encode(text);
const reason = (name: string) => ({ reason: name });

function filled(): Directory {
  const root = new Directory();
  makeDirectories(root, "/store/echo/first");
  const file = open(root, "/store/echo/first/run.json", { creates: true }) as RegularFile;
  file.write(bytes("{}"), 0);
  makeLink(root, "/store/latest", "echo/first");
  return root;
}

test("links are followed, optionally except the last one", () => {
  const root = filled();
  assert.equal(find(root, "/store/latest/run.json"), find(root, "store/./echo/../echo/first//run.json"));
  assert.notEqual(find(root, "/store/latest", false), find(root, "/store/latest"));
  makeLink(root, "/loop", "loop");
  assert.throws(() => find(root, "/loop"), reason("ELOOP"));
});

test("a file that is renamed replaces the one that was there", () => {
  const root = filled();
  const next = open(root, "/new.json", { creates: true }) as RegularFile;
  rename(root, "/new.json", root, "/store/latest/run.json");
  assert.equal(find(root, "/store/echo/first/run.json"), next);
  assert.equal(lookFor(root, "/new.json"), undefined);
  assert.throws(() => rename(root, "/store/latest/run.json", root, "/store"), reason("EISDIR"));
});

test("a gap in a file reads as zeros, even after a truncation", () => {
  const file = new RegularFile();
  file.write(bytes("abcdef"), 0);
  file.resize(2);
  file.write(bytes("x"), 4);
  assert.deepEqual([...file.bytes], [97, 98, 0, 0, 120]);
});

test("each failure has its error code", () => {
  const root = filled();
  assert.throws(() => removeDirectory(root, "/store"), reason("ENOTEMPTY"));
  assert.throws(() => removeFile(root, "/store"), reason("EISDIR"));
  assert.throws(() => makeDirectory(root, "/store"), reason("EEXIST"));
  assert.throws(() => open(root, "/store/latest/run.json", { creates: true, isNew: true }), reason("EEXIST"));
  assert.throws(() => find(root, "/store/latest/run.json/more"), reason("ENOTDIR"));
  assert.throws(() => open(root, "/none/file", { creates: true }), reason("ENOENT"));
});
