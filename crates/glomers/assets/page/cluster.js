// The cluster view: plays the run back on a ring of nodes, and lets the user select a message or a node.

import { Chosen } from "./chosen.js";
import { linksAt } from "./connections.js";
import { fateOf, titleOf, typeOf } from "./describe.js";
import { colorsOf, prepare, setText } from "./elements.js";
import { faultsOfMessage, faultsOfNode } from "./faults.js";
import { Layout } from "./layout.js";
import { Nodes } from "./nodes.js";
import { BRIEF, FLIGHT } from "./playback.js";
import { Player } from "./player.js";
import { Paths, dotAt, dotsAt, drawRing } from "./ring.js";
import { Scene, entriesOf } from "./scene.js";

/// How long nodes take to change seats when a partition starts or ends, in milliseconds.
const GLIDE_MS = 450;
/// The number of log lines of a selected node.
const CHOSEN_LOG_LINES = 5;
/// The maximum length of a label on the ring, in characters.
const MAX_LABEL = 28;

export class Cluster {
  /// `moved(time, isPlaying)` reports a new time. `chooseMessage(row)` and `clear()` ask the page to change its selection.
  constructor(root, part, page) {
    Object.assign(this, { root, part, page, position: 0, dots: [], logs: new Map(), row: null, node: null, body: null, isDrawing: false });
    this.nodes = new Nodes(part("nodes"), (node) => this.chooseNode(node));
    this.chosen = new Chosen(part);
    this.player = new Player(part, {
      advance: (seconds) => this.advance(seconds),
      seek: (time) => {
        this.seek(time);
        page.moved(time, false);
      },
      paused: () => this.moveTo(this.position),
    });
    this.steps = [...root.querySelectorAll("[data-order]")];
    this.listen();
  }

  /// Shows a run, or a longer version of the same run. `trail` has the rows of the messages that led to the failure.
  load(run, events, trail) {
    const time = this.scene ? this.time : null;
    this.scene = new Scene(run, events);
    this.trail = trail;
    const numbers = this.steps.map(({ dataset }) => Number(dataset.message));
    this.highlighted = new Set(trail.filter((row) => numbers.includes(run.messages.number[row])));
    this.row = null;
    const { playback, nodes } = this.scene;
    this.hasPeerMessages = playback.neighbor(null, 0, true, (row) => !playback.hasClient(row)) !== null;
    this.stepPositions = this.steps.map(({ dataset }) => playback.positionOf(Number(dataset.time), Number(dataset.order)));
    this.position = time === null ? this.opening() : playback.positionOf(time);
    this.part("ring").classList.toggle("crowded", nodes.length > 9);
    this.nodes.load(this.scene);
    this.resize();
  }

  get time() {
    return this.scene.playback.timeAt(this.position);
  }

  /// The position just before the first step of the failure that involves a host, or else the start of the workload.
  opening() {
    const first = this.steps.findIndex(({ dataset }) => dataset.message !== undefined);
    const start = this.scene.playback.positionOf(0);
    return Math.max(start, (this.stepPositions[Math.max(first, 0)] ?? 0) - BRIEF);
  }

  showLogs(logs) {
    this.logs = logs;
    this.resize();
  }

  /// Opens the view for the embedding page: shortly before a message or a time if one is given.
  open(row, time, plays) {
    const { playback } = this.scene;
    if (row !== null) this.page.chooseMessage(row);
    const target = row !== null ? playback.spanOf(row)[0] : time === undefined ? null : playback.positionOf(time);
    const isPlaying = plays && !this.player.isStill;
    if (target === null) this.moveTo(this.opening());
    else if (isPlaying || row === null) this.moveTo(target - (isPlaying ? FLIGHT / 2 : 0));
    this.root.scrollIntoView();
    if (isPlaying) this.player.play();
  }

  offerFaults(canRerun) {
    this.chosen.canRerun = canRerun;
    this.draw();
  }

