/** Manual faults: the user selects a moment or a message in the report, and a fault to inject there. */

import { make, part } from "./elements.ts";
import { type Chosen, delay, faultOf, KINDS, type Kind, loss } from "./faults.ts";
import { reportWindow } from "./outcome.ts";

const form = part<HTMLFormElement>("play");
const kind = part<HTMLSelectElement>("kind");
const node = part<HTMLSelectElement>("node");
const lasting = part<HTMLInputElement>("lasting");
const [lose, late] = [part("lose"), part("delay")];
let chosen: Chosen = { time: 0, message: null };

kind.replaceChildren(...Object.entries(KINDS).map(([value, name]) => make("option", { value }, name)));

/** Offers faults for these nodes. An empty list hides the form. */
export function offerFaults(nodes: string[]): void {
  form.hidden = nodes.length === 0;
  node.replaceChildren(...nodes.map((name) => make("option", {}, name)));
  choose({ time: 0, message: null });
}

/** Calls `play` with the statement of each fault that the user requests. */
export function listenForFaults(play: (fault: string) => void): void {
  window.addEventListener("message", ({ source, data }: MessageEvent<Chosen>) => {
    if (source === reportWindow()) choose(data);
  });
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    play(faultOf(kind.value as Kind, node.value, chosen.time, lasting.valueAsNumber || 1));
  });
  lose.addEventListener("click", () => chosen.message && play(loss(chosen.message)));
  late.addEventListener("click", () => chosen.message && play(delay(chosen.message)));
}

function choose(next: Chosen): void {
  chosen = { time: Math.max(0, next.time), message: next.message };
  part("moment").textContent = `At ${(chosen.time / 1e9).toFixed(3)} s:`;
  const names = [...node.options].map(({ value }) => value);
  // Messages with clients and services are never lost.
  const message =
    next.message && [next.message.from, next.message.to].every((name) => names.includes(name)) ? next.message : null;
  lose.hidden = late.hidden = message === null;
  if (message) lose.textContent = `Lose ${message.type}, ${message.from} → ${message.to}`;
}
