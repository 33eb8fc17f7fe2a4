// The faults that can be injected at a message or a node, as statements of a fault script. Each is
// `{ action, name, label, line, time }`, with the `message` or the `node`.

import { FIRST_REASON, lowerBound } from "./data.js";

/** A time in the script language, without loss of precision. */
function exactly(ns) {
  const [name, unit] = Object.entries({ s: 1e9, ms: 1e6, us: 1e3, ns: 1 }).find(([, unit]) => ns % unit === 0);
  return `${ns / unit}${name}`;
}

const when = (time) => `at ${(time / 1e9).toFixed(3)} s`;

/** The rows of the messages that one host sent to another at one instant. A duplicated message counts once. */
function siblings({ messages }, src, dest, sent) {
  const rows = [];
  for (let row = lowerBound(messages.sent, sent); messages.sent[row] === sent; row++) {
    const isCopy = rows.length > 0 && messages.number[row] === messages.number[rows.at(-1)];
    if (messages.src[row] === src && messages.dest[row] === dest && !isCopy && !messages.bytes?.[row]) rows.push(row);
  }
  return rows;
}

/**
 * Identifies a message in a way that also holds in a rerun with a later fault: it is the `nth` that `from` sent to `to`
 * at the time `sent`.
 */
export function identify(run, row) {
  const { messages, head } = run;
  const [src, dest, sent, number] = [messages.src[row], messages.dest[row], messages.sent[row], messages.number[row]];
  const nth = siblings(run, src, dest, sent).findIndex((other) => messages.number[other] === number) + 1;
  const end = Number.isNaN(messages.end[row]) ? null : messages.end[row];
  return {
    number,
    type: head.kinds[messages.kind[row]],
    from: head.hosts[src].name,
    to: head.hosts[dest].name,
    sent,
    end,
    nth,
  };
}

/** The row of the message that `identify` described, or null. */
export function find(run, { from, to, sent, nth }) {
  const [src, dest] = [from, to].map((wanted) => run.head.hosts.findIndex(({ name }) => name === wanted));
  return siblings(run, src, dest, sent)[nth - 1] ?? null;
}

/** Why no fault can start at a time, or null. `limit` is the run's time limit. */
function untimely(time, limit) {
  if (time < 0) return "Faults can't start before the workload does, at 0 s.";
  return time < limit ? null : `Faults end at the time limit, ${limit / 1e9} s.`;
}

/** `{ faults }` for a message, with the `reason` if there is none although the user may expect some. */
export function faultsOfMessage(run, row, { limit, isDeterministic }) {
  const { messages, head } = run;
  if (messages.bytes?.[row] || messages.fate[row] >= FIRST_REASON) return { faults: [] };
  const message = identify(run, row);
  const isBetweenNodes = [messages.src[row], messages.dest[row]].every((host) => head.hosts[host].role === "node");
  const reason =
    (isBetweenNodes ? null : "Faults affect only messages between nodes.") ??
    (isDeterministic ? null : "Only a run under virtual time sends this message again at the same time.") ??
    untimely(message.sent, limit);
  if (reason) return { faults: [], reason };
  const { type, from, to, sent, nth } = message;
  const fault = (action, name, rest) => ({
    action,
    name,
    message,
    time: sent,
    label: `${name} ${type}, ${from} → ${to}, ${when(sent)}`,
    // The fault counts messages while it is active, so it must start before the instant and end after it.
    line: `at ${exactly(Math.max(0, sent - 1))} for 2ns ${action} message ${nth} from ${from} to ${to}${rest}`,
  });
  return { faults: [fault("lose", "Lose", ""), fault("delay", "Delay", " by 1s")] };
}

/** The same for a node, from a time on and for some seconds. `status` is the node's status at that time. */
export function faultsOfNode(node, status, at, seconds, { limit, nodeCount }) {
  const time = Math.round(at);
  const reason = untimely(time, limit);
  if (reason) return { faults: [], reason };
  const fault = (action, name, statement) => ({
    action,
    name,
    node,
    time,
    label: `${name} ${node} for ${seconds} s, ${when(time)}`,
    line: `at ${exactly(time)} for ${seconds}s ${statement}`,
  });
  const faults = [
    status !== "absent" && nodeCount > 1 && fault("cut", "Cut off", `cut ${node} from others`),
    (status === "running" || status === "paused") && fault("kill", "Kill", `kill ${node}`),
    status === "running" && fault("pause", "Pause", `pause ${node}`),
  ];
  return { faults: faults.filter(Boolean) };
}
