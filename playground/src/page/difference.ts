/** Compares what the clients saw in two runs of the same operations. */

/** An operation from `history.edn`: its invocation and its outcome. */
type Operation = { time: number; process: string; f: string; value: string; outcome: string };

/** The maximum number of operations that are listed, and the maximum length of a value. */
const MAX = 3;
const MAX_LENGTH = 70;

/** Outcomes other than `ok`. */
const OUTCOMES: Record<string, string> = { fail: "failed", info: "unknown" };

const ENTRY = /^\{:index \d+, :time (\d+), :type :(\w+), :process (\d+), :f :([\w-]+), :value (.*)\}$/;

function operationsOf(history: string): Map<string, Operation> {
  const operations = new Map<string, Operation>();
  const open = new Map<string, Operation>();
  const occurrences = new Map<string, number>();
  for (const line of history.split("\n")) {
    const [, time, type, process, f, value] = line.match(ENTRY) ?? [];
    if (!time || !process || !f || value === undefined) continue;
    if (type === "invoke") {
      const operation = { time: Number(time), process, f, value, outcome: "no reply" };
      open.set(process, operation);
      // The same seed generates the same operations at the same times, but a fault can postpone the final ones.
      const key = `${value.includes(":final? true") ? "final" : time} ${f} ${value}`;
      occurrences.set(key, (occurrences.get(key) ?? 0) + 1);
      operations.set(`${key} ${occurrences.get(key)}`, operation);
    } else {
      const operation = open.get(process);
      const error = value.match(/:error \[?:?([\w-]+)/)?.[1];
      if (operation)
        operation.outcome =
          type === "ok" ? value.replace(", :final? true", "") : `${OUTCOMES[type ?? ""]} (${error ?? "no error code"})`;
    }
  }
  return operations;
}

/** A summary, followed by one sentence per changed operation. */
export function differences(before: string, after: string): string[] {
  const [old, now] = [operationsOf(before), operationsOf(after)];
  const changed = [...now].flatMap(([key, operation]) => {
    const was = old.get(key);
    return was && was.outcome !== operation.outcome ? [{ ...operation, was: was.outcome }] : [];
  });
  const first = changed[0];
  const moved = [...now.keys()].filter((key) => !old.has(key)).length;
  const rest = moved > 0 ? ` The other ${moved} are new, or started at other times.` : "";
  if (!first && moved > 0) return [`${now.size - moved} of ${now.size} operations ended as before.${rest}`];
  if (!first) return [`The clients saw no difference: all ${now.size} operations ended as before.`];
  const count = changed.length === 1 ? "1 operation" : `${changed.length} operations`;
  return [
    `${count} of ${now.size} ended differently, the first at ${seconds(first.time)}.`,
    ...changed.slice(0, MAX).map(({ time, process, f, was, outcome }) => {
      const [left, right] = around(was, outcome);
      return `${seconds(time)}, ${f} by client ${process}: ${left} became ${right}`;
    }),
  ];
}

const seconds = (time: number): string => `${(time / 1e9).toFixed(3)} s`;

/** Excerpts of two values around their first difference. */
function around(left: string, right: string): [string, string] {
  let same = 0;
  while (same < left.length && left[same] === right[same]) same++;
  const from = same > MAX_LENGTH / 2 ? left.lastIndexOf(" ", same - MAX_LENGTH / 4) + 1 : 0;
  const cut = (text: string) => {
    const part = text.slice(from, from + MAX_LENGTH);
    return `${from > 0 ? "…" : ""}${part}${from + MAX_LENGTH < text.length ? "…" : ""}`;
  };
  return [cut(left), cut(right)];
}
