// The run page: loads the run's data, draws its panes on one time axis, and handles pointer, keyboard and filter.

import { eventsOf, lastIndex, relatives, stateAt } from "./causality.js";
import { showChecker } from "./checker.js";
import { FIRST_REASON, DELIVERED, OUTCOMES, decode, eachBetween, labelOf, lowerBound, plain } from "./data.js";
import { Selection } from "./detail.js";
import { fill, hiddenHosts, lanesOf, passing, searchBodies } from "./filter.js";
import { listen } from "./input.js";
import { LEFT, drawLanes, heightOf, rowAt } from "./lanes.js";
import { follow } from "./live.js";
import { drawMoment, showHistory, showLogs } from "./records.js";
import { drawAxis, drawLatency, drawOperations, drawRate, rowHeight } from "./series.js";
import { ask, publish } from "./source.js";
import { View, timeText } from "./view.js";

const root = document.getElementById("explorer");
const part = (name) => root.querySelector(`[data-part="${name}"]`);
const address = root.dataset.run;
/// The numbers of the trail's messages.
const trailMessages = new Set(root.dataset.trail.split(" ").filter((number) => number !== "").map(Number));
const pane = { marks: null, related: null, selected: null, operation: null, cursor: 0, rows: null, range: null, isTrail: false };
const canvases = {};
let events = null;
let [records, logs, bodies] = [null, null, { numbers: null, sentence: "" }];
let isDrawing = false;

async function read() {
  const answer = await ask(`/data/${address}`);
  if (!answer.ok) throw new Error(`the server returned status ${answer.status}`);
  const run = decode(await answer.arrayBuffer());
  const before = pane.view;
  Object.assign(pane, { run, view: new View(run.head.end_ns, draw, run.head.start_ns), shade, marks: null, related: null, selected: null, operation: null });
  pane.trail = trailMessages.size ? rowsOf(trailMessages) : [];
  // A full view follows a live run; a zoomed view stays put.
  if (before && before.to - before.from < before.length) pane.view.show(before.from, before.to);
  Object.assign(pane, rowsOfClients(run.operations));
  events = null;
  fill(part, run.head);
  applyFilter();
  const { messages, operations, events: others } = run.head.omitted;
  const omitted = messages + operations + others;
  const note = omitted ? `This run is too large to draw in full. Omitted: ${messages} messages, ${operations} operations, ${others} events. ` : "";
  const isRunning = root.dataset.state === "running";
  setStatus(`${note}${run.head.trouble && !isRunning ? `The drawing is incomplete: ${plain(run.head.trouble)}` : ""}`);
}

/// The rows of messages, by their numbers.
function rowsOf(numbers) {
  const rows = [];
  pane.run.messages.number.forEach((number, row) => {
    if (numbers.has(number)) rows.push(row);
  });
  return rows;
}

function setStatus(sentence) {
  part("status").textContent = sentence;
}

async function start() {
  await read();
  for (const name of ["axis", "latency", "rate", "operations", "lanes"]) canvases[name] = part(name);
  const actions = {
    "+": () => pane.view.zoom(0.7), "=": () => pane.view.zoom(0.7), "-": () => pane.view.zoom(1 / 0.7),
    ArrowLeft: () => pane.view.pan(-0.15), ArrowRight: () => pane.view.pan(0.15), Home: showAll, t: showTrail,
    ",": () => step(false), ".": () => step(true), Escape: clearSelection,
  };
  const choose = (range) => {
    pane.range = range;
    draw();
  };
  listen(root, canvases, { viewOf: () => pane.view, actions, click, hover, choose });
  part("filter").addEventListener("change", () => filter().catch((error) => setStatus(`The search failed: ${error.message}.`)));
  part("filter").addEventListener("submit", (event) => event.preventDefault());
  addEventListener("hashchange", followHash);
  // A second click on a link does not change the URL, but must still jump to its target.
  addEventListener("click", ({ target }) => {
    if (target.closest("a[href^='#']")?.getAttribute("href") === location.hash) followHash();
  });
  new ResizeObserver(draw).observe(root);
  matchMedia("(prefers-color-scheme: dark)").addEventListener("change", draw);
  part("body").hidden = false;
  logs = showLogs(part, () => pane.run.head.start_ns, setCursor);
  followHash();
  draw();
  showState();
  performance.mark("drawn");
  const failed = (error) => (part("history-count").textContent = `The history can't be read: ${error.message}.`);
  records = await showHistory(part, address, chooseEntry).catch(failed);
  records?.reveal?.(pane.cursor);
  if (root.dataset.state !== "running") return showChecker(part("checker"), root.dataset, pane.run.operations.count, highlight);
  follow(address, async () => {
    await Promise.all([read(), records?.read?.(), logs.read()]).catch((error) => setStatus(`The run can't be read: ${error.message}.`));
    draw();
    showState();
  });
}

