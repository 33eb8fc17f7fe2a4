/** A challenge's targets against the results of its runs. */

import type { Challenge } from "../course.ts";
import type { Run } from "./run.ts";

/** A target or a metric. `share` is the measured value as a fraction of its limit, if that is an upper bound. */
export type Row = { text: string; measured: string; isMet: boolean | null; share: number | null };

export function isScore(value: unknown): value is Row[] {
  const isRow = (row: Partial<Row> | null) =>
    typeof row?.text === "string" &&
    typeof row.measured === "string" &&
    (row.share === null || Number.isFinite(row.share));
  return Array.isArray(value) && value.every(isRow);
}

const TRAFFIC = "net.servers.msgs-per-op";

/** The targets that the runs measured, then the traffic between nodes if no target covers it. */
export function scoreOf({ targets, goals }: Pick<Challenge, "targets" | "goals">, runs: Pick<Run, "results">[]): Row[] {
  const results = runs.map((run) => run.results);
  const judged = results.flatMap(({ expectations = [] }) => expectations);
  const rows = targets.flatMap(({ expect, text }): Row[] => {
    const all = judged.filter(({ expected }) => expected === expect);
    const worst = all.find((one) => one["valid?"] !== true) ?? all[0];
    return worst ? [rowOf(expect, text, worst.figure, worst["valid?"] === true)] : [];
  });
  const traffic = results[0]?.net?.servers?.["msgs-per-op"];
  if (!traffic || targets.some(({ expect }) => expect.startsWith(TRAFFIC))) return rows;
  const goal = goals.find(({ expect }) => expect.startsWith(`${TRAFFIC}<`));
  const text = goal ? `${goal.text} (optional)` : "messages between nodes per operation";
  return [...rows, rowOf(goal?.expect ?? TRAFFIC, text, traffic, goal ? traffic < limitOf(goal.expect) : null)];
}

function rowOf(expect: string, text: string, value: number | null, isMet: boolean | null): Row {
  if (value === null) return { text, measured: "not measured", isMet, share: null };
  if (expect.endsWith("=0")) return { text, measured: isMet ? "yes" : "no", isMet, share: null };
  const measured = /\dm?s$/.test(expect) ? `${Math.round(value)} ms` : String(Number(value.toFixed(2)));
  return { text, measured, isMet, share: limitOf(expect) > 0 ? value / limitOf(expect) : null };
}

/** The upper bound of a target, in milliseconds if it is a time; NaN if it has none. */
function limitOf(expect: string): number {
  const [, number, unit] = expect.match(/<=?([\d.]+)(m?s)?$/) ?? [];
  return Number(number) * (unit === "s" ? 1000 : 1);
}
