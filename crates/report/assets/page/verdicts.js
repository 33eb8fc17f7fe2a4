// Computes the checker's views from the history and the results. Entries are `[index, time, process, type, function,
// value, error]`. The value is JSON, and is missing if it is too long.

/** The earliest linearizability failure and its key. The headline is about the same failure. */
export function firstOrder(results) {
  const all = [...orders(results, null)];
  return all.sort((left, right) => left.verdict.op.index - right.verdict.op.index)[0] ?? null;
}

/** All linearizability failures, at any depth of the results. */
function* orders(results, key) {
  if (results === null || typeof results !== "object" || Array.isArray(results)) return;
  if (Array.isArray(results.configs) && results.op && "prefix-count" in results) {
    yield { key, verdict: results };
    return;
  }
  for (const [name, part] of Object.entries(results)) {
    yield* orders(part, name === "linearizable" || name === "workload" || name === "results" ? key : name);
  }
}

/** The values reported for each key and offset, with the operations that sent and polled them. */
export function logsOf(entries) {
  const keys = new Map();
  let unread = 0;
  const note = (key, offset, value, index, list) => {
    if (!keys.has(key)) keys.set(key, new Map());
    const offsets = keys.get(key);
    if (!offsets.has(offset)) offsets.set(offset, new Map());
    const values = offsets.get(offset);
    const text = JSON.stringify(value);
    if (!values.has(text)) values.set(text, { sent: [], polled: [] });
    values.get(text)[list].push(index);
  };
  for (const [index, , process, type, , value] of entries) {
    if (type !== "ok" || process === null) continue;
    if (value === undefined) unread++;
    if (!Array.isArray(value)) continue;
    for (const step of value) {
      if (!Array.isArray(step)) continue;
      const [name, key, argument] = step;
      if (name === "send" && Array.isArray(argument)) note(String(key), argument[0], argument[1], index, "sent");
      const polled = name === "poll" && key && typeof key === "object" ? Object.entries(key) : [];
      for (const [of, pairs] of polled)
        for (const [offset, message] of pairs) note(of, offset, message, index, "polled");
    }
  }
  return { keys, unread };
}

/**
 * The history of each value of a set. A read misses a value if it omits the value and began after the value was
 * acknowledged or read. `lost` comes from the checker, which knows which reads are final.
 */
export function elementsOf(entries, lost = []) {
  const lostTexts = new Set(lost.map((value) => JSON.stringify(value)));
  const lives = new Map();
  const life = (value) => {
    const text = JSON.stringify(value);
    if (!lives.has(text))
      lives.set(text, {
        number: lives.size,
        value: text,
        added: null,
        acknowledged: null,
        first: null,
        last: null,
        reads: 0,
        missing: 0,
        isLost: lostTexts.has(text),
      });
    return lives.get(text);
  };
  const begun = new Map();
  const reads = [];
  let unread = 0;
  for (const [index, time, process, type, f, value] of entries) {
    if (process === null) continue;
    const isAdd = f === "broadcast" || f === "add";
    if (type === "invoke") begun.set(process, { index, time });
    if (isAdd && type === "invoke" && value !== undefined) life(value).added = { index, time };
    if (isAdd && type === "ok" && value !== undefined) life(value).acknowledged = { index, time };
    if (f !== "read" || type !== "ok") continue;
    if (!Array.isArray(value)) {
      unread++;
      continue;
    }
    const found = value.map(life);
    // One bit per value: a Set per read would take hundreds of megabytes.
    const seen = new Uint32Array((lives.size >> 5) + 1);
    reads.push({ begin: begun.get(process) ?? { index, time }, seen });
    for (const of of found) {
      seen[of.number >> 5] |= 1 << (of.number & 31);
      of.first ??= { index, time };
      of.last = { index, time };
      of.reads++;
    }
  }
  for (const of of lives.values()) {
    const known = Math.min(of.acknowledged?.index ?? Infinity, of.first?.index ?? Infinity);
    const [word, bit] = [of.number >> 5, 1 << (of.number & 31)];
    of.missing = reads.reduce(
      (count, { begin, seen }) => count + (begin.index > known && !(seen[word] & bit) ? 1 : 0),
      0,
    );
  }
  const elements = [...lives.values()].map(({ number: _, ...of }) => of);
  return {
    elements: elements.sort(
      (left, right) => right.isLost - left.isLost || (left.isLost ? 0 : right.missing - left.missing),
    ),
    unread,
  };
}