function chooseEntry({ index, time }) {
  const { index: starts, endIndex } = pane.run.operations;
  const bar = Math.max(starts.indexOf(index), endIndex.indexOf(index));
  if (bar >= 0) selectOperation(bar, time);
  else setCursor(time);
}

/// Highlights the operation with a history index, without moving the view.
function highlight(index) {
  const bar = index === null ? null : barOf(index);
  Object.assign(pane, { operation: bar, selected: null, marks: null, related: null });
  draw();
}

function showAll() {
  pane.isTrail = false;
  applyFilter();
  setStatus("");
  pane.view.show(pane.view.start, pane.view.end);
}

/// Shows the messages of the trail, and nothing else.
function showTrail() {
  if (pane.trail.length === 0) return setStatus("The messages of “What happened” are omitted from this drawing.");
  pane.isTrail = true;
  applyFilter();
  const { sent, end } = pane.run.messages;
  const [from, to] = [sent[pane.trail[0]], Math.max(...pane.trail.map((row) => end[row] || sent[row]))];
  const margin = Math.max(0.06 * (to - from), 1e6);
  setStatus(`Showing the messages of “What happened”. Press “Whole run” to show all messages.`);
  pane.view.show(from - margin, to + margin);
}

function barOf(index) {
  const { operations } = pane.run;
  const begun = operations.index.indexOf(index);
  return begun >= 0 ? begun : operations.endIndex.indexOf(index);
}

/// Assigns each client a row of the operations pane. After an unknown outcome, a new client takes over the row.
export function rowsOfClients(operations) {
  const rowsOf = new Int32Array(operations.count).fill(-1);
  const rowOf = new Map();
  let [free, rowCount] = [[], 0];
  for (let bar = 0; bar < operations.count; bar++) {
    const process = operations.process[bar];
    if (process < 0) continue;
    if (!rowOf.has(process)) {
      const at = free.findIndex(({ time }) => time <= operations.start[bar]);
      rowOf.set(process, at >= 0 ? free.splice(at, 1)[0].row : rowCount++);
    }
    rowsOf[bar] = rowOf.get(process);
    if (operations.outcome[bar] === 3) free.push({ row: rowsOf[bar], time: operations.end[bar] });
  }
  return { rowsOf, rowCount };
}

function applyFilter() {
  const chosen = (name) => (part(name).value === "" ? -1 : Number(part(name).value));
  const [kind, from, to, host] = ["kind", "from", "to", "host"].map(chosen);
  const numbers = pane.isTrail ? trailMessages : bodies.numbers;
  const passes = passing(pane.run.messages, { kind, from, to, host, onlyDropped: part("dropped").checked, numbers });
  Object.assign(pane, lanesOf(pane.run, part("clients").checked, hiddenHosts(part)));
  const { lanes, run: { messages } } = pane;
  pane.isVisible = (row) => lanes[messages.src[row]] >= 0 && lanes[messages.dest[row]] >= 0 && passes(row);
  pane.selection = new Selection(messages, pane.isVisible);
  relate();
}

/// Collects the causes and effects of the selected message.
function relate() {
  const { marks, isVisible, run } = pane;
  pane.related = marks && new Selection(run.messages, (row) => marks[row] > 0 && isVisible(row));
}

async function filter() {
  bodies = await searchBodies(address, part("text").value, part("value").value);
  setStatus(bodies.sentence);
  applyFilter();
  draw();
}

