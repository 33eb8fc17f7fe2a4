// Lamport's happens-before relation: the events of a host are ordered, and a delivery comes after its send.

import { DELIVERED, IN_FLIGHT } from "./data.js";

/** An upper bound for row numbers. Combined with a 32-bit order, a row still fits exactly in a double. */
const ROWS = 2 ** 21;

/**
 * The sends and ends of all messages, in the run's order. Each is encoded as twice its row, plus one for an end, which
 * is a delivery or a drop.
 */
export function eventsOf(messages) {
  // The sends are already sorted. The ends are packed into numbers, which sort without a comparator.
  const receipts = new Float64Array(messages.count);
  let count = 0;
  for (let row = 0; row < messages.count; row++)
    if (messages.fate[row] !== IN_FLIGHT) receipts[count++] = messages.endOrder[row] * ROWS + row;
  const sorted = receipts.subarray(0, count).sort();
  const events = new Uint32Array(messages.count + count);
  let [sent, next, at] = [0, 0, 0];
  while (sent < messages.count || next < count) {
    const isSending =
      next === count || (sent < messages.count && messages.sentOrder[sent] <= Math.floor(sorted[next] / ROWS));
    events[at++] = isSending ? 2 * sent++ : 2 * (sorted[next++] % ROWS) + 1;
  }
  return events;
}

/** Marks the causes of a message (1), its effects (2), and the message itself (3), in one pass in each direction. */
export function relatives(messages, events, row) {
  const { src, dest, fate } = messages;
  const marks = new Uint8Array(messages.count);
  const position = lastIndex(events, (event) => order(messages, event) <= messages.sentOrder[row]);
  if (fate[row] === DELIVERED) {
    const affected = new Uint8Array(2 ** 16);
    for (let at = position + 1; at < events.length; at++) {
      const other = events[at] >>> 1;
      if (events[at] & 1) {
        if (fate[other] === DELIVERED && (other === row || marks[other] === 2)) affected[dest[other]] = 1;
      } else if (affected[src[other]]) {
        marks[other] = 2;
      }
    }
  }
  const sources = new Uint8Array(2 ** 16);
  sources[src[row]] = 1;
  for (let at = position - 1; at >= 0; at--) {
    const other = events[at] >>> 1;
    if (events[at] & 1) {
      if (fate[other] === DELIVERED && sources[dest[other]]) marks[other] = 1;
    } else if (marks[other] === 1) {
      sources[src[other]] = 1;
    }
  }
  marks[row] = 3;
  return marks;
}

function order(messages, event) {
  const row = event >>> 1;
  return event & 1 ? messages.endOrder[row] : messages.sentOrder[row];
}

/** The index of the last element that passes, or -1. All passing elements must come first. */
export function lastIndex(array, passes) {
  return lastPassing(array.length, (index) => passes(array[index]));
}

/** The last index below `count` that passes, or -1. All passing indices must come first. */
export function lastPassing(count, passes) {
  let [low, high] = [0, count];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (passes(middle)) low = middle + 1;
    else high = middle;
  }
  return low - 1;
}
