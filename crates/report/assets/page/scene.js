// The state of the cluster at each position of the playback: its nodes, their published states, and the active faults.

import { lastIndex } from "./causality.js";
import { NEVER, plain } from "./data.js";
import { momentsOf, Playback } from "./playback.js";
import { gistOf } from "./states.js";
import { divide } from "./walls.js";

/** More services than this don't fit inside the ring. */
const MAX_SERVICES = 4;

export class Scene {
  /**
   * @param {Run} run
   * @param {Uint32Array} events
   */
  constructor(run, events) {
    const { head, messages } = run;
    this.run = run;
    this.events = events;
    this.show({});
    const hostsWith = (wanted) => head.hosts.flatMap(({ role }, host) => (role === wanted ? [host] : []));
    const byName = new Intl.Collator("en", { numeric: true });
    /** The host of each node, in the order of the ring. */
    this.nodes = hostsWith("node").sort((left, right) => byName.compare(head.hosts[left].name, head.hosts[right].name));
    /** The node of each host, or -1. */
    this.nodeOf = new Int32Array(head.hosts.length).fill(-1);
    for (const [node, host] of this.nodes.entries()) this.nodeOf[host] = node;
    this.services = hostsWith("service")
      .filter((host) => messages.dest.includes(host))
      .slice(0, MAX_SERVICES);
    const changes = [
      ...(head.states ?? []).map(([time, order, host, text]) => ({ time, order, host, text })),
      // A process starts without a state.
      ...head.events
        .filter(({ what }) => what === "added")
        .map(({ time_ns: time, order, host }) => ({ time, order, host, text: "{}" })),
    ];
    this.states = this.nodes.map(() => []);
    /**
     * The changes of state. If a state has both rows of cells and other entries, only the others count.
     * @type {Incident[]}
     */
    this.changes = [];
    const gists = new Map();
    for (const change of changes.sort((left, right) => left.order - right.order)) {
      this.states[this.nodeOf[change.host]]?.push(change);
      const gist = gistOf(change.text) || plain(change.text);
      if (gist !== "{}" && gist !== gists.get(change.host)) this.changes.push({ ...change, text: gist });
      gists.set(change.host, gist);
    }
    this.incidents = momentsOf(run.bands)
      .concat(this.changes)
      .sort((left, right) => left.order - right.order);
    /** The nodes that get requests, directly or through their client programs. */
    this.served = new Set();
    for (const [row, dest] of messages.dest.entries()) {
      if (this.playback.isClient[messages.src[row]]) this.served.add(this.nodeOf[head.hosts[dest].node ?? dest]);
    }
    this.hasStates = (head.states ?? []).length > 0;
    this.divided = { cuts: [], division: divide(this.nodes.length, []) };
  }

  /**
   * Chooses the messages to show, which changes all positions.
   * @param {ConstructorParameters<typeof Playback>[2]} shown
   */
  show(shown) {
    this.playback = new Playback(this.run, this.events, shown);
    const positionOf = (time, order) => (order === NEVER ? Infinity : this.playback.positionOf(time, order));
    this.bands = this.run.bands.map((band) => ({
      band,
      from: positionOf(band.from, band.fromOrder),
      to: positionOf(band.to, band.toOrder),
    }));
  }

  /**
   * The position of the next or previous event, if there is one: a step, a fault, or, unless only the failure is shown,
   * a change of state.
   * @param {number} position
   * @param {boolean} isForward
   * @param {Step[]} steps
   */
  eventFrom(position, isForward, steps) {
    const { playback } = this;
    const moments = playback.isFailure ? momentsOf(this.run.bands) : this.incidents;
    const all = Float64Array.from([
      ...moments.map(({ time, order }) => playback.positionOf(time, order)),
      ...steps.map((step) => playback.spanOfStep(step)[1]),
    ]).sort();
    return isForward ? all.find((other) => other > position) : all.findLast((other) => other < position);
  }

  nameOf(node) {
    return this.run.head.hosts[this.nodes[node]].name;
  }

  /**
   * The cluster at a position:
   * - `nodes`: for each, its `status` (`running`, `paused`, `dead` or `absent`) and its `state`, as JSON text. The
   *   state is null if it was omitted from the data.
   * - `faults`: the descriptions of the network's faults.
   * - `division`: see `divide`. It is the same object until a link changes.
   */
  at(position) {
    const active = this.bands.filter(({ from, to }) => from <= position && position < to).map(({ band }) => band);
    const nodes = this.states.map((states) => {
      const state = states[lastIndex(states, ({ time, order }) => this.playback.positionOf(time, order) <= position)];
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
      this.divided = {
        cuts,
        division: divide(
          nodes.length,
          links.filter((link) => link.every((node) => node >= 0)),
        ),
      };
    }
    const faults = active.filter(({ host }) => host === undefined).map(({ name }) => name);
    return { nodes, faults, division: this.divided.division };
  }
}
