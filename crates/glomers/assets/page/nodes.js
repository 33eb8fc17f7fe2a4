// The nodes of the cluster view: a button on the ring for each, and beside it a card with its state and its latest log
// lines. An element is touched only when its content changes.

import { make } from "./elements.js";
import { CARD_LINE } from "./layout.js";
import { entriesOf } from "./scene.js";

/// A card shows at most this many log lines, and none if it is narrower than this many pixels.
const [MAX_LOG_LINES, MIN_LOG_WIDTH] = [3, 100];
/// Above this many nodes, a card's position no longer identifies its node, so the card shows the node's name.
const MAX_UNNAMED = 12;

export class Nodes {
  /// `choose(node)` is called when the user selects a node.
  constructor(element, choose) {
    Object.assign(this, { element, choose, items: [], services: [] });
    // The nodes share one stop of the Tab key, and the arrow keys move between them.
    element.addEventListener("keydown", (event) => {
      const step = { ArrowRight: 1, ArrowDown: 1, ArrowLeft: -1, ArrowUp: -1 }[event.key];
      const node = this.items.findIndex(({ button }) => button === event.target);
      if (!step || node < 0 || event.altKey || event.ctrlKey || event.metaKey) return;
      event.preventDefault();
      this.items.at((node + step) % this.items.length).button.focus();
    });
    element.addEventListener("focusin", ({ target }) => this.items.forEach(({ button }) => (button.tabIndex = button === target ? 0 : -1)));
  }

  /// Creates the elements. Those of a live run are kept, with the focus, unless its hosts have changed.
  load(scene) {
    const names = [scene.nodes, scene.services].map((hosts) => hosts.map((host) => scene.run.head.hosts[host].name));
    if (JSON.stringify(names) === JSON.stringify(this.names)) return;
    this.names = names;
    this.items = names[0].map((name, node) => {
      const button = Object.assign(make("button", "node", make("span", "", name)), { type: "button", tabIndex: node === 0 ? 0 : -1 });
      button.addEventListener("click", () => this.choose(node));
      return { name, button, card: make("div", "card"), shown: null };
    });
    this.services = names[1].map((name) => make("span", "service", name));
    this.element.replaceChildren(...this.items.flatMap(({ button, card }) => [button, card]), ...this.services);
  }

  /// Moves the buttons to their points, and the cards to their seats.
  place(layout, points, seats) {
    const cards = layout.cards();
    const at = ({ x, y }) => `translate(${x.toFixed(1)}px, ${y.toFixed(1)}px) translate(-50%, -50%)`;
    this.element.style.setProperty("--size", `${2 * layout.size}px`);
    this.element.classList.toggle("tiny", layout.size < 9);
    this.items.forEach((item, node) => {
      item.button.style.transform = at(points[node]);
      const { isLeft, edge, width } = (item.room = cards[seats[node]]);
      item.card.classList.toggle("left", isLeft);
      item.card.style.width = `${Math.max(0, width)}px`;
      item.card.style.lineHeight = `${CARD_LINE}px`;
      item.card.style.left = `${Math.round(isLeft ? edge - width : edge)}px`;
      item.shown = null;
    });
    this.services.forEach((service, index) => (service.style.transform = at(layout.serviceAt(index, this.services.length))));
  }

  /// Shows the nodes of `Scene.at`. `logOf(node)` returns a node's log, if it has one.
  show(nodes, time, logOf, selected) {
    nodes.forEach(({ status, state }, node) => {
      const item = this.items[node];
      const { lines, width, topOf } = item.room;
      const log = lines > 1 && width >= MIN_LOG_WIDTH ? logOf(node) : undefined;
      const count = log?.countAt(time) ?? 0;
      const key = `${status} ${count} ${node === selected} ${state}`;
      if (item.shown === key) return;
      item.shown = key;
      const entries = entriesOf(state);
      const isLeader = entries.some(([name, value]) => name === "role" && value.toLowerCase() === "leader");
      item.button.className = `node ${status}${isLeader ? " leader" : ""}`;
      item.button.setAttribute("aria-label", status === "running" ? item.name : `${item.name}, ${status}`);
      item.button.setAttribute("aria-pressed", node === selected);
      const isNamed = nodes.length > MAX_UNNAMED;
      // In a narrow card, a word such as `leader` needs no key, and a name leaves no room for any key.
      const hasKey = (value) => (isNamed ? width >= 1.5 * MIN_LOG_WIDTH : width >= MIN_LOG_WIDTH || !/^[a-z]/i.test(value));
      const rows = stateRows(status, entries, lines, hasKey).slice(0, lines);
      const logged = log?.before(count, Math.min(MAX_LOG_LINES, lines - rows.length)) ?? [];
      item.card.replaceChildren(...rows, ...logged.map((text) => make("div", "logged", text)));
      if (isNamed) item.card.firstChild?.prepend(`${item.name}: `);
      item.card.style.top = `${Math.round(topOf(item.card.childElementCount))}px`;
    });
  }
}

/// The lines of a card above the log: one per entry if there is room, or else all entries in one.
function stateRows(status, entries, lines, hasKey) {
  const marks = status === "dead" || status === "paused" ? [[make("b", status, status)]] : [];
  const pairs = entries.map(([name, value]) => [...(hasKey(value) ? [make("span", "", `${name} `)] : []), make("b", "", value)]);
  const parts = [...marks, ...pairs];
  if (parts.length <= lines) return parts.map((part) => make("div", "", ...part));
  const first = parts.slice(0, Math.max(0, lines - 1)).map((part) => make("div", "", ...part));
  return [...first, make("div", "", ...parts.slice(first.length).flatMap((part, at) => (at === 0 ? part : [" · ", ...part])))];
}
