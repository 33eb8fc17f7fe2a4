// The nodes of the cluster view: a button on the ring for each, a card with its state, and a callout at its clients. An
// element is touched only when its content changes.

import { make, setText } from "./elements.js";
import { partsOf, showStates } from "./states.js";

/** In a card that is narrower than this many pixels, a word such as `leader` has no key. */
const NARROW = 100;

export class Nodes {
  items = [];
  services = [];

  /**
   * `choose` is called when the user selects a node.
   * @param {Part} part
   * @param {(node: number) => void} choose
   */
  constructor(part, choose) {
    this.element = part("nodes");
    this.table = part("states");
    this.choose = choose;
    // The nodes share one stop of the Tab key, and the arrow keys move between them.
    this.element.addEventListener("keydown", (event) => {
      const step = { ArrowRight: 1, ArrowDown: 1, ArrowLeft: -1, ArrowUp: -1 }[event.key];
      const node = this.items.findIndex(({ button }) => button === event.target);
      if (!step || node < 0 || event.altKey || event.ctrlKey || event.metaKey) return;
      event.preventDefault();
      this.items.at((node + step) % this.items.length).button.focus();
    });
    this.element.addEventListener("focusin", ({ target }) => {
      for (const { button } of this.items) button.tabIndex = button === target ? 0 : -1;
    });
  }

  /**
   * Creates the elements. Those of a live run are kept, with the focus, unless its hosts have changed.
   * @param {import("./scene.js").Scene} scene
   */
  load(scene) {
    const names = [scene.nodes, scene.services].map((hosts) => hosts.map((host) => scene.run.head.hosts[host].name));
    if (JSON.stringify(names) === JSON.stringify(this.names)) return;
    this.names = names;
    this.items = names[0].map((name, node) => {
      const button = Object.assign(make("button", "node", make("span", "", name)), {
        type: "button",
        tabIndex: node === 0 ? 0 : -1,
      });
      button.style.setProperty("--letters", String(Math.max(name.length, 4)));
      button.addEventListener("click", () => this.choose(node));
      return { name, button, card: make("div", "card"), callout: make("div", "callout"), shown: null };
    });
    this.services = names[1].map((name) => make("span", "service", name));
    this.element.replaceChildren(
      ...this.items.flatMap(({ button, card, callout }) => [button, card, callout]),
      ...this.services,
    );
  }

  /**
   * @param {import("./layout.js").Layout} layout
   * @param {Point[]} points
   */
  place(layout, points) {
    const move = ({ style }, { x, y }) => {
      style.setProperty("--x", `${Math.round(x)}px`);
      style.setProperty("--y", `${Math.round(y)}px`);
    };
    this.layout = layout;
    this.element.style.setProperty("--size", `${2 * layout.size}px`);
    this.element.classList.toggle("tiny", layout.size < 9);
    for (const [node, item] of this.items.entries()) {
      Object.assign(item, { room: layout.cardOf(points[node]), shown: null });
      move(item.button, points[node]);
      move(item.callout, layout.clientOf(points[node]));
      // A callout stays in its half of the ring, so that it does not cover the opposite one.
      const side = Math.sign(Math.round(layout.clientOf(points[node]).x - layout.width / 2));
      item.callout.style.setProperty("--from", `${side > 0 ? layout.width / 2 + 10 : 0}px`);
      item.callout.style.setProperty("--to", `${side < 0 ? layout.width / 2 - 10 : layout.width}px`);
      move(item.card, item.room);
      item.card.classList.toggle("left", item.room.isLeft);
      item.card.style.width = `${item.room.width}px`;
    }
    for (const [index, service] of this.services.entries())
      move(service, layout.serviceAt(index, this.services.length));
  }

  /**
   * @param {NodeView[]} nodes
   * @param {Map<string, Callout>} callouts
   * @param {number | null} selected
   */
  show(nodes, callouts, selected) {
    let hasChanged = false;
    for (const [node, { status, state }] of nodes.entries()) {
      const item = this.items[node];
      const callout = callouts.get(item.name);
      setText(item.callout, callout?.text ?? "");
      item.callout.classList.toggle("final", Boolean(callout?.isFinal));
      const key = `${status} ${node === selected} ${state}`;
      if (item.shown === key) continue;
      [item.shown, hasChanged] = [key, true];
      const { entries } = partsOf(state);
      const isLeader = entries.some(([name, value]) => name === "role" && value.toLowerCase() === "leader");
      item.button.className = `node ${status}${isLeader ? " leader" : ""}`;
      item.button.setAttribute("aria-label", status === "running" ? item.name : `${item.name}, ${status}`);
      item.button.setAttribute("aria-pressed", node === selected);
      const hasKey = (value) => item.room.width >= NARROW || !/^[a-z]/i.test(value);
      const lines = entries.map(([name, value]) =>
        make("div", "", hasKey(value) ? `${name} ` : "", make("b", "", value)),
      );
      if (status === "dead" || status === "paused") lines.unshift(make("b", status, status));
      item.card.replaceChildren(...lines.slice(0, this.layout.cardLines));
    }
    const hasMore = ({ state }) => partsOf(state).entries.length > this.layout.cardLines;
    if (hasChanged) showStates(this.table, this.names[0], nodes, nodes.some(hasMore));
  }
}
