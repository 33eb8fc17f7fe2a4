// The run page: loads the run's data, draws its panes on one time axis, and keeps one time and one selection for the
// panes and the cluster view.

import { eventsOf, relatives } from "./causality.js";
import { showChecker } from "./checker.js";
import { Cluster } from "./cluster.js";
import { drawConnections, factsOf, heightOfRoutes, listConnections, routeOf, routesOf } from "./connections.js";
import { decode, plain } from "./data.js";
import { operationOf, timesOf, titleOf } from "./describe.js";
import { Selection } from "./detail.js";
import { colorsOf, definitions, make, prepare } from "./elements.js";
import { find } from "./faults.js";
import { fill, hiddenHosts, lanesOf, passing, searchBodies } from "./filter.js";
import { listenToParent, send } from "./frame.js";
import { listen } from "./input.js";
import { drawLanes, heightOf, LEFT } from "./lanes.js";
import { follow } from "./live.js";
import { drawLogs, heightOfLogs, timedLogs } from "./logs.js";
import { MergedLog } from "./merged.js";
import { hintOf, under } from "./pointing.js";
import { bytesAt, showHistory } from "./records.js";
import { Rows } from "./rows.js";
import { drawAxis, drawLatency, drawOperations, drawRate } from "./series.js";
import { ask } from "./source.js";
import { showTab } from "./tabs.js";
import { timeText, View } from "./view.js";

const NO_SELECTION = { selected: null, operation: null, connection: null, marks: null, related: null };

const root = document.getElementById("explorer");
/** @type {Part} */
const part = (name) => root.querySelector(`[data-part="${name}"]`);
const address = root.dataset.run;
const isService = "service" in root.dataset;
/**
 * What the panes draw: the run, the visible range, the filter and the selection.
 * @type {Record<string, any>}
 */
const pane = { ...NO_SELECTION, cursor: 0, rows: null, range: null, isTrail: false, logs: new Map() };
const canvases = {};
let events = null;
let [records, bodies] = [null, { numbers: null, sentence: "" }];
let isDrawing = false;
const cluster = new Cluster(part, { moved, chooseMessage: selectMessage, clear: clearSelection });
const log = new MergedLog(part, setCursor);
const showConnections = listConnections(part, selectConnection);

async function read() {
  const run = decode((await bytesAt(`/data/${address}`)).buffer);
  const before = pane.view;
  Object.assign(pane, {
    run,
    view: new View(run.head.end_ns, draw, run.head.start_ns),
    shade,
    routes: routesOf(run.head),
    ...NO_SELECTION,
  });
  // A full view follows a live run; a zoomed view stays put.
  if (before && before.to - before.from < before.length) pane.view.show(before.from, before.to);
  Object.assign(pane, rowsOfClients(run.operations));
  events = eventsOf(run.messages);
  fill(part, run.head);
  applyFilter();
  cluster.load(run, events);
  pane.steps = cluster.steps.key;
  pane.trail = cluster.steps.all.flatMap(({ rows }) => rows).sort((left, right) => left - right);
  showConnections(run);
  const { messages, operations, events: others } = run.head.omitted;
  const omitted = messages + operations + others;
  const note = omitted
    ? `This run is too large to draw in full. Omitted: ${messages} messages, ${operations} operations, ${others} events. `
    : "";
  const isRunning = root.dataset.state === "running";
  setStatus(`${note}${run.head.trouble && !isRunning ? `The drawing is incomplete: ${plain(run.head.trouble)}` : ""}`);
}

async function readRows() {
  const rows = await new Rows(await bytesAt(`/rows/${address}`)).index();
  pane.logs = cluster.logs = timedLogs(rows, pane.run.head.hosts);
  draw();
  await log.load(pane.run, rows);
  return rows;
}

