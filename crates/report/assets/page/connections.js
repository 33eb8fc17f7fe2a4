// The TCP connections of a run. Their bytes are opaque: the page knows who sent how many, and when.

import { bytesText } from "./describe.js";
import { LEFT } from "./lanes.js";
import { List } from "./list.js";

/** The pane has at most this many rows. The list has all connections. */
const MAX_ROUTES = 48;
const ROW = 16;
/** The height of a pane's heading. */
export const HEADING = 20;
/** The maximum number of holds that a description lists. */
const MAX_HOLDS = 4;

const seconds = (time) => `${(time / 1e9).toFixed(3)} s`;
const isOpenAt = ({ opened_ns: from, ended_ns: to }, time) => from <= time && time < (to ?? Infinity);
const isHeldAt = ({ holds }, time) => holds.some(([from, to]) => from <= time && time < (to ?? Infinity));

/** The pairs of hosts with an open connection at a time, as `{ from, to, isHeld }`. */
export function linksAt({ head }, time) {
  const links = new Map();
  for (const connection of head.connections ?? []) {
    if (connection.opened_ns > time) break;
    if (!isOpenAt(connection, time)) continue;
    const [from, to] = connection.hosts.toSorted((left, right) => left - right);
    const key = from * 2 ** 16 + to;
    links.set(key, { from, to, isHeld: links.get(key)?.isHeld || isHeldAt(connection, time) });
  }
  return [...links.values()];
}

/** `n0 → n1:2380`. */
export function routeOf({ hosts }, { hosts: [from, to], port }) {
  return `${hosts[from].name} → ${hosts[to].name}:${port}`;
}

/**
 * The connections, grouped by their hosts and port: `{ name, connections }`. Those of a test to itself are one group,
 * because each case may listen on a new port.
 */
export function routesOf(head) {
  const routes = new Map();
  for (const connection of head.connections ?? []) {
    const [from, to] = connection.hosts.map((host) => head.hosts[host].name);
    const name = from === to ? `${from} → ${to}` : routeOf(head, connection);
    if (!routes.has(name))
      routes.set(name, { name, connections: [], isClient: head.hosts[connection.hosts[0]].role !== "node" });
    routes.get(name).connections.push(connection);
  }
  const byName = new Intl.Collator("en", { numeric: true });
  return [...routes.values()].sort(
    (left, right) => left.isClient - right.isClient || byName.compare(left.name, right.name),
  );
}

/** What is known about a connection, as name-value pairs. */
export function factsOf({ hosts }, connection) {
  const { opened_ns: opened, ended_ns: ended, ending, bytes, holds } = connection;
  const periods = holds
    .slice(0, MAX_HOLDS)
    .map(([from, to]) => `from ${seconds(from)} to ${to === null ? "the end" : seconds(to)}`);
  if (holds.length > MAX_HOLDS) periods.push(`${holds.length - MAX_HOLDS} more times`);
  return [
    ["opened", `at ${seconds(opened)}`],
    ...connection.hosts.map((host, side) => [`${hosts[host].name} sent`, bytesText(bytes[side])]),
    ...(holds.length > 0 ? [["held", periods.join(", ")]] : []),
    ...(ended === null ? [] : [[ending, `at ${seconds(ended)}`]]),
  ];
}

export function lineOf(head, connection) {
  return `${routeOf(head, connection)}  ${factsOf(head, connection)
    .map((pair) => pair.join(" "))
    .join("; ")}`;
}

/** Lists the connections. Returns the function that shows those of a run. `choose(connection)` reports a selection. */
export function listConnections(part, choose) {
  let head = null;
  const list = new List(part("connection-lines"), (connection) => lineOf(head, connection), choose);
  const input = part("connection-text");
  const show = () => {
    const [all, wanted] = [head.connections ?? [], input.value.toLowerCase()];
    const found =
      wanted === "" ? all : all.filter((connection) => lineOf(head, connection).toLowerCase().includes(wanted));
    part("connection-list").hidden = all.length === 0;
    list.show({ length: found.length, get: (index) => found[index] });
    part("connection-count").textContent =
      `${found.length.toLocaleString("en")} of ${all.length.toLocaleString("en")} connections`;
  };
  input.addEventListener("input", show);
  input.form.addEventListener("submit", (event) => event.preventDefault());
  return (run) => {
    head = run.head;
    show();
  };
}

export const heightOfRoutes = (routes) =>
  routes.length === 0 ? 0 : HEADING + ROW * Math.min(routes.length, MAX_ROUTES) + 4;

/** One row per route, with a line for each connection. Holds are thick, and a cross marks a connection that failed. */
export function drawConnections({ context, width, height, colors }, { routes, view, shade, connection: selected }) {
  const x = (time) => LEFT + Math.min(Math.max(view.x(time ?? view.end, width - LEFT), 0), width - LEFT);
  shade(context, height);
  Object.assign(context, {
    font: "12px system-ui, sans-serif",
    textAlign: "left",
    textBaseline: "top",
    fillStyle: colors.text,
  });
  context.fillText(
    routes.length > MAX_ROUTES ? `Connections (${MAX_ROUTES} of ${routes.length} routes)` : "Connections",
    0,
    4,
  );
  Object.assign(context, {
    font: "10.5px system-ui, sans-serif",
    textAlign: "right",
    textBaseline: "middle",
    strokeStyle: colors.fail,
    lineWidth: 1.5,
  });
  routes.slice(0, MAX_ROUTES).forEach(({ name, connections }, row) => {
    const y = HEADING + ROW * (row + 0.5);
    const bar = (from, to, color, tall) => {
      if (from > view.to || (to ?? Infinity) < view.from) return;
      context.fillStyle = color;
      context.fillRect(x(from), y - tall / 2, Math.max(1.5, x(to) - x(from)), tall);
    };
    context.fillStyle = colors.muted;
    context.fillText(name.replace(" → ", "→"), LEFT - 6, y, LEFT - 6);
    for (const { opened_ns: from, ended_ns: to } of connections) bar(from, to, colors.ok, 2);
    for (const { holds } of connections) for (const [from, to] of holds) bar(from, to, colors.info, 6);
    if (connections.includes(selected)) bar(selected.opened_ns, selected.ended_ns, colors.text, 2);
    context.beginPath();
    for (const { ended_ns: time, ending } of connections) {
      if (time === null || ending === "closed" || time < view.from || time > view.to) continue;
      for (const side of [-3, 3]) {
        context.moveTo(x(time) - 3, y - side);
        context.lineTo(x(time) + 3, y + side);
      }
    }
    context.stroke();
  });
}

/**
 * The connection at a point of the pane, or null. `near` is the tolerance in time. Of several, one that ends there
 * wins, and then one that is held.
 */
export function connectionAt(routes, time, near, y) {
  const { connections = [] } = routes.slice(0, MAX_ROUTES)[Math.floor((y - HEADING) / ROW)] ?? {};
  const open = connections.filter(
    ({ opened_ns: from, ended_ns: to }) => from - near <= time && time <= (to ?? Infinity) + near,
  );
  return (
    open.find(({ ended_ns: to }) => to !== null && to - time <= near) ??
    open.find((connection) => isHeldAt(connection, time)) ??
    open[0] ??
    null
  );
}
