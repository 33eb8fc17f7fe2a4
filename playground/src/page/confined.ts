/** Sandboxed frames, which can access neither this page nor its storage. */

import { make } from "./elements.ts";

/**
 * A frame for `cell.html` or `report.html`. Frames with `sandbox` bypass the service worker and would fail offline, so
 * if there is a service worker, it sandboxes the frame with a header instead. Both pages refuse to run without a
 * sandbox.
 */
export function confined(src: string, title: string): HTMLIFrameElement {
  const frame = make("iframe", { title });
  if (!navigator.serviceWorker?.controller) frame.setAttribute("sandbox", "allow-scripts");
  frame.src = src;
  return frame;
}
