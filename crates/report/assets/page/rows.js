// Decodes the response of /rows/: a JSON header, then a line per log line, piece of traffic or fault.

import { lowerBound, plain } from "./data.js";
import { Lines } from "./lines.js";

const KINDS = ["log", "request", "reply", "connection", "fault", "recovery", "exit", "operation"];
const [LOG, FAULT, RECOVERY] = [0, 4, 5];
const MARKS = ["", "added", "repeated", "missing", "stopped"];
const MISSING = 3;
/** This many lines that a host logs at one instant, such as a stack trace, are folded, except for some at each end. */
const [MIN_BURST, KEPT] = [10, 2];

export class Rows {
  /** The number of rows in each fold, by its first row. */
  folds = new Map();

  /** @param {Uint8Array} bytes */
  constructor(bytes) {
    const end = bytes.indexOf(10) + 1 || bytes.length;
    /** @type {RowsHead} */
    this.head = JSON.parse(new TextDecoder().decode(bytes.subarray(0, end)));
    this.lines = new Lines(bytes.subarray(end));
    const { length } = this.lines;
    /** In ascending order. A row without a time has infinity. */
    this.times = new Float64Array(length);
    this.kinds = new Int8Array(length);
    this.marks = new Int8Array(length);
    this.hosts = new Int32Array(length);
    this.peers = new Int32Array(length);
  }

  /** Fills the columns, without blocking the page. */
  async index() {
    const hosts = new Map(this.head.hosts.map((name, host) => [name, host]));
    let latest = -Infinity;
    await this.lines.search((line, row) => {
      const [time, kind, host, peer, mark] = line.split("\t", 5);
      latest = Math.max(latest, time ? time * 1000 : Infinity);
      this.times[row] = latest;
      this.kinds[row] = KINDS.indexOf(kind);
      this.marks[row] = MARKS.indexOf(mark);
      this.hosts[row] = hosts.get(host) ?? -1;
      this.peers[row] = hosts.get(peer) ?? -1;
    });
    const columns = [this.times, this.kinds, this.hosts, this.marks];
    for (let first = 0, row = 1; this.times[first] < Infinity; row++) {
      if (this.isLog(row) && columns.every((column) => column[row] === column[first])) continue;
      if (row - first >= MIN_BURST) this.folds.set(first + KEPT, row - first - 2 * KEPT);
      first = row;
    }
    return this;
  }

  /** Keeps only the first row of each fold. */
  fold(rows) {
    let next = 0;
    return rows.filter((row) => {
      if (row < next) return false;
      next = row + (this.folds.get(row) ?? 1);
      return true;
    });
  }

  /** Opens the fold that contains a row. Returns true if there is one. */
  unfold(row) {
    for (const [first, count] of this.folds) if (first <= row && row < first + count) return this.folds.delete(first);
  }

  /** @param {number} row */
  get(row) {
    const [time, kind, host, peer, mark, ...text] = plain(this.lines.get(row)).split("\t");
    const route = peer ? `${host} → ${peer}` : host;
    return { time: time && (Number(time) / 1e6).toFixed(6), kind, host, route, mark, text: text.join("\t") };
  }

  happened = (row) => this.marks[row] < MISSING;
  isLog = (row) => this.kinds[row] === LOG;
  isFault = (row) => this.kinds[row] === FAULT;
  isTraffic = (row) => this.kinds[row] > LOG && this.kinds[row] < FAULT;

  /** @param {(row: number) => boolean} passes */
  where(passes) {
    const found = new Uint32Array(this.times.length);
    let count = 0;
    for (let row = 0; row < found.length; row++) if (passes(row)) found[count++] = row;
    return found.slice(0, count);
  }

  /**
   * The rows that pass a filter, and all faults. Null if `isStale` cancels the search.
   * @param {RowFilter} filter
   */
  async filter({ hosts, text, hasTraffic, onlyDifferences, from, to }, isStale) {
    const isPinned = (row) => this.isFault(row) || this.kinds[row] === RECOVERY;
    const passes = (row) =>
      (this.hosts[row] < 0 || hosts[this.hosts[row]] || (this.peers[row] >= 0 && hosts[this.peers[row]])) &&
      (hasTraffic || !this.isTraffic(row)) &&
      (!onlyDifferences || this.marks[row] > 0 || this.kinds[row] > RECOVERY) &&
      from <= this.times[row] &&
      this.times[row] <= to;
    if (!text) return this.where((row) => isPinned(row) || passes(row));
    const matches = (line) => line.replace(/^(?:[^\t]*\t){5}/, "").includes(text);
    return this.lines.search((line, row) => isPinned(row) || (passes(row) && matches(line.toLowerCase())), isStale);
  }

  /** The last row that happened up to a time, or -1. The times of rows are rounded to microseconds. */
  at(time) {
    let row = lowerBound(this.times, time + 501) - 1;
    while (row >= 0 && !this.happened(row)) row--;
    return row;
  }

  /** The row at a time that has the most words of a description. It may be a missing one. */
  find(time, description) {
    const wordsOf = (text) => new Set(text.match(/\w+/g));
    const wanted = wordsOf(description);
    let [best, most] = [this.at(time), 0];
    for (let row = lowerBound(this.times, time - 1000); this.times[row] <= time + 1000; row++) {
      const shared = [...wordsOf(this.lines.get(row))].filter((word) => wanted.has(word)).length;
      const score = shared + (this.kinds[row] >= FAULT ? 0.5 : 0);
      if (score > most) [best, most] = [row, score];
    }
    return best;
  }
}
