// The space-time diagram: one lane per host and one arrow per message, or densities if there are too many messages.

import { DELIVERED, FIRST_REASON, IN_FLIGHT } from "./data.js";
import { typeOf } from "./describe.js";
import { largest, strength } from "./detail.js";

export const LEFT = 92;
const LANE = 34;
const TOP = 8;
/** Arrows are labeled with their message type if there are at most this many. */
const MAX_LABELS = 60;

export function heightOf(laneCount) {
  return TOP * 2 + Math.max(laneCount, 1) * LANE;
}

export function laneY(lane) {
  return TOP + (lane + 0.5) * LANE;
}

/** Draws the diagram, and returns the rows that have an arrow, or null. */
export function drawLanes(canvas, pane) {
  const { context, width, height, colors } = canvas;
  const { run, view, lanes, laneNames, selection, marks } = pane;
  const plot = width - LEFT;
  const x = (time) => LEFT + view.x(time, plot);
  drawNames(canvas, laneNames);
  context.save();
  context.beginPath();
  context.rect(LEFT, 0, plot, height);
  context.clip();
  drawHostFaults(canvas, run, lanes, x);
  // More than one arrow per pixel would be indistinguishable.
  const rows = selection.rowsInView(view.from, view.to, Math.max(400, plot));
  if (rows) drawArrows(canvas, pane, rows, x);
  else drawDensities(canvas, pane, plot);
  drawGaps(canvas, run, x);
  context.restore();
  if (rows && rows.length === 0) {
    context.fillStyle = colors.muted;
    context.textAlign = "center";
    context.fillText("No message matches the filter in this range", LEFT + plot / 2, height - 5);
  }
  return marks && !rows ? null : rows;
}

function drawNames({ context, width, colors }, names) {
  context.font = "12px system-ui, sans-serif";
  context.textAlign = "right";
  context.textBaseline = "middle";
  names.forEach((name, lane) => {
    context.fillStyle = colors.text;
    context.fillText(name.length > 12 ? `${name.slice(0, 11)}…` : name, LEFT - 10, laneY(lane));
    context.fillStyle = colors.grid;
    context.fillRect(LEFT, Math.round(laneY(lane)), width - LEFT, 1);
  });
}

function drawHostFaults({ context, colors }, run, lanes, x) {
  for (const band of run.bands) {
    if (band.host === undefined || lanes[band.host] < 0) continue;
    context.fillStyle = band.name === "dead" ? colors.fail : colors.info;
    context.globalAlpha = 0.25;
    const left = x(band.from);
    context.fillRect(left, laneY(lanes[band.host]) - 6, Math.max(2, x(band.to) - left), 12);
  }
  context.globalAlpha = 1;
}

/** Shades the periods whose messages are omitted, so that they are not mistaken for silence. */
export function drawGaps({ context, height, colors }, run, x) {
  context.font = "12px system-ui, sans-serif";
  context.textAlign = "left";
  context.textBaseline = "middle";
  for (const [from, to] of run.gaps) {
    const [left, right] = [x(from), x(to)];
    context.fillStyle = colors.muted;
    context.globalAlpha = 0.16;
    context.fillRect(left, 0, right - left, height);
    context.globalAlpha = 1;
    const text = "omitted from this file";
    const start = Math.max(left, LEFT) + 6;
    if (Math.min(right, context.canvas.clientWidth) - start > context.measureText(text).width)
      context.fillText(text, start, height / 2);
  }
}

/** The color of an arrow, by its relation to the selected message or else by its fate. */
function colorOf(colors, messages, row, mark) {
  if (mark === 3) return colors.text;
  if (mark === 1) return colors.cause;
  if (mark === 2) return colors.consequence;
  const fate = messages.fate[row];
  return fate === DELIVERED ? colors.ok : fate === IN_FLIGHT ? colors.info : colors.fail;
}

