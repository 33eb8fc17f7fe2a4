// The checker's view of a run: a linearizable prefix, the log of a key, or the history of each value.

import { plain } from "./data.js";
import { ask } from "./source.js";
import { elementsOf, firstOrder, logsOf } from "./verdicts.js";
import { timeText } from "./view.js";

const MAX_ROWS = 500;
/** With more operations than this, the history is loaded only on request. */
const MANY = 20_000;
const make = (tag, properties = {}, ...children) => {
  const element = Object.assign(document.createElement(tag), properties);
  element.append(...children);
  return element;
};
const linked = (index) => make("a", { href: `#op${index}`, textContent: `operation ${index}` });

/** `count` is the number of operations. */
export async function showChecker(element, dataset, count) {
  const { run, workload, state } = dataset;
  const entries = async () => {
    const answer = await ask(`/history/${run}?values=json`);
    if (!answer.ok) throw new Error(`the server returned status ${answer.status}`);
    return (await answer.text())
      .split("\n")
      .filter((line) => line !== "")
      .map((line) => JSON.parse(line));
  };
  // A run without a verdict blames no node, whatever its results say.
  const lost = async () => (state === "invalid" ? lostElements(run) : []);
  const views = {
    "lin-kv": () => showOrder(element, run),
    kafka: async () => showLogsOfKeys(element, logsOf(await entries())),
    broadcast: async () => showElements(element, elementsOf(await entries(), await lost())),
    "g-set": async () => showElements(element, elementsOf(await entries(), await lost())),
  };
  if (!Object.hasOwn(views, workload)) return;
  const read = async () => {
    try {
      await views[workload]();
    } catch (error) {
      element.replaceChildren(make("p", { textContent: `The checker's view can't be shown: ${error.message}.` }));
      element.hidden = false;
    }
  };
  if (count <= MANY || workload === "lin-kv") return read();
  const button = make("button", { type: "button", textContent: "Show the checker's view" });
  button.addEventListener("click", read);
  element.replaceChildren(button);
  element.hidden = false;
}

function show(element, title, ...parts) {
  element.replaceChildren(make("h2", { textContent: title }), ...parts);
  element.hidden = false;
}

function table(names, rows) {
  const head = make("tr", {}, ...names.map((name) => make("th", { textContent: name, scope: "col" })));
  const scroll = make(
    "div",
    { className: "scroll", tabIndex: 0 },
    make("table", {}, make("thead", {}, head), make("tbody", {}, ...rows)),
  );
  scroll.setAttribute("role", "region");
  scroll.setAttribute("aria-label", names.join(", "));
  return scroll;
}

const cells = (...contents) => make("tr", {}, ...contents.map((content) => make("td", {}, ...[content].flat())));

/**
 * The longest linearizable prefix, the state after each operation, and the first operation that can't be linearized.
 */
async function showOrder(element, run) {
  const answer = await ask(`/files/${run}/results.json`);
  if (!answer.ok) return;
  const found = firstOrder(await answer.json());
  if (!found) return;
  const { key, verdict } = found;
  const described = ({ index, process, action }) => [linked(index), `client ${process}`, plain(String(action))];
  const order = (verdict["final-paths"]?.[0] ?? []).slice(-MAX_ROWS);
  const rows = order.map(({ op, model }) => cells(...described(op), plain(String(model))));
  const states = verdict.configs.map(({ model }) => plain(String(model))).join(" or ");
  rows.push(cells(...described(verdict.op), `✕ not possible after ${states || "any order"}`));
  const missing = verdict["final-paths-left-out"];
  const leftOut = missing ? ` It omits the first ${missing === 1 ? "operation" : `${missing} operations`}.` : "";
  const sentence = `${verdict["prefix-count"]} operation${verdict["prefix-count"] === 1 ? "" : "s"} completed before the first one that can't be linearized. ${order.length ? `The table shows a valid order for them.${leftOut}` : "The table shows the possible states at that point."}`;
  show(
    element,
    `The longest linearizable prefix${key === null ? "" : ` of key ${plain(key)}`}`,
    make("p", { textContent: sentence }),
    table(["Operation", "Client", "Action", "Resulting state"], rows),
  );
}

