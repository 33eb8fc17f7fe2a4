/** The event loop of Node.js, one callback at a time. The host runs microtasks in between, and does the waiting. */

import { IS_BUSY, OUTCOME, POLLS, RAN, READS_INPUT, REJECTED, REJECTIONS, WAITS } from "../javascript/border.ts";
import { hasRung, hasTimers, mailbox, nowMs, repeat, type Timeout, takeDue } from "./timers.ts";

type Callback = (...values: unknown[]) => void;

/** Set by `process.ts`, which depends on the loop. */
export const on = {
  uncaught: (error: unknown): void => {
    throw error;
  },
  /** Called when the loop is empty. It may schedule more work. */
  idle: (): void => {},
  end: (): void => {},
};

/** A callback for the end of this iteration of the loop. */
export class Immediate {
  holds = true;
  callback: Callback | undefined;

  constructor(
    callback: Callback,
    readonly values: unknown[],
  ) {
    this.callback = callback;
  }

  ref(): this {
    this.holds = true;
    return this;
  }

  unref(): this {
    this.holds = false;
    return this;
  }

  hasRef(): boolean {
    return this.holds;
  }
}

type Phase = "timers" | "events" | "immediates";

let phase: Phase = "timers";
let isRinging = false;
let hasLooked = false;
let isEnding = false;
let ticks: [Callback, unknown[]][] = [];
let immediates: Immediate[] = [];
/** The immediates of this iteration; later ones wait for the next. */
let current: Immediate[] = [];
/** Completed system operations, such as file reads, and those that this iteration reports. */
let completions: Callback[] = [];
let told: Callback[] = [];

export function nextTick(callback: Callback, ...values: unknown[]): void {
  if (typeof callback !== "function") throw new TypeError('The "callback" argument must be of type function.');
  mailbox[IS_BUSY] = 1;
  ticks.push([callback, values]);
}

export function setImmediate(callback: Callback, ...values: unknown[]): Immediate {
  mailbox[IS_BUSY] = 1;
  const immediate = new Immediate(callback, values);
  immediates.push(immediate);
  return immediate;
}

export function clearImmediate(immediate: unknown): void {
  if (immediate instanceof Immediate) immediate.callback = undefined;
}

/** Calls back after the loop has polled the given number of times. */
export function complete(callback: Callback, rounds = 1): void {
  mailbox[IS_BUSY] = 1;
  completions.push(rounds > 1 ? () => complete(callback, rounds - 1) : callback);
}

/** Runs a callback, and then its `nextTick` callbacks. */
export function run(callback: (value: unknown) => void, value?: unknown): void {
  try {
    callback(value);
  } catch (error) {
    on.uncaught(error);
  }
  if (ticks.length > 0) runTicks();
}

function runTicks(): void {
  while (ticks.length > 0) {
    const now = ticks;
    ticks = [];
    for (const [index, [callback, values]] of now.entries()) {
      try {
        callback(...values);
      } catch (error) {
        ticks = [...now.slice(index + 1), ...ticks];
        on.uncaught(error);
        break;
      }
    }
  }
}

/** Runs the next callback, and reports the outcome in the mailbox. */
export function next(): void {
  const outcome = step();
  mailbox[IS_BUSY] = outcome === WAITS ? 0 : 1;
  mailbox[OUTCOME] = outcome;
}

function step(): number {
  if (ticks.length > 0) {
    runTicks();
    return RAN;
  }
  if (mailbox[REJECTIONS]) return REJECTED;
  for (;;) {
    if (phase === "timers") {
      isRinging ||= hasRung();
      const timer = isRinging ? takeDue() : undefined;
      if (timer) {
        fire(timer);
        return RAN;
      }
      isRinging = hasLooked = false;
      if (!isAlive()) {
        if (isEnding) on.end();
        isEnding = true;
        run(on.idle);
        return RAN;
      }
      isEnding = false;
      phase = "events";
    } else if (phase === "events") {
      if (completions.length > 0 && !hasLooked) {
        told = completions;
        completions = [];
        hasLooked = true;
      }
      const completion = told.length > 0 ? told.shift() : undefined;
      if (completion) {
        run(completion);
        return RAN;
      }
      if (!hasLooked) {
        hasLooked = true;
        return immediates.length > 0 ? POLLS : WAITS;
      }
      phase = "immediates";
      if (immediates.length > 0) {
        current = immediates;
        immediates = [];
      }
    } else {
      const immediate = current.length > 0 ? current.shift() : undefined;
      if (immediate?.callback) {
        const { callback, values } = immediate;
        run(() => callback(...values));
        return RAN;
      }
      if (!immediate) phase = "timers";
    }
  }
}

function fire(timer: Timeout): void {
  if (timer.repeats || timer.values) {
    run(fireSlowly, timer);
    return;
  }
  try {
    (timer.callback as () => void)();
  } catch (error) {
    on.uncaught(error);
  }
  if (ticks.length > 0) runTicks();
}

/** An interval is rescheduled before anything else runs. */
function fireSlowly(value: unknown): void {
  const timer = value as Timeout;
  const startMs = nowMs();
  try {
    timer.callback?.(...(timer.values ?? []));
  } finally {
    if (timer.repeats) repeat(timer, startMs);
  }
}

const isAlive = (): boolean =>
  hasTimers() ||
  immediates.some((immediate) => immediate.holds) ||
  completions.length > 0 ||
  mailbox[READS_INPUT] === 1;
