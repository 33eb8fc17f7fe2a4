// The cluster view: plays the run back on a ring of nodes, and lets the user select a message or a node.

import { Chosen } from "./chosen.js";
import { linksAt } from "./connections.js";
import { fateOf, titleOf, typeOf } from "./describe.js";
import { colorsOf, make, prepare, setText } from "./elements.js";
import { faultsOfMessage, faultsOfNode } from "./faults.js";
import { Layout } from "./layout.js";
import { Nodes } from "./nodes.js";
import { FLIGHT } from "./playback.js";
import { Player } from "./player.js";
import { dotAt, dotsAt, drawRing, Paths } from "./ring.js";
import { Scene } from "./scene.js";
import { partsOf } from "./states.js";
import { listEvents, Steps } from "./steps.js";

/** How long nodes take to change seats when a partition starts or ends, in milliseconds. */
const GLIDE_MS = 450;
/** The number of log lines of a selected node. */
const CHOSEN_LOG_LINES = 5;
/** A longer value may be cut off in a card, so the selected node shows it in full. */
const MAX_WORD = 9;
/** The maximum length of a label on the ring, in characters. */
const MAX_LABEL = 28;
/** The maximum number of message types that can be hidden. */
const MAX_TYPES = 40;

/** @param {string} type */
const requestOf = (type) => type.replace(/_ok$/, "");

export class Cluster {
  position = 0;
  dots = [];
  logs = new Map();
  /** The selected message with its body, or the selected node. */
  row = null;
  body = null;
  node = null;

  /**
   * `moved(time, isPlaying)` reports a new time. `chooseMessage(row)` and `clear()` ask the page to change its
   * selection.
   * @param {Part} part
   * @param {{ moved(time: number, isPlaying: boolean): void, chooseMessage(row: number): void, clear(): void }} page
   */
  constructor(part, page) {
    this.root = part("cluster");
    this.part = part;
    this.page = page;
    this.nodes = new Nodes(part, (node) => this.chooseNode(node));
    this.chosen = new Chosen(part);
    this.player = new Player(part, {
      advance: (seconds) => this.advance(seconds),
      seek: (time) => {
        this.seek(time);
        page.moved(time, false);
      },
      paused: () => this.moveTo(this.position),
    });
    this.items = [...this.root.querySelectorAll("[data-order]")];
    this.listen();
  }

  /**
   * Shows a run, or a longer version of the same run.
   * @param {Run} run
   * @param {Uint32Array} events
   */
  load(run, events) {
    const time = this.scene ? this.time : 0;
    this.scene = new Scene(run, events);
    const links = [...document.querySelectorAll(".headline a[href^='#op']")];
    this.steps = new Steps(
      this.items,
      run,
      links.map((link) => Number(link.getAttribute("href").slice(3))),
    );
    this.row = null;
    const { playback } = this.scene;
    this.hasPeerMessages = playback.neighbor(null, 0, true, (row) => !playback.hasClient(row)) !== null;
    this.position = playback.positionOf(time);
    this.listTypes(run.head.kinds);
    if (this.part("types").querySelector("input:not(:checked)")) this.filter(false);
    this.part("only-failure").parentElement.hidden = this.steps.key.length === 0;
    this.nodes.load(this.scene);
    this.resize();
  }

  get time() {
    return this.scene.playback.timeAt(this.position);
  }

  /**
   * Adds a checkbox per message type, which also applies to its replies.
   * @param {string[]} kinds
   */
  listTypes(kinds) {
    const types = [...new Set(kinds.map(requestOf))].filter((type) => type !== "init");
    for (const value of types.slice(this.part("types").childElementCount, MAX_TYPES)) {
      this.part("types").append(
        make("label", "", Object.assign(make("input"), { type: "checkbox", value, checked: true }), ` ${value}`),
      );
    }
  }

  /**
   * Shows only the messages of the failure, or those of the checked types. The moment stays the same.
   * @param {boolean} isFailure
   */
  filter(isFailure) {
    const { part, scene, time } = this;
    const order = scene.playback.orderAt(this.position);
    const types = [...part("types").querySelectorAll("input:not(:checked)")].map(({ value }) => value);
    const hidden = new Set(
      scene.run.head.kinds.flatMap((kind, number) => (types.includes(requestOf(kind)) ? [number] : [])),
    );
    scene.show({ hidden, steps: isFailure ? this.steps.key : [] });
    this.position = scene.playback.positionOf(time, order);
    part("only-failure").checked = isFailure;
    setText(part("shown"), isFailure ? "Failure only" : types.length > 0 ? "Some messages" : "All messages");
    this.draw();
  }

