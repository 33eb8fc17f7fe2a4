/** Runs in a browser have the trace hashes of native ones. Needs the site, a browser and a native `glomers` (`GLOMERS`, or the built one). */

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { chmodSync, copyFileSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { after, before, describe, test } from "node:test";
import type { Page } from "playwright-core";
import { encode } from "../../src/page/link.ts";
import { NATIVE, REPOSITORY } from "../built.ts";
import { BUNDLED, commandFor } from "../bundled.ts";
import { BROWSERS, type BrowserName, missing, run, Site, setCommands } from "./site.ts";

const projects = join(REPOSITORY, "crates/glomers/projects/javascript");
// A build without the feature `nodes` has none.
const hasNodes = NATIVE !== undefined && spawnSync(NATIVE, ["node", "--help"]).status === 0;

const hashesIn = (text: string): string[] =>
  [...text.matchAll(/trace hash ([0-9a-f]{16})/g)].map(([, hash]) => hash ?? "");
const printed = async (page: Page): Promise<string> => (await page.locator("#output").textContent()) ?? "";

/** Programs, and the test of each. */
const PROGRAMS: [path: string, words: string][] = [
  [
    join(import.meta.dirname, "../../src/start/broadcast.js"),
    "-w broadcast --node-count 5 --time-limit 10 --rate 10 --nemesis partition",
  ],
  [join(projects, "echo.js"), "-w echo --node-count 1 --time-limit 10"],
  [join(projects, "g_counter.js"), "-w g-counter --node-count 3 --time-limit 20 --rate 100 --nemesis partition"],
];

for (const browser of BROWSERS) {
  const skip = missing(browser) || (!NATIVE && "there is no native glomers");
  describe(browser, { skip }, () => compareIn(browser));
}

function compareIn(browser: BrowserName): void {
  let site: Site;
  before(async () => {
    site = await Site.start(browser);
  });
  after(() => site.stop());

  for (const [path, words] of PROGRAMS) {
    const name = basename(path);
    test(`the same trace in the browser as natively: ${name}`, async () => {
      const directory = mkdtempSync(join(tmpdir(), "glomers-hash-"));
      try {
        copyFileSync(path, join(directory, name));
        chmodSync(join(directory, name), 0o755);
        copyFileSync(join(projects, "node.js"), join(directory, "node.js"));
        const files = Object.fromEntries(
          [name, "node.js"].map((file) => [file, readFileSync(join(directory, file), "utf8")]),
        );
        const commands = `test ${words} --bin ./${name} --seed 1`;
        let output = "";
        await site.visit(async (page) => {
          await page.goto(`${site.address}#${encode({ files, commands })}`);
          await run(page);
          output = await printed(page);
        });
        const again = spawnSync(NATIVE ?? "", [...commands.split(" "), "--virtual"], {
          cwd: directory,
          encoding: "utf8",
        });
        assert.deepEqual(hashesIn(output), hashesIn(again.stdout), output + again.stderr);
      } finally {
        rmSync(directory, { recursive: true });
      }
    });
  }

  test("the bundled nodes have the same traces in the browser as natively", {
    skip: !hasNodes && "this glomers has no nodes in it",
  }, async () => {
    const cwd = mkdtempSync(join(tmpdir(), "glomers-hash-"));
    try {
      const expected = BUNDLED.map((node) => {
        const { stdout } = spawnSync(NATIVE ?? "", commandFor(node, NATIVE ?? ""), { cwd, encoding: "utf8" });
        return [node, hashesIn(stdout)];
      });
      await site.visit(async (page) => {
        await page.goto(site.sample);
        const seen: [string, string[]][] = [];
        for (const node of BUNDLED) {
          await setCommands(page, commandFor(node, "/bin/glomers").join(" "));
          await run(page);
          seen.push([node, hashesIn(await printed(page))]);
        }
        assert.deepEqual(seen, expected);
      });
    } finally {
      rmSync(cwd, { recursive: true });
    }
  });
}
