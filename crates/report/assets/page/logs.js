// The log lines of all hosts by time, for the cluster view and the time axis.

import { HEADING } from "./connections.js";
import { lowerBound } from "./data.js";
import { strength } from "./detail.js";
import { LEFT } from "./lanes.js";

/** The maximum length of a line, in characters. */
const MAX_LINE = 300;
/** The height of a host's row in the pane, and the maximum number of rows. */
const [ROW, MAX_ROWS] = [16, 50];

/** The log lines of one host. `lines` are the numbers of their rows. */
class TimedLog {
  constructor(rows, lines) {
    this.rows = rows;
    this.lines = lines;
    this.times = new Float64Array(lines).map((row) => rows.times[row]);
  }

  /** The number of lines that were written up to a time. */
  countAt(time) {
    return lowerBound(this.times, Math.floor(time) + 1);
  }

  /** A line without the time of day that servers put first. The server's name stays. */
  textOf(line) {
    const text = this.rows.get(this.lines[line]).text.slice(0, MAX_LINE);
    return text.replace(/^(\[[^\]]*\] )?.{0,47}?\d\d:\d\d:\d\d[^ ,]*[ ,]+/, "$1");
  }

  /** The texts of at most `limit` lines before line `count`. */
  before(count, limit) {
    return Array.from({ length: Math.min(count, limit) }, (_, back) => this.textOf(count - 1 - back)).reverse();
  }
}

/** The logs that have times, as they do under virtual time, by the index of their host in `hosts`. */
export function timedLogs(rows, hosts) {
  const lines = rows.head.hosts.map(() => []);
  for (const row of rows.where(rows.isLog))
    if (rows.happened(row) && rows.times[row] < Infinity) lines[rows.hosts[row]]?.push(row);
  const logs = new Map();
  for (const [host, { name }] of hosts.entries()) {
    const own = lines[rows.head.hosts.indexOf(name)];
    if (own?.length > 0) logs.set(host, new TimedLog(rows, own));
  }
  return logs;
}

export const heightOfLogs = (logs) => (logs.size === 0 ? 0 : HEADING + ROW * Math.min(logs.size, MAX_ROWS) + 4);

/** One row per log, with a mark wherever it has lines. */
export function drawLogs({ context, width, height, colors }, { run, view, shade, logs }) {
  const plot = width - LEFT;
  shade(context, height);
  Object.assign(context, {
    font: "12px system-ui, sans-serif",
    textAlign: "left",
    textBaseline: "top",
    fillStyle: colors.text,
  });
  context.fillText("Log lines", 0, 4);
  Object.assign(context, {
    font: "10.5px system-ui, sans-serif",
    textAlign: "right",
    textBaseline: "middle",
    fillStyle: colors.muted,
  });
  [...logs].slice(0, MAX_ROWS).forEach(([host, { times }], row) => {
    const top = HEADING + ROW * row;
    context.fillText(run.head.hosts[host].name, LEFT - 6, top + ROW / 2, LEFT - 6);
    for (let line = lowerBound(times, view.from); times[line] <= view.to; ) {
      const x = 2 * Math.floor(view.x(times[line], plot) / 2);
      const next = Math.max(line + 1, lowerBound(times, view.time(x + 2, plot)));
      context.globalAlpha = Math.min(1, 0.2 + strength(next - line, 30));
      context.fillRect(LEFT + x, top + 3, 2, ROW - 6);
      line = next;
    }
    context.globalAlpha = 1;
  });
}

/** The lines at a point of the pane, as `{ host, time, lines }`, or null. `near` is the tolerance in time. */
export function linesAt(logs, time, near, y, limit) {
  const [host, log] = [...logs].slice(0, MAX_ROWS)[Math.floor((y - HEADING) / ROW)] ?? [];
  const [first, count] = log ? [lowerBound(log.times, time - near), log.countAt(time + near)] : [0, 0];
  return count > first
    ? { host, time: log.times[count - 1], lines: log.before(count, Math.min(limit, count - first)) }
    : null;
}
