/** The Log tab: what the nodes of the shown run wrote to stderr. */

import { button, make, part } from "./elements.ts";
import { type Line, merged } from "./log.ts";
import type { Run } from "./run.ts";

/** How many lines are rendered at first, and how many each press of "Show more" adds. */
const PAGE = 1000;

const node = part<HTMLSelectElement>("log-node");
const search = part<HTMLInputElement>("log-text");
let lines: Line[] = [];
let hasRun = false;
/** When the nodes started, on the report's clock. */
let startSeconds = 0;

node.addEventListener("change", () => render());
search.addEventListener("input", () => render());

export function showLog(run: Run | null): void {
  const logs = run?.logs ?? [];
  [lines, hasRun, startSeconds] = [merged(logs), run !== null, 0];
  node.replaceChildren(make("option", { value: "" }, "all"), ...logs.map(([name]) => make("option", {}, name)));
  part("log-count").textContent = lines.length > 0 ? ` ${lines.length.toLocaleString("en")}` : "";
  render();
}

/** Makes the times match the report's, which count from the start of the workload. */
export function alignLog(startNs: number): void {
  startSeconds = startNs / 1e9;
  render();
}

export function filterLog(name: string): void {
  [node.value, search.value] = [name, ""];
  render();
}

function render(limit = PAGE): void {
  const wanted = search.value.toLowerCase();
  const found = lines.filter(
    (line) => [line.node, ""].includes(node.value) && line.text.toLowerCase().includes(wanted),
  );
  const rows: HTMLElement[] = found.slice(0, limit).map(({ seconds, node, text }) => {
    const time = (seconds + startSeconds).toFixed(3).replace(/^-(?=0\.000)/, "");
    return make("div", {}, make("span", {}, `${time} s `), make("b", {}, `${node} `), make("span", {}, text));
  });
  if (found.length > limit) {
    rows.push(
      button(`Show more (${(found.length - limit).toLocaleString("en")} lines left)`, () => render(limit + PAGE)),
    );
  }
  const advice = "To log, call console.error(…) in JavaScript, or print(…, file=sys.stderr) in Python.";
  const empty =
    lines.length > 0
      ? "No line matches."
      : `${hasRun ? "The nodes logged nothing." : "There is no run yet."} ${advice}`;
  part("log-lines").replaceChildren(...(rows.length > 0 ? rows : [make("p", {}, empty)]));
}
