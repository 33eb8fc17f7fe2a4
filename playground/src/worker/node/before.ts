/** Must be imported first: defines globals that two packages need while they load. */

import { nextTick } from "./loop.ts";

/** `readable-stream` keeps a reference to this object. */
const early = { env: {}, nextTick };
Object.defineProperty(globalThis, "process", { value: early, configurable: true });
/** `node-inspect-extracted` copies all built-in objects, and QuickJS leaves this one out. */
Object.defineProperty(globalThis, "Atomics", { value: {}, configurable: true });

export const forget = (): void => {
  Reflect.deleteProperty(globalThis, "Atomics");
};

/** Streams that pipe to these two do not end them. */
export const know = (streams: { stdout: object; stderr: object }): void => {
  Object.assign(early, streams);
};
