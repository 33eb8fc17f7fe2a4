// Decodes the response of /data/: a JSON header, then columns. Wide columns come first, so that each is an aligned
// typed array over the response, without a copy.

export const IN_FLIGHT = 0;
export const DELIVERED = 1;
export const FIRST_REASON = 2;
export const NEVER = 0xffffffff;
export const OUTCOMES = ["open", "ok", "failed", "unknown"];

// The latest end time is stored per block of this many rows, to find older messages that are still in flight quickly.
const BLOCK = 1024;

/** Decodes a run. Throws if the buffer has another format. */
export function decode(buffer) {
  const bytes = new DataView(buffer);
  if (bytes.byteLength < 8 || bytes.getUint32(0, false) !== 0x474c4d50)
    throw new Error("the response is not a run's data");
  const length = bytes.getUint32(4, true);
  const head = JSON.parse(new TextDecoder().decode(new Uint8Array(buffer, 8, length)));
  if (head.version !== 1) throw new Error(`the data has format ${head.version}; reload the page`);
  for (const names of [head.kinds, head.functions, head.reasons])
    for (const [at, name] of names.entries()) names[at] = plain(name);
  for (const host of head.hosts) host.name = plain(host.name);
  for (const event of head.events) if (event.text) event.text = plain(event.text);
  let at = 8 + length;
  const column = (type, rows) => {
    const array = new type(buffer, at, rows);
    at += array.byteLength;
    return array;
  };
  const { messages: count, operations: bars } = head;
  const messages = /** @type {Messages} */ ({
    count,
    sent: column(Float64Array, count),
    end: column(Float64Array, count),
    number: column(Float64Array, count),
  });
  const operations = { count: bars, start: column(Float64Array, bars), end: column(Float64Array, bars) };
  messages.sentOrder = column(Uint32Array, count);
  messages.endOrder = column(Uint32Array, count);
  operations.index = column(Uint32Array, bars);
  operations.endIndex = column(Uint32Array, bars);
  operations.process = column(Int32Array, bars);
  messages.kind = column(Uint16Array, count);
  messages.src = column(Uint16Array, count);
  messages.dest = column(Uint16Array, count);
  operations.f = column(Uint16Array, bars);
  messages.fate = column(Uint8Array, count);
  operations.outcome = column(Uint8Array, bars);
  if (head.sizes) separateData(messages, head.sizes);
  messages.blocks = latestEnds(messages.end);
  operations.blocks = latestEnds(operations.end);
  const bands = bandsOf(head);
  return { head, messages, operations, bands, periods: periodsOf(bands, head.hosts), gaps: gapsOf(head) };
}

/**
 * Marks the rows that are datagrams or data of a connection. Such a row has `bytes` and no number. Its `connection` is
 * an index, which for a datagram is out of range.
 */
function separateData(messages, sizes) {
  messages.bytes = Uint32Array.from(sizes);
  messages.connection = Uint32Array.from(messages.number);
  messages.number = messages.number.map((number, row) => (sizes[row] > 0 ? NaN : number));
}

/** The latest end time in each block of rows; infinity if a row has not ended. */
export function latestEnds(end) {
  const blocks = new Float64Array(Math.ceil(end.length / BLOCK));
  for (let row = 0; row < end.length; row++) {
    const block = Math.floor(row / BLOCK);
    const time = Number.isNaN(end[row]) ? Infinity : end[row];
    if (time > blocks[block]) blocks[block] = time;
  }
  return blocks;
}

/** Replaces control characters and bidirectional overrides in text from a node. */
export function plain(text) {
  // biome-ignore lint/suspicious/noControlCharactersInRegex: they are what it replaces.
  return text.replace(/[\u0000-\u0008\u000b-\u001f\u007f-\u009f\u200e\u200f\u202a-\u202e\u2066-\u2069]/g, "\ufffd");
}

/**
 * A host's name in a sentence. Reports number clients as the history does, so their network addresses are not shown.
 */
