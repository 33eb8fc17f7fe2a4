// Takes the pictures of the README and the book from a page of `glomers serve`, 1200 pixels wide:
//   node --experimental-websocket docs/screenshots.mjs http://127.0.0.1:8080/runs/broadcast/…
// The run is the one that getting-started.md makes: challenge 3c with the broken node, seed 1.

import { writeFileSync } from "node:fs";

import { Browser } from "../crates/glomers/tests/browser/chromium.mjs";

// A picture shows the page from the top of one heading to the top of another.
const PICTURES = { "what-happened": ["", "What to do next"], "the-whole-run": ["The whole run", "The history of each value"] };

const browser = await Browser.start();
try {
  const page = await browser.open({ width: 1200, height: 1000 });
  await page.go(process.argv[2], "performance.getEntriesByName('drawn').length > 0");
  for (const [name, headings] of Object.entries(PICTURES)) {
    const [top, bottom] = await page.evaluate(`${JSON.stringify(headings)}.map((text) => {
      const heading = [...document.querySelectorAll("h2")].find(({ textContent }) => textContent.trim() === text);
      return heading ? heading.getBoundingClientRect().top + scrollY - 12 : 0;
    })`);
    const clip = { x: 0, y: top, width: 1200, height: bottom - top, scale: 1 };
    const { data } = await page.call("Page.captureScreenshot", { captureBeyondViewport: true, clip });
    writeFileSync(new URL(`src/images/${name}.png`, import.meta.url), Buffer.from(data, "base64"));
  }
} finally {
  await browser.stop();
}
