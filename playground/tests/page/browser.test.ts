/** End-to-end tests of the playground, in each browser. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, before, describe, test } from "node:test";
import { encode } from "../../src/page/link.ts";
import { BROWSERS, type BrowserName, commandField, missing, report, rewrite, run, Site, verdict } from "./site.ts";

/** The editor renders only the lines near the viewport. */
const tall = { viewport: { width: 1280, height: 1800 } };

for (const browser of BROWSERS) describe(browser, { skip: missing(browser) }, () => visitorsOf(browser));

function visitorsOf(browser: BrowserName): void {
  let site: Site;

  before(async () => {
    site = await Site.start(browser);
  });
  after(() => site.stop());

  test("the first program has a bug, the report explains it, and one line fixes it", () =>
    site.visit(async (page) => {
      await page.goto(site.address);
      assert.equal(await run(page), "Invalid");
      await report(page).locator(".cause").waitFor();
      await rewrite(
        page,
        ".catch(() => {});",
        "rpc(peer, { type: 'share', message }).catch(() => pass(peer, message));",
      );
      await page.keyboard.press("Control+Enter");
      await page.getByText("Running…").waitFor();
      assert.equal(await verdict(page), "Valid");
    }));

  test("a learner solves the first challenge from its skeleton", () =>
    site.visit(async (page) => {
      await page.goto(`${site.address}#1`);
      // The shebang line is only needed on a terminal.
      await rewrite(page, "#!/usr/bin/env node", "// My first node");
      assert.equal(await run(page), "Invalid");
      // The mistake leads to its line.
      await page.getByRole("button", { name: /echo\.js, line \d+: write the handler/ }).click();
      assert.match((await page.locator(".cm-activeLine").textContent()) ?? "", /throw new RpcError/);
      await page.getByRole("button", { name: /^Hint 1 of/ }).click();
      await page.getByRole("button", { name: /^Hint 2 of/ }).waitFor();
      await rewrite(page, "throw new RpcError", "return { echo: request.echo };");
      assert.equal(await run(page), "Valid");
      await page.getByText("Challenge 1 is solved").waitFor();
      await page.reload();
      await page.getByRole("link", { name: "1, Echo, solved" }).waitFor();
      await page.locator(".cm-line", { hasText: "return { echo: request.echo };" }).waitFor();
    }, tall));

  test("the next challenge continues with the program of the last one", () =>
    site.visit(async (page) => {
      await page.goto(`${site.address}#3a`);
      await rewrite(page, "handler for `read`", "return { messages: [] };");
      await page.goto(`${site.address}#3b`);
      await page.getByText("Continue with your program from 3a").waitFor();
      await page.locator(".cm-line", { hasText: "return { messages: [] };" }).waitFor();
      await page.locator(".cm-line", { hasText: "// Challenge 3b: " }).waitFor();
      await page.getByRole("button", { name: "Start over" }).click();
      await page.locator(".cm-line", { hasText: "handler for `read`" }).waitFor();
    }, tall));

  test("a program in Python runs, and its mistake has a line", () =>
    site.visit(async (page) => {
      await page.goto(`${site.address}#1`);
      await page.getByLabel("Language").selectOption("python");
      assert.equal(await run(page), "Invalid");
      await page.getByRole("button", { name: /echo\.py, line \d+: write the handler/ }).waitFor();
      await rewrite(page, "raise RpcError", '    return {"echo": request["echo"]}');
      assert.equal(await run(page), "Valid");
    }));

  test("a link runs nothing before Run, and changes nothing that was there", async () => {
    let link = "";
    await site.visit(async (page) => {
      await page.goto(site.address);
      await rewrite(page, "const values", "const values = new Set(); // from a friend");
      await page.getByRole("button", { name: "Share" }).click();
      link = await page.getByLabel("The link").inputValue();
    });
    await site.visit(async (page) => {
      await page.goto(link);
      await page.locator(".cm-line", { hasText: "from a friend" }).waitFor();
      await page.locator("#status", { hasText: "Ready" }).waitFor();
      await page.waitForTimeout(300);
      assert.equal(await page.locator("#report iframe").count(), 0);
      assert.equal(await page.locator("#output").textContent(), "");
      assert.equal(await run(page), "Invalid");
      await page.goto(`${site.address}#start`);
      await page.locator(".cm-line", { hasText: /^const values = new Set\(\);$/ }).waitFor();
    });
  });

  test("each challenge has a wrong program, and the report says what is wrong", () =>
    site.visit(async (page) => {
      const read = (path: string) => readFileSync(new URL(path, import.meta.url), "utf8");
      const library = read("../../../crates/glomers/projects/javascript/node.js");
      const expected: Record<string, { command: string; kind: string; says: string }> = JSON.parse(
        read("../programs/expected.json"),
      );
      for (const [number, { command, kind, says }] of Object.entries(expected)) {
        const files = { "wrong.js": read(`../programs/${number}.js`), "node.js": library };
        await page.goto(`${site.address}#${encode({ files, commands: `${command} --bin ./wrong.js --seed 1` })}`);
        await page.locator("#output:empty").waitFor({ state: "attached" });
        assert.equal(await run(page), "Invalid", number);
        assert.equal(await page.locator("#report").getAttribute("data-kind"), kind, number);
        assert.ok((await report(page).locator("main").textContent())?.includes(says), `${number}: ${says}`);
      }
    }));

  test("a manual fault changes the run from there on", () =>
    site.visit(async (page) => {
      await page.goto(site.address);
      await run(page);
      const step = report(page).locator(".trail tr", { hasText: "share" }).first();
      await step.getByRole("link").first().click();
      await page.getByRole("button", { name: /^Lose share, n\d → n\d$/ }).click();
      await page.getByText("Running…").waitFor();
      await verdict(page);
      await page.locator("#summary", { hasText: /ended/ }).waitFor();
      await page.getByRole("button", { name: "faults.txt" }).click();
      await page.locator(".cm-line", { hasText: /^at \d+ns for 2ns cut n\d to n\d$/ }).waitFor();
    }));

  test("on a narrow screen a challenge begins with its task, and no option of its command is split", () =>
    site.visit(
      async (page) => {
        await page.goto(site.address);
        await (await commandField(page)).click();
        for (const number of ["3d", "6c"]) {
          await page.goto(`${site.address}#${number}`);
          const words = page.locator("#words .word");
          await words.getByText("./", { exact: false }).first().waitFor();
          const rows = await words.evaluateAll((all) => all.map((word) => word.getClientRects().length));
          assert.ok(rows.length > 10 && rows.every((count) => count === 1), String(rows));
          assert.equal(await page.evaluate(() => scrollY), 0);
        }
      },
      { viewport: { width: 390, height: 800 } },
    ));

  test("the bar between program and report moves, and stays there", () =>
    site.visit(async (page) => {
      await page.goto(site.address);
      await commandField(page);
      const bar = page.getByRole("separator", { name: "Width of the program" });
      const position = async () => (await bar.boundingBox())?.x ?? 0;
      const first = await position();
      await bar.press("ArrowLeft");
      assert.ok((await position()) < first);
      await page.mouse.move((await position()) + 0.5, 400);
      await page.mouse.down();
      await page.mouse.move(800, 400, { steps: 3 });
      await page.mouse.up();
      const last = await position();
      assert.ok(Math.abs(last - 800) < 8, String(last));
      await page.reload();
      await commandField(page);
      assert.equal(await position(), last);
    }));

  test("two tabs with one challenge have one program", () =>
    site.visit(async (page, context) => {
      await page.goto(`${site.address}#1`);
      await commandField(page);
      const other = await context.newPage();
      await other.goto(`${site.address}#1`);
      await rewrite(other, "throw new RpcError", "return { echo: request.echo };");
      await page.locator(".cm-line", { hasText: "return { echo: request.echo };" }).waitFor();
    }));

  test("a long run can be stopped, and the next one starts fresh", () =>
    site.visit(async (page) => {
      await page.goto(site.address);
      const command = await commandField(page);
      await command.fill(`${await command.innerText()} --test-count 1000`);
      await page.getByRole("button", { name: "Run", exact: true }).click();
      await page.locator("#output", { hasText: "Analysis invalid!" }).waitFor({ state: "attached" });
      await page.getByRole("button", { name: "Stop" }).click();
      await page.getByText("Stopped").waitFor();
      await page.getByRole("button", { name: "Start over" }).click();
      assert.equal(await run(page), "Invalid");
    }));

  test("after the first visit it works without a network", () =>
    site.visit(async (page, context) => {
      await page.goto(site.address);
      await page.waitForFunction(() => navigator.serviceWorker.controller !== null);
      await context.setOffline(true);
      await page.reload();
      assert.equal(await run(page), "Invalid");
      await report(page).locator(".cause").waitFor();
    }));

  test("a new version replaces the old one as a whole, when the user accepts it", () =>
    site.visit(async (page) => {
      const versions = () => page.evaluate(() => caches.keys());
      await page.goto(site.address);
      await page.waitForFunction(() => navigator.serviceWorker.controller !== null);
      const before = await versions();
      site.isUpdated = true;
      await page.reload();
      const use = page.getByRole("button", { name: "Update" });
      await use.waitFor();
      assert.equal((await versions()).length, 2);
      await use.click();
      await use.waitFor({ state: "detached" });
      await page.locator("#status", { hasText: "Ready" }).waitFor();
      const after = await versions();
      assert.ok(after.length === 1 && after[0] !== before[0], String(after));
      site.isUpdated = false;
    }));

  test("programs are in a frame that reaches neither network nor storage", () =>
    site.visit(async (page, context) => {
      for (const visit of ["first", "second"]) {
        await page.goto(site.address);
        await page.locator("#status", { hasText: "Ready" }).waitFor();
        const cell = page.frames().find((frame) => frame.url().endsWith("cell.html"));
        assert.equal(await cell?.evaluate(() => window.origin), "null", visit);
        const refused = await cell?.evaluate(() => {
          const storages = [() => localStorage, () => document.cookie, () => parent.document];
          return storages.filter((open) => {
            try {
              open();
              return false;
            } catch {
              return true;
            }
          }).length;
        });
        assert.equal(refused, 3, visit);
        await page.waitForFunction(() => navigator.serviceWorker.controller !== null);
      }
      await context.close();
    }));
}
