// The state of the cluster at each position of the playback: its nodes, their published states, and the active faults.

import { lastIndex } from "./causality.js";
import { NEVER, plain } from "./data.js";
import { Playback } from "./playback.js";
import { divide } from "./walls.js";

/// More services than this don't fit inside the ring.
const MAX_SERVICES = 4;

export class Scene {
  constructor(run, events) {
    const { head, messages } = run;
    this.run = run;
    this.playback = new Playback(run, events);
    const positionOf = (time, order) => (order === NEVER ? Infinity : this.playback.positionOf(time, order));
    const hostsWith = (wanted) => head.hosts.flatMap(({ role }, host) => (role === wanted ? [host] : []));
    const byName = new Intl.Collator("en", { numeric: true });
    /// The host of each node, in the order of the ring.
    this.nodes = hostsWith("node").sort((left, right) => byName.compare(head.hosts[left].name, head.hosts[right].name));
    /// The node of each host, or -1.
    this.nodeOf = new Int32Array(head.hosts.length).fill(-1);
    this.nodes.forEach((host, node) => (this.nodeOf[host] = node));
    this.services = hostsWith("service").filter((host) => messages.dest.includes(host)).slice(0, MAX_SERVICES);
    this.bands = run.bands.map((band) => ({ band, from: positionOf(band.from, band.fromOrder), to: positionOf(band.to, band.toOrder) }));
    const changes = [
      ...(head.states ?? []).map(([time, order, host, text]) => ({ time, order, host, text })),
      // A process starts without a state.
      ...head.events.filter(({ what }) => what === "added").map(({ time_ns: time, order, host }) => ({ time, order, host, text: "{}" })),
    ];
    this.states = this.nodes.map(() => []);
    for (const { time, order, host, text } of changes.sort((left, right) => left.order - right.order)) {
      this.states[this.nodeOf[host]]?.push({ position: positionOf(time, order), text });
    }
    this.hasStates = (head.states ?? []).length > 0;
    this.divided = { cuts: [], division: divide(this.nodes.length, []) };
  }

  nameOf(node) {
    return this.run.head.hosts[this.nodes[node]].name;
  }

  /// The cluster at a position:
  /// - `nodes`: for each, its `status` (`running`, `paused`, `dead` or `absent`) and its `state`, as JSON text. The state is
  ///   null if it was omitted from the data.
  /// - `faults`: the descriptions of the network's faults.
  /// - `division`: see `divide`. It is the same object until a link changes.
  at(position) {
    const active = this.bands.filter(({ from, to }) => from <= position && position < to).map(({ band }) => band);
    const nodes = this.states.map((states) => {
      const state = states[lastIndex(states, (change) => change.position <= position)];
      return { status: state ? "running" : "absent", state: state ? state.text : "{}" };
    });
    for (const { host, name } of active) {
      const node = nodes[this.nodeOf[host]];
      if (node && node.status !== "dead") node.status = name;
      if (node?.status === "dead") node.state = "{}";
    }
    const cuts = active.filter(({ cut }) => cut);
    if (cuts.length !== this.divided.cuts.length || cuts.some((band, at) => band !== this.divided.cuts[at])) {
      const links = cuts.flatMap(({ cut }) => cut).map((hosts) => hosts.map((host) => this.nodeOf[host]));
      this.divided = { cuts, division: divide(nodes.length, links.filter((link) => link.every((node) => node >= 0))) };
    }
    const faults = active.filter(({ host }) => host === undefined).map(({ name }) => name);
    return { nodes, faults, division: this.divided.division };
  }
}

/// The entries of a published state as `[key, text]`. Strings lose their quotes.
export function entriesOf(state) {
  if (state === null) return [["state", "omitted"]];
  let parsed = null;
  try {
    // Keep the digits of an integer that a double can't hold, where the browser provides them.
    parsed = JSON.parse(state, (_, value, { source } = {}) => (Number.isInteger(value) && !Number.isSafeInteger(value) && source ? source : value));
  } catch {
    // Only a damaged journal has a state that is not JSON.
  }
  if (parsed === null || typeof parsed !== "object") return [["state", plain(state)]];
  return Object.entries(parsed).map(([key, value]) => [plain(key), plain(typeof value === "string" ? value : JSON.stringify(value))]);
}
