// The canvas of the cluster view: the ring, walls, connections and messages. The nodes are elements above it.

import { FIRST_REASON } from "./data.js";
import { AFTERGLOW, FLIGHT } from "./playback.js";
import { crossing } from "./walls.js";

/** At most this many messages are drawn; of more, an even sample. Dropped and highlighted messages are always drawn. */
const MAX_DOTS = 1500;
/** Messages are labeled with their type if at most this many are in flight. */
const MAX_LABELS = 12;
/** How far a message gets if it is dropped without a wall, and where the barrier of a one-way cut is. */
const [LOST_AT, ONE_WAY_AT] = [0.55, 0.7];
/** Messages keep this many pixels to the right, so that the two directions of a link don't overlap. */
const SIDESTEP = 4;

const between = (from, to, share) => ({ x: from.x + (to.x - from.x) * share, y: from.y + (to.y - from.y) * share });

/** The paths of messages, for one placement of the nodes and one set of cut links. */
export class Paths {
  /** `points` has the point of each node. */
  constructor(scene, layout, points, division) {
    this.scene = scene;
    this.layout = layout;
    this.points = points;
    this.division = division;
    this.known = new Map();
    this.walls = division.walls.map((wall) => layout.wallOf(wall));
  }

  /** The point of a host, with its radius. The clients of the workload appear beside the node that they talk to. */
  anchorOf(host, peer) {
    const {
      scene: {
        nodeOf,
        services,
        run: { head },
      },
      layout,
      points,
    } = this;
    const { role, node } = head.hosts[host];
    if (nodeOf[host] >= 0) return { ...points[nodeOf[host]], radius: layout.size };
    if (services.includes(host)) return { ...layout.serviceAt(services.indexOf(host), services.length), radius: 14 };
    const beside = points[nodeOf[role === "client" ? peer : node]];
    if (beside) return { ...layout.clientOf(beside), radius: 0 };
    // Requests reach a server's client program from further out.
    const server = role === "client" && points[nodeOf[head.hosts[peer].node]];
    if (server) return { ...between(server, layout.clientOf(server), 1.25), radius: 0 };
    return role === "client" ? null : { x: layout.x, y: layout.y, radius: 0 };
  }

  /**
   * `{ from, to, stop }`, or null if the messages between these hosts are not drawn. If the link is cut, `stop` is the
   * fraction of the path before the obstacle.
   */
  of(src, dest) {
    const key = src * 2 ** 16 + dest;
    if (!this.known.has(key)) this.known.set(key, this.find(src, dest));
    return this.known.get(key);
  }

  find(src, dest) {
    const [start, end] = [this.anchorOf(src, dest), this.anchorOf(dest, src)];
    if (!start || !end) return null;
    const length = Math.hypot(end.x - start.x, end.y - start.y);
    // A message to oneself moves inward from the node.
    if (length < 1)
      return {
        from: start,
        to: between(start, this.layout, Math.min(1, (start.radius + 18) / this.layout.radius)),
        stop: null,
      };
    const [ux, uy] = [(end.x - start.x) / length, (end.y - start.y) / length];
    const side = Math.min(SIDESTEP, start.radius / 3, end.radius / 3);
    const from = { x: start.x + ux * start.radius - uy * side, y: start.y + uy * start.radius + ux * side };
    const to = { x: end.x - ux * end.radius - uy * side, y: end.y - uy * end.radius + ux * side };
    const [sender, receiver] = [this.scene.nodeOf[src], this.scene.nodeOf[dest]];
    if (sender < 0 || receiver < 0 || !this.division.isCut(sender, receiver)) return { from, to, stop: null };
    const { groupOf, isCut } = this.division;
    const wall = groupOf[sender] === groupOf[receiver] ? null : crossing(from, to, this.walls);
    const obstacle = wall ?? (isCut(receiver, sender) ? 0.5 : ONE_WAY_AT);
    return { from, to, stop: Math.max(0, obstacle - 8 / Math.max(8, length - start.radius - end.radius)) };
  }
}