/** Opens the log at its focus or at the page's moment. Without times, it opens at the end of the blamed node's log. */
async function openLog(isLinked) {
  const { head, hosts } = await readRows();
  const blamed = head.hosts.findIndex((name) => `${name}.log` === root.dataset.log);
  if (isService && !isLinked) log.choose(head.focus ?? 0);
  else if (!log.reveal(pane.cursor)) log.select(hosts.lastIndexOf(blamed));
}

function setStatus(sentence) {
  part("status").textContent = sentence;
}

async function start() {
  for (const canvas of part("panes").querySelectorAll("canvas")) canvases[canvas.dataset.part] = canvas;
  await read();
  const actions = {
    "+": () => pane.view.zoom(0.7),
    "=": () => pane.view.zoom(0.7),
    "-": () => pane.view.zoom(1 / 0.7),
    ArrowLeft: () => pane.view.pan(-0.15),
    ArrowRight: () => pane.view.pan(0.15),
    Home: showAll,
    t: showTrail,
    ",": () => cluster.step(false, pane.isVisible),
    ".": () => cluster.step(true, pane.isVisible),
    Escape: clearSelection,
  };
  const choose = (range) => {
    pane.range = range;
    draw();
  };
  listen(root, canvases, { viewOf: () => pane.view, actions, click, hover, choose });
  part("filter").addEventListener("change", () =>
    filter().catch((error) => setStatus(`The search failed: ${error.message}.`)),
  );
  part("filter").addEventListener("submit", (event) => event.preventDefault());
  addEventListener("hashchange", followHash);
  // A second click on a link does not change the URL, but must still jump to its target.
  addEventListener("click", ({ target }) => {
    if (target instanceof Element && target.closest("a[href^='#']")?.getAttribute("href") === location.hash)
      followHash();
  });
  new ResizeObserver(draw).observe(part("panes"));
  matchMedia("(prefers-color-scheme: dark)").addEventListener("change", draw);
  for (const step of part("log-panel").querySelectorAll("[data-time]"))
    step.addEventListener("click", () => log.open(Number(step.dataset.time), step.title));
  moved(cluster.time, false);
  const isLinked = /^#(op\d|m\d|t\d|host-)/.test(location.hash);
  const opened = openLog(isLinked).catch((error) => {
    part("log-count").textContent = `The log can't be read: ${error.message}.`;
  });
  if (isLinked || isService) await opened;
  if (isLinked) followHash();
  else if (!isService) cluster.replay();
  performance.mark("drawn");
  const { start_ns, end_ns, hosts } = pane.run.head;
  send("ready", {
    start: start_ns,
    end: end_ns,
    nodes: hosts.filter(({ role }) => role === "node").map(({ name }) => name),
  });
  const failed = (error) => (part("history-count").textContent = `The history can't be read: ${error.message}.`);
  records = await showHistory(part, address, chooseEntry).catch(failed);
  records?.reveal?.(pane.cursor);
  if (root.dataset.state !== "running") return showChecker(part("checker"), root.dataset, pane.run.operations.count);
  follow(
    address,
    async () => {
      await Promise.all([read().then(readRows), records?.read?.()]).catch((error) =>
        setStatus(`The run can't be read: ${error.message}.`),
      );
      draw();
      records?.reveal?.(pane.cursor);
    },
    () =>
      part("status").replaceChildren(
        "The run has ended. ",
        Object.assign(make("a", "", "Show its verdict"), { href: location.pathname }),
      ),
  );
}

function chooseEntry({ index, time }) {
  const { index: starts, endIndex } = pane.run.operations;
  const bar = Math.max(starts.indexOf(index), endIndex.indexOf(index));
  if (bar >= 0) selectOperation(bar, time);
  else setCursor(time);
}

function showAll() {
  pane.isTrail = false;
  applyFilter();
  setStatus("");
  pane.view.show(pane.view.start, pane.view.end);
}

/** Shows the messages of the trail, and nothing else. */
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

