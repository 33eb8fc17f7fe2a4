/**
 * Timers that fire in the same order as in Node.js. Timers of one duration form a list, which is due when its first
 * timer is. A single alarm wakes the program. Clearing a timer does not move the alarm, which affects the
 * sub-millisecond times of later timers.
 *
 * Programs that sleep in loops spend much of their time here, so the lists are linked and calls avoid allocations.
 */

import { ALARM_MS, IS_BUSY, MAILBOX_LENGTH, NOW_MS } from "../javascript/border.ts";

const LONGEST_MS = 2 ** 31 - 1;
const NEVER = Number.POSITIVE_INFINITY;

export const mailbox = new Float64Array(MAILBOX_LENGTH);
mailbox[ALARM_MS] = NEVER;
mailbox[IS_BUSY] = 1;

type Callback = (...values: unknown[]) => void;

interface List {
  ms: number;
  dueMs: number;
  /** If two lists are due together, the older one comes first. */
  age: number;
  first: Timeout | undefined;
  last: Timeout | undefined;
}

const byDuration = new Map<number, List>();
/** The same lists, in no order. */
const lists: List[] = [];
let ages = 0;
let nextDueMs = NEVER;
/** How many timers keep the program alive. */
let holding = 0;

export const nowMs = (): number => mailbox[NOW_MS] as number;

export class Timeout {
  declare callback: Callback | undefined;
  declare readonly ms: number;
  declare startMs: number;
  /** The list that holds this timer. */
  declare list: List | undefined;
  declare previous: Timeout | undefined;
  declare next: Timeout | undefined;
  declare values: unknown[] | undefined;
  declare repeats: boolean;
  declare holds: boolean;

  // Assignments cost less than fields with initial values do.
  constructor(callback: Callback, ms: number) {
    this.callback = callback;
    this.ms = ms;
    this.startMs = nowMs();
    schedule(this);
  }

  ref(): this {
    if (!this.holds && this.list) holding++;
    this.holds = true;
    return this;
  }

  unref(): this {
    if (this.holds && this.list) holding--;
    this.holds = false;
    return this;
  }

  hasRef(): boolean {
    return this.holds;
  }

  refresh(): this {
    if (this.callback) {
      remove(this);
      this.startMs = nowMs();
      schedule(this);
    }
    return this;
  }

  close(): this {
    clearTimer(this);
    return this;
  }

  [Symbol.toPrimitive](): number {
    const id = ids.get(this) ?? ++lastId;
    ids.set(this, id);
    byId.set(id, this);
    return id;
  }
}

// Defaults live on the prototype, to keep each timer small.
Object.assign(Timeout.prototype, {
  list: undefined,
  previous: undefined,
  next: undefined,
  values: undefined,
  repeats: false,
  holds: true,
});

/** Only timers that a program converts to numbers have an id. */
const ids = new WeakMap<Timeout, number>();
const byId = new Map<number, Timeout>();
let lastId = 0;

function refuse(callback: unknown): never {
  const error = new TypeError(`The "callback" argument must be of type function. Received ${String(callback)}`);
  throw Object.assign(error, { code: "ERR_INVALID_ARG_TYPE" });
}

export function setTimeout(callback: Callback, ms?: unknown, ...values: unknown[]): Timeout {
  if (typeof callback !== "function") refuse(callback);
  const number = typeof ms === "number" ? ms : Number(ms);
  const timer = new Timeout(callback, number >= 1 && number <= LONGEST_MS ? number | 0 : 1);
  if (values.length > 0) timer.values = values;
  return timer;
}

export function setInterval(callback: Callback, ms?: unknown, ...values: unknown[]): Timeout {
  const timer = setTimeout(callback, ms, ...values);
  timer.repeats = true;
  return timer;
}

export function clearTimer(timer: unknown): void {
  const found = timer instanceof Timeout ? timer : byId.get(Number(timer));
  if (!found) return;
  remove(found);
  found.callback = undefined;
}

function schedule(timer: Timeout): void {
  let list = byDuration.get(timer.ms);
  if (!list) {
    list = { ms: timer.ms, dueMs: timer.startMs + timer.ms, age: ++ages, first: undefined, last: undefined };
    byDuration.set(timer.ms, list);
    lists.push(list);
    if (list.dueMs < nextDueMs) mailbox[ALARM_MS] = nextDueMs = list.dueMs;
  }
  const { last } = list;
  if (last) {
    last.next = timer;
    timer.previous = last;
  } else {
    list.first = timer;
  }
  timer.list = list;
  list.last = timer;
  if (timer.holds) holding++;
}

/** Takes a timer out of its list. */
function unlink(timer: Timeout, list: List): void {
  const { previous, next } = timer;
  if (previous) previous.next = next;
  else list.first = next;
  if (next) next.previous = previous;
  else list.last = previous;
  timer.list = undefined;
  if (previous) timer.previous = undefined;
  if (next) timer.next = undefined;
  if (timer.holds) holding--;
}

function remove(timer: Timeout): void {
  const { list } = timer;
  if (!list) return;
  unlink(timer, list);
  if (!list.first) forget(list);
}

function forget(list: List): void {
  if (byDuration.get(list.ms) === list) byDuration.delete(list.ms);
  const last = lists.pop() as List;
  if (last !== list) lists[lists.indexOf(list)] = last;
}

function earliest(): List | undefined {
  let first = lists[0];
  for (let index = 1; index < lists.length; index++) {
    const list = lists[index] as List;
    const isEarlier = list.dueMs < (first as List).dueMs;
    if (isEarlier || (list.dueMs === (first as List).dueMs && list.age < (first as List).age)) first = list;
  }
  return first;
}

export const hasTimers = (): boolean => holding > 0;

/** Whether the alarm has fired. If so, `takeDue` returns the due timers. */
export function hasRung(): boolean {
  if ((mailbox[ALARM_MS] as number) > nowMs()) return false;
  mailbox[ALARM_MS] = nextDueMs = NEVER;
  return true;
}

/** The next timer that is due. After the last one, the alarm is reset. */
export function takeDue(): Timeout | undefined {
  const now = nowMs();
  for (;;) {
    const list = lists.length === 1 ? lists[0] : earliest();
    if (!list) return undefined;
    if (list.dueMs > now) {
      nextDueMs = list.dueMs;
      mailbox[ALARM_MS] = Math.max(list.dueMs, now + 1);
      return undefined;
    }
    // An empty list stays until its last callback has run, because that callback may add a timer to it.
    const timer = list.first;
    if (!timer) {
      forget(list);
    } else if (now - timer.startMs < list.ms) {
      list.dueMs = Math.max(timer.startMs + list.ms, now + 1);
      list.age = ++ages;
    } else {
      const { next } = timer;
      list.first = next;
      if (next) next.previous = undefined;
      else list.last = undefined;
      timer.list = timer.next = undefined;
      if (timer.holds) holding--;
      return timer;
    }
  }
}

/** Reschedules an interval after its callback. */
export function repeat(timer: Timeout, startMs: number): void {
  if (!timer.callback || timer.list) return;
  timer.startMs = startMs;
  schedule(timer);
}
