// The clock of the cluster view. A message can take a microsecond, and a run can idle for a minute, so playback does
// not follow the run's time evenly. It slows down until every message is visible, and it shortens idle periods. The
// order of events never changes: a reply leaves only after its request has arrived.
//
// A position is a point of the playback, in seconds at normal speed.

import { lastPassing } from "./causality.js";
import { DELIVERED, IN_FLIGHT, eachBetween, latestEnds, lowerBound } from "./data.js";

/// The minimum duration of a message between nodes or services, in seconds of playback.
export const FLIGHT = 0.9;
/// The duration of a message from or to a client. Playback does not slow down for these.
export const BRIEF = 0.35;
/// How long a dropped message stays visible.
export const AFTERGLOW = 1.4;
/// Latencies below this, in nanoseconds, don't slow the clock further. Otherwise the microseconds between the messages
/// of one broadcast would become visible.
const MIN_LATENCY = 1e7;
/// The number of messages from which the typical latency is estimated.
const SAMPLES = 1000;

/// The duration of an idle period in the playback: its real duration if it is short, and then ever less of it.
const idle = (seconds) => 0.4 * Math.log1p(seconds / 0.4);

export class Playback {
  /// `events` are the sends and deliveries in the run's order, from `eventsOf`.
  constructor({ head, messages }, events) {
    const { src, dest, sent, end, fate, count } = messages;
    this.messages = messages;
    this.isClient = Uint8Array.from(head.hosts, ({ role }) => role === "client");
    this.departures = new Float64Array(count);
    this.arrivals = new Float64Array(count);
    // The points between which time and position are interpolated.
    const [times, positions] = [new Float64Array(events.length + 2), new Float64Array(events.length + 2)];
    const orders = new Uint32Array(events.length + 2);
    const perNs = Math.max(1e-9, FLIGHT / Math.max(this.typicalLatency(), MIN_LATENCY));
    let [points, time, position, flying] = [1, head.start_ns, 0, 0];
    times[0] = time;
    for (const event of events) {
      const [row, isDelivery] = [event >>> 1, event & 1];
      const now = Math.max(time, isDelivery ? end[row] : sent[row]);
      const isPaced = fate[row] === DELIVERED && !this.isClient[src[row]] && !this.isClient[dest[row]];
      let next = position + (flying > 0 ? Math.min((now - time) * perNs, FLIGHT) : idle((now - time) / 1e9));
      if (isPaced) flying += isDelivery ? -1 : 1;
      if (isPaced && isDelivery) next = Math.max(next, this.departures[row] + FLIGHT);
      (isDelivery ? this.arrivals : this.departures)[row] = next;
      if (next === position) continue;
      times[points] = time = now;
      positions[points] = position = next;
      orders[points++] = isDelivery ? messages.endOrder[row] : messages.sentOrder[row];
    }
    /// The position at which playback ends.
    this.length = position + Math.max(idle(Math.max(0, head.end_ns - time) / 1e9), FLIGHT + AFTERGLOW);
    [times[points], positions[points], orders[points++]] = [Math.max(time, head.end_ns), this.length, 2 ** 32 - 1];
    [this.times, this.positions, this.orders] = [times, positions, orders].map((all) => all.subarray(0, points));
    // Nothing follows from a message that never arrives, so playback does not wait for it.
    for (let row = 0; row < count; row++) {
      if (fate[row] === IN_FLIGHT) this.arrivals[row] = this.length + FLIGHT;
      else if (fate[row] !== DELIVERED) this.arrivals[row] = Math.max(this.departures[row] + FLIGHT, this.positionOf(end[row]));
    }
    this.blocks = latestEnds(this.arrivals);
  }

  /// Whether a message is from or to a client of the workload.
  hasClient(row) {
    return Boolean(this.isClient[this.messages.src[row]] || this.isClient[this.messages.dest[row]]);
  }

  /// The median latency between nodes and services, in nanoseconds.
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

  /// The first position with this time. `order`, the number of a journal entry, selects among the events of one instant.
  positionOf(time, order = 0) {
    const before = lastPassing(this.orders.length, (point) => this.orders[point] <= order);
    return Math.max(interpolate(this.times, this.positions, time), this.positions[before]);
  }

  /// The positions between which a message moves. A client's request is drawn before it arrives, and a reply after it is
  /// sent, since neither takes any time.
  spanOf(row) {
    const [from, to] = [this.departures[row], this.arrivals[row]];
    if (this.isClient[this.messages.src[row]]) return [from - BRIEF, from];
    return this.isClient[this.messages.dest[row]] ? [from, from + BRIEF] : [from, to];
  }

  /// The position that shows a message on its way. A client's message is at its node, so that the clock has its time.
  middleOf(row) {
    const [from, to] = this.spanOf(row);
    if (this.hasClient(row)) return this.departures[row] + (from < this.departures[row] ? -1e-6 : 1e-6);
    return Math.max(0, from + Math.min(to - from, FLIGHT) / 2);
  }

  /// Calls `visit(row, from, to)` with each message that is moving at a position, or was dropped just before it.
  eachVisible(position, visit) {
    eachBetween(this.departures, this.arrivals, this.blocks, position - AFTERGLOW, position + BRIEF, (row) => {
      const [from, to] = this.spanOf(row);
      if (from < position && position < to + (this.messages.fate[row] === DELIVERED ? 0 : AFTERGLOW)) visit(row, from, to);
    });
  }

  /// The next or previous message that passes, or null. The search starts at the row `selected`, or else at a position.
  neighbor(selected, position, isForward, passes) {
    const next = lowerBound(this.departures, position - FLIGHT / 2);
    const step = isForward ? 1 : -1;
    let row = selected === null ? next - Number(!isForward) : selected + step;
    while (row >= 0 && row < this.messages.count && !passes(row)) row += step;
    return row >= 0 && row < this.messages.count ? row : null;
  }
}

/// The value in `to` that corresponds to the first occurrence of `value` in `from`, which is sorted.
function interpolate(from, to, value) {
  const after = lowerBound(from, value);
  if (after === 0 || after === from.length) return to[Math.min(after, to.length - 1)];
  return to[after - 1] + ((to[after] - to[after - 1]) * (value - from[after - 1])) / (from[after] - from[after - 1]);
}
