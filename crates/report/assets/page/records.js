// The history, as a list that can be searched.

import { lastPassing } from "./causality.js";
import { Lines } from "./lines.js";
import { List } from "./list.js";
import { ask } from "./source.js";

/** An entry of the history from its line: `[index, time, process, type, function, value, error]`. */
export function entryOf(line) {
  const [index, time, process, type, f, value, error] = JSON.parse(line);
  return { index, time, process, type, f, value, error };
}

export function entryText({ index, time, process, type, f, value, error }) {
  return `${String(index).padStart(6)}  ${(time / 1e9).toFixed(6)} s  ${process === null ? "nemesis" : `client ${process}`}  ${type}  ${f}  ${value}${error === null ? "" : `  ${error}`}`;
}

/** Whether an entry, as it is shown, contains a text in lower case. */
export function hasText(line, wanted) {
  return entryText(entryOf(line)).toLowerCase().includes(wanted);
}

/** @param {string} address */
export async function bytesAt(address) {
  const answer = await ask(address);
  if (!answer.ok) throw new Error(`the server returned status ${answer.status}`);
  return new Uint8Array(await answer.arrayBuffer());
}

/** The history. `choose(entry)` is called when the user selects an entry. */
export async function showHistory(part, run, choose) {
  const list = new List(
    part("history"),
    (line) => entryText(entryOf(line)),
    (line) => choose(entryOf(line)),
  );
  let lines = new Lines(new Uint8Array());
  let latest = 0;
  const input = part("history-text");
  const search = async () => {
    const [number, wanted] = [++latest, input.value.toLowerCase()];
    const isStale = () => number !== latest;
    const found = wanted && (await lines.search((line) => hasText(line, wanted), isStale));
    if (isStale()) return;
    list.show(found ? { length: found.length, get: (index) => lines.get(found[index]) } : lines);
    part("history-count").textContent =
      `${list.length.toLocaleString("en")} of ${lines.length.toLocaleString("en")} entries`;
  };
  input.addEventListener("input", search);
  input.form.addEventListener("submit", (event) => event.preventDefault());
  const read = async () => {
    lines = new Lines(await bytesAt(`/history/${run}?values=json-text`));
    await search();
  };
  await read();
  return {
    read,
    /** Shows the last entry up to a time. */
    reveal: (time) => list.select(lastPassing(list.length, (index) => entryOf(list.items.get(index)).time <= time)),
  };
}