/** The log of a key: the value at each offset, according to sends and polls. */
function showLogsOfKeys(element, { keys, unread }) {
  const select = make(
    "select",
    {},
    ...[...keys.keys()].map((key) => make("option", { value: key, textContent: plain(key) })),
  );
  const body = make("div");
  const draw = () => {
    const offsets = [...(keys.get(select.value) ?? new Map())].sort(([left], [right]) => left - right);
    const rows = offsets.slice(0, MAX_ROWS).map(([offset, values]) => {
      const list = [...values];
      const texts = list.map(([value]) => plain(value)).join(" ≠ ");
      const sent = list.flatMap(([, { sent }]) => sent.slice(0, 3).flatMap((index) => [linked(index), " "]));
      const polled = list.flatMap(([, { polled }]) =>
        polled.length ? [`${polled.length} ×, first `, linked(polled[0]), " "] : [],
      );
      return cells(
        String(offset),
        `${list.length > 1 ? "✕ " : ""}${texts}`,
        sent.length ? sent : "no acknowledged send",
        polled.length ? polled : "never",
      );
    });
    const more =
      offsets.length > MAX_ROWS
        ? [make("p", { textContent: `${offsets.length - MAX_ROWS} more offsets are not shown.` })]
        : [];
    body.replaceChildren(table(["Offset", "Value", "Sent", "Polled"], rows), ...more);
  };
  select.addEventListener("change", draw);
  const note = unread ? [make("p", { textContent: `${unread} entries are too long to show, and are omitted.` })] : [];
  // Start with the key that has the most conflicts.
  const worst = [...keys]
    .map(([key, offsets]) => [key, [...offsets.values()].filter((values) => values.size > 1).length])
    .sort((left, right) => right[1] - left[1])[0];
  if (!worst) return;
  select.value = worst[0];
  draw();
  show(element, "The log of a key", make("p", {}, make("label", {}, "Key ", select)), ...note, body);
}

/** The values that the checker reported as lost. */
async function lostElements(run) {
  const answer = await ask(`/files/${run}/results.json`);
  const lost = answer.ok ? (await answer.json()).workload?.lost : [];
  return Array.isArray(lost) ? lost : [];
}

/**
 * When each value was added, acknowledged, first read and last read, and how many later reads omitted it. Lost values
 * come first.
 */
function showElements(element, { elements, unread }) {
  if (elements.length === 0) return;
  const body = make("div");
  const input = make("input", { type: "search", maxLength: 200 });
  const draw = () => {
    const wanted = elements.filter(({ value }) => value.includes(input.value));
    const rows = wanted
      .slice(0, MAX_ROWS)
      .map(({ value, added, acknowledged, first, last, reads, missing, isLost }) =>
        cells(
          plain(value),
          isLost ? "lost" : "",
          added ? [linked(added.index), ` ${timeText(added.time, 3)}`] : "never",
          acknowledged ? timeText(acknowledged.time, 3) : "never",
          first ? [linked(first.index), ` ${timeText(first.time, 3)}`] : "never",
          last ? [linked(last.index), ` ${timeText(last.time, 3)}`] : "never",
          `${reads}`,
          `${missing}`,
        ),
      );
    const more =
      wanted.length > MAX_ROWS
        ? [make("p", { textContent: `${wanted.length - MAX_ROWS} more values are not shown. Search to find one.` })]
        : [];
    body.replaceChildren(
      table(
        [
          "Value",
          "Status",
          "Added",
          "Acknowledged",
          "First read",
          "Last read",
          "Reads with it",
          "Later reads without it",
        ],
        rows,
      ),
      ...more,
    );
  };
  input.addEventListener("input", draw);
  draw();
  const note = unread ? [make("p", { textContent: `${unread} entries are too long to show, and are omitted.` })] : [];
  show(element, "The history of each value", make("p", {}, make("label", {}, "Value ", input)), ...note, body);
}
