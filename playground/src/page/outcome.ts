/** The right side of the page: the report of the last run, and what the command printed. */

import { confined } from "./confined.ts";
import { make, part } from "./elements.ts";

const report = part("report");
const output = part("output");
const summary = part("summary");
const views = [
  [part("show-report"), report],
  [part("show-output"), output],
] as const;

for (const [button, view] of views) button.addEventListener("click", () => show(view));

function show(shown: HTMLElement): void {
  for (const [button, view] of views) {
    view.hidden = view !== shown;
    button.setAttribute("aria-pressed", String(view === shown));
  }
}

export const showOutput = (): void => show(output);

/** Shows a short status. */
export function setStatus(text: string): void {
  part("status").textContent = text;
}

/** Shows a status with the elapsed time. Stop it with `clearInterval`. */
export function countSeconds(text: string): number {
  const start = performance.now();
  const seconds = make("span");
  // Screen readers should not announce every second.
  seconds.setAttribute("aria-hidden", "true");
  part("status").replaceChildren(text, seconds);
  return window.setInterval(() => {
    seconds.textContent = ` ${Math.round((performance.now() - start) / 1000)} s`;
  }, 1000);
}

/** Shows a message above the whole page. */
export function notify(...content: (Node | string)[]): void {
  const notice = part("notice");
  notice.hidden = false;
  notice.replaceChildren(...content);
}

/** Shows the introduction that precedes the first run, followed by `more`. */
export function introduce(...more: Node[]): void {
  clear();
  const text = [
    "Pressing Run starts the nodes on a simulated network, sends them requests, and checks every reply. Time is virtual, so a 20-second test takes under a second.",
    "If a reply is wrong, the report shows the messages that led to it.",
  ];
  const paragraphs = text.map((paragraph) => make("p", {}, paragraph));
  report.replaceChildren(
    make("div", { className: "before" }, make("h2", {}, "The report will appear here"), ...paragraphs, ...more),
  );
  show(report);
}

/** Empties the output. The last report stays until there is another one. */
export function clear(): void {
  output.replaceChildren();
  printed = 0;
  summary.hidden = true;
}

/** The maximum length of the output: a program can print more than a page can show. */
const MAX_PRINTED = 500_000;
let printed = 0;

export function print(text: string, kind: "stdout" | "stderr" | "typed"): void {
  const isAtEnd = output.scrollTop + output.clientHeight > output.scrollHeight - 40;
  output.append(make("span", { className: kind }, text.slice(-MAX_PRINTED)));
  printed += Math.min(text.length, MAX_PRINTED);
  while (printed > MAX_PRINTED && output.firstChild) {
    printed -= output.firstChild.textContent?.length ?? 0;
    output.firstChild.remove();
  }
  if (isAtEnd) output.scrollTop = output.scrollHeight;
}

/** Shows a run's report.html in a sandboxed frame. */
export function frameReport(html: string): void {
  const frame = confined("report.html", "Report of the run");
  frame.addEventListener("load", () => frame.contentWindow?.postMessage(html, "*"), { once: true });
  report.replaceChildren(frame);
  show(report);
  // On a narrow screen the report is below the program.
  part("outcome").scrollIntoView({ block: "nearest" });
}

/** The report's window, to identify its messages. */
export function reportWindow(): Window | null {
  return report.querySelector("iframe")?.contentWindow ?? null;
}

/** Shows a sentence and a list of details above the report. */
export function summarize([sentence = "", ...details]: string[]): void {
  const list = make("ul", {}, ...details.map((detail) => make("li", {}, detail)));
  summary.replaceChildren(make("p", {}, sentence), list);
  summary.hidden = false;
}
