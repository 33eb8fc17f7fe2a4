/** The divider between the program and the report, which can be dragged or moved with the arrow keys. */

import { part } from "./elements.ts";
import { keep, recall } from "./notebook.ts";

const NAME = "divider";
/** The program's share of the width, in percent. */
const [MIN, MAX, STEP] = [25, 75, 5];

const divider = part("divider");

export function letDividerMove(): void {
  const kept = recall<number>(NAME);
  if (kept !== null) setWidth(kept);
  divider.addEventListener("pointerdown", ({ pointerId }) => divider.setPointerCapture(pointerId));
  divider.addEventListener("pointermove", ({ pointerId, clientX }) => {
    if (divider.hasPointerCapture(pointerId)) move((100 * clientX) / window.innerWidth);
  });
  divider.addEventListener("keydown", ({ key }) => {
    const steps = { ArrowLeft: -1, ArrowRight: 1 }[key];
    if (steps) move(Number(divider.getAttribute("aria-valuenow")) + steps * STEP);
  });
}

function move(percent: number): void {
  const allowed = Math.round(Math.min(MAX, Math.max(MIN, percent)));
  setWidth(allowed);
  keep(NAME, allowed);
}

function setWidth(percent: number): void {
  divider.setAttribute("aria-valuenow", String(percent));
  document.body.style.setProperty("--program", `${percent}%`);
}
