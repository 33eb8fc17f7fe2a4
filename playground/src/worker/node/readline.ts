/** `readline`, for input that is not a terminal. */

import { EventEmitter } from "events/";
import { ANY_TEXT, INPUT_FORM, ONE_LINE } from "../javascript/border.ts";
import { TAKES_TEXT } from "./streams.ts";
import { mailbox } from "./timers.ts";

interface Options {
  input: NodeJS.ReadableStream;
  output?: NodeJS.WritableStream;
  prompt?: string;
}

const LINE_ENDS = /\r?\n|\r(?!\n)|\u2028|\u2029/;

export class Interface extends EventEmitter {
  readonly input: NodeJS.ReadableStream;
  readonly output: NodeJS.WritableStream | undefined;
  closed = false;
  line = "";
  #prompt: string;
  #answer: ((line: string) => void) | undefined;

  // These are fields because private methods are slow in QuickJS, and every message passes through here.
  readonly #take = (text: string, ends: RegExp | string = LINE_ENDS): void => {
    const lines = (this.line + text).split(ends);
    this.line = lines.pop() as string;
    for (let index = 0; index < lines.length; index++) this.#sendAsset(lines[index] as string);
  };

  readonly #sendAsset = (line: string): void => {
    if (this.closed) return;
    const answer = this.#answer;
    if (answer) {
      this.#answer = undefined;
      answer(line);
      return;
    }
    // Equivalent to `emit` for a single listener, but three times faster.
    const listener = (this as unknown as { _events: { line?: unknown } })._events.line;
    if (typeof listener === "function") listener.call(this, line);
    else this.emit("line", line);
  };

  constructor({ input, output, prompt = "> " }: Options) {
    super();
    this.input = input;
    this.output = output;
    this.#prompt = prompt;
    const take = (value: unknown) => {
      const text = value as string;
      const form = mailbox[INPUT_FORM];
      if (form !== ONE_LINE) this.#take(text, form === ANY_TEXT ? LINE_ENDS : "\n");
      else if (this.line === "") this.#sendAsset(text);
      else this.#take(`${text}\n`, "\n");
    };
    const onData = Object.assign((chunk: unknown) => this.#take(String(chunk)), { [TAKES_TEXT]: take });
    input.on("data", onData);
    input.on("end", () => {
      if (this.line !== "") this.#sendAsset(this.line);
      this.line = "";
      this.close();
    });
    this.once("close", () => input.removeListener("data", onData));
    input.resume();
  }

  close(): void {
    if (this.closed) return;
    this.pause();
    this.closed = true;
    this.emit("close");
  }

  pause(): this {
    this.input.pause();
    this.emit("pause");
    return this;
  }

  resume(): this {
    this.input.resume();
    this.emit("resume");
    return this;
  }

  setPrompt(prompt: string): void {
    this.#prompt = prompt;
  }

  getPrompt(): string {
    return this.#prompt;
  }

  prompt(): void {
    this.output?.write(this.#prompt);
  }

  write(text: string): void {
    this.#take(text);
  }

  question(question: string, options: unknown, callback?: unknown): void {
    this.output?.write(question);
    this.#answer = (typeof options === "function" ? options : callback) as (line: string) => void;
  }

  [Symbol.asyncIterator](): AsyncIterableIterator<string> {
    return eventsOf(this, "line", "close");
  }
}

/** The values of an event, until another event ends them. */
function eventsOf<T>(emitter: EventEmitter, event: string, end: string): AsyncIterableIterator<T> {
  const values: T[] = [];
  const waiting: ((result: IteratorResult<T>) => void)[] = [];
  let hasEnded = false;
  const listener = (value: T) => {
    const next = waiting.shift();
    if (next) next({ value, done: false });
    else values.push(value);
  };
  const finish = () => {
    hasEnded = true;
    emitter.removeListener(event, listener);
    for (const next of waiting.splice(0)) next({ value: undefined, done: true });
  };
  emitter.on(event, listener);
  emitter.on(end, finish);
  return {
    next(): Promise<IteratorResult<T>> {
      const [value] = values;
      if (values.length > 0) {
        values.shift();
        return Promise.resolve({ value: value as T, done: false });
      }
      if (hasEnded) return Promise.resolve({ value: undefined, done: true });
      return new Promise((resolve) => waiting.push(resolve));
    },
    return(): Promise<IteratorResult<T>> {
      finish();
      return Promise.resolve({ value: undefined, done: true });
    },
    [Symbol.asyncIterator]() {
      return this;
    },
  };
}

export const createInterface = (input: Options | NodeJS.ReadableStream, output?: NodeJS.WritableStream): Interface =>
  new Interface("input" in input ? input : { input, output });

class PromisingInterface extends Interface {
  override question(question: string): Promise<string> {
    return new Promise((resolve) => super.question(question, resolve));
  }
}

export const promises = {
  Interface: PromisingInterface,
  createInterface: (input: Options | NodeJS.ReadableStream, output?: NodeJS.WritableStream) =>
    new PromisingInterface("input" in input ? input : { input, output }),
};
