// Level of detail: selects what to draw, so that the time per frame does not grow with the number of messages.

import { DELIVERED, eachBetween, IN_FLIGHT, latestEnds, lowerBound } from "./data.js";

/** With at least this many messages in view, precomputed totals replace counting in every frame. */
const MANY = 20_000;
/** The maximum number of precomputed totals, for all lanes and per lane. */
const MAX_TOTALS = 2 ** 21;
const MAX_BINS = 2 ** 16;

/** The messages that pass a filter, in the order of sending. It is built once per filter, not per frame. */
export class Selection {
  constructor(messages, passes) {
    const rows = new Uint32Array(messages.count);
    let count = 0;
    for (let row = 0; row < messages.count; row++) if (passes(row)) rows[count++] = row;
    this.messages = messages;
    // If all messages pass, the columns can be searched directly.
    this.rows = count === messages.count ? null : rows.slice(0, count);
    this.count = count;
    this.sent = this.rows ? chosen(messages.sent, this.rows) : messages.sent;
    this.end = this.rows ? chosen(messages.end, this.rows) : messages.end;
    this.blocks = this.rows ? latestEnds(this.end) : messages.blocks;
    this.totals = null;
  }

  sentBetween(from, to) {
    return lowerBound(this.sent, to) - lowerBound(this.sent, from);
  }

  /** Calls `visit` with each selected row that overlaps `from`…`to`, in order. */
  each(from, to, visit) {
    eachBetween(this.sent, this.end, this.blocks, from, to, this.rows ? (at) => visit(this.rows[at]) : visit);
  }

  /**
   * The rows in view, to be drawn as arrows. Returns null if there are more than `limit`; densities are drawn instead.
   */
  rowsInView(from, to, limit) {
    if (this.sentBetween(from, to) > limit) return null;
    const rows = [];
    this.each(from, to, (row) => {
      if (rows.length <= limit) rows.push(row);
    });
    return rows.length > limit ? null : rows;
  }

  /**
   * How many messages were sent and received (`all`), and dropped (`dropped`), per lane and pixel column. `lanes` maps
   * a host to its lane or to -1.
   */
  densities(from, to, lanes, laneCount, width) {
    const isFew = this.sentBetween(from, to) < MANY;
    const totals = isFew ? null : this.totalsOf(lanes, laneCount);
    if (totals && (to - from) / width >= totals.span) return totals.between(from, to, width);
    return countEnds(this, from, to, lanes, laneCount, width);
  }

  totalsOf(lanes, laneCount) {
    if (this.totals?.lanes !== lanes) this.totals = new Totals(this, lanes, laneCount);
    return this.totals;
  }
}

function chosen(column, rows) {
  const values = new Float64Array(rows.length);
  for (let at = 0; at < rows.length; at++) values[at] = column[rows[at]];
  return values;
}

/** Counts the ends of arrows in bins of equal time, per lane. */
function countEnds(selection, from, to, lanes, laneCount, bins) {
  const { messages } = selection;
  const all = new Uint32Array(laneCount * bins);
  const dropped = new Uint32Array(laneCount * bins);
  const scale = bins / (to - from);
  const add = (counts, lane, time) => {
    const bin = Math.floor((time - from) * scale);
    if (lane >= 0 && bin >= 0 && bin < bins) counts[lane * bins + bin]++;
  };
  selection.each(from, to, (row) => {
    add(all, lanes[messages.src[row]], messages.sent[row]);
    const fate = messages.fate[row];
    if (fate === DELIVERED) add(all, lanes[messages.dest[row]], messages.end[row]);
    else if (fate !== IN_FLIGHT) add(dropped, lanes[messages.dest[row]], messages.end[row]);
  });
  return { all, dropped };
}

/** Running totals over the whole selection, so that any range is counted by a subtraction. */
class Totals {
  constructor(selection, lanes, laneCount) {
    const { sent, end, count } = selection;
    this.lanes = lanes;
    this.laneCount = laneCount;
    this.bins = Math.min(MAX_BINS, Math.floor(MAX_TOTALS / Math.max(laneCount, 1)));
    this.from = sent[0];
    let last = sent[count - 1];
    for (let row = 0; row < count; row++) if (end[row] > last) last = end[row];
    /** The duration of a bin. */
    this.span = (last - this.from + 1) / this.bins;
    const counts = countEnds(selection, this.from, last + 1, lanes, laneCount, this.bins);
    this.all = this.sumsOf(counts.all);
    this.dropped = this.sumsOf(counts.dropped);
  }

  /** The prefix sums of each lane. */
  sumsOf(counts) {
    const sums = new Uint32Array(this.laneCount * (this.bins + 1));
    for (let lane = 0; lane < this.laneCount; lane++) {
      let sum = 0;
      for (let bin = 0; bin < this.bins; bin++) {
        sums[lane * (this.bins + 1) + bin] = sum;
        sum += counts[lane * this.bins + bin];
      }
      sums[(lane + 1) * (this.bins + 1) - 1] = sum;
    }
    return sums;
  }

  between(from, to, width) {
    const all = new Uint32Array(this.laneCount * width);
    const dropped = new Uint32Array(this.laneCount * width);
    const border = (column) =>
      Math.min(Math.max(Math.round((from + (column * (to - from)) / width - this.from) / this.span), 0), this.bins);
    for (let column = 0; column < width; column++) {
      const [left, right] = [border(column), border(column + 1)];
      if (left === right) continue;
      for (let lane = 0; lane < this.laneCount; lane++) {
        const start = lane * (this.bins + 1);
        all[lane * width + column] = this.all[start + right] - this.all[start + left];
        dropped[lane * width + column] = this.dropped[start + right] - this.dropped[start + left];
      }
    }
    return { all, dropped };
  }
}

/** The largest value, without spreading the array over the stack. */
export function largest(array) {
  let most = 0;
  for (const value of array) if (value > most) most = value;
  return most;
}

/** The opacity of a density, from 0 to 1. The logarithm keeps single messages visible beside a burst. */
export function strength(count, most) {
  return count === 0 ? 0 : 0.2 + (0.8 * Math.log1p(count)) / Math.log1p(most);
}
