// The tab Logs: the rows of all hosts in one list, below a time axis.

import { lowerBound, plain } from "./data.js";
import { colorsOf, make, prepare, setText } from "./elements.js";
import { List } from "./list.js";
import { drawAxis } from "./series.js";
import { View } from "./view.js";

/** A line has no room for more characters. */
const MAX_TEXT = 200;
const SIGNS = { added: "+", repeated: "+", missing: "−", stopped: "−", fault: "!", recovery: "↺", exit: "×" };

export class MergedLog {
  /** The rows that pass the filter, and the selected one. */
  shown = new Uint32Array();
  row = -1;
  range = { from: -Infinity, to: Infinity };

  /**
   * @param {Part} part
   * @param {(time: number) => void} moved Reports the time of the row that the user selected.
   */
  constructor(part, moved) {
    /** @type {Part} */
    this.part = (name) => part(`log-${name}`);
    this.moved = moved;
    this.list = new List(this.part("lines"), this.lineOf.bind(this), this.choose.bind(this));
  }

  /**
   * Shows a run, or a longer version of the same run.
   * @param {Run} run
   * @param {import("./rows.js").Rows} rows
   */
  async load(run, rows) {
    if (!this.rows) this.listen();
    this.run = run;
    this.rows = rows;
    const { part } = this;
    const { hosts, notes, is_compared } = rows.head;
    const hidden = this.boxes?.filter((box) => !box.checked).map((box) => box.value) ?? [];
    if (hosts.length !== this.boxes?.length) {
      this.boxes = hosts.map((value) =>
        Object.assign(make("input"), { type: "checkbox", value, checked: !hidden.includes(value) }),
      );
      part("hosts").replaceChildren(
        ...this.boxes.map((box, host) => make("label", `host${host % 6}`, box, plain(box.value))),
      );
    }
    const hasTraffic = rows.where(rows.isTraffic).length > 0;
    const [longest = 0, second = 0] = hosts.map(({ length }) => length).sort((left, right) => right - left);
    part("panel").style.setProperty("--route", `${hasTraffic ? longest + 3 + second : longest}ch`);
    part("panel").classList.toggle("uncompared", !is_compared);
    part("traffic").parentElement.hidden = !hasTraffic;
    part("notes").textContent = plain(notes.join(" "));
    const timesOf = (passes) => new Float64Array(rows.where(passes)).map((row) => rows.times[row]);
    this.ticks = [
      { color: "fault", top: 22, height: 22, times: timesOf(rows.isFault) },
      { color: "consequence", top: 45, height: 4, times: timesOf((row) => rows.marks[row] && rows.happened(row)) },
      { color: "fail", top: 50, height: 4, times: timesOf((row) => !rows.happened(row)) },
    ];
    await this.refresh();
  }

  async refresh() {
    const { top } = this.list;
    await this.filter();
    this.list.scrollTo(top);
  }