/** Assigns each client a row of the operations pane. After an unknown outcome, a new client takes over the row. */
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
  const numbers = pane.isTrail ? new Set(pane.trail.map((row) => pane.run.messages.number[row])) : bodies.numbers;
  const passes = passing(pane.run.messages, { kind, from, to, host, onlyDropped: part("dropped").checked, numbers });
  Object.assign(pane, lanesOf(pane.run, part("clients").checked, hiddenHosts(part)));
  const {
    lanes,
    run: { messages },
  } = pane;
  pane.isVisible = (row) => lanes[messages.src[row]] >= 0 && lanes[messages.dest[row]] >= 0 && passes(row);
  pane.selection = new Selection(messages, pane.isVisible);
  relate();
}

/** Collects the causes and effects of the selected message. */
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

/** Draws all panes before the next frame. */
function draw() {
  if (isDrawing) return;
  isDrawing = true;
  requestAnimationFrame(() => {
    isDrawing = false;
    if (part("panes").clientWidth === 0) return;
    const begun = performance.now();
    const colors = colorsOf(root);
    pane.colors = colors;
    const paint = (name, height, drawPane) => {
      canvases[name].hidden = height === 0;
      if (height === 0) return null;
      const canvas = prepare(canvases[name], canvases[name].parentElement.clientWidth, height, colors);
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
    paint("latency", 84, drawLatency);
    paint("rate", 48, drawRate);
    paint("operations", Math.min(Math.max(24, 18 * pane.rowCount + 4), 160), drawOperations);
    paint("connections", heightOfRoutes(pane.routes), drawConnections);
    paint("logged", heightOfLogs(pane.logs), drawLogs);
    pane.rows = paint("lanes", heightOf(pane.laneNames.length), drawLanes);
    performance.measure("frame", { start: begun, end: performance.now() });
  });
}

/** Faults as bands behind a pane. */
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
  cluster.seek(time);
  moved(time, false);
}

/** Follows the time of the cluster view. The other tabs follow when playback pauses. */
function moved(time, isPlaying) {
  pane.cursor = Math.min(Math.max(time, pane.view.start), pane.view.end);
  send("moved", { time });
  if (isPlaying) return;
  pane.view.reveal(pane.cursor);
  draw();
  records?.reveal?.(pane.cursor);
  log.reveal(pane.cursor);
}

/** Replaces the selection. */
function select(selection) {
  Object.assign(pane, NO_SELECTION, selection);
  relate();
  cluster.showMessage(pane.selected);
}

/** Records the selection in the URL. In a frame, a relative URL may be resolved against the parent's. */
function setFragment(fragment) {
  history.replaceState(null, "", new URL(fragment, location.href));
}

function inspect(title, pairs) {
  part("inspector").replaceChildren(
    make("h3", "", title),
    definitions(pairs.map(([name, value]) => [name, typeof value === "string" ? plain(value) : value])),
  );
}

async function selectMessage(row) {
  const {
    run,
    run: { messages, head },
  } = pane;
  select({ selected: row, marks: relatives(messages, events, row) });
  const counts = [0, 0, 0, 0];
  for (const mark of pane.marks) counts[mark]++;
  const [title, pairs] = [titleOf(run, row), [...timesOf(run, row), ["causes", counts[1]], ["effects", counts[2]]]];
  if (messages.bytes?.[row]) {
    const connection = head.connections?.[messages.connection[row]];
    if (connection) return inspect(title, [...pairs, ["connection", routeOf(head, connection)]]);
    return inspect(title, [...pairs, ["sent to", head.kinds[messages.kind[row]]]]);
  }
  setFragment(`#m${messages.number[row]}`);
  inspect(title, pairs);
  const answer = await ask(`/detail/${address}?message=${messages.number[row]}`);
  const { body, claimed_src: claimed } = answer.ok ? await answer.json() : {};
  if (body === undefined || pane.selected !== row) return;
  inspect(title, [...pairs, ["claimed sender", claimed], ["body", body]]);
  cluster.showBody(plain(body));
}

