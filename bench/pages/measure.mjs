// Measures pages in headless Chromium: node --experimental-websocket measure.mjs NAME=ADDRESS…
//
// A row for each page: milliseconds to the first paint and until the run is drawn; during zooming and panning, how long the page works on a frame
// (median, 95 %, longest), what that takes of the processor on average, and how many frames a second come of it; the private memory of the page's
// process; and the same times for a frame of the cluster view while it plays. On a busy machine only the processor's time means anything.

import { readFileSync } from "node:fs";

import { Browser } from "../../crates/glomers/tests/browser/chromium.mjs";

const rows = [];
for (const argument of process.argv.slice(2)) {
  const at = argument.indexOf("=");
  // A browser for each page: none profits from what another has loaded.
  const browser = await Browser.start();
  try {
    rows.push({ page: argument.slice(0, at), ...(await measure(browser, argument.slice(at + 1))) });
  } finally {
    await browser.stop();
  }
}
console.table(rows);

async function measure(browser, address) {
  const page = await browser.open({ width: 1400, height: 1000 });
  await page.go(address, "performance.getEntriesByName('drawn').length > 0 && document.querySelector('[data-part=history-count]').textContent");
  const times = await page.evaluate("[performance.getEntriesByName('first-contentful-paint')[0].startTime, performance.getEntriesByName('drawn')[0].startTime]");
  const memory = await megabytes(browser);
  const center = await page.evaluate(`(() => {
    const panes = document.querySelector("[data-part=panes]");
    panes.focus();
    document.querySelector("[data-part=lanes]").scrollIntoView({ block: "center" });
    const { left, top, width, height } = document.querySelector("[data-part=lanes]").getBoundingClientRect();
    performance.clearMeasures("frame");
    window.frames = [];
    const count = (time) => { window.frames.push(time); window.counting = requestAnimationFrame(count); };
    requestAnimationFrame(count);
    return { x: left + width / 2, y: top + height / 2 };
  })()`);
  await page.call("Performance.setTimeDomain", { timeDomain: "threadTicks" });
  await page.call("Performance.enable");
  const busy = async () => (await page.call("Performance.getMetrics")).metrics.find(({ name }) => name === "TaskDuration").value;
  const before = await busy();
  const mouse = (type, more) => page.call("Input.dispatchMouseEvent", { type, ...center, ...more });
  // Zoom in from the whole run to some messages, move there, zoom out again, and move the whole.
  for (let step = 0; step < 90; step++) await mouse("mouseWheel", { deltaX: 0, deltaY: -30 });
  await drag(mouse, center);
  for (let step = 0; step < 90; step++) await mouse("mouseWheel", { deltaX: 0, deltaY: 30 });
  for (let step = 0; step < 5; step++) await mouse("mouseWheel", { deltaX: 0, deltaY: -30 });
  await drag(mouse, center);
  const spent = (await busy()) - before;
  const { work, frames } = await page.evaluate(`(() => {
    cancelAnimationFrame(window.counting);
    return { work: performance.getEntriesByName("frame").map(({ duration }) => duration), frames: window.frames };
  })()`);
  work.sort((left, right) => left - right);
  const share = (part) => Math.round(10 * work[Math.min(work.length - 1, Math.floor(part * work.length))]) / 10;
  return {
    "paint ms": Math.round(times[0]), "drawn ms": Math.round(times[1]),
    "frame ms": share(0.5), "95 %": share(0.95), longest: share(1),
    "CPU ms": Math.round((10_000 * spent) / work.length) / 10,
    "frames/s": Math.round((1000 * (frames.length - 1)) / (frames.at(-1) - frames[0])),
    "MB": memory, "MB after": await megabytes(browser),
    ...(await measurePlayback(page, busy)),
  };
}

/// Plays the cluster view for five seconds from the middle of the run.
async function measurePlayback(page, busy) {
  const before = await busy();
  const work = await page.evaluate(`(async () => {
    const part = (name) => document.querySelector("[data-part=" + name + "]");
    part("cluster").scrollIntoView();
    part("slider").value = 400;
    part("slider").dispatchEvent(new Event("input"));
    performance.clearMeasures("ring");
    part("play").click();
    await new Promise((resolve) => setTimeout(resolve, 5000));
    part("play").click();
    return performance.getEntriesByName("ring").map(({ duration }) => duration).sort((left, right) => left - right);
  })()`);
  const share = (part) => Math.round(10 * work[Math.floor(part * work.length)]) / 10;
  return { "ring ms": share(0.5), "ring 95 %": share(0.95), "ring CPU ms": Math.round((10_000 * ((await busy()) - before)) / work.length) / 10 };
}

async function drag(mouse, { x }) {
  await mouse("mousePressed", { button: "left", buttons: 1, clickCount: 1 });
  for (let step = 1; step <= 60; step++) await mouse("mouseMoved", { x: x - 5 * step, button: "left", buttons: 1 });
  await mouse("mouseReleased", { x: x - 300, button: "left", clickCount: 1 });
}

/// The private memory of the largest renderer: the page's. The empty tab that the browser starts with is smaller.
async function megabytes(browser) {
  const { processInfo } = await browser.call("SystemInfo.getProcessInfo");
  const sizes = processInfo.filter(({ type }) => type === "renderer").map(({ id }) => {
    const [, kilobytes] = readFileSync(`/proc/${id}/status`, "utf8").match(/RssAnon:\s+(\d+)/);
    return Math.round(kilobytes / 1000);
  });
  return Math.max(...sizes);
}
