// Takes a picture for the README or the book from the page of a run, once its failure has played:
//   node --experimental-websocket docs/screenshots.mjs NAME URL [TAB]
//
// what-happened, the-whole-run (timeline)   test 3c with the broken node of getting-started.md, seed 1
// the-cluster                               bug 1 of "Break this Raft", with the leader cut off at 2.5 s
// connections (timeline)                    the stale read of real-servers.md
//
// playground.png is the playground's whole window at 1366 × 700, after bug 1 has been exposed.

import { writeFileSync } from "node:fs";

import { Browser } from "../crates/glomers/tests/browser/chromium.mjs";

const [name, address, tab = "cluster"] = process.argv.slice(2);
const browser = await Browser.start();
try {
  const page = await browser.open({ width: 1080, height: tab === "cluster" ? 580 : 740 });
  await page.go(address, "document.querySelector('.callout.final') && !document.querySelector('.playing')");
  await page.evaluate(`document.querySelector(".tabs [value=${tab}]").click(), new Promise((done) => setTimeout(done, 500))`);
  const { data } = await page.call("Page.captureScreenshot", {});
  writeFileSync(new URL(`src/images/${name}.png`, import.meta.url), Buffer.from(data, "base64"));
} finally {
  await browser.stop();
}