  leaveFailure() {
    if (this.scene.playback.isFailure) this.filter(false);
  }

  /** Plays the failure once. With reduced motion, shows its end. */
  replay() {
    if (this.steps.key.length === 0) return;
    this.clear();
    this.filter(true);
    this.moveTo(this.player.isStill ? this.scene.playback.stop : this.scene.playback.start);
    if (!this.player.isStill) this.player.play();
  }

  /**
   * Opens the view for the embedding page, at a time or shortly before a message.
   * @param {number | null} row
   * @param {number} time
   * @param {boolean} plays
   */
  open(row, time, plays) {
    this.seek(time);
    if (row !== null) this.page.chooseMessage(row);
    const isPlaying = plays && !this.player.isStill;
    this.moveTo(row !== null && isPlaying ? this.scene.playback.spanOf(row)[0] - FLIGHT / 2 : this.position);
    if (isPlaying) this.player.play();
  }

  offerFaults(canRerun) {
    this.chosen.canRerun = canRerun;
    this.draw();
  }

  listen() {
    const { root, part, player } = this;
    const actions = {
      k: () => this.toggle(),
      j: () => this.jump(false),
      l: () => this.jump(true),
      r: () => this.replay(),
      ",": () => this.step(false),
      ".": () => this.step(true),
      "<": () => player.changeSpeed(-1),
      ">": () => player.changeSpeed(1),
      Escape: () => this.clear(),
    };
    root.addEventListener("keydown", (event) => {
      // The space bar presses a button or opens a list if one has the focus.
      const action =
        actions[event.key === " " && event.target.matches("[data-part=ring], [type=range]") ? "k" : event.key];
      if (!action || event.ctrlKey || event.metaKey || event.altKey) return;
      event.preventDefault();
      action();
    });
    for (const button of root.querySelectorAll("[data-action]"))
      button.addEventListener("click", actions[button.dataset.action]);
    for (const [index, item] of this.items.entries())
      item.addEventListener("click", () => this.showStep(this.steps.all[index]));
    part("only-failure").addEventListener("change", ({ target }) => this.filter(target.checked));
    part("types").addEventListener("change", () => this.filter(false));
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
    const { start, stop, isFailure } = this.scene.playback;
    if (this.position >= stop && isFailure) this.filter(false);
    else if (this.position >= stop) this.position = start;
    this.player.play();
  }

  advance(seconds) {
    const { stop, speed } = this.scene.playback;
    this.position = Math.min(this.position + speed * seconds, stop);
    this.paint();
    this.page.moved(this.time, true);
    return this.position < stop;
  }

  /** @param {boolean} isForward */
  jump(isForward) {
    this.moveTo(this.scene.eventFrom(this.position, isForward, this.steps.key) ?? this.position);
  }

  /** Shows a time, without reporting it to the page. */
  seek(time) {
    this.player.pause();
    this.leaveFailure();
    this.position = this.scene.playback.positionOf(time);
    this.draw();
  }

  moveTo(position) {
    this.player.pause();
    this.position = Math.min(Math.max(position, 0), this.scene.playback.length);
    this.draw();
    this.page.moved(this.time, false);
  }

  /** Selects the next or previous message that passes. By default, these are the shown messages between nodes. */
  step(
    isForward,
    passes = (row) => this.scene.playback.isShown(row) && !(this.hasPeerMessages && this.scene.playback.hasClient(row)),
  ) {
    this.leaveFailure();
    const row = this.scene.playback.neighbor(
      this.isVisible(this.row) ? this.row : null,
      this.position,
      isForward,
      passes,
    );
    if (row !== null) this.page.chooseMessage(row);
  }

  /** @param {number | null} row */
  isVisible(row) {
    const rows = [];
    this.scene.playback.eachVisible(this.position, (other) => rows.push(other));
    return rows.includes(row);
  }

  /** @param {Step & { isKey: boolean }} step */
  showStep(step) {
    this.clear();
    if (step.isKey !== this.scene.playback.isFailure) this.filter(step.isKey);
    this.moveTo(this.scene.playback.spanOfStep(step)[1]);
  }

