// Pointer, wheel and keys on the panes.

import { LEFT } from "./lanes.js";

/**
 * `viewOf()` returns the time axis, and `actions` maps keys to functions. `click(name, x, y)` reports a click on a
 * pane. `hover(name, x, y)` reports the pointer, or null when it leaves. `choose(range)` reports a time range while it
 * is being selected, and null at the end. Dragging along the axis counts as clicks, and dragging elsewhere pans.
 */
export function listen(root, canvases, { viewOf, actions, click, hover, choose }) {
  const panes = root.querySelector("[data-part=panes]");
  const pointers = new Map();
  let brush = null;
  let moved = 0;
  for (const [name, canvas] of Object.entries(canvases)) {
    const share = (event) => Math.max(0, (event.offsetX - LEFT) / (canvas.clientWidth - LEFT));
    const range = (event) =>
      [brush, share(event)].sort((left, right) => left - right).map((share) => viewOf().time(share, 1));
    canvas.addEventListener(
      "wheel",
      (event) => {
        const isSideways = Math.abs(event.deltaX) > Math.abs(event.deltaY);
        // The wheel scrolls the page unless the panes have the focus.
        if (!isSideways && !event.ctrlKey && !panes.contains(document.activeElement)) return;
        event.preventDefault();
        if (isSideways) viewOf().pan(event.deltaX / canvas.clientWidth);
        else viewOf().zoom(Math.exp(Math.max(-60, Math.min(60, event.deltaY)) / 150), share(event));
      },
      { passive: false },
    );
    canvas.addEventListener("pointerdown", (event) => {
      canvas.setPointerCapture(event.pointerId);
      pointers.set(event.pointerId, event.offsetX);
      moved = 0;
      brush = event.shiftKey ? share(event) : null;
    });
    canvas.addEventListener("pointermove", (event) => {
      const before = pointers.get(event.pointerId);
      if (before === undefined) return hover(name, event.offsetX, event.offsetY);
      hover(null);
      moved += Math.abs(event.offsetX - before);
      const other = [...pointers].find(([id]) => id !== event.pointerId)?.[1];
      pointers.set(event.pointerId, event.offsetX);
      if (other !== undefined)
        viewOf().zoom(
          Math.max(10, Math.abs(before - other)) / Math.max(10, Math.abs(event.offsetX - other)),
          share(event),
        );
      else if (brush !== null) choose(range(event));
      else if (name === "axis") click(name, event.offsetX, event.offsetY);
      else if (moved > 3) viewOf().pan((before - event.offsetX) / (canvas.clientWidth - LEFT));
    });
    canvas.addEventListener("pointerleave", () => hover(null));
    const finish = (event) => {
      if (!pointers.delete(event.pointerId) || event.type === "pointercancel") return;
      if (brush !== null && moved > 5) {
        viewOf().show(...range(event));
      } else if (moved <= 3) {
        click(name, event.offsetX, event.offsetY);
      }
      if (brush !== null) choose(null);
      brush = null;
    };
    canvas.addEventListener("pointerup", finish);
    canvas.addEventListener("pointercancel", finish);
  }
  panes.addEventListener("keydown", (event) => {
    const action = actions[event.key];
    if (!action || event.ctrlKey || event.metaKey || event.altKey) return;
    event.preventDefault();
    action();
  });
  for (const button of root.querySelectorAll("[data-key]"))
    button.addEventListener("click", () => actions[button.dataset.key]());
}
