/** The built site in a browser, for tests. */

import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { delimiter, join, resolve } from "node:path";
import { type Browser, type BrowserContext, chromium, firefox, type Locator, type Page } from "playwright-core";
import { TARGET } from "../built.ts";

/** Where the site is. */
export const DIRECTORY = resolve(process.env.GLOMERS_PLAYGROUND ?? join(TARGET, "playground"));
const TYPES: Record<string, string> = {
  html: "text/html",
  js: "text/javascript",
  css: "text/css",
  svg: "image/svg+xml",
};

/** What Firefox reports as an error of the page, although nothing failed. */
const HARMLESS = [
  // Pyodide probes its Worker type with an empty script, which the policy blocks.
  /at data:text\/javascript, from being executed/,
  // A reload or a closed tab canceled a download. If the service worker itself fails, the message is a different one.
  /A ServiceWorker intercepted the request and encountered an unexpected error/,
  // The same, after the body had begun to arrive. Firefox logs this even if the page handles the error.
  /Failed to read data from the ReadableStream/,
];

/** The browsers that the page is tested in, with the names of their programs. */
const PROGRAMS = { Chromium: ["chromium", "google-chrome"], Firefox: ["firefox-esr", "firefox"] };
export type BrowserName = keyof typeof PROGRAMS;
export const BROWSERS = Object.keys(PROGRAMS) as BrowserName[];

function programOf(browser: BrowserName): string | undefined {
  const directories = (process.env.PATH ?? "").split(delimiter);
  const candidates = directories.flatMap((path) => PROGRAMS[browser].map((name) => join(path, name)));
  return candidates.find((path) => existsSync(path));
}

/** Why tests in this browser can't run here, or false. */
export function missing(browser: BrowserName): string | false {
  if (!existsSync(join(DIRECTORY, "index.html"))) return `there is no site at ${DIRECTORY}: make playground`;
  return programOf(browser) ? false : `${browser} is not installed`;
}

/**
 * Starts the installed Firefox through WebDriver BiDi. Newer versions of Playwright need features that Firefox 153
 * lacks.
 *
 * Firefox's own network requests go to a proxy, the site's server, which rejects them. As root, Firefox needs a home
 * directory that root owns.
 */
function startFirefox(home: string, port: number): Promise<Browser> {
  const proxy = { "network.proxy.http": "127.0.0.1", "network.proxy.ssl": "127.0.0.1" };
  const ports = { "network.proxy.http_port": port, "network.proxy.ssl_port": port };
  return firefox.launch({
    channel: "moz-firefox",
    executablePath: programOf("Firefox"),
    env: { ...process.env, HOME: home },
    firefoxUserPrefs: { "network.proxy.type": 1, ...proxy, ...ports },
  });
}

export class Site {
  /** Whether the server has a newer version: the same files with a different cache name. */
  isUpdated = false;
  readonly address: string;
  readonly #browser: Browser;
  readonly #stop: () => void;

  private constructor(browser: Browser, port: number, stop: () => void) {
    this.#browser = browser;
    this.address = `http://127.0.0.1:${port}/`;
    this.#stop = stop;
  }

  /** The address of the sample program. */
  get sample(): string {
    return `${this.address}#start`;
  }

