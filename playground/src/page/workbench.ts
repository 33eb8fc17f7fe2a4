/** The page's interface to Glomers: running command lines and reading files. */

import type { Order } from "../cell/cell.ts";
import type { Directory, Files, Progress, Reply, Request } from "../contract.ts";
import { confined } from "./confined.ts";

/** The files that Glomers needs, each with its size in bytes. The build script fills them in. */
declare const PARTS: Record<"worker" | "glomers" | "quickjs", { name: string; bytes: number }>;

/** What a caller learns while its command runs. */
export type Observer = {
  printed(text: string, stream: "stdout" | "stderr"): void;
  progressed(progress: Progress): void;
  /** The command waits for files that are loaded on demand, of which this many bytes have arrived. */
  loading(bytes: number): void;
};
export type Ended = { status: number; milliseconds: number };

type Call = { observer?: Observer; resolve: (reply: Reply) => void; reject: (error: Error) => void };

export class Workbench {
  /** Resolves when commands can run, and rejects if loading fails. A stop replaces this promise. */
  ready: Promise<void>;
  readonly #frame = confined("cell.html", "Glomers");
  readonly #calls = new Map<number, Call>();
  /** How many bytes of each on-demand file have arrived. */
  readonly #assetBytes = new Map<string, number>();
  #lastId = 0;
  #isReady = false;
  #whenReady!: { resolve: () => void; reject: (error: Error) => void };

  /** Starts loading. `loaded` receives the progress, from 0 to 1. */
  constructor(loaded: (part: number) => void) {
    this.ready = this.#expectReady();
    window.addEventListener("message", (event: MessageEvent<Reply>) => {
      if (event.source === this.#frame.contentWindow) this.#receive(event.data);
    });
    this.#open(loaded).catch((error: Error) => this.#whenReady.reject(error));
  }

  get isReady(): boolean {
    return this.#isReady;
  }

  async run(words: string[], files: Files, observer?: Observer): Promise<Ended> {
    const reply = await this.#call((id) => ({ kind: "run", id, words, files }), observer);
    return reply.kind === "ended" ? reply : { status: 255, milliseconds: 0 };
  }

  /** The files below a directory in memory. */
  async read(path: string): Promise<Directory> {
    const reply = await this.#call((id) => ({ kind: "read", id, path }));
    return reply.kind === "files" ? reply.files : {};
  }

  /** Stops the running command, and discards the files in memory. */
  stop(): void {
    this.#abandon(new Error("the command was stopped"));
    // Before it is ready, nothing runs.
    if (this.#isReady) this.#restart();
  }

  #expectReady(): Promise<void> {
    const ready = new Promise<void>((resolve, reject) => {
      this.#whenReady = { resolve, reject };
    });
    // Callers that await the promise still get the error.
    ready.catch(() => {});
    return ready;
  }

  #restart(): void {
    this.#isReady = false;
    this.ready = this.#expectReady();
    this.#send({ kind: "restart" });
  }

  async #open(loaded: (part: number) => void): Promise<void> {
    const received = { worker: 0, glomers: 0, quickjs: 0 };
    const all = PARTS.worker.bytes + PARTS.glomers.bytes + PARTS.quickjs.bytes;
    const load = (part: keyof typeof received) =>
      download(PARTS[part].name, (bytes) => {
        received[part] = bytes;
        loaded(Math.min(1, (received.worker + received.glomers + received.quickjs) / all));
      });
    const parts = [load("worker"), load("glomers"), load("quickjs")] as const;
    const [worker, glomers, quickjs] = await Promise.all([...parts, this.#insertFrame()]);
    this.#send({ kind: "open", worker, glomers, quickjs }, [worker, glomers, quickjs]);
  }

  #insertFrame(): Promise<void> {
    const frame = this.#frame;
    frame.hidden = true;
    return new Promise((resolve) => {
      frame.addEventListener("load", () => resolve(), { once: true });
      document.body.append(frame);
    });
  }

  #send(message: Request | Order, transfer: Transferable[] = []): void {
    this.#frame.contentWindow?.postMessage(message, "*", transfer);
  }

  /** Sends a request once the Worker is ready, unless it is stopped first. */
  #call(request: (id: number) => Request, observer?: Observer): Promise<Reply> {
    const id = ++this.#lastId;
    return new Promise((resolve, reject) => {
      this.#calls.set(id, { observer, resolve, reject });
      const send = () => {
        if (this.#calls.has(id)) this.#send(request(id));
      };
      this.ready.then(send, reject);
    });
  }

  #receive(reply: Reply): void {
    switch (reply.kind) {
      case "ready":
        this.#isReady = true;
        this.#whenReady.resolve();
        break;
      case "printed":
        this.#calls.get(reply.id)?.observer?.printed(reply.text, reply.stream);
        break;
      case "progress":
        this.#calls.get(reply.id)?.observer?.progressed(reply.progress);
        break;
      case "wanted":
        void this.#sendAsset(reply.name);
        break;
      case "broken": {
        const error = new Error(reply.reason);
        this.#whenReady.reject(error);
        this.#abandon(error);
        // A Worker that failed to start would fail again.
        if (this.#isReady) this.#restart();
        break;
      }
      case "ended":
      case "files":
        this.#calls.get(reply.id)?.resolve(reply);
        this.#calls.delete(reply.id);
    }
  }

  #abandon(error: Error): void {
    for (const { reject } of this.#calls.values()) reject(error);
    this.#calls.clear();
  }

  /** Fetches a file for the Worker, which has no network. Only files of this site are allowed. */
  async #sendAsset(name: string): Promise<void> {
    const received = (bytes: number) => {
      const all = [...this.#assetBytes.set(name, bytes).values()].reduce((sum, part) => sum + part);
      for (const { observer } of this.#calls.values()) observer?.loading(all);
    };
    const bytes = /^[\w-][\w.-]*$/.test(name) ? await download(name, received).catch(() => null) : null;
    this.#send({ kind: "asset", name, bytes }, bytes ? [bytes] : []);
  }
}

async function download(name: string, received: (bytes: number) => void): Promise<ArrayBuffer> {
  const answer = await fetch(name);
  if (!answer.ok || !answer.body) throw new Error(`${name}: ${answer.status} ${answer.statusText}`);
  let bytes = 0;
  const counted = answer.body.pipeThrough(
    new TransformStream<Uint8Array, Uint8Array>({
      transform(chunk, controller) {
        bytes += chunk.length;
        received(bytes);
        controller.enqueue(chunk);
      },
    }),
  );
  return new Response(counted).arrayBuffer();
}
