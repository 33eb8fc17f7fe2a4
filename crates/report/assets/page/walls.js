// What the cut links of a moment look like on the ring. Nodes are numbered from 0 in the ring's usual order.

/**
 * Divides `count` nodes by the links that are cut, given as `[from, to]`. Returns:
 * - `seats`: the index on the ring of each node. The members of a group are neighbors, and few nodes move.
 * - `groupOf`: the group of each node. No message passes between two groups, in either direction.
 * - `walls`: `{ group, first, size }` for each group except the largest, with the seats that it occupies.
 * - `barriers`: the cut links inside groups, as `{ from, to, isMutual }`.
 */
export function divide(count, links) {
  const cut = new Set(links.map(([from, to]) => from * count + to));
  const isCut = (from, to) => cut.has(from * count + to);
  const groupOf = new Array(count).fill(-1);
  const sizes = [];
  for (let node = 0; node < count; node++) {
    if (groupOf[node] >= 0) continue;
    groupOf[node] = sizes.length;
    const members = [node];
    for (const member of members) {
      for (let other = 0; other < count; other++) {
        if (groupOf[other] >= 0 || (isCut(member, other) && isCut(other, member))) continue;
        groupOf[other] = sizes.length;
        members.push(other);
      }
    }
    sizes.push(members.length);
  }
  const { seats, firsts } = seat(groupOf, sizes);
  const largest = sizes.indexOf(Math.max(...sizes));
  const walls = sizes
    .map((size, group) => ({ group, first: firsts[group], size }))
    .filter(({ group }) => group !== largest);
  const barriers = [...cut]
    .map((link) => ({ from: Math.floor(link / count), to: link % count }))
    .map(({ from, to }) => ({ from, to, isMutual: isCut(to, from) }))
    .filter(({ from, to, isMutual }) => groupOf[from] === groupOf[to] && !(isMutual && from > to));
  return { seats, groupOf, walls, barriers, isCut };
}

/**
 * Walks around the ring, and seats each group where its first member is met. Of all starting points, the one that moves
 * the fewest nodes wins.
 */
function seat(groupOf, sizes) {
  const count = groupOf.length;
  let best = { seats: [], firsts: [], moved: Infinity };
  for (let start = 0; start < count && best.moved > 0; start++) {
    const [seats, firsts, taken] = [[], [], sizes.map(() => 0)];
    let [free, moved] = [start, 0];
    for (let step = 0; step < count; step++) {
      const node = (start + step) % count;
      const group = groupOf[node];
      if (taken[group] === 0) [firsts[group], free] = [free % count, free + sizes[group]];
      seats[node] = (firsts[group] + taken[group]++) % count;
      if (seats[node] !== node) moved++;
    }
    if (moved < best.moved) best = { seats, firsts, moved };
  }
  return best;
}

/** Where the line from `from` to `to` first crosses one of the polylines, as a fraction of its length, or null. */
export function crossing(from, to, polylines) {
  const [dx, dy] = [to.x - from.x, to.y - from.y];
  let first = null;
  for (const points of polylines) {
    for (let at = 1; at < points.length; at++) {
      const [one, other] = [points[at - 1], points[at]];
      const [ex, ey] = [other.x - one.x, other.y - one.y];
      const determinant = dx * ey - dy * ex;
      const share = ((one.x - from.x) * ey - (one.y - from.y) * ex) / determinant;
      const along = ((one.x - from.x) * dy - (one.y - from.y) * dx) / determinant;
      // A line through a corner must not slip between two segments.
      if (share >= 0 && share <= 1 && along > -1e-6 && along < 1 + 1e-6 && (first === null || share < first))
        first = share;
    }
  }
  return first;
}