  listen() {
    const { part } = this;
    const isFault = (at) => this.rows.isFault(this.shown[at]);
    const markAt = (at) => this.rows.marks[this.shown[at]];
    const startsDifference = (at) => markAt(at) > 0 && markAt(at) !== markAt(at - 1);
    const actions = {
      j: () => this.jump(-1, isFault, "fault"),
      l: () => this.jump(1, isFault, "fault"),
      p: () => this.jump(-1, startsDifference, "difference"),
      n: () => this.jump(1, startsDifference, "difference"),
      t: () => part("traffic").click(),
      d: () => this.rows.head.is_compared && part("differences").click(),
      "/": () => part("text").focus(),
      Escape: () => this.clear(),
    };
    addEventListener("keydown", (event) => {
      const { key, target, ctrlKey, metaKey, altKey } = event;
      if (!part("panel").offsetParent || ctrlKey || metaKey || altKey) return;
      const action = target === part("text") ? key === "Enter" && (() => part("lines").focus()) : actions[key];
      if (!action) return;
      event.preventDefault();
      action();
    });
    for (const button of part("filter").querySelectorAll("button"))
      button.addEventListener("click", actions[button.value]);
    part("filter").addEventListener("input", () => this.filter());
    const unfold = () => this.rows.unfold(this.shown[this.list.selected]) && this.refresh();
    part("lines").addEventListener("click", unfold);
    part("lines").addEventListener("keydown", ({ key }) => key === "Enter" && unfold());
    const axis = part("axis");
    axis.addEventListener("pointerdown", ({ pointerId, offsetX, button }) => {
      if (button !== 0) return;
      axis.setPointerCapture(pointerId);
      this.drag = { x: offsetX, width: 0 };
    });
    axis.addEventListener("pointermove", ({ offsetX }) => {
      if (!this.drag) return;
      this.drag.width = offsetX - this.drag.x;
      this.draw();
    });
    axis.addEventListener("pointerup", () => this.drag && this.release(this.drag));
    axis.addEventListener("lostpointercapture", () => {
      this.drag = null;
      this.draw();
    });
    new ResizeObserver(() => this.draw()).observe(axis);
    matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => this.draw());
  }

  /** A drag on the axis selects a range. A click goes to a time, or to a fault close to it. */
  release({ x, width }) {
    const timeAt = (offset) => this.view.time(x + offset, this.part("axis").clientWidth);
    if (Math.abs(width) > 4) {
      this.range = { from: timeAt(Math.min(width, 0)), to: timeAt(Math.max(width, 0)) };
      this.row = lowerBound(this.rows.times, this.range.from);
      return this.filter();
    }
    const fault = this.ticks[0].times.find((time) => timeAt(-4) < time && time < timeAt(4));
    this.choose(fault === undefined ? this.rows.at(timeAt(0)) : this.rows.find(fault, "fault"));
  }

  async filter() {
    const { part, rows, run, range } = this;
    const wanted = {
      hosts: this.boxes.map((box) => box.checked),
      text: part("text").value.toLowerCase(),
      hasTraffic: part("traffic").checked,
      onlyDifferences: part("differences").checked,
      ...range,
    };
    this.wanted = wanted;
    const found = await rows.filter(wanted, () => wanted !== this.wanted);
    if (wanted !== this.wanted) return;
    const shown = wanted.text ? found : rows.fold(found);
    this.shown = shown;
    this.count = `${found.length.toLocaleString("en")} of ${rows.times.length.toLocaleString("en")} lines`;
    this.view = new View(run.head.end_ns, () => {}, run.head.start_ns);
    this.view.show(range.from, range.to);
    this.list.show({ length: shown.length, get: (at) => shown[at] });
    this.select(this.row);
  }

  clear() {
    for (const box of [...this.boxes, this.part("traffic")]) box.checked = true;
    this.part("differences").checked = false;
    this.part("text").value = "";
    this.range = { from: -Infinity, to: Infinity };
    return this.filter();
  }

  /** @param {string} name */
  showHost(name) {
    if (!this.rows) return;
    for (const box of this.boxes) box.checked = box.value === name;
    this.filter();
  }

  jump(step, passes, name) {
    for (let at = this.list.selected + step; at >= 0 && at < this.shown.length; at += step)
      if (passes(at)) return this.choose(this.shown[at]);
    this.part("count").textContent = `No ${step > 0 ? "later" : "earlier"} ${name}`;
  }

  /** Follows the moment of the page. Returns false if the logs have no times. */
  reveal(time) {
    const hasTimes = this.rows?.times.at(-1) < Infinity;
    if (hasTimes && !this.isChoosing) this.select(this.rows.at(time));
    return hasTimes;
  }

  /** Goes to the row that matches a description. Clears a filter that hides it. */
  async open(time, description) {
    const row = this.rows?.find(time, description);
    if (!(row >= 0)) return;
    if (this.rows.unfold(row)) await this.filter();
    if (!this.shown.includes(row)) await this.clear();
    this.choose(row);
  }

  /** Selects a row, and moves the page to its time. */
  choose(row) {
    // Otherwise the page would reveal the last row of that time.
    this.isChoosing = true;
    // The row's time may have been rounded down.
    if (this.rows.times[row] < Infinity) this.moved(this.rows.times[row] + 499);
    this.isChoosing = false;
    this.select(row);
  }

  /** Selects a row or, if the filter hides it, the next one. */
  select(row) {
    const { part, rows, shown } = this;
    this.row = row;
    const at = Math.min(lowerBound(shown, row), shown.length - 1);
    this.list.select(at);
    setText(part("count"), this.count);
    part("row").hidden = at < 0;
    this.draw();
    if (at < 0) return;
    const { time, kind, route, mark, text } = rows.get(shown[at]);
    const legend = [...part("legend").children].find(({ className }) => className === mark);
    const title = [time && `${time} s`, route, kind].filter(Boolean).join(" · ");
    part("row").replaceChildren(make("h2", "", title), legend?.cloneNode(true) ?? "", make("pre", "", text));
  }

  lineOf(row) {
    const { time, kind, route, mark, text } = this.rows.get(row);
    const happened = this.rows.happened(row);
    const word = mark || kind;
    const folded = !this.wanted.text && this.rows.folds.get(row);
    const content = folded ? make("u", "", `Show ${folded} more lines (Enter)`) : text.slice(0, MAX_TEXT);
    return make(
      "div",
      `is-${kind} ${mark}`,
      make("span", "", happened ? time : ""),
      make("b", "", word in SIGNS ? `${SIGNS[word]} ${word}` : ""),
      make("span", `host${this.rows.hosts[row] % 6}`, route),
      make("span", "", happened ? "" : make("em", "", "did not happen here: "), content),
    );
  }

  draw() {
    const { run, view, drag } = this;
    const axis = this.part("axis");
    if (!view || axis.clientWidth === 0) return;
    const canvas = prepare(axis, axis.clientWidth, 54, colorsOf(axis));
    const { context, width, colors } = canvas;
    drawAxis({ ...canvas, height: 44 }, { run, view, steps: [] }, 0);
    for (const { color, top, height, times } of this.ticks) {
      context.fillStyle = colors[color];
      for (let x = 0; x < width; x += 2)
        if (times[lowerBound(times, view.time(x, width))] <= view.time(x + 2, width))
          context.fillRect(x, top, 2, height);
    }
    context.fillStyle = colors.text;
    context.fillRect(view.x(this.rows.times[this.shown[this.list.selected]], width) - 1, 16, 2, 38);
    context.fillStyle = `${colors.ok}44`;
    if (drag) context.fillRect(drag.x, 0, drag.width, 54);
  }
}