/// Draws all panes before the next frame.
function draw() {
  if (isDrawing) return;
  isDrawing = true;
  requestAnimationFrame(() => {
    isDrawing = false;
    const begun = performance.now();
    const styles = getComputedStyle(root);
    const colors = {};
    for (const name of ["text", "muted", "grid", "paper", "ok", "info", "fail", "fault", "cause", "consequence"]) {
      colors[name] = styles.getPropertyValue(`--${name}`).trim();
    }
    colors.open = colors.info;
    pane.colors = colors;
    const paint = (name, height, drawPane) => {
      const canvas = prepare(canvases[name], height, colors);
      const result = drawPane(canvas, { ...pane, selected: pane.operation });
      const x = LEFT + pane.view.x(pane.cursor, canvas.width - LEFT);
      if (x >= LEFT) {
        canvas.context.fillStyle = colors.text;
        // The cursor must not cross the time labels.
        const top = name === "axis" ? 16 : 0;
        canvas.context.fillRect(Math.round(x), top, 1, height - top);
      }
      if (pane.range) {
        const [from, to] = pane.range.map((time) => LEFT + pane.view.x(time, canvas.width - LEFT));
        canvas.context.fillStyle = colors.ok;
        canvas.context.globalAlpha = 0.18;
        canvas.context.fillRect(from, 0, to - from, height);
        canvas.context.globalAlpha = 1;
      }
      return result;
    };
    paint("axis", 44, drawAxis);
    paint("latency", 110, drawLatency);
    paint("rate", 64, drawRate);
    paint("operations", Math.min(Math.max(24, 18 * pane.rowCount + 4), 160), drawOperations);
    pane.rows = paint("lanes", heightOf(pane.laneNames.length), drawLanes);
    performance.measure("frame", { start: begun, end: performance.now() });
  });
}

/// Clears a canvas, and sizes it for the screen's resolution.
function prepare(element, height, colors) {
  const width = element.parentElement.clientWidth;
  const scale = window.devicePixelRatio || 1;
  const [wide, tall] = [Math.round(width * scale), Math.round(height * scale)];
  if (element.width !== wide || element.height !== tall) {
    [element.width, element.height] = [wide, tall];
    element.style.height = `${height}px`;
  }
  const context = element.getContext("2d");
  context.setTransform(scale, 0, 0, scale, 0, 0);
  context.clearRect(0, 0, width, height);
  const rgb = (color) => [1, 3, 5].map((at) => parseInt(color.slice(at, at + 2), 16));
  return { context, width, height, colors, rgb };
}

/// Faults as bands behind a pane.
function shade(context, height) {
  const width = context.canvas.parentElement.clientWidth;
  context.fillStyle = pane.colors.fault;
  context.globalAlpha = 0.14;
  for (const { from, to } of pane.run.periods) {
    const left = Math.max(LEFT, LEFT + pane.view.x(from, width - LEFT));
    const right = LEFT + pane.view.x(to, width - LEFT);
    if (right > LEFT && left < width) context.fillRect(left, 0, Math.max(1, right - left), height);
  }
  context.globalAlpha = 1;
}

function setCursor(time) {
  pane.cursor = Math.min(Math.max(time, pane.view.start), pane.view.end);
  pane.view.reveal(pane.cursor);
  draw();
  showState();
}

/// Moves the cursor to the next or previous send or delivery.
function step(forward) {
  events ??= eventsOf(pane.run.messages);
  const { messages } = pane.run;
  const time = (event) => (event % 2 === 1 ? messages.end : messages.sent)[Math.floor(event / 2)];
  const at = lastIndex(events, (event) => (forward ? time(event) <= pane.cursor : time(event) < pane.cursor));
  const event = events[forward ? at + 1 : at];
  if (event !== undefined) setCursor(time(event));
}

function showState() {
  const { inFlight, faults } = stateAt(pane.run, eachBetween, pane.cursor);
  drawMoment(part("state"), pane.run, pane.cursor, inFlight, faults);
  records?.reveal?.(pane.cursor);
  logs?.reveal(pane.cursor);
  publish({ time: pane.cursor, message: pane.selected === null ? null : linkOf(pane.selected) });
}

/// Identifies a message for the embedding page.
function linkOf(row) {
  const { messages, head } = pane.run;
  const name = (host) => head.hosts[host].name;
  return { type: head.kinds[messages.kind[row]], from: name(messages.src[row]), to: name(messages.dest[row]), sent: messages.sent[row] };
}

/// Shows name-value pairs in the inspector, as text and never as markup.
function inspect(title, pairs) {
  const heading = Object.assign(document.createElement("h3"), { textContent: title });
  const list = document.createElement("dl");
  for (const [name, text] of pairs.filter(([, text]) => text !== null && text !== undefined)) {
    list.append(Object.assign(document.createElement("dt"), { textContent: name }), Object.assign(document.createElement("dd"), { textContent: plain(String(text)) }));
  }
  part("inspector").replaceChildren(heading, list);
}