/**
 * The messages at a position, as `{ row, x, y, path, share, age }`. `share` is the fraction of the path behind a
 * message. `age` grows from 0 to 1 after it was dropped, and is -1 before. `isStill` puts moving messages halfway.
 */
export function dotsAt(paths, position, isStill, isHighlighted) {
  const {
    playback,
    run: { messages, head },
  } = paths.scene;
  const visible = [];
  playback.eachVisible(position, (row, from, to) => visible.push([row, from, to]));
  // A power of two keeps the sample stable while the number of messages changes.
  const stride = 2 ** Math.max(0, Math.ceil(Math.log2(visible.length / MAX_DOTS)));
  const dots = [];
  for (const [row, from, to] of visible) {
    const isDropped = messages.fate[row] >= FIRST_REASON;
    if (row % stride !== 0 && !isDropped && !isHighlighted(row)) continue;
    const path = paths.of(messages.src[row], messages.dest[row]);
    if (!path) continue;
    let share = Math.min(1, (position - from) / (to - from));
    if (isStill && share < 1) share = 0.5;
    if (isDropped && path.stop === null)
      share *= /host|unread/.test(head.reasons[messages.fate[row] - FIRST_REASON]) ? 0.94 : LOST_AT;
    else if (isDropped) share *= path.stop;
    // It waits in front of the wall, as the bytes of a connection do.
    else if (path.stop !== null) share = Math.min(path.stop, (position - from) / FLIGHT);
    const age = isDropped && position >= to ? (isStill ? 0.3 : (position - to) / AFTERGLOW) : -1;
    dots.push({ row, path, share, age, ...between(path.from, path.to, share) });
  }
  return dots;
}

/** The message nearest to a point, if one is within reach. */
export function dotAt(dots, x, y) {
  let [best, distance] = [null, 18];
  for (const dot of dots) {
    const away = Math.hypot(dot.x - x, dot.y - y);
    if (away < distance) [best, distance] = [dot, away];
  }
  return best;
}

/** Draws one frame. `links` are the open connections, as `{ from, to, isHeld }`. */
export function drawRing(canvas, paths, dots, { links, selected, isHighlighted, labelOf }) {
  const { context, colors } = canvas;
  const { layout } = paths;
  context.lineCap = context.lineJoin = "round";
  if (layout.count > 2)
    stroke(context, colors.grid, 1.5, 1, () => context.arc(layout.x, layout.y, layout.radius, 0, 2 * Math.PI));
  drawLinks(canvas, paths, links);
  drawWalls(canvas, paths);
  if (layout.size >= 8) drawClients(canvas, paths);
  drawMessages(canvas, paths.scene, dots, selected, isHighlighted);
  drawLabels(canvas, paths, dots, selected, isHighlighted, labelOf);
  context.globalAlpha = 1;
}

function stroke(context, color, width, alpha, trace) {
  Object.assign(context, { strokeStyle: color, lineWidth: width, globalAlpha: alpha });
  context.beginPath();
  trace();
  context.stroke();
}

function fill(context, color, alpha, trace) {
  Object.assign(context, { fillStyle: color, globalAlpha: alpha });
  context.beginPath();
  trace();
  context.fill();
}

function circle(context, { x, y }, radius) {
  context.moveTo(x + radius, y);
  context.arc(x, y, radius, 0, 2 * Math.PI);
}

function line(context, ...points) {
  context.moveTo(points[0].x, points[0].y);
  for (const { x, y } of points.slice(1)) context.lineTo(x, y);
}

/**
 * The clients of a node are a small figure.
 * @param {ReturnType<typeof import("./elements.js").prepare>} canvas
 * @param {Paths} paths
 */
function drawClients({ context, colors }, { scene, layout, points }) {
  const size = layout.cardLines ? 4 : 2.5;
  for (const point of points.filter((_, node) => scene.served.has(node))) {
    const { x, y } = layout.clientOf(point);
    stroke(context, colors.muted, 1.5, 0.45, () =>
      line(context, point, between({ x, y }, point, (2.8 * size) / Math.hypot(x - point.x, y - point.y))),
    );
    fill(context, colors.muted, 0.55, () => circle(context, { x, y: y - size }, size));
    fill(context, colors.muted, 0.55, () => context.arc(x, y + 2.1 * size, 1.8 * size, Math.PI, 0));
  }
}