async function selectOperation(bar, time = pane.run.operations.start[bar]) {
  const { operations } = pane.run;
  select({ operation: bar });
  setFragment(`#op${operations.index[bar]}`);
  setCursor(time);
  const { name, entries, outcome, took } = operationOf(pane.run, bar);
  const [title, pairs] = [
    `${name} (${entries})`,
    [
      ["outcome", outcome],
      ["invoked", timeText(operations.start[bar], 6)],
      ["took", took],
    ],
  ];
  inspect(title, pairs);
  const answer = await ask(`/detail/${address}?operation=${operations.index[bar]}`);
  if (!answer.ok || pane.operation !== bar) return;
  const { value, result, error } = await answer.json();
  inspect(title, [...pairs, ["value", value], ["result", result], ["error", error]]);
}

function selectConnection(connection, time = connection.holds[0]?.[0] ?? connection.opened_ns) {
  select({ connection });
  setCursor(time);
  inspect(`Connection ${routeOf(pane.run.head, connection)}`, factsOf(pane.run.head, connection));
}

function clearSelection() {
  select({});
  part("inspector").replaceChildren();
  draw();
}

/**
 * Opens the target of the URL fragment: `#op12` is an operation by its history index, `#m7` a message, `#t900` a time
 * in nanoseconds, and `#host-n1` a node with its messages and its log.
 */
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
    selectOperation(bar, isService && operations.index[bar] !== number ? operations.end[bar] : operations.start[bar]);
  }
  openTab(isService ? "logs" : kind === "op" ? "timeline" : "cluster");
}

function missing(sentence) {
  const isCut = pane.run.head.trouble || Object.values(pane.run.head.omitted).some((count) => count > 0);
  setStatus(`${sentence}${isCut ? ", or it was omitted from the drawing" : ""}.`);
}

/** Shows only the messages of one node, and its log. */
function openHost(encoded) {
  let name = encoded;
  try {
    name = decodeURIComponent(encoded);
  } catch {
    // Use the name without decoding it.
  }
  const host = pane.run.head.hosts.findIndex((host) => host.name === name);
  if (host < 0) return missing(`There is no node ${plain(name)} in this run`);
  log.showHost(name);
  if (isService) return openTab("logs");
  part("host").value = String(host);
  applyFilter();
  setStatus(`Only messages from and to ${name} are shown.`);
  draw();
  openTab("timeline");
}

function click(name, x, y) {
  const { time, row, bar, connection, logged } = under(pane, canvases[name], x, y);
  if (logged) {
    openTab("logs");
    log.open(logged.time, `log ${pane.run.head.hosts[logged.host].name}`);
  } else if (row !== null) selectMessage(row);
  else if (bar !== null) selectOperation(bar);
  else if (connection) selectConnection(connection, time);
  else setCursor(time);
}

/** Shows a tooltip for the item under the pointer. */
function hover(name, x, y) {
  const hint = part("hint");
  const text = name ? hintOf(pane, canvases[name], x, y) : "";
  hint.hidden = text === "";
  if (hint.hidden) return;
  hint.textContent = plain(text);
  const { clientWidth } = hint.parentElement;
  const left = Math.min(x + 14, clientWidth - hint.offsetWidth - 2);
  hint.style.transform = `translate(${Math.max(0, left)}px, ${canvases[name].offsetTop + y + 16}px)`;
}

/** @param {string} name */
function openTab(name) {
  cluster.player.pause();
  showTab(name);
}

for (const tab of part("tabs").children) tab.addEventListener("click", () => openTab(tab.value));
listenToParent({
  host: ({ faults }) => cluster.offerFaults(Boolean(faults)),
  open: ({ time, play, message }) =>
    pane.run && cluster.open(message ? find(pane.run, message) : null, time ?? 0, Boolean(play)),
});
start().catch((error) => {
  part("status").textContent = `The run can't be drawn: ${error.message}. The tab Files has its files.`;
  send("ready", { start: 0, end: 0, nodes: [] });
});
