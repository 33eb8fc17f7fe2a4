/** Accessibility with a screen reader, a phone or a slow network. */

import assert from "node:assert/strict";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { after, before, test } from "node:test";
import type { Page } from "playwright-core";
import { DIRECTORY, missing, run, Site } from "./site.ts";

const skip = missing("Chromium");
let site: Site;

before(async () => {
  if (!skip) site = await Site.start("Chromium");
});
after(() => site?.stop());

const axe = readFileSync(createRequire(import.meta.url).resolve("axe-core"), "utf8");

async function violationsOn(page: Page): Promise<string[]> {
  await page.evaluate(axe);
  return page.evaluate(async () => {
    const { violations } = await (window as unknown as { axe: typeof import("axe-core") }).axe.run({
      // The frames are tested as pages of their own.
      exclude: [["iframe"]],
    });
    return violations.flatMap(({ id, nodes }) => nodes.map(({ html }) => `${id}: ${html.slice(0, 200)}`));
  });
}

for (const [colorScheme, width] of [
  ["light", 1280],
  ["dark", 390],
] as const) {
  test(`the page is accessible, ${colorScheme} and ${width} pixels wide`, { skip }, () =>
    site.visit(
      async (page) => {
        await page.goto(`${site.address}#1`);
        assert.deepEqual(await violationsOn(page), []);
        await run(page);
        await page.getByRole("button", { name: /^Hint 1/ }).click();
        assert.deepEqual(await violationsOn(page), []);
        await page.getByRole("button", { name: "Output" }).click();
        assert.deepEqual(await violationsOn(page), []);
        const overflow = await page.evaluate(() => document.documentElement.scrollWidth - innerWidth);
        assert.ok(overflow <= 0, `it is ${overflow} pixels too wide`);
      },
      { colorScheme, viewport: { width, height: 800 } },
    ),
  );
}

test("a first visit transfers less than 2.5 MB, also from a server that compresses nothing", { skip }, () => {
  // Python, the bundled nodes and the licenses are loaded on demand.
  const names = readdirSync(DIRECTORY).filter((name) => !/^(python|nodes|licences.txt)/.test(name));
  const bytes = names.reduce((sum, name) => sum + statSync(join(DIRECTORY, name)).size, 0);
  assert.ok(bytes < 2_500_000, `${bytes} bytes`);
});
