// What is under the pointer in the panes of the time axis.

import { connectionAt, factsOf, routeOf } from "./connections.js";
import { eachBetween, lowerBound } from "./data.js";
import { fateOf, operationOf, titleOf } from "./describe.js";
import { LEFT, rowAt } from "./lanes.js";
import { linesAt } from "./logs.js";
import { rowHeight } from "./series.js";
import { timeText } from "./view.js";

/** The maximum number of log lines in a tooltip. */
const HINT_LINES = 4;

/**
 * Hit-tests a point of a pane. Returns its time, and the message `row`, operation `bar`, `connection` or `logged` lines
 * there, each null if there is none.
 */
export function under(pane, canvas, x, y) {
  const {
    view,
    run: { operations },
  } = pane;
  const name = canvas.dataset.part;
  const width = canvas.parentElement.clientWidth;
  const time = view.time(Math.max(0, x - LEFT), width - LEFT);
  const near = (3 * (view.to - view.from)) / width;
  const row = name === "lanes" && pane.rows ? rowAt(pane, pane.rows, width, x, y) : null;
  let bar = null;
  if (name === "operations") {
    const tall = rowHeight(canvas.clientHeight, pane.rowCount);
    eachBetween(operations.start, operations.end, operations.blocks, time - near, time + near, (other) => {
      if (pane.rowsOf[other] === Math.floor((y - 2) / tall)) bar = other;
    });
  } else if (name === "latency") {
    const next = lowerBound(operations.start, time);
    const away = (other) => Math.abs(view.x(operations.start[other] - time + view.from, width - LEFT));
    const close = [next - 1, next].filter((other) => other >= 0 && other < operations.count && away(other) < 5);
    bar = close.sort((left, right) => away(left) - away(right))[0] ?? null;
  }
  const connection = name === "connections" ? connectionAt(pane.routes, time, near, y) : null;
  const logged = name === "logged" ? linesAt(pane.logs, time, near, y, HINT_LINES) : null;
  return { time, row, bar, connection, logged };
}

/** The text of the tooltip at a point, which is empty if nothing is there. */
export function hintOf(pane, canvas, x, y) {
  if (x < LEFT) return "";
  const { run } = pane;
  const { time, row, bar, connection, logged } = under(pane, canvas, x, y);
  if (row !== null) return `${titleOf(run, row)}\n${fateOf(run, row)}`;
  if (bar !== null) {
    const { name, outcome, took } = operationOf(run, bar);
    return `${name}\n${outcome}${took === null ? "" : ` after ${took}`}`;
  }
  if (connection)
    return [routeOf(run.head, connection), ...factsOf(run.head, connection).map((pair) => pair.join(" "))].join("\n");
  if (logged) return logged.lines.join("\n");
  const period = canvas.dataset.part === "axis" ? run.periods.find(({ from, to }) => from <= time && time <= to) : null;
  return period ? `${period.text}\n${timeText(period.from)} to ${timeText(period.to)}` : "";
}
