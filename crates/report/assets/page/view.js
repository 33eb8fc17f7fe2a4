// The time axis that all panes share: the visible range, and the format of times.

const SHORTEST_NS = 1000;

/**
 * A time range within the run, in nanoseconds since the first operation could start; the nodes start earlier. `changed`
 * is called after each change.
 */
export class View {
  constructor(end, changed, start = 0) {
    this.start = start;
    this.end = Math.max(end, start + SHORTEST_NS);
    this.changed = changed;
    this.from = start;
    this.to = this.end;
  }

  /** The duration of the run. */
  get length() {
    return this.end - this.start;
  }

  /** Shows a range, clamped to the run. */
  show(from, to) {
    const span = Math.min(Math.max(to - from, SHORTEST_NS), this.length);
    const start = Math.min(Math.max(from, this.start), this.end - span);
    [this.from, this.to] = [start, start + span];
    this.changed();
  }

  /** Scales the range by `factor`, around the point at fraction `share` of its width. */
  zoom(factor, share = 0.5) {
    const span = Math.min(Math.max((this.to - this.from) * factor, SHORTEST_NS), this.length);
    const fixed = this.from + share * (this.to - this.from);
    this.show(fixed - share * span, fixed + (1 - share) * span);
  }

  /** Pans by a fraction of the range. */
  pan(share) {
    const delta = share * (this.to - this.from);
    this.show(this.from + delta, this.to + delta);
  }

  /** Moves as little as needed to show a time, with some room around it. */
  reveal(time) {
    const span = this.to - this.from;
    if (time < this.from + 0.05 * span || time > this.to - 0.05 * span) this.show(time - span / 2, time + span / 2);
  }

  x(time, width) {
    return ((time - this.from) / (this.to - this.from)) * width;
  }

  time(x, width) {
    return this.from + (x / width) * (this.to - this.from);
  }
}

const UNITS = Object.entries({ s: 1e9, ms: 1e6, µs: 1e3, ns: 1 });

/** Formats a time in a suitable unit, with at most `digits` decimals. */
export function timeText(ns, digits = 3) {
  const [name, unit] = ns === 0 ? UNITS[0] : (UNITS.find(([, unit]) => Math.abs(ns) >= unit) ?? UNITS.at(-1));
  return `${Number((ns / unit).toFixed(digits))} ${name}`;
}

/** At most `count` round times in a range, each labeled in seconds with enough decimals to distinguish them. */
export function ticks(from, to, count) {
  const ideal = (to - from) / Math.max(count, 1);
  const decade = 10 ** Math.floor(Math.log10(Math.max(ideal, 1)));
  const step = [1, 2, 5, 10].map((multiple) => multiple * decade).find((step) => step >= ideal) ?? 10 * decade;
  const decimals = Math.max(0, Math.ceil(9 - Math.log10(step) - 1e-9));
  const marks = [];
  for (let number = Math.ceil(from / step); number * step <= to; number++) {
    marks.push({ time: number * step, label: `${((number * step) / 1e9).toFixed(decimals)} s` });
  }
  return marks;
}