async function selectMessage(row) {
  const { messages, head } = pane.run;
  events ??= eventsOf(messages);
  Object.assign(pane, { selected: row, operation: null, marks: relatives(messages, events, row) });
  relate();
  history.replaceState(null, "", `#m${messages.number[row]}`);
  setCursor(messages.sent[row]);
  const fate = messages.fate[row];
  const ended = fate === DELIVERED ? "delivered" : fate >= FIRST_REASON ? `dropped: ${head.reasons[fate - FIRST_REASON]}` : "in flight at the end";
  const counts = [0, 0, 0, 0];
  for (const mark of pane.marks) counts[mark]++;
  const pairs = [["fate", ended], ["sent", timeText(messages.sent[row], 6)], ["ended", fate ? timeText(messages.end[row], 6) : null], ["took", fate ? timeText(messages.end[row] - messages.sent[row]) : null], ["causes", counts[1]], ["effects", counts[2]]];
  const title = `${head.kinds[messages.kind[row]]} from ${labelOf(head.hosts[messages.src[row]])} to ${labelOf(head.hosts[messages.dest[row]])}`;
  inspect(title, pairs);
  const answer = await ask(`/detail/${address}?message=${messages.number[row]}`);
  if (!answer.ok || pane.selected !== row) return;
  const { body, claimed_src: claimed } = await answer.json();
  inspect(title, [...pairs, ["claimed sender", claimed], ["body", body]]);
}

async function selectOperation(bar, time = pane.run.operations.start[bar]) {
  const { operations, head } = pane.run;
  Object.assign(pane, { selected: null, marks: null, related: null, operation: bar });
  history.replaceState(null, "", `#op${operations.index[bar]}`);
  const isOpen = Number.isNaN(operations.end[bar]);
  setCursor(time);
  const pairs = [["outcome", OUTCOMES[operations.outcome[bar]]], ["invoked", timeText(operations.start[bar], 6)], ["took", isOpen ? null : timeText(operations.end[bar] - operations.start[bar])]];
  const process = operations.process[bar] < 0 ? "the nemesis" : `client ${operations.process[bar]}`;
  // Findings refer to an operation by the index of its invocation or of its completion.
  const entries = isOpen ? `operation ${operations.index[bar]}` : `history entries ${operations.index[bar]} and ${operations.endIndex[bar]}`;
  const title = `${head.functions[operations.f[bar]]} by ${process} (${entries})`;
  inspect(title, pairs);
  const answer = await ask(`/detail/${address}?operation=${operations.index[bar]}`);
  if (!answer.ok || pane.operation !== bar) return;
  const { value, result, error } = await answer.json();
  inspect(title, [...pairs, ["value", value], ["result", result], ["error", error]]);
}

function clearSelection() {
  Object.assign(pane, { selected: null, operation: null, marks: null, related: null });
  part("inspector").replaceChildren();
  draw();
}

