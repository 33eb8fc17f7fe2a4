/** Accessibility with a screen reader, a phone or a slow network. */

import assert from "node:assert/strict";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { after, before, test } from "node:test";
import type { Page } from "playwright-core";
import { isOnDemand } from "../../build/on-demand.ts";
import { DIRECTORY, missing, run, Site, verdict } from "./site.ts";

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
        await page.goto(site.address);
        await verdict(page);
        assert.deepEqual(await violationsOn(page), []);
        await page.goto(`${site.address}#1`);
        assert.deepEqual(await violationsOn(page), []);
        await page.getByRole("button", { name: /^Hint 1/ }).click();
        await run(page);
        assert.deepEqual(await violationsOn(page), []);
        for (const name of ["Log", "Output", "Files…", "My work"]) {
          await page.getByRole("button", { name }).click();
          assert.deepEqual(await violationsOn(page), [], name);
          await page.keyboard.press("Escape");
        }
        const overflow = await page.evaluate(() => document.documentElement.scrollWidth - innerWidth);
        assert.ok(overflow <= 0, `it is ${overflow} pixels too wide`);
      },
      { colorScheme, viewport: { width, height: 800 } },
    ),
  );
}

test("every link between the site's pages leads to a file", { skip }, () => {
  const names = readdirSync(DIRECTORY);
  for (const name of names.filter((name) => /^(book|index).*html$/.test(name))) {
    const targets = readFileSync(join(DIRECTORY, name), "utf8").matchAll(
      /<\w+ [^>]*(?:href|src)="(?!https?:|#|\.\/")([^"#]+)/g,
    );
    for (const [, target = ""] of targets) assert.ok(names.includes(target), `${name}: ${target}`);
  }
});

test("a first visit transfers less than 2.8 MB, also from a server that compresses nothing", { skip }, () => {
  const names = readdirSync(DIRECTORY).filter((name) => !isOnDemand(name));
  const bytes = names.reduce((sum, name) => sum + statSync(join(DIRECTORY, name)).size, 0);
  assert.ok(bytes < 2_800_000, `${bytes} bytes`);
});
