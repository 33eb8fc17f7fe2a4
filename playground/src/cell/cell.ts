/**
 * The frame that hosts the Worker. It has an opaque origin and no network, so code in it can access neither the page
 * nor its storage. It compiles the modules once, starts a Worker, and forwards messages.
 */

import { XzReadableStream } from "xz-decompress";
import type { Reply, Request } from "../contract.ts";

/** Messages from the page that this frame handles itself. */
export type Order =
  /** The Worker's script and the two modules, each packed by xz. */
  | { kind: "open"; worker: ArrayBuffer; glomers: ArrayBuffer; quickjs: ArrayBuffer }
  /** Terminates the Worker, and starts a new one. */
  | { kind: "restart" };

type Compiled = { address: string; glomers: WebAssembly.Module; quickjs: WebAssembly.Module };

const page = window.parent;
let compiled: Compiled | undefined;
let worker: Worker | undefined;

function reply(message: Reply): void {
  page.postMessage(message, "*");
}

async function open(packed: Extract<Order, { kind: "open" }>): Promise<void> {
  const [glomers, quickjs, script] = await Promise.all([
    unpack(packed.glomers).then((bytes) => WebAssembly.compile(bytes)),
    unpack(packed.quickjs).then((bytes) => WebAssembly.compile(bytes)),
    unpack(packed.worker),
  ]);
  const address = URL.createObjectURL(new Blob([script], { type: "text/javascript" }));
  compiled = { address, glomers, quickjs };
  start();
}

/** Unpacks a file of the site, and sends it to the Worker. */
async function forwardAsset(asset: Extract<Request, { kind: "asset" }>): Promise<void> {
  const { name, bytes } = asset;
  const isPacked = bytes !== null && name.endsWith(".bin");
  const unpacked = isPacked ? await unpack(bytes).catch(() => null) : bytes;
  worker?.postMessage({ ...asset, bytes: unpacked } satisfies Request, unpacked ? [unpacked] : []);
}

function unpack(bytes: ArrayBuffer): Promise<ArrayBuffer> {
  return new Response(new XzReadableStream(new Blob([bytes]).stream())).arrayBuffer();
}

function start(): void {
  if (!compiled) return;
  worker?.terminate();
  const { address, glomers, quickjs } = compiled;
  const next = new Worker(address);
  worker = next;
  next.addEventListener("message", ({ data }: MessageEvent<Reply>) => {
    // Ignore late messages from a terminated Worker.
    if (worker === next) reply(data);
  });
  next.addEventListener("error", ({ message }) => reply({ kind: "broken", reason: message || "its script failed" }));
  next.postMessage({ kind: "start", glomers, quickjs } satisfies Request);
}

window.addEventListener("message", ({ source, data }: MessageEvent<Order | Request>) => {
  if (source !== page) return;
  if (window.origin !== "null")
    return reply({ kind: "broken", reason: "this browser does not support sandboxed frames" });
  if (data.kind === "open") open(data).catch((error) => reply({ kind: "broken", reason: String(error) }));
  else if (data.kind === "restart") start();
  else if (data.kind === "asset") void forwardAsset(data);
  else worker?.postMessage(data);
});
