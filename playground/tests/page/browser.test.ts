/** End-to-end tests of the playground, in each browser. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, before, describe, test } from "node:test";
import { encode } from "../../src/page/link.ts";
import {
  BROWSERS,
  type BrowserName,
  commandField,
  lineWith,
  missing,
  press,
  report,
  rewrite,
  run,
  Site,
  setCommands,
  tall,
  verdict,
} from "./site.ts";

for (const browser of BROWSERS) describe(browser, { skip: missing(browser) }, () => visitorsOf(browser));

function visitorsOf(browser: BrowserName): void {
  let site: Site;

  before(async () => {
    site = await Site.start(browser);
  });
  after(() => site.stop());

  test("the first program has a bug, the report explains it, and one line fixes it", () =>
    site.visit(async (page) => {
      await page.goto(site.sample);
      assert.equal(await run(page), "Invalid");
      await report(page).locator(".cause").waitFor();
      await report(page).locator(".callout.final", { hasText: "without value" }).waitFor();
      await press(page, "Find a smaller run");
      await report(page).locator("h1", { hasText: "shrunk" }).waitFor();
      await press(page, "Full run");
      await report(page).getByRole("button", { name: "n4", exact: true }).waitFor();
      await rewrite(
        page,
        ".catch(() => {});",
        "rpc(peer, { type: 'share', message }).catch(() => pass(peer, message));",
      );
      await page.getByText("has changed since this run").waitFor();
      await page.keyboard.press("Control+Enter");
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
      await press(page, "Task");
      await page.getByRole("button", { name: /^Hint 1 of/ }).click();
      await page.getByRole("button", { name: /^Hint 2 of/ }).waitFor();
      await rewrite(page, "throw new RpcError", "return { echo: request.echo };");
      assert.equal(await run(page), "Valid");
      await page.getByText("Challenge 1 is solved").waitFor();
      await page.reload();
      await page.getByRole("link", { name: "1, Echo, solved" }).waitFor();
      await page.locator(".cm-line", { hasText: "return { echo: request.echo };" }).waitFor();
      await press(page, "Open the reference solution");
      await page.getByRole("heading", { name: "Reference solution to challenge 1" }).waitFor();
      assert.equal(await run(page), "Valid");
      await page.goBack();
      await lineWith(page, "// My first node").waitFor();
    }, tall));

  test("a challenge is solved only after its search", () =>
    site.visit(async (page) => {
      await page.goto(`${site.address}#3a`);
      // The official test has only one client.
      const program = `const values = [], clients = new Set();
require("node:readline").createInterface({ input: process.stdin }).on("line", (line) => {
  const { src, dest, body } = JSON.parse(line);
  if (body.type === "broadcast") clients.add(src);
  if (body.type === "broadcast" && clients.size < 2) values.push(body.message);
  const reply = { type: body.type + "_ok", in_reply_to: body.msg_id };
  if (body.type === "read") reply.messages = values;
  console.log(JSON.stringify({ src: dest, dest: src, body: reply }));
});`;
      await lineWith(page, "#!/usr/bin/env node").click();
      await page.keyboard.press("Control+A");
      await page.keyboard.insertText(program);
      assert.equal(await run(page), "Invalid");
      await page.getByText("passes the official test, but fails with overlapping requests").waitFor();
      await rewrite(page, "clients.size < 2", 'if (body.type === "broadcast") values.push(body.message);');
      assert.equal(await run(page), "Valid");
      await page.getByText("Challenge 3a is solved").waitFor();
    }, tall));

  test("no result of one challenge stays on the screen of the next", () =>
    site.visit(async (page) => {
      await page.goto(`${site.address}#1`);
      await run(page);
      await page.locator("#mistakes").waitFor();
      await page.getByRole("link", { name: /^3d,/ }).click();
      await page.locator("#mistakes").waitFor({ state: "hidden" });
      assert.equal(await page.locator("#report iframe").count(), 0);
      assert.equal(await page.locator("#output").textContent(), "");
    }));

  test("a laptop shows the whole command and 20 rows of the program, even with an error below it", () =>
    site.visit(
      async (page) => {
        await page.goto(`${site.address}#3d`);
        await rewrite(page, "import {", "import {");
        await run(page);
        await page.locator("#mistakes").waitFor();
        const row = await page.locator("#editor .cm-scroller").evaluate((it) => getComputedStyle(it).lineHeight);
        const rows = ((await page.locator("#editor").boundingBox())?.height ?? 0) / Number.parseFloat(row);
        assert.ok(rows >= 20, `${rows} rows`);
        assert.ok(await page.locator("#words").evaluate((it) => it.scrollHeight <= it.clientHeight));
      },
      { viewport: { width: 1366, height: 650 } },
    ));

  test("the skip link focuses the editor, and stays in the challenge", () =>
    site.visit(async (page) => {
      await page.goto(`${site.address}#3c`);
      await commandField(page);
      await page.getByRole("link", { name: "Skip to the editor" }).press("Enter");
      await page.locator("#editor .cm-focused").waitFor();
      assert.equal(await page.evaluate(() => location.hash), "#3c");
    }));

  test("the Log tab has the lines of all nodes in time order", () =>
    site.visit(async (page) => {
      await page.goto(site.sample);
      await rewrite(page, "for (const peer", "console.error('<b>got</b>', message);");
      await setCommands(page, "test -w broadcast --bin ./broadcast.js --time-limit 3 --seed 1");
      await run(page);
      await page.getByRole("button", { name: /^Log/ }).click();
      const lines = (await page.locator("#log-lines div").allTextContents()).map((line) => line.split(" "));
      // Clients broadcast the values in ascending order.
      assert.deepEqual(
        lines.map((words) => words.slice(3).join(" ")),
        lines.map((_, value) => `<b>got</b> ${value}`),
      );
      assert.ok(new Set(lines.map((words) => words[2])).size > 1);
    }, tall));

  test("the next challenge continues with the program of the last one", () =>
    site.visit(async (page) => {
      await page.goto(`${site.address}#3a`);
      await rewrite(page, "handler for `read`", "return { messages: [] };");
      await press(page, "node.js");
      await rewrite(page, "export const sleep", "export const mine = 1;");
      await page.goto(`${site.address}#3b`);
      await page.getByText("Continue with your program from 3a").waitFor();
      await page.locator(".cm-line", { hasText: "return { messages: [] };" }).waitFor();
      await page.locator(".cm-line", { hasText: "// Challenge 3b: " }).waitFor();
      await press(page, "node.js");
      await lineWith(page, "export const mine").waitFor();
      await page.getByRole("button", { name: "Start over" }).click();
      await lineWith(page, "export const sleep").waitFor();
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
      await page.goto(site.sample);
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
        await press(page, "Run");
        await page.locator("#status", { hasText: /^Invalid, in/ }).waitFor();
        await verdict(page);
        assert.equal(await page.locator("#report").getAttribute("data-kind"), kind, number);
        assert.ok((await report(page).locator("main").textContent())?.includes(says), `${number}: ${says}`);
      }
    }));

  test("on a narrow screen a challenge begins with its task, and no option of its command is split", () =>
    site.visit(
      async (page) => {
        await page.goto(site.sample);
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
      await page.goto(site.sample);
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
      await page.goto(site.sample);
      const command = await commandField(page);
      await setCommands(page, `${await command.innerText()} --test-count 1000`);
      await page.getByRole("button", { name: "Run", exact: true }).click();
      await page.locator("#output", { hasText: "Analysis invalid!" }).waitFor({ state: "attached" });
      await page.getByRole("button", { name: "Stop" }).click();
      await page.getByText("Stopped").waitFor();
      await page.getByRole("button", { name: "Start over" }).click();
      assert.equal(await run(page), "Invalid");
    }));

  test("after the first visit it works without a network", () =>
    site.visit(async (page, context) => {
      await page.goto(site.sample);
      await page.waitForFunction(() => navigator.serviceWorker.controller !== null);
      await context.setOffline(true);
      await page.reload();
      assert.equal(await run(page), "Invalid");
      await report(page).locator(".cause").waitFor();
    }));

  test("a reload during a download is harmless, and disables Run until the script has loaded", () =>
    site.visit(async (page) => {
      await page.addInitScript(`addEventListener("DOMContentLoaded", () => {
        window.wasDisabled = document.getElementById("run")?.disabled;
      })`);
      await page.goto(site.sample);
      await page.waitForFunction(() => navigator.serviceWorker.controller !== null);
      for (let reloads = 0; reloads < 3; reloads++) {
        // The page starts its largest downloads before it fills this field.
        await commandField(page);
        await page.reload();
        assert.equal(await page.evaluate("wasDisabled"), true);
      }
      assert.equal(await run(page), "Invalid");
    }));

  test("a new version replaces the old one as a whole, when the user accepts it", () =>
    site.visit(async (page) => {
      const versions = () => page.evaluate(() => caches.keys());
      await page.goto(site.sample);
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
        await (visit === "first" ? page.goto(site.sample) : page.reload());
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
