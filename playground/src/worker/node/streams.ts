/** `process.stdin`, `stdout` and `stderr`. */

import { Readable, Writable } from "readable-stream";
import { INPUT_FORM, ONE_LINE, READS_INPUT } from "../javascript/border.ts";
import { Buffer } from "./buffer.ts";
import { host } from "./host.ts";
import { nextTick, run } from "./loop.ts";
import { print } from "./printed.ts";
import { mailbox } from "./timers.ts";

/** Marks a data listener that takes the host's text directly, in the form that the mailbox specifies. */
export const TAKES_TEXT = Symbol("takes text");

type Listener = ((chunk: unknown) => void) & { [TAKES_TEXT]?: (text: unknown) => void };

class Input extends Readable {
  readonly fd = 0;
  // Internal fields of the stream packages. Their methods are too slow to call for every message.
  declare readonly _readableState: { flowing: boolean | null; length: number };
  declare readonly _events: { data?: Listener | Listener[] };

  constructor() {
    super({ highWaterMark: 65536 });
    this.on("pause", () => {
      mailbox[READS_INPUT] = 0;
    });
  }

  override _read(): void {
    mailbox[READS_INPUT] = 1;
  }

  ref(): this {
    return this;
  }

  unref(): this {
    return this;
  }

  setRawMode(): this {
    return this;
  }

  /** Delivers input to the listeners. */
  receive(text: string): void {
    const state = this._readableState;
    const listener = state.flowing === true && state.length === 0 ? this._events.data : undefined;
    if (typeof listener === "function" && listener[TAKES_TEXT]) {
      run(listener[TAKES_TEXT], text);
      return;
    }
    const whole = mailbox[INPUT_FORM] === ONE_LINE ? `${text}\n` : text;
    if (typeof listener === "function" && this.readableEncoding === "utf8") {
      run(listener, whole);
      return;
    }
    run(() => {
      if (!this.push(Buffer.from(whole))) mailbox[READS_INPUT] = 0;
    });
  }
}

class Output extends Writable {
  constructor(readonly fd: 1 | 2) {
    super({ decodeStrings: false });
  }

  /** Writes at once, as Node.js does to a pipe. */
  override write(chunk: unknown, encoding?: unknown, done?: unknown): boolean {
    const isText = typeof chunk === "string";
    if (!isText && !(chunk instanceof Uint8Array)) {
      const message = `The "chunk" argument must be of type string or an instance of Buffer. Received ${chunk}`;
      throw Object.assign(new TypeError(message), { code: "ERR_INVALID_ARG_TYPE" });
    }
    print(this.fd, isText ? chunk : host.decode(chunk));
    const callback = typeof encoding === "function" ? encoding : done;
    if (typeof callback === "function") nextTick(callback as () => void);
    return true;
  }
}

export const stdin = new Input();
export const stdout = new Output(1);
export const stderr = new Output(2);
