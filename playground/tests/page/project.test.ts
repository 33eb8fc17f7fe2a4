/** Programs on their way into the page and out of it. */

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { strFromU8, strToU8, unzipSync } from "fflate";
import type { Files } from "../../src/contract.ts";
import { archive } from "../../src/page/archive.ts";
import { type Offered, take } from "../../src/page/intake.ts";
import { entryCandidates, nameProblem, renamed } from "../../src/page/project.ts";
import { stripped } from "../../src/page/typescript.ts";
import { strip } from "../../src/typescript/strip.ts";

const offer = (path: string, text = ""): Offered => ({ path, size: text.length, bytes: async () => strToU8(text) });

test("a name is a relative path that collides with nothing", () => {
  for (const name of ["a.js", "lib/b-c.py", "lib.js"]) assert.equal(nameProblem(name, ["lib/a.js"]), null);
  for (const name of ["", "../a.js", "/a.js", "a b.js", ".a", "store/a.js", "lib", "lib/a.js", "lib/a.js/b"]) {
    assert.ok(nameProblem(name, ["lib/a.js"]), name);
  }
});

test("renaming a file renames it in the commands", () => {
  const draft = { files: { "a.js": "1", "b.js": "2" }, commands: "test --bin ./a.js --expect 'a<3'\nsweep --bin=a.js" };
  assert.deepEqual(renamed(draft, "a.js", "src/c.ts"), {
    files: { "src/c.ts": "1", "b.js": "2" },
    commands: "test --bin ./src/c.ts --expect 'a<3'\nsweep --bin=src/c.ts",
  });
});

test("the program of a project is a file that nothing imports", () => {
  assert.deepEqual(entryCandidates({ "ms.py": "import sys", "raft.py": "from ms import send", "a.txt": "" }), [
    "raft.py",
  ]);
  assert.deepEqual(entryCandidates({ "a.ts": "import {\n b } from '../lib/b'", "lib/b.ts": "" }), ["a.ts"]);
});

test("a folder is read without its top, and what is skipped is reported", async () => {
  const paths = ["a.py", "lib/b.py", ".git/x", ".git/y", "README.md", "package-lock.json", "my file.py"];
  assert.deepEqual(await take([...paths.map((path) => offer(`top/${path}`)), offer("top/c.js", "\0")]), {
    files: { "a.py": "", "lib/b.py": "" },
    skipped: [".git/", "README.md", "package-lock.json", "my file.py", "c.js"],
  });
  await assert.rejects(take([offer("a.js", "a".repeat(2 << 20))]), /the limit is/);
  await assert.rejects(take([offer("a.zip", "no archive")]), /not a valid ZIP file/);
});

/** Each prints 42. The first file is the program. */
const PROJECTS: Record<string, Files> = {
  CommonJS: { "a.js": "console.log(require('./b').answer)", "b.js": "exports.answer = 42" },
  "ES modules": { "a.js": "import { answer } from './b.js'; console.log(answer)", "b.js": "export const answer = 42" },
  "CommonJS beside the starter library": { "a.js": "require('fs').writeSync(1, '42')", "node.js": "export {}" },
  "a private interpreter": { "a.mjs": "#!/home/me/bin/node\nconsole.log(await 42)" },
  TypeScript: {
    "src/a.ts": "import { Answer, Shape } from '../lib'; import b from './b.js'; console.log(b(Answer.It as Shape))",
    "src/b.ts": "export default <T>(value: T): T => value",
    "lib/index.ts": "export enum Answer { It = 42 }\nexport type Shape = number",
  },
  "Python without #!": { "src/a.py": "from b import answer\nprint(answer)", "b.py": "answer = 42" },
};
const hasPython = spawnSync("python3", ["--version"]).status === 0;

for (const [name, files] of Object.entries(PROJECTS)) {
  test(`the command of a download starts its program: ${name}`, {
    skip: name.startsWith("Python") && !hasPython,
  }, () => {
    const commands = `test -w echo --bin ./${Object.keys(files)[0]} --seed 7`;
    const unpacked = unzipSync(archive(name, { files, commands }, stripped(files, strip)));
    const cwd = mkdtempSync(join(tmpdir(), "glomers-download-"));
    try {
      for (const [path, bytes] of Object.entries(unpacked)) {
        mkdirSync(dirname(join(cwd, path)), { recursive: true });
        writeFileSync(join(cwd, path), bytes, { mode: 0o755 });
      }
      const readme = strFromU8(unpacked["README.md"] ?? new Uint8Array());
      const [, variables, program] =
        readme.match(/^ {4}(.*)glomers test --virtual -w echo --bin (\S+) --seed 7$/m) ?? [];
      const { stdout, stderr } = spawnSync("sh", ["-c", `${variables}${program}`], { cwd, encoding: "utf8" });
      assert.equal(stdout.trim(), "42", stderr);
    } finally {
      rmSync(cwd, { recursive: true });
    }
  });
}
