// The clock of the cluster view. A message can take a microsecond, and a run can idle for a minute, so playback does
// not follow the run's time evenly. It slows down until each shown message is visible, and it shortens idle periods. The
// order of events never changes: a reply leaves only after its request has arrived.
//
// A position is a point of the playback, in seconds at normal speed.

import { lastPassing } from "./causality.js";
import { DELIVERED, eachBetween, IN_FLIGHT, latestEnds, lowerBound, NEVER } from "./data.js";

/** The minimum duration of a message between nodes or services, in seconds of playback. */
export const FLIGHT = 0.6;
/** The duration of a message from or to a client. Among all messages, playback does not slow down for these. */
export const BRIEF = 0.35;
/** How long a dropped message stays visible. */
export const AFTERGLOW = 0.9;
/** How long the clock waits before it moves on to the next step of a failure. */
const STEP_PAUSE = 1.1;
/** A failure that would take more seconds than this is played faster. */
const MAX_FAILURE = 18;
/** Just enough to be after an event, and not at it. */
const INSTANT = 1e-6;
/**
 * Latencies below this, in nanoseconds, don't slow the clock further. Otherwise the microseconds between the messages
 * of one broadcast would become visible.
 */
const MIN_LATENCY = 1e7;
/** The number of messages from which the typical latency is estimated. */
const SAMPLES = 1000;

/** The duration of an idle period in the playback: its real duration if it is short, and then ever less of it. */
const idle = (seconds) => 0.4 * Math.log1p(seconds / 0.4);

/**
 * The starts and ends of faults.
 * @param {Band[]} bands
 * @returns {Incident[]}
 */
export function momentsOf(bands) {
  const ends = bands.flatMap(({ from, fromOrder, to, toOrder, host, name }) => [
    { time: from, order: fromOrder, host, text: name },
    { time: to, order: toOrder, host, text: host === undefined ? `ended: ${name}` : `no longer ${name}` },
  ]);
  return ends.filter(({ order }) => order !== NEVER);
}

export class Playback {
  /**
   * `events` come from `eventsOf`. With `steps`, only their messages are shown, one step at a time. Otherwise all are,
   * except those whose type is `hidden`.
   * @param {Run} run
   * @param {Uint32Array} events
   * @param {{ steps?: Step[], hidden?: Set<number> }} shown
   */
  constructor({ head, messages, bands }, events, { steps = [], hidden = new Set() } = {}) {
    const { sent, end, fate, count } = messages;
    const ofSteps = new Set(steps.flatMap(({ rows }) => rows));
    this.messages = messages;
    this.isFailure = steps.length > 0;
    /** @type {(row: number) => boolean} */
    this.isShown = this.isFailure ? (row) => ofSteps.has(row) : (row) => !hidden.has(messages.kind[row]);
    this.isClient = head.hosts.map(({ role }) => role === "client");
    this.departures = new Float64Array(count);
    this.arrivals = new Float64Array(count).fill(Infinity);
    const marks = [...momentsOf(bands), ...steps].sort((left, right) => right.order - left.order);
    // The points between which time and position are interpolated.
    const [times, positions, orders] = [0, 0, 0].map(() => new Float64Array(events.length + 2 * marks.length + 3));
    const perNs = Math.max(1e-9, FLIGHT / Math.max(this.typicalLatency(), MIN_LATENCY));
    let [points, time, position, flying, glowing] = [1, head.start_ns, 0, 0, 0];
    times[0] = time;
    const advance = (to, order, earliest = 0) => {
      const passed = Math.max(0, to - time);
      const next = Math.max(earliest, position + (flying > 0 ? Math.min(passed * perNs, FLIGHT) : idle(passed / 1e9)));
      if (next === position) return;
      [time, position] = [time + passed, next];
      [times[points], positions[points], orders[points++]] = [time, position, order];
    };
    const passMarks = (order) => {
      while (marks.at(-1)?.order <= order) {
        const mark = marks.pop();
        // The clock waits, so that a wall stands for as long as the message that it dropped is visible.
        advance(time, mark.order - 0.5, Math.max(glowing, "rows" in mark ? position + STEP_PAUSE : 0));
        advance(mark.time, mark.order);
      }
    };
    for (const event of events) {
      const [row, isEnd] = [event >>> 1, event & 1];
      const order = isEnd ? messages.endOrder[row] : messages.sentOrder[row];
      passMarks(order);
      if (this.isShown(row)) {
        const isPaced = fate[row] !== IN_FLIGHT && !this.isBrief(row);
        advance(isEnd ? end[row] : sent[row], order, isPaced && isEnd ? this.departures[row] + FLIGHT : 0);
        if (isPaced) flying += isEnd ? -1 : 1;
        if (isEnd && fate[row] !== DELIVERED) glowing = position + AFTERGLOW;
      }
      (isEnd ? this.arrivals : this.departures)[row] = position;
    }
    passMarks(NEVER);
    advance(head.end_ns, NEVER, position + AFTERGLOW);
    /** The position at which playback ends. */
    this.length = position;
    this.times = times.subarray(0, points);
    this.positions = positions.subarray(0, points);
    this.orders = orders.subarray(0, points);
    this.blocks = latestEnds(this.arrivals);
    const spans = steps.flatMap((step) => this.spanOfStep(step));
    /** The positions between which the failure or the workload plays, and the speed at which it does. */
    this.start = this.isFailure ? Math.max(0, Math.min(...spans)) : this.positionOf(0);
    this.stop = this.isFailure ? Math.max(...spans) : this.length;
    this.speed = this.isFailure ? Math.max(1, (this.stop - this.start) / MAX_FAILURE) : 1;
  }