/// Opens the target of the URL fragment: `#op12` is an operation by its history index, `#m7` a message, `#t900` a time
/// in nanoseconds, and `#host-n1` a node with its messages and its log.
function followHash() {
  const host = location.hash.match(/^#host-(.+)$/)?.[1];
  if (host !== undefined) return openHost(host);
  const [, kind, digits] = location.hash.match(/^#(op|m|t)(\d+)$/) ?? [];
  if (!kind) return;
  const number = Number(digits);
  const { messages, operations } = pane.run;
  if (kind === "t") {
    const span = Math.min(pane.view.length, Math.max(pane.view.length / 20, 1e8));
    pane.view.show(number - span / 2, number + span / 2);
    setCursor(number);
  } else if (kind === "m") {
    const row = messages.number.indexOf(number);
    if (row < 0) return missing(`There is no message ${digits} in this run`);
    const length = Math.max((messages.end[row] || messages.sent[row]) - messages.sent[row], 1e6);
    pane.view.show(messages.sent[row] - 5 * length, messages.sent[row] + 6 * length);
    selectMessage(row);
  } else {
    const bar = barOf(number);
    if (bar < 0) return missing(`There is no operation ${digits} in this run`);
    const length = Math.max((operations.end[bar] || pane.view.end) - operations.start[bar], 1e6);
    pane.view.show(operations.start[bar] - 2 * length, operations.start[bar] + 3 * length);
    selectOperation(bar);
  }
  root.scrollIntoView();
}

function missing(sentence) {
  const isCut = pane.run.head.trouble || Object.values(pane.run.head.omitted).some((count) => count > 0);
  setStatus(`${sentence}${isCut ? ", or it was omitted from the drawing" : ""}.`);
  root.scrollIntoView();
}

/// Shows only the messages of one node, and its log.
function openHost(encoded) {
  let name = encoded;
  try {
    name = decodeURIComponent(encoded);
  } catch {
    // Use the name without decoding it.
  }
  const host = pane.run.head.hosts.findIndex((host) => host.name === name);
  if (host < 0) return missing(`There is no node ${plain(name)} in this run`);
  part("host").value = String(host);
  applyFilter();
  logs.open(name);
  setStatus(`Only messages from and to ${name} are shown.`);
  draw();
  root.scrollIntoView();
}

/// Hit-tests a point of a pane. Returns its time, and the message row or operation bar there, if any.
function under(name, x, y) {
  const { view, run: { operations } } = pane;
  const width = canvases[name].parentElement.clientWidth;
  const time = view.time(Math.max(0, x - LEFT), width - LEFT);
  const row = name === "lanes" && pane.rows ? rowAt(pane, pane.rows, width, x, y) : null;
  let bar = null;
  if (name === "operations") {
    const tall = rowHeight(canvases[name].clientHeight, pane.rowCount);
    const near = (3 * (view.to - view.from)) / width;
    eachBetween(operations.start, operations.end, operations.blocks, time - near, time + near, (other) => {
      if (pane.rowsOf[other] === Math.floor((y - 2) / tall)) bar = other;
    });
  } else if (name === "latency") {
    const next = lowerBound(operations.start, time);
    const away = (other) => Math.abs(view.x(operations.start[other] - time + view.from, width - LEFT));
    const near = [next - 1, next].filter((other) => other >= 0 && other < operations.count && away(other) < 5);
    bar = near.sort((left, right) => away(left) - away(right))[0] ?? null;
  }
  return { time, row, bar };
}

function click(name, x, y) {
  const { time, row, bar } = under(name, x, y);
  if (row !== null) selectMessage(row);
  else if (bar !== null) selectOperation(bar);
  else setCursor(time);
}

/// Shows a tooltip for the item under the pointer.
function hover(name, x, y) {
  const hint = part("hint");
  const text = name ? hintOf(name, x, y) : "";
  hint.hidden = text === "";
  if (hint.hidden) return;
  hint.textContent = plain(text);
  const { clientWidth } = hint.parentElement;
  const left = Math.min(x + 14, clientWidth - hint.offsetWidth - 2);
  hint.style.transform = `translate(${Math.max(0, left)}px, ${canvases[name].offsetTop + y + 16}px)`;
}

function hintOf(name, x, y) {
  if (x < LEFT) return "";
  const { run: { head, messages, operations, periods } } = pane;
  const { time, row, bar } = under(name, x, y);
  if (row !== null) {
    const fate = messages.fate[row];
    const took = timeText(messages.end[row] - messages.sent[row]);
    const ended = fate === DELIVERED ? `arrived after ${took}` : fate >= FIRST_REASON ? `dropped: ${head.reasons[fate - FIRST_REASON]}` : "in flight at the end";
    return `${head.kinds[messages.kind[row]]}\n${labelOf(head.hosts[messages.src[row]])} → ${labelOf(head.hosts[messages.dest[row]])}, ${ended}`;
  }
  if (bar !== null) {
    const took = Number.isNaN(operations.end[bar]) ? "" : ` after ${timeText(operations.end[bar] - operations.start[bar])}`;
    return `${head.functions[operations.f[bar]]} by ${operations.process[bar] < 0 ? "the nemesis" : `client ${operations.process[bar]}`}\n${OUTCOMES[operations.outcome[bar]]}${took}`;
  }
  const period = name === "axis" ? periods.find(({ from, to }) => from <= time && time <= to) : null;
  return period ? `${period.text}\n${timeText(period.from)} to ${timeText(period.to)}` : "";
}

start().catch((error) => {
  part("status").textContent = `The run can't be drawn: ${error.message}. Its files are listed below.`;
});
