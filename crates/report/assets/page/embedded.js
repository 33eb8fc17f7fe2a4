// The data source of a single-file page: its sections, which are deflated and in base64. `answerOf` emulates the
// server.

import { unpack } from "./packed.js";

const opened = new Map();

/** A section's bytes, or null if there is no such section. */
function bytesOf(name) {
  if (!opened.has(name)) opened.set(name, inflate(name));
  return opened.get(name);
}

async function inflate(name) {
  const element = document.querySelector(`script[data-section="${name}"]`);
  if (!element) return null;
  const letters = atob(element.textContent);
  const bytes = new Uint8Array(letters.length);
  for (let at = 0; at < letters.length; at++) bytes[at] = letters.charCodeAt(at);
  // Free the encoded text, which can be large.
  element.remove();
  const stream = new Blob([bytes]).stream().pipeThrough(new DecompressionStream("deflate-raw"));
  return new Response(stream).arrayBuffer();
}

async function textOf(name) {
  const bytes = await bytesOf(name);
  return bytes ? new TextDecoder().decode(bytes) : null;
}

const read = new Map();
/** Parses a JSON section. */
function jsonOf(name) {
  if (!read.has(name))
    read.set(
      name,
      textOf(name).then((text) => (text === null ? null : JSON.parse(text))),
    );
  return read.get(name);
}

export const ask = (path) => answerOf(path, { bytesOf, textOf, jsonOf });

/** The window that shows this page in a frame, or null. */
export const embedder = () => (parent === window ? null : parent);

const missing = () => new Response("", { status: 404 });
const json = (value) => new Response(JSON.stringify(value));

/** The server's response to a path, built from the sections of the file. */
export async function answerOf(path, { bytesOf, textOf, jsonOf }) {
  const { pathname, searchParams: wanted } = new URL(path, "http://report.invalid");
  const kind = pathname.split("/")[1];
  if (kind === "data") {
    const packed = await bytesOf("columns");
    return packed ? new Response(unpack(packed)) : missing();
  }
  if (kind === "history" || kind === "rows") {
    const bytes = await bytesOf(wanted.get("values") === "json" ? "values" : kind);
    if (bytes === null) throw new Error("it was omitted to keep this file small");
    return new Response(bytes);
  }
  if (kind === "detail") return detail(wanted, { textOf, jsonOf });
  const text = pathname.endsWith("/results.json") ? await textOf("results") : null;
  return text === null ? missing() : new Response(text);
}

async function detail(wanted, { textOf, jsonOf }) {
  const bodies = (await jsonOf("bodies")) ?? [];
  if (wanted.has("message")) {
    const number = Number(wanted.get("message"));
    const [, body, claimed = null] = bodies.find(([of]) => of === number) ?? [
      number,
      "(not in this file; the run's journal has it)",
    ];
    return json({ body, claimed_src: claimed });
  }
  if (wanted.has("operation")) return operation(Number(wanted.get("operation")), (await textOf("history")) ?? "");
  const text = wanted.get("text") ?? wanted.get("carried") ?? "";
  const passes = wanted.has("text") ? (body) => body.includes(text) : carrier(text);
  return json({
    messages: bodies.filter(([, body]) => passes(body)).map(([number]) => number),
    has_more: false,
    among: bodies.length,
  });
}

/** The request and the result of an operation, from the lines of the history. */
function operation(index, history) {
  const entries = history
    .split("\n")
    .filter((line) => line !== "")
    .map((line) => JSON.parse(line));
  const begun = entries.findIndex(([of]) => of === index);
  if (begun < 0) return json({ value: "(not in this file; the run's journal has it)", result: null, error: null });
  const ended = entries.slice(begun + 1).find(([, , process]) => process === entries[begun][2]);
  return json({ value: entries[begun][5], result: ended?.[5] ?? null, error: ended?.[6] ?? null });
}

const OWN_KEYS = new Set(["type", "msg_id", "in_reply_to"]);

/** A predicate for bodies that contain a value, given as JSON or plain text, outside the protocol's own keys. */
export function carrier(text) {
  let value = text;
  try {
    value = JSON.parse(text);
  } catch {
    // It is plain text.
  }
  const itself = typeof value === "string" ? value : JSON.stringify(value);
  const isEqual = (one) =>
    one === itself ||
    (typeof one === "number" && one === value) ||
    (typeof one === typeof value && JSON.stringify(one) === itself);
  const isIn = (one) => {
    if (isEqual(one)) return true;
    if (one === null || typeof one !== "object") return false;
    return Array.isArray(one)
      ? one.some(isIn)
      : Object.entries(one).some(([key, part]) => key === itself || isIn(part));
  };
  return (body) => {
    try {
      const whole = JSON.parse(body);
      return (
        whole !== null &&
        typeof whole === "object" &&
        Object.entries(whole).some(([key, part]) => !OWN_KEYS.has(key) && isIn(part))
      );
    } catch {
      return false;
    }
  };
}
