/** The Report tab: a run's report.html in a sandboxed frame, and the messages that the page exchanges with it. */

import { confined } from "./confined.ts";
import { make, part, save } from "./elements.ts";
import type { Fault } from "./faults.ts";
import { alignLog, filterLog, showLog } from "./log-view.ts";
import { showView } from "./outcome.ts";
import type { Run } from "./run.ts";

/** The messages of the frame; `crates/report/assets/page/frame.js` sends them. */
type FromFrame =
  | { kind: "moved"; time: number }
  | { kind: "ready"; start: number }
  | ({ kind: "fault" } & Fault)
  | { kind: "file"; name: string };

/** Where a report opens: at a time in nanoseconds, or just before a message. */
export type Opening = { time: number; message?: object; play: boolean };

export type Framing = {
  /** Receives the faults that the user chooses. Without it, the report offers none. */
  inject?: (fault: Fault) => void;
  /** Without it, the report plays its failure. */
  from?: Opening;
};

const report = part("report");
let shown: (Framing & { run: Run; frame: HTMLIFrameElement; time?: number }) | null = null;

window.addEventListener("message", ({ source, data }: MessageEvent<FromFrame>) => {
  if (!shown || source !== shown.frame.contentWindow) return;
  const { run, frame, inject, from } = shown;
  const send = (message: object) => frame.contentWindow?.postMessage(message, "*");
  if (data.kind === "ready") {
    alignLog(data.start);
    send({ kind: "host", faults: inject !== undefined, files: true });
    if (from) send({ kind: "open", ...from });
  } else if (data.kind === "moved") {
    shown.time = data.time;
  } else if (data.kind === "fault") {
    inject?.(data);
  } else if (data.kind === "file") {
    openFile(run, data.name);
  }
});

export function showReport(run: Run, framing: Framing): void {
  const frame = confined("report.html", "Report of the run");
  frame.addEventListener("load", () => frame.contentWindow?.postMessage(run.text("report.html"), "*"), { once: true });
  shown = { ...framing, run, frame };
  report.replaceChildren(frame);
  report.dataset.kind = run.file.headline?.kind ?? "";
  showLog(run);
}

/** Removes the report, and explains what will replace it. */
export function clearReport(): void {
  const text = [
    "Pressing Run starts the nodes on a simulated network, sends them requests, and checks every reply.",
    "The report replays the run. Select a message or a node in it to add a fault, and the run continues from there.",
  ];
  const paragraphs = text.map((paragraph) => make("p", {}, paragraph));
  shown = null;
  report.replaceChildren(make("div", { className: "before" }, make("h2", {}, "No report yet"), ...paragraphs));
  delete report.dataset.kind;
  showLog(null);
}

/** The moment that the report shows. */
export const shownTime = (): number | undefined => shown?.time;

/** Shows a node's log in the Log tab, and downloads any other file. */
function openFile(run: Run, name: string): void {
  const node = name.match(/^node-logs\/(.*)\.log$/)?.[1];
  if (node !== undefined) {
    filterLog(node);
    showView("log");
  } else if (Object.hasOwn(run.directory, name)) {
    save(name.replace(/.*\//, ""), run.directory[name] ?? "");
  }
}
