// A browser for the tests. Each line of stdin is a visit, as JSON with the keys url, until, then, width, dark, script
// and stay. The script opens the page, waits until `until` is true, and prints one line with the value of `then` and
// any console errors. With `stay` the page remains open, and a visit without `url` continues on it. The script exits at
// the end of stdin.

import { readFileSync } from "node:fs";
import { createInterface } from "node:readline";

import { Browser } from "./chromium.mjs";

const browser = await Browser.start();
let page;
for await (const line of createInterface({ input: process.stdin })) {
  const { url, until, then, width, dark, script, stay } = JSON.parse(line);
  let answer;
  try {
    if (url) {
      page = await browser.open({ width, dark });
      await page.go(url, until);
    } else {
      await page.wait(until);
    }
    if (script) await page.evaluate(readFileSync(script, "utf8"));
    answer = { value: await page.evaluate(then), complaints: page.complaints };
  } catch (error) {
    answer = { error: error.message, complaints: page.complaints };
  }
  if (!stay) await page.close();
  console.log(JSON.stringify(answer));
}
await browser.stop();
