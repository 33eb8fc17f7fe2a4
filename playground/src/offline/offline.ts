/**
 * The service worker, which makes the site work offline after the first visit. Each version has its own cache, which is
 * filled before the version is used. A new version waits until the user accepts it, or until no tab uses the old one.
 */

/** The site's files with their hashes, and the name of this version. The build script fills them in. */
declare const FILES: Record<string, string>;
declare const VERSION: string;
/** The files that are loaded on demand, and then work offline too. Their names change with their content. */
declare const ON_DEMAND: string[];

const scope = self as unknown as ServiceWorkerGlobalScope;
/** Pages that must have an origin of their own: see `page/confined.ts`. */
const CONFINED = ["cell.html", "report.html"];
const PREFIX = "glomers-";
const CACHE = PREFIX + VERSION;

async function install(): Promise<void> {
  const cache = await caches.open(CACHE);
  const load = async ([name, integrity]: [string, string]) => {
    // Most file names change with their content. The other files are refetched, and their hashes verify the version.
    const answer = await fetch(name, { integrity, cache: name.endsWith(".html") ? "no-cache" : "default" });
    if (!answer.ok) throw new Error(`${name}: ${answer.status}`);
    await cache.put(name, answer);
  };
  const inherit = async (name: string) => {
    const found = await caches.match(name);
    if (found) await cache.put(name, found);
  };
  await Promise.all([...Object.entries(FILES).map(load), ...ON_DEMAND.map(inherit)]);
}

async function removeOthers(): Promise<void> {
  const others = (await caches.keys()).filter((name) => name.startsWith(PREFIX) && name !== CACHE);
  await Promise.all(others.map((name) => caches.delete(name)));
}

async function answer(request: Request): Promise<Response> {
  const name = new URL(request.url).pathname.replace(/.*\//, "") || "index.html";
  const cache = await caches.open(CACHE);
  const found = (await cache.match(name)) ?? (await fetch(request));
  if (found.ok && ON_DEMAND.includes(name)) await cache.put(name, found.clone());
  if (!CONFINED.includes(name)) return found;
  const headers = new Headers(found.headers);
  headers.set("content-security-policy", "sandbox allow-scripts");
  return new Response(found.body, { status: found.status, headers });
}

scope.addEventListener("install", (event) => event.waitUntil(install()));
scope.addEventListener("activate", (event) => event.waitUntil(removeOthers().then(() => scope.clients.claim())));
scope.addEventListener("message", () => void scope.skipWaiting());
scope.addEventListener("fetch", (event) => {
  const { method, url } = event.request;
  if (method === "GET" && url.startsWith(scope.registration.scope)) event.respondWith(answer(event.request));
});
