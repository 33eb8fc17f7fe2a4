// The protocol between the single-file page and a page that shows it in a frame, as the playground does. Each message
// is an object with a `kind`. Times are nanoseconds since the workload started.
//
// To the parent:
// - `ready`, with `start`, `end` and `nodes`: the run is drawn.
// - `fault`: the user chose a fault. See `faults.js` for its fields.
// - `moved`, with `time`: the cluster view shows this moment.
// - `file`, with `name`: the user clicked a link to a file of the run.
//
// From the parent:
// - `host`: the run has no directory. `faults` says whether the parent can rerun it with a fault, and `files` whether
//   it can show the run's files.
// - `open`: shows the cluster at `time` or at `message`, instead of playing the failure. `play` starts the playback.

import { embedder } from "./source.js";

export function send(kind, fields) {
  embedder()?.postMessage({ ...fields, kind }, "*");
}

/** Calls `host` and `open` with the parent's messages of these kinds. */
export function listenToParent({ host, open }) {
  const { classList } = document.body;
  addEventListener("message", ({ source, data }) => {
    if (source === null || source !== embedder()) return;
    if (data?.kind === "open") open(data);
    if (data?.kind !== "host") return;
    classList.add("hosted");
    classList.toggle("without-files", !data.files);
    host(data);
  });
  addEventListener("click", (event) => {
    const link = event.target instanceof Element && event.target.closest("a[data-file]");
    if (!link || !classList.contains("hosted")) return;
    event.preventDefault();
    send("file", { name: link.getAttribute("data-file") });
  });
}