  /** Selects a message, or none. The playback moves only if the message is not visible. */
  showMessage(row) {
    Object.assign(this, { row, node: null, body: null });
    if (row === null) return this.draw();
    if (!this.scene.playback.isShown(row)) {
      for (const box of this.part("types").elements) box.checked = true;
      this.filter(false);
    }
    this.moveTo(this.isVisible(row) ? this.position : this.scene.playback.middleOf(row));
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
    const hasCards = hasStates || bands.some(({ band }) => band.host !== undefined);
    this.layout = new Layout(clientWidth, clientHeight, nodes.length, hasCards);
    this.colors = colorsOf(this.root);
    this.paths = this.glide = this.steps.current = null;
    this.player.drawAxis(this.scene.run, this.steps.key, this.scene.changes);
    this.draw();
  }

  /** Paints before the next frame. Playback paints every frame anyway, unless motion is reduced. */
  draw() {
    if (this.isDrawing || !this.scene || (this.player.isPlaying && !this.player.isStill)) return;
    this.isDrawing = true;
    requestAnimationFrame(() => {
      this.isDrawing = false;
      this.paint();
    });
  }

  /** Puts the nodes on their seats. During playback they glide there. */
  arrange(division) {
    const now = performance.now();
    if (this.paths?.division === division && !this.glide) return;
    const { layout, player } = this;
    if (this.paths && this.paths.division !== division) this.glide = { since: now, from: this.paths.points };
    const share =
      this.glide && player.isPlaying && !player.isStill ? Math.min(1, (now - this.glide.since) / GLIDE_MS) : 1;
    const eased = share * share * (3 - 2 * share);
    const points = division.seats.map((seat, node) => {
      const to = layout.pointAt(seat);
      const from = this.glide?.from[node] ?? to;
      return { x: from.x + (to.x - from.x) * eased, y: from.y + (to.y - from.y) * eased };
    });
    if (share === 1) this.glide = null;
    this.paths = new Paths(this.scene, layout, points, division);
    this.nodes.place(layout, points);
  }

  paint() {
    const begun = performance.now();
    const { scene, part, position, time, layout, row: selected } = this;
    const { nodes, faults, division } = scene.at(position);
    this.arrange(division);
    const isHighlighted = (row) => row === selected || this.steps.rows.has(row);
    this.dots = dotsAt(this.paths, position, this.player.isStill, isHighlighted);
    const canvas = prepare(part("traffic"), layout.width, layout.height, this.colors);
    const labelOf = (row, isDropped) => this.labelOf(row, isDropped);
    drawRing(canvas, this.paths, this.dots, { links: linksAt(scene.run, time), selected, isHighlighted, labelOf });
    this.nodes.show(nodes, this.steps.show(scene.playback, position), this.node);
    const isOmitted = scene.run.gaps.some(([from, to]) => from < time && time < to);
    setText(
      part("caption"),
      [...faults, ...(isOmitted ? ["the messages of this period are omitted from this file"] : [])].join("; "),
    );
    if (this.items.length === 0) listEvents(part("events"), scene, position);
    this.player.showTime(time);
    this.chosen.show(
      selected !== null
        ? this.describeMessage(selected)
        : this.node !== null
          ? this.describeNode(nodes[this.node])
          : null,
    );
    performance.measure("ring", { start: begun, end: performance.now() });
  }

  labelOf(row, isDropped) {
    const type = typeOf(this.scene.run, row);
    const short = type.length > MAX_LABEL ? `${type.slice(0, MAX_LABEL - 1)}…` : type;
    return isDropped ? `${short} dropped` : short;
  }

  /** What decides which faults are possible. */
  get settings() {
    const { limit, clock } = this.root.dataset;
    return {
      limit: limit ? Number(limit) : Infinity,
      isDeterministic: clock === "virtual",
      nodeCount: this.scene.nodes.length,
    };
  }

  describeMessage(row) {
    const { run } = this.scene;
    return {
      title: titleOf(run, row),
      summary: fateOf(run, row),
      lines: this.body ? [this.body] : [],
      ...faultsOfMessage(run, row, this.settings),
    };
  }

  describeNode({ status, state }) {
    const { scene, node, time } = this;
    const log = this.logs.get(scene.nodes[node]);
    const lines = [
      ...partsOf(state)
        .entries.filter(([, text]) => text.length > MAX_WORD)
        .map((entry) => entry.join(": ")),
      ...(log?.before(log.countAt(time), CHOSEN_LOG_LINES) ?? []),
    ];
    const seconds = Number(this.part("chosen-seconds").value);
    const summary = status === "absent" ? "not started yet" : status;
    return {
      title: scene.nameOf(node),
      summary,
      lines,
      hasDuration: true,
      ...faultsOfNode(scene.nameOf(node), status, time, seconds, this.settings),
    };
  }
}
