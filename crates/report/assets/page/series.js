// The panes above the diagram: the time axis with faults, latency, rates, and the operations of each client.

import { lowerBound, rowsBetween } from "./data.js";
import { largest } from "./detail.js";
import { drawGaps, LEFT } from "./lanes.js";
import { Layer } from "./layer.js";
import { ticks, timeText } from "./view.js";

const NAMES = ["open", "ok", "fail", "info"];

/** The time labels, the faults, and marks for steps and changes of state. `margin` is the room for a heading. */
export function drawAxis({ context, width, height, colors }, { run, view, steps, changes = [] }, margin = LEFT) {
  const plot = width - margin;
  context.font = "12px system-ui, sans-serif";
  context.textBaseline = "top";
  let last = -Infinity;
  for (const band of run.periods) {
    const left = margin + view.x(band.from, plot);
    const right = margin + view.x(band.to, plot);
    if (right < margin || left > width) continue;
    const start = Math.max(left, margin);
    context.fillStyle = colors.fault;
    context.globalAlpha = 0.35;
    context.fillRect(start, 22, Math.max(2, Math.min(right, width) - start), height - 22);
    context.globalAlpha = 1;
    const { text } = band;
    const room = Math.min(right, width) - start - 8;
    if (start > last && room > 40) {
      context.fillStyle = colors.text;
      context.textAlign = "left";
      const letters = Math.floor(room / 7);
      context.fillText(text.length > letters ? `${text.slice(0, letters - 1)}…` : text, start + 4, 26);
      last = start + Math.min(room, text.length * 7);
    }
  }
  context.fillStyle = colors.muted;
  for (const { time, label } of ticks(view.from, view.to, Math.max(2, Math.floor(plot / 110)))) {
    const x = margin + view.x(time, plot);
    context.fillRect(Math.round(x), 16, 1, 6);
    context.textAlign = x > width - 30 ? "right" : x < 20 ? "left" : "center";
    context.fillText(label, x, 1);
  }
  context.fillStyle = colors.ok;
  for (const x of new Set(changes.map(({ time }) => Math.round(view.x(time, plot)))))
    context.fillRect(margin + x, height - 5, 1.5, 5);
  context.fillStyle = colors.fail;
  for (const { time } of steps) {
    const x = Math.round(margin + view.x(time, plot));
    if (x < margin || x > width) continue;
    context.beginPath();
    context.moveTo(x - 4, 15);
    context.lineTo(x + 4, 15);
    context.lineTo(x, 22);
    context.fill();
  }
  if (margin > 0) heading(context, colors, "Faults", 26);
}

export function drawLatency(canvas, { run, view, shade }) {
  const { context, width, height, colors } = canvas;
  const { operations } = run;
  const plot = width - LEFT;
  shade(context, height);
  heading(context, colors, "Latency", 4);
  const { levels, low, high } = levelsOf(operations);
  const y = (level) => height - 6 - ((level - low) / (high - low)) * (height - 16);
  context.textAlign = "right";
  context.textBaseline = "middle";
  for (let power = low; power <= high; power++) {
    context.fillStyle = colors.grid;
    context.fillRect(LEFT, Math.round(y(power)), plot, 1);
    context.fillStyle = colors.muted;
    if (power > low && power < high) context.fillText(timeText(10 ** power), LEFT - 8, y(power));
  }
  const layer = new Layer(canvas);
  const dot = Math.round(3 * layer.scale);
  const inks = NAMES.map((name) => layer.ink(colors[name]));
  const { start, outcome } = operations;
  const [from, perNs, perLevel] = [
    view.from,
    layer.width / (view.to - view.from),
    (layer.scale * (height - 16)) / (high - low),
  ];
  const bottom = layer.scale * (height - 6);
  const paint = (bar) => {
    const left = Math.round((start[bar] - from) * perNs) - (dot >> 1);
    const top = Math.round(bottom - (levels[bar] - low) * perLevel) - (dot >> 1);
    const ink = inks[outcome[bar]];
    // In a long run, most dots land on an existing one.
    if (
      left >= 0 &&
      top >= 0 &&
      layer.pixels[top * layer.width + left] === ink &&
      layer.pixels[(top + dot - 1) * layer.width + left + dot - 1] === ink
    )
      return;
    layer.fill(left, top, left + dot, top + dot, ink);
  };
  const { early, first, last } = rowsBetween(start, operations.end, operations.blocks, view.from, view.to);
  // An open operation has no latency. Unsuccessful operations are drawn on top.
  const others = early.filter((bar) => !Number.isNaN(levels[bar]));
  let count = others.length;
  for (let bar = first; bar < last; bar++) {
    if (Number.isNaN(levels[bar])) continue;
    count++;
    if (outcome[bar] === 1) paint(bar);
    else others.push(bar);
  }
  if (count === 0) return empty(context, colors, width, height, "No operation completed in this range");
  others.forEach(paint);
  layer.draw();
}

/**
 * The logarithm of each operation's latency in nanoseconds, NaN where there is none, and the powers of ten around all
 * of them.
 */
