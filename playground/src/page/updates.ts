/** Makes the site work offline, and offers a new version once it is fully downloaded. */

import { make } from "./elements.ts";
import { notify } from "./outcome.ts";

export async function keepOffline(): Promise<void> {
  const { serviceWorker } = navigator;
  // Service workers require HTTPS or localhost.
  if (!serviceWorker) return;
  const isFirst = serviceWorker.controller === null;
  const registration = await serviceWorker.register("offline.js");
  offer(registration);
  registration.addEventListener("updatefound", () => {
    registration.installing?.addEventListener("statechange", () => offer(registration));
  });
  // All open tabs switch to the new version together. Their drafts are already saved.
  if (!isFirst) serviceWorker.addEventListener("controllerchange", () => location.reload());
}

function offer({ waiting, active }: ServiceWorkerRegistration): void {
  if (!waiting || !active) return;
  const use = make("button", { type: "button" }, "Update");
  use.addEventListener("click", () => waiting.postMessage("use"));
  notify("A new version of this page is available. ", use);
}
