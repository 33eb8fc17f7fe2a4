// Headless Chromium, driven through the DevTools protocol: for the tests, and for the measurements in bench/pages.

import { spawn } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

/// A running browser. Each of its pages has its own cookies, storage and settings.
export class Browser {
  /// Starts the browser with a temporary profile.
  static async start(extraFlags = []) {
    const browser = new Browser();
    browser.profile = mkdtempSync(join(tmpdir(), "chromium-"));
    // Even without a screen, each window would load its toolbar and popups as web pages.
    const noToolbar = "--disable-features=InitialWebUI,PreloadTopChromeWebUI,WebUIOmniboxPopup,WebUIOmniboxAimPopup,WebUIReloadButton";
    const flags = ["--headless", "--no-sandbox", "--disable-gpu", noToolbar, "--disable-breakpad", "--no-first-run", "--remote-debugging-port=0", `--user-data-dir=${browser.profile}`, ...extraFlags, "about:blank"];
    browser.process = spawn("chromium", flags, { stdio: ["ignore", "ignore", "pipe"] });
    const endpoint = await new Promise((resolve, reject) => {
      let said = "";
      browser.process.stderr.on("data", (bytes) => {
        said += bytes;
        const found = said.match(/ws:\/\/\S+/);
        if (found) resolve(found[0]);
      });
      browser.process.on("error", reject);
      browser.process.on("exit", () => reject(new Error(`chromium ended: ${said}`)));
    });
    browser.socket = new WebSocket(endpoint);
    browser.answers = new Map();
    browser.pages = new Map();
    browser.number = 0;
    browser.socket.addEventListener("message", ({ data }) => browser.hear(JSON.parse(data)));
    await new Promise((resolve, reject) => {
      browser.socket.addEventListener("open", resolve);
      browser.socket.addEventListener("error", () => reject(new Error("chromium does not answer")));
    });
    return browser;
  }

  hear({ id, result, error, method, params, sessionId }) {
    if (id === undefined) return void this.pages.get(sessionId)?.hear(method, params);
    const { resolve, reject } = this.answers.get(id) ?? { resolve() {}, reject() {} };
    this.answers.delete(id);
    if (error) reject(new Error(error.message));
    else resolve(result);
  }

  call(method, params = {}, sessionId = undefined) {
    return new Promise((resolve, reject) => {
      this.answers.set(++this.number, { resolve, reject });
      this.socket.send(JSON.stringify({ id: this.number, method, params, sessionId }));
    });
  }

  /// Opens an empty page of some size, in light or dark colors.
  async open({ width = 1280, height = 900, dark = false } = {}) {
    const { browserContextId } = await this.call("Target.createBrowserContext");
    const { targetId } = await this.call("Target.createTarget", { url: "about:blank", browserContextId });
    const { sessionId } = await this.call("Target.attachToTarget", { targetId, flatten: true });
    const page = new Page(this, sessionId, browserContextId);
    this.pages.set(sessionId, page);
    for (const domain of ["Page", "Runtime", "Log"]) await page.call(`${domain}.enable`);
    await page.resize({ width, height });
    await page.call("Emulation.setEmulatedMedia", { features: [{ name: "prefers-color-scheme", value: dark ? "dark" : "light" }] });
    return page;
  }

  /// Closes the browser, and waits until it has exited.
  async stop() {
    this.process.removeAllListeners("exit");
    const ended = new Promise((resolve) => this.process.on("exit", resolve));
    const deadline = setTimeout(() => this.process.kill("SIGKILL"), 3000);
    // This also stops its helper processes, which write to the profile. The reply may be cut off.
    this.socket.send(JSON.stringify({ id: ++this.number, method: "Browser.close" }));
    await ended;
    clearTimeout(deadline);
    rmSync(this.profile, { recursive: true, force: true, maxRetries: 20 });
  }
}

/// A page of the browser.
class Page {
  constructor(browser, session, context) {
    /// Console errors and uncaught exceptions.
    Object.assign(this, { browser, session, context, complaints: [] });
  }

  hear(method, params) {
    if (method === "Runtime.exceptionThrown") this.complaints.push(params.exceptionDetails.exception?.description ?? params.exceptionDetails.text);
    if (method === "Log.entryAdded" && params.entry.level === "error") this.complaints.push(`${params.entry.text} ${params.entry.url ?? ""}`);
  }

  call(method, params) {
    return this.browser.call(method, params, this.session);
  }

  resize({ width, height }) {
    return this.call("Emulation.setDeviceMetricsOverride", { width, height, deviceScaleFactor: 1, mobile: width < 600 });
  }

  /// Navigates to a URL, and waits until the page has loaded and an expression is true.
  async go(url, until = "true") {
    await this.call("Page.navigate", { url: "about:blank" });
    await this.call("Page.navigate", { url });
    await this.wait(`document.readyState === "complete" && location.href !== "about:blank" && Boolean(${until})`);
  }

  async wait(expression, seconds = 60) {
    for (let tries = 0; !(await this.evaluate(expression).catch(() => false)); tries++) {
      if (tries > seconds * 40) throw new Error(`after ${seconds} s this does not hold: ${expression}`);
      await new Promise((resolve) => setTimeout(resolve, 25));
    }
  }

  /// Evaluates an expression, and awaits its result.
  async evaluate(expression) {
    const { result, exceptionDetails } = await this.call("Runtime.evaluate", { expression, awaitPromise: true, returnByValue: true });
    if (exceptionDetails) throw new Error(exceptionDetails.exception?.description ?? exceptionDetails.text);
    return result.value;
  }

  /// A PNG screenshot of the viewport or of the whole page.
  async picture(isWhole = false) {
    const { cssContentSize } = await this.call("Page.getLayoutMetrics");
    const clip = isWhole ? { x: 0, y: 0, width: cssContentSize.width, height: cssContentSize.height, scale: 1 } : undefined;
    const { data } = await this.call("Page.captureScreenshot", { captureBeyondViewport: isWhole, clip });
    return Buffer.from(data, "base64");
  }

  async close() {
    this.browser.pages.delete(this.session);
    await this.browser.call("Target.disposeBrowserContext", { browserContextId: this.context });
  }
}