function drawLinks({ context, colors }, paths, links) {
  for (const wanted of [false, true]) {
    context.setLineDash(wanted ? [2, 5] : []);
    stroke(context, wanted ? colors.fault : colors.ok, wanted ? 1.5 : 1, wanted ? 0.7 : 0.22, () => {
      for (const { from, to, isHeld } of links) {
        const ends = [paths.anchorOf(from, to), paths.anchorOf(to, from)];
        if (isHeld === wanted && ends.every(Boolean)) line(context, ...ends);
      }
    });
  }
  context.setLineDash([]);
}

function drawWalls({ context, colors }, { layout, points, division, walls }) {
  division.walls.forEach(({ first, size }, at) => {
    const rim = Array.from({ length: 33 }, (_, step) =>
      layout.pointAt(
        first - 0.5 + size * (1 - step / 32),
        layout.size + 8 + 12 * Math.sin((Math.PI * step) / 32) ** 0.5,
      ),
    );
    fill(context, colors.fault, 0.09, () => line(context, ...walls[at], ...rim));
    stroke(context, colors.fault, 4, 1, () => line(context, ...walls[at]));
  });
  const { barriers } = division;
  const isCrowded = barriers.length > 12;
  context.setLineDash([2, 5]);
  stroke(context, colors.fault, 1, isCrowded ? 0.15 : 0.5, () => {
    for (const { from, to } of barriers) line(context, points[from], points[to]);
  });
  context.setLineDash([]);
  stroke(context, colors.fault, isCrowded ? 2 : 3.5, isCrowded ? 0.6 : 1, () => {
    for (const { from, to, isMutual } of barriers) {
      const length = Math.max(1, Math.hypot(points[to].x - points[from].x, points[to].y - points[from].y));
      const [ux, uy] = [(points[to].x - points[from].x) / length, (points[to].y - points[from].y) / length];
      const { x, y } = between(
        points[from],
        points[to],
        isMutual ? 0.5 : (layout.size + ONE_WAY_AT * (length - 2 * layout.size)) / length,
      );
      // A one-way barrier blocks only the side on which its messages travel.
      const [right, left] = [isCrowded ? 5 : 11, isMutual ? (isCrowded ? 5 : 11) : 0];
      line(context, { x: x + uy * left, y: y - ux * left }, { x: x - uy * right, y: y + ux * right });
    }
  });
}

function drawMessages({ context, colors }, { playback, run: { messages, head } }, dots, selected, isHighlighted) {
  const moving = dots.filter(({ age }) => age < 0);
  const peers = moving.filter(({ row }) => !playback.hasClient(row));
  const radius = peers.length > 200 ? 2 : peers.length > 40 ? 3 : 4.5;
  for (const dot of moving)
    if (playback.hasClient(dot.row)) fill(context, colors.text, 0.8, () => circle(context, dot, 3));
  if (peers.length <= 200) {
    stroke(context, colors.ok, 0.6 * radius, 0.22, () => {
      for (const dot of peers) {
        const { from, to } = dot.path;
        line(
          context,
          between(from, to, Math.max(0, dot.share - (7 * radius) / Math.hypot(to.x - from.x, to.y - from.y))),
          dot,
        );
      }
    });
  }
  // Filling each dot by itself is much faster than filling one path of many overlapping circles.
  for (const dot of peers) fill(context, colors.ok, radius > 2 ? 1 : 0.7, () => circle(context, dot, radius));
  if (radius > 2) {
    const replies = peers.filter(({ row }) => head.kinds[messages.kind[row]].endsWith("_ok"));
    for (const dot of replies) fill(context, colors.paper, 1, () => circle(context, dot, radius - 1.6));
  }
  for (const dot of dots) {
    if (dot.age >= 0) drawDrop(context, colors, dot, dots.length > 200 || playback.hasClient(dot.row) ? 3 : 5);
    if (!isHighlighted(dot.row)) continue;
    const isSelected = dot.row === selected;
    stroke(context, colors.text, 1.5, isSelected ? 1 : 0.35 * (1 - Math.max(0, dot.age)), () =>
      circle(context, dot, 10),
    );
    stroke(context, colors.text, 1, 0.3 * (1 - Math.max(0, dot.age)), () => line(context, dot.path.from, dot));
  }
}