function levelsOf(operations) {
  if (operations.levels) return operations.levels;
  const levels = new Float32Array(operations.count).fill(NaN);
  let [least, most] = [Infinity, -Infinity];
  for (let bar = 0; bar < operations.count; bar++) {
    if (operations.process[bar] < 0 || Number.isNaN(operations.end[bar])) continue;
    const level = Math.log10(Math.max(operations.end[bar] - operations.start[bar], 1000));
    levels[bar] = level;
    if (level < least) least = level;
    if (level > most) most = level;
  }
  const low = least === Infinity ? 3 : Math.floor(least);
  operations.levels = { levels, low, high: Math.max(Math.ceil(most), low + 1) };
  return operations.levels;
}

export function drawRate(canvas, { run, view, shade, selection }) {
  const { context, width, height, colors } = canvas;
  const plot = width - LEFT;
  const bins = Math.max(20, Math.floor(plot / 4));
  shade(context, height);
  const perNs = bins / (view.to - view.from);
  const borders = Array.from({ length: bins + 1 }, (_, bin) => lowerBound(selection.sent, view.from + bin / perNs));
  const counts = borders.slice(1).map((border, bin) => border - borders[bin]);
  heading(context, colors, "Messages", 4);
  drawGaps(canvas, run, (time) => Math.max(LEFT, LEFT + view.x(time, plot)));
  const most = largest(counts);
  if (most === 0) return empty(context, colors, width, height, "No message matches the filter in this range");
  context.fillStyle = colors.ok;
  counts.forEach((count, bin) => {
    const tall = (count / most) * (height - 14);
    context.fillRect(LEFT + (bin / bins) * plot, height - tall, Math.max(1, plot / bins - 0.5), tall);
  });
  context.fillStyle = colors.muted;
  context.textAlign = "right";
  context.textBaseline = "middle";
  context.fillText(`${Math.round(most * perNs * 1e9).toLocaleString("en")}/s`, LEFT - 8, 30);
}

/** The height of a client's row in the operations pane. */
export function rowHeight(height, rowCount) {
  return Math.min(18, (height - 4) / Math.max(rowCount, 1));
}

/** The operations of each client as bars. A client that replaces another reuses its row. */
export function drawOperations(canvas, { run, view, shade, rowsOf, rowCount, selected }) {
  const { context, width, height, colors } = canvas;
  const { operations, head } = run;
  const plot = width - LEFT;
  shade(context, height);
  heading(context, colors, "Operations", 4);
  const tall = rowHeight(height, rowCount);
  const layer = new Layer(canvas);
  const inks = NAMES.map((name) => layer.ink(colors[name], 0.7));
  const { start, end, outcome } = operations;
  const [from, perNs] = [view.from, layer.width / (view.to - view.from)];
  // If there are more clients than pixel rows, several share one.
  const lastX = new Int32Array(height).fill(-1);
  const labels = [];
  const draw = (bar) => {
    const row = rowsOf[bar];
    if (row < 0) return;
    const left = Math.max(0, Math.round((start[bar] - from) * perNs));
    const until = Number.isNaN(end[bar]) ? view.end : end[bar];
    const right = Math.min(layer.width, Math.max(left + 1, Math.round((until - from) * perNs)));
    // Skip a bar that ends in the same pixel as the previous one.
    const line = Math.floor(row * tall);
    if (right <= lastX[line]) return;
    lastX[line] = right;
    const top = 2 + line;
    layer.fill(
      left,
      Math.round(top * layer.scale),
      right,
      Math.round((top + Math.max(1, tall - 1)) * layer.scale),
      inks[outcome[bar]],
    );
    if (tall >= 12 && right - left > 30 * layer.scale) labels.push([bar, left / layer.scale, right / layer.scale]);
  };
  const { early, first, last } = rowsBetween(start, end, operations.blocks, view.from, view.to);
  early.forEach(draw);
  for (let bar = first; bar < last; bar++) draw(bar);
  layer.draw();
  context.textAlign = "left";
  context.textBaseline = "middle";
  context.fillStyle = colors.paper;
  for (const [bar, left, right] of labels) {
    const text = head.functions[operations.f[bar]];
    if (right - left > 8 * text.length + 6) context.fillText(text, LEFT + left + 3, 2 + (rowsOf[bar] + 0.5) * tall);
  }
  if (selected === null || rowsOf[selected] < 0) return;
  const x = (time) => LEFT + Math.max(0, view.x(Number.isNaN(time) ? view.end : time, plot));
  context.strokeStyle = colors.text;
  context.lineWidth = 2;
  context.strokeRect(
    x(start[selected]) - 1,
    1 + rowsOf[selected] * tall,
    Math.max(3, x(end[selected]) - x(start[selected]) + 2),
    tall + 1,
  );
}

function heading(context, colors, text, y) {
  context.font = "12px system-ui, sans-serif";
  context.fillStyle = colors.text;
  context.textAlign = "left";
  context.textBaseline = "top";
  context.fillText(text, 0, y);
}

function empty(context, colors, width, height, text) {
  context.fillStyle = colors.muted;
  context.textAlign = "center";
  context.textBaseline = "middle";
  context.fillText(text, LEFT + (width - LEFT) / 2, height / 2);
}
