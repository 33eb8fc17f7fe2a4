// The states that nodes publish: their entries, and the table that compares them across nodes.

import { plain } from "./data.js";
import { make } from "./elements.js";

/** The width of a cell and of the column of names, in pixels. */
const [CELL, NAMES] = [23, 44];
/** The maximum length of a value that fits in a cell, in characters. */
const MAX_CELL = 4;

/** @param {unknown} value */
const textOf = (value) => plain(typeof value === "string" ? value : JSON.stringify(value));

/**
 * Splits a state into `rows`, which are lists and maps from indexes to short values, and other `entries`, as `[key,
 * text]`.
 * @param {string | null} state
 * @returns {{ entries: string[][], rows: Map<string, Map<number, string>> }}
 */
export function partsOf(state) {
  const parts = { entries: [], rows: new Map() };
  for (const [key, value] of Object.entries(parse(state))) {
    const cells = value !== null && typeof value === "object" ? Object.entries(value) : null;
    const isRow = cells?.every(([index, cell]) => /^\d{1,9}$/.test(index) && textOf(cell).length <= MAX_CELL);
    if (isRow) parts.rows.set(plain(key), new Map(cells.map(([index, cell]) => [Number(index), textOf(cell)])));
    else parts.entries.push([plain(key), textOf(value)]);
  }
  return parts;
}

/**
 * The entries of a state that are not rows, in one line.
 * @param {string | null} state
 */
export const gistOf = (state) =>
  partsOf(state)
    .entries.map((entry) => entry.join(" "))
    .join(", ");

/** @param {string | null} state */
function parse(state) {
  // Keep the digits of an integer that a double can't hold, where the browser provides them.
  const exact = (_, value, { source = value } = {}) =>
    Number.isInteger(value) && !Number.isSafeInteger(value) ? source : value;
  try {
    if (state?.startsWith("{")) return JSON.parse(state, /\d{16}/.test(state) ? exact : undefined);
  } catch {
    // Only a damaged journal has a state that is not JSON.
  }
  return { state: state ?? "omitted" };
}

/**
 * At most `count` indexes to show: the highest ones, and the last of each row, so that a row that lags stays in view.
 * @param {Map<number, string>[]} rows
 * @param {number} count
 */
export function columnsOf(rows, count) {
  const indexes = rows.map((row) => [...row.keys()]);
  const wanted = new Set([
    ...indexes.flatMap((all) => all.slice(-1)),
    ...indexes.flat().sort((left, right) => right - left),
  ]);
  return [...wanted].slice(0, count).sort((left, right) => left - right);
}

/**
 * Shows one table per row-like entry, with a line per node. `hasEntries` adds a list of the other entries.
 * @param {HTMLElement} element
 * @param {string[]} names
 * @param {NodeView[]} nodes
 * @param {boolean} hasEntries
 */
export function showStates(element, names, nodes, hasEntries) {
  const parts = nodes.map(({ state }) => partsOf(state));
  // On a narrow screen, the parent has no box of its own.
  const width = element.parentElement.clientWidth || element.closest("section").clientWidth;
  const count = Math.max(1, Math.floor((width - NAMES) / CELL));
  const line = (name, cells) =>
    make("tr", "", Object.assign(make("th", "", name), { scope: "row", title: name }), ...cells);
  const tables = [...new Set(parts.flatMap(({ rows }) => [...rows.keys()]))].map((key) => {
    const rows = parts.map((part) => part.rows.get(key) ?? new Map());
    const columns = columnsOf(rows, Math.min(count, Math.max(...rows.map(({ size }) => size))));
    const lines = rows.map((row, node) =>
      line(
        names[node],
        columns.map((index) => cellOf(row, index)),
      ),
    );
    return make(
      "table",
      "cells",
      line(
        key,
        columns.map((index) => make("td", "index", String(index))),
      ),
      ...lines,
    );
  });
  const texts = hasEntries ? nodes.map(({ state }) => gistOf(state)) : [];
  element.replaceChildren(
    ...tables,
    ...texts.flatMap((text, node) => (text ? [make("p", "", make("b", "", names[node]), ` ${text}`)] : [])),
  );
  element.hidden = element.childElementCount === 0;
}

/**
 * Equal values have equal colors. A value that ends in `?` is tentative.
 * @param {Map<number, string>} row
 * @param {number} index
 */
function cellOf(row, index) {
  const text = row.get(index);
  // A node may publish only the end of a long row.
  if (text === undefined) return make("td", "index", index < row.keys().next().value ? "…" : "");
  const value = text.replace(/(?<=.)\?$/, "");
  const cell = Object.assign(make("td", value === text ? "cell" : "cell tentative", value), { title: text });
  const hash = [...value].reduce((sum, letter) => 10 * sum + letter.codePointAt(0) - 48, 0);
  // The golden angle gives consecutive numbers very different hues.
  cell.style.setProperty("--hue", String((345 + 222.5 * hash) % 360));
  return cell;
}
