// The words for an operation, and for a row of the message columns, which is a message, a datagram
// or a piece of a connection's data.

import { DELIVERED, FIRST_REASON, labelOf, OUTCOMES } from "./data.js";
import { timeText } from "./view.js";

export function bytesText(count) {
  return `${count.toLocaleString("en")} ${count === 1 ? "byte" : "bytes"}`;
}

/** A message's type. Of a datagram or a connection's data, only the size is known. */
export function typeOf({ messages, head }, row) {
  return messages.bytes?.[row] ? bytesText(messages.bytes[row]) : head.kinds[messages.kind[row]];
}

/** `gossip from n0 to n1`. */
export function titleOf(run, row) {
  const [from, to] = [run.messages.src[row], run.messages.dest[row]].map((host) => labelOf(run.head.hosts[host]));
  return `${typeOf(run, row)} from ${from} to ${to}`;
}

/** `delivered after 10 ms`, `dropped: partition`. */
export function fateOf({ messages, head }, row) {
  const fate = messages.fate[row];
  if (fate >= FIRST_REASON) return `dropped: ${head.reasons[fate - FIRST_REASON]}`;
  return fate === DELIVERED
    ? `delivered after ${timeText(messages.end[row] - messages.sent[row])}`
    : "in flight at the end";
}

/** The fate and the times of a message, as name-value pairs. */
export function timesOf({ messages, head }, row) {
  const [fate, sent, end] = [messages.fate[row], messages.sent[row], messages.end[row]];
  const ended = fate === DELIVERED ? "delivered" : fateOf({ messages, head }, row);
  return [
    ["fate", ended],
    ["sent", timeText(sent, 6)],
    ["ended", fate ? timeText(end, 6) : null],
    ["took", fate ? timeText(end - sent) : null],
  ];
}

/**
 * An operation: its `name` (`read by client 3`), its history `entries`, its `outcome`, and how long it `took`, or null.
 */
export function operationOf({ operations, head }, bar) {
  const isOpen = Number.isNaN(operations.end[bar]);
  const process = operations.process[bar] < 0 ? "the nemesis" : `client ${operations.process[bar]}`;
  return {
    name: `${head.functions[operations.f[bar]]} by ${process}`,
    // Findings refer to an operation by the index of its invocation or of its completion.
    entries: isOpen
      ? `operation ${operations.index[bar]}`
      : `history entries ${operations.index[bar]} and ${operations.endIndex[bar]}`,
    outcome: OUTCOMES[operations.outcome[bar]],
    took: isOpen ? null : timeText(operations.end[bar] - operations.start[bar]),
  };
}
