// The geometry of the cluster view, in pixels: the ring, the walls, and the card beside each node.

/// The distance from the edge of a node to its client, and to its card.
const CLIENT_GAP = 15;
const CARD_GAP = 26;
/// The height of a line of a card, and the maximum number of lines.
export const CARD_LINE = 17;
const MAX_CARD_LINES = 6;
const MAX_CARD_WIDTH = 280;
const WALL_POINTS = 24;

const clamp = (value, low, high) => Math.min(Math.max(value, low), high);

export class Layout {
  /// A ring of `count` nodes in an area. `hasCards` reserves room on both sides.
  constructor(width, height, count, hasCards) {
    const side = hasCards ? clamp(0.24 * width - 22, 60, 190) : 0;
    const outer = Math.max(70, Math.min(height / 2 - 2, width / 2 - side));
    /// The radius of a node.
    this.size = clamp(Math.min(outer / 6.5, (2.2 * outer) / Math.max(count, 1)), 3, 24);
    Object.assign(this, { width, height, count, x: width / 2, y: height / 2, radius: outer - this.size - CLIENT_GAP - 5 });
  }

  /// The point at a seat, which may be fractional, and at a distance outside the ring. Seat 0 is at the top.
  pointAt(seat, outside = 0) {
    const angle = (2 * Math.PI * seat) / Math.max(this.count, 1);
    return { x: this.x + (this.radius + outside) * Math.sin(angle), y: this.y - (this.radius + outside) * Math.cos(angle) };
  }

  /// The point of the clients of the node at a point.
  clientOf({ x, y }) {
    const factor = 1 + (this.size + CLIENT_GAP) / Math.max(1, Math.hypot(x - this.x, y - this.y));
    return { x: this.x + (x - this.x) * factor, y: this.y + (y - this.y) * factor };
  }

  /// Services are stacked in the middle.
  serviceAt(index, count) {
    return { x: this.x, y: this.y + 30 * (index - (count - 1) / 2) };
  }

  /// The wall in front of some seats, as a polyline. It bends inward if a straight one would touch a node.
  wallOf({ first, size }) {
    const outside = this.size + 8;
    const [from, to] = [this.pointAt(first - 0.5, outside), this.pointAt(first + size - 0.5, outside)];
    const straight = (this.radius + outside) * Math.cos((Math.PI * size) / this.count);
    const clearance = this.size + Math.min(40, this.radius / 4);
    const depth = Math.min(straight, this.radius * Math.cos((Math.PI * (size - 1)) / this.count) - clearance);
    const control = this.pointAt(first + (size - 1) / 2, (2 * size >= this.count ? straight : 2 * depth - straight) - this.radius);
    return Array.from({ length: WALL_POINTS + 1 }, (_, at) => {
      const share = at / WALL_POINTS;
      const along = (axis) => (1 - share) ** 2 * from[axis] + 2 * share * (1 - share) * control[axis] + share ** 2 * to[axis];
      return { x: along("x"), y: along("y") };
    });
  }

  /// The card of each seat: `{ isLeft, edge, width, lines, topOf }`. `edge` is its x coordinate on the side of the ring,
  /// and `topOf(count)` its y coordinate if it has that many lines. Cards don't overlap, and have no lines if there are
  /// too many nodes.
  cards() {
    const seats = Array.from({ length: this.count }, (_, seat) => ({ seat, ...this.pointAt(seat) }));
    const right = seats.filter(({ seat }) => 2 * seat < this.count);
    const left = seats.filter(({ seat }) => 2 * seat >= this.count).reverse();
    const lines = Math.min(MAX_CARD_LINES, Math.floor((this.height / Math.max(right.length, 1) - 2) / CARD_LINE));
    const tall = lines * CARD_LINE + 2;
    const cards = [];
    for (const side of [right, left]) {
      const middles = spread(side.map(({ y }) => y), tall, this.height);
      side.forEach((point, at) => {
        const middle = middles[at];
        // The card must clear every node at its height.
        const near = side.filter(({ y }) => Math.abs(y - middle) < tall / 2 + this.size);
        const reach = Math.max(...[point, ...near].map(({ x }) => Math.abs(x - this.x))) + this.size + (2 * point.seat % this.count === 0 ? CARD_GAP / 2 : CARD_GAP);
        const width = Math.min(MAX_CARD_WIDTH, this.x - reach);
        // A card that is not full moves toward its node, and away from the walls beside it.
        const wanted = this.pointAt(point.seat, this.size / 2).y;
        const topOf = (count) => clamp(wanted - (count * CARD_LINE) / 2, middle - tall / 2, middle + tall / 2 - count * CARD_LINE);
        cards[point.seat] = { isLeft: side === left, edge: this.x + (side === left ? -reach : reach), width, lines, topOf };
      });
    }
    return cards;
  }
}

/// Moves sorted coordinates apart until intervals of length `size` around them don't overlap, and lie in 0…`limit`.
export function spread(wanted, size, limit) {
  const [down, up] = [[...wanted], [...wanted]];
  const last = wanted.length - 1;
  const pushDown = (values) => values.forEach((value, at) => (values[at] = Math.max(value, at === 0 ? size / 2 : values[at - 1] + size)));
  const pushUp = (values) => {
    for (let at = last; at >= 0; at--) values[at] = Math.min(values[at], at === last ? limit - size / 2 : values[at + 1] - size);
  };
  // Each order of the two passes gives a solution, and so does their mean, which favors neither direction.
  pushDown(down);
  pushUp(down);
  pushUp(up);
  pushDown(up);
  return down.map((value, at) => (value + up[at]) / 2);
}