  /** Serves the files as any static server does, and starts a browser. */
  static async start(name: BrowserName): Promise<Site> {
    let site: Site | undefined;
    const server = createServer(({ url = "/" }, response) => {
      // Proxy requests have an absolute URL.
      if (!url.startsWith("/")) return void response.writeHead(404).end();
      const name = new URL(url, "http://site").pathname.slice(1) || "index.html";
      const path = join(DIRECTORY, name);
      if (name.includes("/") || !existsSync(path)) return void response.writeHead(404).end();
      const type = TYPES[name.replace(/.*\./, "")] ?? "application/octet-stream";
      response.writeHead(200, { "content-type": type });
      if (site?.isUpdated && name === "offline.js")
        response.end(readFileSync(path, "utf8").replace(/(?<=\+ ?)"sha256-/, `"next-`));
      else response.end(readFileSync(path));
    });
    await new Promise<void>((listening) => server.listen(0, "127.0.0.1", listening));
    const { port } = server.address() as AddressInfo;
    const home = mkdtempSync(join(tmpdir(), "glomers-browser-"));
    const browser = await (name === "Firefox"
      ? startFirefox(home, port)
      : chromium.launch({ executablePath: programOf(name) }));
    site = new Site(browser, port, () => {
      server.close();
      rmSync(home, { recursive: true, force: true });
    });
    return site;
  }

  /** Runs a test with a fresh profile. Any error on the page fails the test at the end. */
  async visit(test: (page: Page, context: BrowserContext) => Promise<void>, options = {}): Promise<void> {
    const context = await this.#browser.newContext(options);
    const errors: string[] = [];
    context.on("request", (request) => {
      const isOwn = request.url().startsWith(this.address) || /^(blob|data):/.test(request.url());
      if (!isOwn) errors.push(`a request to ${request.url()}`);
    });
    const page = await context.newPage();
    // On a busy machine, loading Python can take more than a minute.
    page.setDefaultTimeout(180_000);
    const report = (error: string) => {
      if (!HARMLESS.some((pattern) => pattern.test(error))) errors.push(error);
    };
    page.on("pageerror", (error) => report(String(error)));
    page.on("console", (message) => {
      if (message.type() === "error") report(message.text());
    });
    try {
      await test(page, context);
    } finally {
      await context.close();
    }
    if (errors.length > 0) throw new Error(errors.join("\n"));
  }

  async stop(): Promise<void> {
    await this.#browser.close();
    this.#stop();
  }
}

/** The field with the command lines. The page's script makes and fills it. */
export async function commandField(page: Page): Promise<Locator> {
  const field = page.getByLabel("Command for glomers");
  await field.filter({ hasText: "--bin" }).waitFor();
  return field;
}

/** Replaces the commands. `fill` can lose its selection when the editor takes the focus. */
export async function setCommands(page: Page, text: string): Promise<void> {
  await (await commandField(page)).click();
  await page.keyboard.press("ControlOrMeta+a");
  await page.keyboard.insertText(text);
}

/** Presses Run and returns the verdict's word. */
export async function run(page: Page): Promise<string> {
  await page.getByRole("button", { name: "Run", exact: true }).click();
  return verdict(page);
}

/** Waits for the end of a run. */
export async function verdict(page: Page): Promise<string> {
  const status = page.locator("#status", { hasText: / in [\d.]+ s$/ });
  await page.locator("#run:not(.stop)").waitFor({ state: "attached" });
  await page.locator("#progress").waitFor({ state: "hidden" });
  await page.locator("#report:not([inert])").waitFor({ state: "attached" });
  return ((await status.textContent()) ?? "").replace(/,.*/, "");
}

/**
 * Replaces a line of the program. The editor's own command selects it: Home and End would not work for a wrapped line,
 * and the editor can overwrite a selection that a script makes.
 */
export async function rewrite(page: Page, line: string, text: string): Promise<void> {
  await lineWith(page, line).click();
  await page.keyboard.press(process.platform === "darwin" ? "Control+l" : "Alt+l");
  await page.keyboard.insertText(`${text}\n`);
}

export const press = (page: Page, name: string | RegExp): Promise<void> =>
  page.getByRole("button", { name, exact: true }).click();

/** A line of the editor. */
export const lineWith = (page: Page, text: string | RegExp): Locator => page.locator(".cm-line", { hasText: text });

/** The editor renders only the lines near the viewport. */
export const tall = { viewport: { width: 1280, height: 1800 } };

/** Drops files on the editor. */
export async function drop(page: Page, files: Record<string, string | Uint8Array>): Promise<void> {
  const entries = Object.entries(files).map(([name, content]) => [name, [...Buffer.from(content)]] as const);
  await page.locator("#editor .cm-content").evaluate((editor, entries) => {
    const dataTransfer = new DataTransfer();
    for (const [name, bytes] of entries) dataTransfer.items.add(new File([new Uint8Array(bytes)], name));
    editor.dispatchEvent(new DragEvent("drop", { dataTransfer, bubbles: true, cancelable: true }));
  }, entries);
}

/** Returns the file that an action downloads. It is read in the page, since Firefox's driver can't save downloads. */
export async function downloaded(page: Page, action: () => Promise<void>): Promise<Uint8Array> {
  await page.evaluate(`{
    const create = URL.createObjectURL;
    URL.createObjectURL = (blob) => {
      if (blob.type === "application/octet-stream") window.saved = blob;
      return create(blob);
    };
    HTMLAnchorElement.prototype.click = () => {};
    window.saved = undefined;
  }`);
  await action();
  await page.waitForFunction(() => "saved" in window && window.saved !== undefined);
  return new Uint8Array(await page.evaluate<number[]>("saved.arrayBuffer().then((all) => [...new Uint8Array(all)])"));
}

/** Presses a button of the report that adds a fault, and returns the new verdict. */
export async function inject(page: Page, name: string): Promise<string> {
  const count = await page.locator("#faults li[title]").count();
  await report(page).getByRole("button", { name, exact: true }).click();
  await page.locator("#faults li[title]").nth(count).waitFor();
  return verdict(page);
}

export const report = (page: Page) => page.frameLocator("#report iframe");