  /**
   * Whether playback does not wait for a message.
   * @param {number} row
   */
  isBrief(row) {
    return !this.isFailure && this.hasClient(row);
  }

  /** Whether a message is from or to a client of the workload. */
  hasClient(row) {
    return Boolean(this.isClient[this.messages.src[row]] || this.isClient[this.messages.dest[row]]);
  }

  /** The median latency between nodes and services, in nanoseconds. */
  typicalLatency() {
    const { count, sent, end, fate } = this.messages;
    const latencies = [];
    for (let row = 0; row < count; row += Math.ceil(count / SAMPLES)) {
      if (fate[row] === DELIVERED && !this.hasClient(row)) latencies.push(end[row] - sent[row]);
    }
    return Float64Array.from(latencies).sort()[latencies.length >> 1] ?? 0;
  }

  timeAt(position) {
    return interpolate(this.positions, this.times, position);
  }

  /**
   * The number of a journal entry that has happened at a position, for `positionOf` of another playback.
   * @param {number} position
   */
  orderAt(position) {
    return this.orders[lastPassing(this.positions.length, (point) => this.positions[point] <= position)];
  }

  /**
   * The first position with this time. `order`, the number of a journal entry, selects among the events of one instant.
   */
  positionOf(time, order = 0) {
    const before = lastPassing(this.orders.length, (point) => this.orders[point] <= order);
    return Math.max(interpolate(this.times, this.positions, time), this.positions[before]);
  }

  /**
   * The positions between which a message moves. A brief request is drawn before it arrives, and a brief reply after it
   * is sent, since neither takes any time.
   */
  spanOf(row) {
    const from = this.departures[row];
    if (!this.isBrief(row)) return [from, Math.min(this.arrivals[row], this.length + FLIGHT)];
    return this.isClient[this.messages.src[row]] ? [from - BRIEF, from] : [from, from + BRIEF];
  }

  /**
   * The position that shows a message best: on its way, or where it was dropped. A brief one is at its node, so that
   * the clock has its time.
   */
  middleOf(row) {
    const [from, to] = this.spanOf(row);
    if (this.isBrief(row)) return this.departures[row] + (from < this.departures[row] ? -INSTANT : INSTANT);
    return this.messages.fate[row] > DELIVERED ? to + INSTANT : from + Math.min(to - from, FLIGHT) / 2;
  }

  /**
   * The position at which a step begins, and the one that shows its outcome.
   * @param {Step} step
   */
  spanOfStep({ time, order, rows: [row], reply }) {
    const own = this.positionOf(time, order);
    if (row === undefined || !this.isShown(reply ?? row)) return [own, own];
    const outcome = reply === undefined ? this.middleOf(row) : Math.min(this.arrivals[reply], this.length);
    return [this.departures[row], Math.max(own, outcome)];
  }

  /** Calls `visit(row, from, to)` with each message that is moving at a position, or was dropped just before it. */
  eachVisible(position, visit) {
    eachBetween(this.departures, this.arrivals, this.blocks, position - AFTERGLOW, position + BRIEF, (row) => {
      const [from, to] = this.spanOf(row);
      if (
        this.isShown(row) &&
        from < position &&
        position < to + (this.messages.fate[row] === DELIVERED ? 0 : AFTERGLOW)
      )
        visit(row, from, to);
    });
  }

  /**
   * The next or previous message that passes, or null. The search starts at the row `selected`, or else at a position.
   */
  neighbor(selected, position, isForward, passes) {
    const next = lowerBound(this.departures, position - FLIGHT / 2);
    const step = isForward ? 1 : -1;
    let row = selected === null ? next - Number(!isForward) : selected + step;
    while (row >= 0 && row < this.messages.count && !passes(row)) row += step;
    return row >= 0 && row < this.messages.count ? row : null;
  }
}

/** The value in `to` that corresponds to the first occurrence of `value` in `from`, which is sorted. */
function interpolate(from, to, value) {
  const after = lowerBound(from, value);
  if (after === 0 || after === from.length) return to[Math.min(after, to.length - 1)];
  return to[after - 1] + ((to[after] - to[after - 1]) * (value - from[after - 1])) / (from[after] - from[after - 1]);
}