function drawArrows({ context, width, colors }, { run, view, lanes, marks }, rows, x) {
  const { messages, head } = run;
  context.font = "11px system-ui, sans-serif";
  context.textBaseline = "bottom";
  context.textAlign = "left";
  const taken = [];
  for (const row of rows) {
    const mark = marks ? marks[row] : 0;
    const fate = messages.fate[row];
    const [fromX, fromY] = [x(messages.sent[row]), laneY(lanes[messages.src[row]])];
    const endTime = fate === IN_FLIGHT ? view.end : messages.end[row];
    let [toX, toY] = [x(endTime), laneY(lanes[messages.dest[row]])];
    // A message that never arrived stops short of its receiver's lane.
    if (fate >= FIRST_REASON) [toX, toY] = [fromX + 0.7 * (toX - fromX), fromY + 0.7 * (toY - fromY)];
    context.strokeStyle = context.fillStyle = colorOf(colors, messages, row, mark);
    context.globalAlpha = marks && !mark ? 0.12 : rows.length > 600 ? 0.45 : 0.85;
    context.lineWidth = mark === 3 ? 2.5 : mark ? 1.6 : 1;
    context.setLineDash(fate === DELIVERED ? [] : [4, 3]);
    context.beginPath();
    context.moveTo(fromX, fromY);
    context.lineTo(toX, toY);
    context.stroke();
    if (fate >= FIRST_REASON) drawCross(context, toX, toY);
    else if (rows.length < 800) drawHead(context, fromX, fromY, toX, toY);
    if (rows.length <= MAX_LABELS && !(marks && !mark)) {
      const reason = fate >= FIRST_REASON ? ` ✕ ${head.reasons[fate - FIRST_REASON]}` : "";
      drawLabel(context, width, taken, typeOf(run, row) + reason, (fromX + toX) / 2, (fromY + toY) / 2);
    }
  }
  context.globalAlpha = 1;
  context.setLineDash([]);
}

/** Draws a label unless it would overlap another. */
function drawLabel(context, edge, taken, text, x, y) {
  const wide = context.measureText(text).width;
  // At the right edge, put the label to the left of its arrow, so that it is not cut off.
  const left = x + 3 + wide > edge ? x - 3 - wide : x + 3;
  const box = { left, right: left + wide, top: y - 13, bottom: y };
  if (
    taken.some(
      (other) => box.left < other.right && other.left < box.right && box.top < other.bottom && other.top < box.bottom,
    )
  )
    return;
  taken.push(box);
  context.fillText(text, box.left, y);
}

function drawHead(context, fromX, fromY, toX, toY) {
  const angle = Math.atan2(toY - fromY, toX - fromX);
  context.beginPath();
  context.moveTo(toX, toY);
  context.lineTo(toX - 6 * Math.cos(angle - 0.4), toY - 6 * Math.sin(angle - 0.4));
  context.lineTo(toX - 6 * Math.cos(angle + 0.4), toY - 6 * Math.sin(angle + 0.4));
  context.fill();
}

function drawCross(context, x, y) {
  context.setLineDash([]);
  context.beginPath();
  context.moveTo(x - 3, y - 3);
  context.lineTo(x + 3, y + 3);
  context.moveTo(x - 3, y + 3);
  context.lineTo(x + 3, y - 3);
  context.stroke();
}

/** If a message is selected, only its causes and effects are counted. */
function drawDensities({ context, colors, rgb }, { view, lanes, laneNames, selection, related }, plot) {
  const width = Math.max(1, Math.floor(plot));
  const { all, dropped } = (related ?? selection).densities(view.from, view.to, lanes, laneNames.length, width);
  const most = Math.max(largest(all), 1);
  const image = new ImageData(width, laneNames.length);
  const [ok, fail] = [rgb(colors.ok), rgb(colors.fail)];
  for (let at = 0; at < all.length; at++) {
    if (all[at] === 0 && dropped[at] === 0) continue;
    const color = dropped[at] > 0 ? fail : ok;
    for (let part = 0; part < 3; part++) image.data[4 * at + part] = color[part];
    image.data[4 * at + 3] = 255 * strength(Math.max(all[at], dropped[at]), most);
  }
  // Stretch one row of pixels per lane: a rectangle per cell would be slower than the counting.
  const small = new OffscreenCanvas(width, laneNames.length);
  small.getContext("2d").putImageData(image, 0, 0);
  context.imageSmoothingEnabled = false;
  for (const lane of laneNames.keys()) context.drawImage(small, 0, lane, width, 1, LEFT, laneY(lane) - 11, plot, 22);
}

/** The arrow nearest to a point, if one is within a few pixels. */
export function rowAt(pane, rows, width, pointX, pointY) {
  const { run, view, lanes } = pane;
  const { messages } = run;
  const x = (time) => LEFT + view.x(time, width - LEFT);
  let [best, distance] = [null, 8];
  for (const row of rows) {
    const [fromX, fromY] = [x(messages.sent[row]), laneY(lanes[messages.src[row]])];
    const endTime = messages.fate[row] === IN_FLIGHT ? view.end : messages.end[row];
    const [toX, toY] = [x(endTime), laneY(lanes[messages.dest[row]])];
    const [dx, dy] = [toX - fromX, toY - fromY];
    const share = Math.min(1, Math.max(0, ((pointX - fromX) * dx + (pointY - fromY) * dy) / (dx * dx + dy * dy || 1)));
    const away = Math.hypot(pointX - fromX - share * dx, pointY - fromY - share * dy);
    if (away < distance) [best, distance] = [row, away];
  }
  return best;
}
