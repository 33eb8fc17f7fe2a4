// The geometry of the cluster view, in pixels: the ring, the walls, and the card beside each node.

/** With more nodes than this, there is no room for cards, and clients move close to their nodes. */
const MAX_ROOMY = 6;
/** The maximum number of lines of a card. More would reach the callout of its node. */
const CARD_LINES = 3;
const WALL_POINTS = 24;

const clamp = (value, low, high) => Math.min(Math.max(value, low), high);

export class Layout {
  /**
   * A ring of `count` nodes in an area. `hasCards` reserves room on both sides.
   * @param {number} width
   * @param {number} height
   * @param {number} count
   * @param {boolean} hasCards
   */
  constructor(width, height, count, hasCards) {
    this.width = width;
    this.height = height;
    this.count = count;
    this.cardLines = count <= MAX_ROOMY ? CARD_LINES : 0;
    const outer = Math.min(width, height) / 2;
    /** The radius of a node. */
    this.size = clamp(Math.min(outer / 7, (2 * outer) / Math.max(count, 1)), 3, 27);
    /** The distance from the center of a node to its clients. */
    this.reach = this.size + (this.cardLines ? 30 : 16);
    const side = this.size + (hasCards && this.cardLines ? clamp(0.15 * width, 50, 150) : 24);
    const top = this.reach + 20;
    const bottom = count === 3 ? this.size + 18 : count === 5 ? top - 14 : top;
    this.radius =
      count === 1
        ? 0
        : clamp(Math.min(count === 2 ? width / 4 : (height - top - bottom) / 2, width / 2 - side), 40, 300);
    this.x = width / 2 + (count === 1 ? width / 5 : 0);
    this.y = (height + top - bottom) / 2;
  }

  /**
   * The point at a seat, which may be fractional, and at a distance outside the ring. Seat 0 is at the top, but two
   * nodes are side by side.
   */
  pointAt(seat, outside = 0) {
    const angle = (2 * Math.PI * (this.count === 2 ? seat - 0.5 : seat)) / Math.max(this.count, 1);
    return {
      x: this.x + (this.radius + outside) * Math.sin(angle),
      y: this.y - (this.radius + outside) * Math.cos(angle),
    };
  }

  /**
   * The point of the clients of a node: above or below it, since its card is at its side.
   * @param {Point} node
   */
  clientOf({ x, y }) {
    if (this.count === 1) return { x: this.width - x, y };
    if (this.cardLines) return { x, y: y + (y > this.y - 0.4 * this.radius ? this.reach : -this.reach) };
    const factor = 1 + this.reach / Math.max(1, Math.hypot(x - this.x, y - this.y));
    return { x: this.x + (x - this.x) * factor, y: this.y + (y - this.y) * factor };
  }

  /**
   * The card of a node: its width, and the middle of the edge that touches the node.
   * @param {Point} node
   */
  cardOf({ x, y }) {
    const isLeft = x < this.x - 1;
    const edge = x + (isLeft ? -1 : 1) * (this.size + 7);
    return { isLeft, x: edge, y, width: clamp(isLeft ? edge : this.width - edge, 0, 240) };
  }

  /** Services are stacked in the middle, or below a single node. */
  serviceAt(index, count) {
    return { x: this.x, y: this.y + (this.count === 1 ? this.height / 3 : 0) + 30 * (index - (count - 1) / 2) };
  }

  /** The wall in front of some seats, as a polyline. It bends inward if a straight one would touch a node. */
  wallOf({ first, size }) {
    const outside = this.size + 8;
    const [from, to] = [this.pointAt(first - 0.5, outside), this.pointAt(first + size - 0.5, outside)];
    const straight = (this.radius + outside) * Math.cos((Math.PI * size) / this.count);
    const clearance = this.size + Math.min(40, this.radius / 4);
    const depth = Math.min(straight, this.radius * Math.cos((Math.PI * (size - 1)) / this.count) - clearance);
    const control = this.pointAt(
      first + (size - 1) / 2,
      (2 * size >= this.count ? straight : 2 * depth - straight) - this.radius,
    );
    return Array.from({ length: WALL_POINTS + 1 }, (_, at) => {
      const share = at / WALL_POINTS;
      const along = (axis) =>
        (1 - share) ** 2 * from[axis] + 2 * share * (1 - share) * control[axis] + share ** 2 * to[axis];
      return { x: along("x"), y: along("y") };
    });
  }
}