/** A dropped message turns into a cross, which fades. */
function drawDrop(context, colors, { x, y, age }, size) {
  if (age < 0.4 && size > 3)
    fill(context, colors.fail, 0.6 * (0.4 - age), () => circle(context, { x, y }, 6 + 30 * age));
  stroke(context, colors.fail, size / 2, Math.min(1, 2.5 * (1 - age)), () => {
    line(context, { x: x - size, y: y - size }, { x: x + size, y: y + size });
    line(context, { x: x - size, y: y + size }, { x: x + size, y: y - size });
  });
}

/** Labels messages where that covers no node, no message and no other label. Important messages go first. */
function drawLabels({ context, colors }, { scene, layout, points }, dots, selected, isHighlighted, labelOf) {
  const peers = dots.filter(({ row }) => !scene.playback.hasClient(row));
  const wanted = peers
    .filter(({ row }) => isHighlighted(row))
    .sort((left, right) => Number(right.row === selected) - Number(left.row === selected));
  const isFew = peers.length <= MAX_LABELS;
  if (isFew) wanted.push(...peers.filter(({ row }) => !isHighlighted(row)));
  const around = ({ x, y }, radius) => ({ left: x - radius, right: x + radius, top: y - radius, bottom: y + radius });
  const taken = [
    ...points.map((point) => around(point, 0.9 * layout.size)),
    ...(isFew ? peers.map((dot) => around(dot, 4)) : []),
  ];
  // The cards are outside the ring.
  const isInside = ({ left, right, top }) =>
    [left, right].every((x) => Math.hypot(x - layout.x, top + 7 - layout.y) < layout.radius + layout.size + 12);
  Object.assign(context, {
    font: "11.5px system-ui, sans-serif",
    textAlign: "left",
    textBaseline: "middle",
    strokeStyle: colors.paper,
    lineWidth: 3,
  });
  // The latest message of each node's clients is named beside them. Those of the failure have callouts instead.
  const ofClients = dots.filter(
    ({ row }) => layout.cardLines && scene.playback.hasClient(row) && (row === selected || !isHighlighted(row)),
  );
  const clientOf = ({ row, path }) => (scene.playback.isClient[scene.run.messages.src[row]] ? path.from : path.to);
  Object.assign(context, { globalAlpha: 1, fillStyle: colors.muted });
  for (const dot of new Map(ofClients.map((dot) => [JSON.stringify(clientOf(dot)), dot])).values()) {
    context.fillText(
      labelOf(dot.row, dot.age >= 0),
      clientOf(dot).x + 12,
      clientOf(dot).y - (layout.count === 1 ? 12 : 0),
    );
  }
  for (const dot of wanted.slice(0, 2 * MAX_LABELS)) {
    const text = labelOf(dot.row, dot.age >= 0);
    const wide = context.measureText(text).width;
    const gap = isHighlighted(dot.row) ? 14 : 9;
    const corners = [
      [dot.x + gap, dot.y],
      [dot.x - gap - wide, dot.y],
      [dot.x - wide / 2, dot.y + gap + 6],
      [dot.x - wide / 2, dot.y - gap - 6],
    ];
    const isFree = (box) =>
      isInside(box) &&
      !taken.some(
        (other) => box.left < other.right && other.left < box.right && box.top < other.bottom && other.top < box.bottom,
      );
    const box = corners.map(([left, y]) => ({ left, right: left + wide, top: y - 7, bottom: y + 7 })).find(isFree);
    if (!box) continue;
    taken.push(box);
    context.globalAlpha = dot.age < 0 ? 1 : Math.min(1, 2.5 * (1 - dot.age));
    context.fillStyle = dot.age >= 0 ? colors.fail : dot.row === selected ? colors.text : colors.muted;
    context.strokeText(text, box.left, box.top + 7);
    context.fillText(text, box.left, box.top + 7);
  }
}