export function labelOf({ name, role }) {
  return role === "client" ? "client" : name;
}

/** The first index in a sorted array whose value is at least `value`. */
export function lowerBound(sorted, value) {
  let [low, high] = [0, sorted.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (sorted[middle] < value) low = middle + 1;
    else high = middle;
  }
  return low;
}

/**
 * The rows that overlap `from`…`to`: a list of those that began earlier, and the range of those that begin inside. This
 * lets hot loops avoid a callback per row.
 */
export function rowsBetween(start, end, blocks, from, to) {
  const last = lowerBound(start, to);
  const first = lowerBound(start, from);
  const early = [];
  for (let block = 0; block * BLOCK < first; block++) {
    if (blocks[block] < from) continue;
    const stop = Math.min((block + 1) * BLOCK, first);
    for (let row = block * BLOCK; row < stop; row++) if (!(end[row] < from)) early.push(row);
  }
  return { early, first, last };
}

/** Calls `visit` with each row that overlaps `from`…`to`, in order. */
export function eachBetween(start, end, blocks, from, to, visit) {
  const { early, first, last } = rowsBetween(start, end, blocks, from, to);
  for (const row of early) visit(row);
  for (let row = first; row < last; row++) visit(row);
}

/** The time ranges whose messages are omitted from the data, as `[from, to]`. */
export function gapsOf({ kept = [], start_ns, end_ns }) {
  if (kept.length === 0) return [];
  const borders = [start_ns, ...kept.flat(), end_ns];
  const gaps = [];
  for (let at = 0; at < borders.length; at += 2)
    if (borders[at + 1] > borders[at]) gaps.push([borders[at], borders[at + 1]]);
  return gaps;
}

/**
 * Faults as bands: from the event that begins one to the event that ends it, or to the end of the run. A partition has
 * the links that it has `cut`, as pairs of sender and receiver.
 */
export function bandsOf(head) {
  const open = new Map();
  const bands = [];
  const begin = (key, event, name, host) => {
    if (open.has(key)) return;
    const band = { from: event.time_ns, to: head.end_ns, fromOrder: event.order, toOrder: NEVER, name, host };
    if (event.cut) band.cut = event.cut;
    open.set(key, band);
    bands.push(band);
  };
  const finish = (key, event) => {
    const band = open.get(key);
    if (band) [band.to, band.toOrder] = [event.time_ns, event.order];
    open.delete(key);
  };
  for (const event of head.events) {
    if (event.what === "rule") begin(`rule ${event.rule}`, event, event.text);
    if (event.what === "rule-removed") finish(`rule ${event.rule}`, event);
    if (event.what === "killed" || event.what === "exited") begin(`dead ${event.host}`, event, "dead", event.host);
    if (event.what === "paused") begin(`paused ${event.host}`, event, "paused", event.host);
    if (event.what === "resumed" || event.what === "added" || event.what === "killed")
      finish(`paused ${event.host}`, event);
    if (event.what === "added") finish(`dead ${event.host}`, event);
  }
  return bands;
}

/** The disjoint periods in which any fault is active, each with a label such as `n0, n4 dead; partition`. */
export function periodsOf(bands, hosts) {
  const periods = [];
  for (const band of [...bands].sort((left, right) => left.from - right.from)) {
    const last = periods.at(-1);
    if (last && band.from <= last.to) {
      last.to = Math.max(last.to, band.to);
      last.bands.push(band);
    } else {
      periods.push({ from: band.from, to: band.to, bands: [band] });
    }
  }
  for (const period of periods) {
    const names = new Map();
    for (const { name, host } of period.bands) {
      if (!names.has(name)) names.set(name, new Set());
      if (host !== undefined) names.get(name).add(hosts[host].name);
    }
    period.text = [...names].map(([name, of]) => `${[...of].join(", ")} ${name}`.trim()).join("; ");
  }
  return periods;
}
