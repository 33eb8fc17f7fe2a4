// What the key `tests` selects, for the runners of JavaScript. An item is a path or a pattern, or
// `FILE::NAME` for one case.
"use strict";

const fs = require("node:fs");
const path = require("node:path");

/**
 * @typedef {object} Item
 * @property {string} text as it is written
 * @property {string} source its path or pattern
 * @property {string | undefined} realPath that of the source, unless it is a pattern
 * @property {string | undefined} name
 */

/** @type {Item[]} */
const items = (process.env.GLOMERS_TESTS ?? "").split("\n").filter(Boolean).map(parse);
const namedItems = items.filter((item) => item.name !== undefined);
/** The named items for which no case has been found so far. */
const missing = new Set(namedItems);

/** @param {string} text */
function parse(text) {
  const [source, ...rest] = text.split("::");
  const realPath = fs.existsSync(source) ? fs.realpathSync(source) : undefined;
  return { text, source, realPath, name: rest.length > 0 ? rest.join("::") : undefined };
}

/**
 * @param {Item} item
 * @param {string} file
 */
function isIn({ source, realPath }, file) {
  if (realPath === undefined) {
    // A runner's root may differ from the working directory.
    return file.endsWith(path.join("/", source));
  }
  return `${fs.existsSync(file) ? fs.realpathSync(file) : file}/`.startsWith(`${realPath}/`);
}

/**
 * The items that name the selected cases of a file, or `undefined` if all its cases are selected.
 * A runner may have loaded files that no item selects.
 *
 * @param {string} file
 * @param {(pattern: string) => boolean} [matches] whether the file matches one of the runner's patterns
 */
function itemsOf(file, matches) {
  const named = namedItems.filter((item) => isIn(item, file));
  const hasFile = (/** @type {Item} */ item) =>
    isIn(item, file) || (item.realPath === undefined && (matches?.(item.source) ?? named.length === 0));
  const isWhole = items.length === 0 || items.some((item) => item.name === undefined && hasFile(item));
  return isWhole ? undefined : named;
}

/**
 * The runners join the titles of a case and its groups in different ways, and a name may use any.
 *
 * @param {string} name
 */
function withSpaces(name) {
  return name.replace(/ [>›] /g, " ").trim();
}

/**
 * Whether a case is selected. Also records that the names which it has are not missing.
 *
 * @param {string} file
 * @param {string[]} titles those of its groups, and its own
 * @param {(pattern: string) => boolean} [matches]
 */
function selects(file, titles, matches) {
  const name = withSpaces(titles.join(" "));
  const own = namedItems.filter((item) => withSpaces(item.name) === name && isIn(item, file));
  own.forEach((item) => missing.delete(item));
  return own.length > 0 || itemsOf(file, matches) === undefined;
}

/** @param {Item} item */
function describeMissing({ text }) {
  return `\`tests\` has "${text}", but there is no such case`;
}

/** Fails the process if a name has selected nothing. */
function reportMissing() {
  for (const item of missing) {
    fs.writeSync(2, `Error: ${describeMissing(item)}\n`);
    process.exitCode = 1;
  }
}

/** Call it before the teardown of a failed case, which is no part of its failure. */
function announceFailure() {
  fs.writeSync(2, "\n[glomers] a case has failed\n");
}

module.exports = { announceFailure, describeMissing, isIn, itemsOf, namedItems, reportMissing, selects, withSpaces };