  listen() {
    const { root, part, player } = this;
    const actions = {
      k: () => this.toggle(), ",": () => this.step(false), ".": () => this.step(true),
      "<": () => player.changeSpeed(-1), ">": () => player.changeSpeed(1), Escape: () => this.clear(),
    };
    root.addEventListener("keydown", (event) => {
      // The space bar presses a button or opens a list if one has the focus.
      const action = actions[event.key === " " && event.target.matches("[data-part=ring], input") ? "k" : event.key];
      if (!action || event.ctrlKey || event.metaKey || event.altKey) return;
      event.preventDefault();
      action();
    });
    for (const button of root.querySelectorAll("[data-action]")) button.addEventListener("click", actions[button.dataset.action]);
    this.steps.forEach((step, index) => step.querySelector("button").addEventListener("click", () => this.showStep(index)));
    part("chosen-seconds").addEventListener("change", () => this.draw());
    const canvas = part("traffic");
    const under = ({ offsetX, offsetY }) => dotAt(this.dots, offsetX, offsetY);
    // A moving message would be gone by the end of a click.
    canvas.addEventListener("pointerdown", (event) => {
      const dot = under(event);
      if (dot) this.page.chooseMessage(dot.row);
      else if (event.pointerType === "mouse" && player.isPlaying) player.pause();
      else if (event.pointerType === "mouse") this.clear();
    });
    canvas.addEventListener("pointermove", (event) => {
      const dot = under(event);
      canvas.classList.toggle("pointing", dot !== null);
      canvas.title = dot ? titleOf(this.scene.run, dot.row) : "";
    });
    new ResizeObserver(() => this.resize()).observe(part("ring"));
    matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => this.resize());
  }

  toggle() {
    if (this.player.isPlaying) return this.player.pause();
    if (this.position >= this.scene.playback.length) this.position = this.scene.playback.positionOf(0);
    this.player.play();
  }

  advance(seconds) {
    this.position = Math.min(this.position + seconds, this.scene.playback.length);
    this.paint();
    this.page.moved(this.time, true);
    return this.position < this.scene.playback.length;
  }

  /// Shows a time, without reporting it to the page.
  seek(time) {
    this.player.pause();
    this.position = this.scene.playback.positionOf(time);
    this.draw();
  }

  moveTo(position) {
    this.player.pause();
    this.position = Math.min(Math.max(position, 0), this.scene.playback.length);
    this.draw();
    this.page.moved(this.time, false);
  }

  /// Selects the next or previous message. By default, it skips those of clients unless they led to the failure.
  step(isForward, passes = (row) => !this.hasPeerMessages || !this.scene.playback.hasClient(row) || this.highlighted.has(row)) {
    const row = this.scene.playback.neighbor(this.isMoving(this.row) ? this.row : null, this.position, isForward, passes);
    if (row !== null) this.page.chooseMessage(row);
  }

  isMoving(row) {
    const [from, to] = row === null ? [] : this.scene.playback.spanOf(row);
    return from < this.position && this.position < to;
  }

  showStep(index) {
    const row = this.scene.run.messages.number.indexOf(Number(this.steps[index].dataset.message));
    if (row >= 0) return this.page.chooseMessage(row);
    this.clear();
    this.moveTo(this.stepPositions[index]);
  }

  /// Selects a message, or none. The playback moves only if the message is not visible.
  showMessage(row) {
    Object.assign(this, { row, node: null, body: null });
    if (row === null) return this.draw();
    let isVisible = false;
    this.scene.playback.eachVisible(this.position, (other) => (isVisible ||= other === row));
    this.moveTo(isVisible ? this.position : this.scene.playback.middleOf(row));
  }

  showBody(body) {
    this.body = body;
    this.draw();
  }

  chooseNode(node) {
    const isSelected = node === this.node;
    this.clear();
    this.node = isSelected ? null : node;
    this.player.pause();
  }

  clear() {
    // The panel is about to be hidden.
    if (this.part("chosen").contains(document.activeElement)) this.part("ring").focus({ preventScroll: true });
    this.page.clear();
  }

  resize() {
    if (!this.scene) return;
    const { clientWidth, clientHeight } = this.part("ring");
    const { nodes, hasStates, bands } = this.scene;
    const hasCards = hasStates || this.logs.size > 0 || bands.some(({ band }) => band.host !== undefined);
    this.layout = new Layout(clientWidth, clientHeight, nodes.length, hasCards);
    this.colors = colorsOf(this.root);
    this.paths = this.glide = null;
    this.player.drawAxis(this.scene.run, this.trail);
    this.draw();
  }

  /// Paints before the next frame. Playback paints every frame anyway, unless motion is reduced.
  draw() {
    if (this.isDrawing || !this.scene || (this.player.isPlaying && !this.player.isStill)) return;
    this.isDrawing = true;
    requestAnimationFrame(() => {
      this.isDrawing = false;
      this.paint();
    });
  }

  /// Puts the nodes on their seats. During playback they glide there.
  arrange(division) {
    const now = performance.now();
    if (this.paths?.division === division && !this.glide) return;
    const { layout, player } = this;
    if (this.paths && this.paths.division !== division) this.glide = { since: now, from: this.paths.points };
    const share = this.glide && player.isPlaying && !player.isStill ? Math.min(1, (now - this.glide.since) / GLIDE_MS) : 1;
    const eased = share * share * (3 - 2 * share);
    const points = division.seats.map((seat, node) => {
      const to = layout.pointAt(seat);
      const from = this.glide?.from[node] ?? to;
      return { x: from.x + (to.x - from.x) * eased, y: from.y + (to.y - from.y) * eased };
    });
    if (share === 1) this.glide = null;
    this.paths = new Paths(this.scene, layout, points, division);
    this.nodes.place(layout, points, division.seats);
  }

  paint() {
    const begun = performance.now();
    const { scene, part, position, time, layout, row: selected } = this;
    const { nodes, faults, division } = scene.at(position);
    this.arrange(division);
    const isHighlighted = (row) => row === selected || this.highlighted.has(row);
    this.dots = dotsAt(this.paths, position, this.player.isStill, isHighlighted);
    const canvas = prepare(part("traffic"), layout.width, layout.height, this.colors);
    const labelOf = (row, isDropped) => this.labelOf(row, isDropped);
    drawRing(canvas, this.paths, this.dots, { links: linksAt(scene.run, time), selected, isHighlighted, labelOf });
    this.nodes.show(nodes, time, (node) => this.logs.get(scene.nodes[node]), this.node);
    const isOmitted = scene.run.gaps.some(([from, to]) => from < time && time < to);
    setText(part("caption"), [...faults, ...(isOmitted ? ["the messages of this period are omitted from this file"] : [])].join("; "));
    this.player.showTime(time);
    const current = this.stepPositions.findLastIndex((start) => start - BRIEF <= position);
    this.steps.forEach((step, index) => step.classList.toggle("current", index === current));
    this.chosen.show(selected !== null ? this.describeMessage(selected) : this.node !== null ? this.describeNode(nodes[this.node]) : null);
    performance.measure("ring", { start: begun, end: performance.now() });
  }

  labelOf(row, isDropped) {
    const type = typeOf(this.scene.run, row);
    const short = type.length > MAX_LABEL ? `${type.slice(0, MAX_LABEL - 1)}…` : type;
    return isDropped ? `${short} dropped` : short;
  }

  /// What decides which faults are possible.
  get settings() {
    const { limit, clock } = this.root.dataset;
    return { limit: limit ? Number(limit) : Infinity, isDeterministic: clock === "virtual", nodeCount: this.scene.nodes.length };
  }

  describeMessage(row) {
    const { run } = this.scene;
    return { title: titleOf(run, row), summary: fateOf(run, row), lines: this.body ? [this.body] : [], ...faultsOfMessage(run, row, this.settings) };
  }

  describeNode({ status, state }) {
    const { scene, node, time } = this;
    const log = this.logs.get(scene.nodes[node]);
    const lines = [...entriesOf(state).map((entry) => entry.join(": ")), ...(log?.before(log.countAt(time), CHOSEN_LOG_LINES) ?? [])];
    const seconds = Number(this.part("chosen-seconds").value);
    const summary = status === "absent" ? "not started yet" : status;
    return { title: scene.nameOf(node), summary, lines, hasDuration: true, ...faultsOfNode(scene.nameOf(node), status, time, seconds, this.settings) };
  }
}
