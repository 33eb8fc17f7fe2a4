// Tells Glomers the stack of each request to a database.
//
// A driver may queue a request, and write it later for another caller. So the stack is noted when the
// driver is called, and is found again by the text of its request.
"use strict";

const { writeSync } = require("node:fs");
const { Socket } = require("node:net");
const { framesOf, listeners } = require("./glomers_modules.cjs");

/** The supervisor takes a write to it for the stack of the next write to a socket. */
const STACK_DESCRIPTOR = 2 ** 31 - 1;
/** A call may fail before it writes anything, so old notes are dropped. */
const MAX_NOTES = 256;

/**
 * @typedef {import("./glomers_modules.cjs").Frame} Frame
 * @type {{text: string, frames: Frame[], isOfPool: boolean}[]}
 */
let notes = [];

const ofRedis = (words) => {
  const [name, key] = words.slice(0, 2).map(String);
  return `\r\n${name}\r\n${key === undefined ? "" : `$${Buffer.byteLength(key)}\r\n${key}\r\n`}`;
};
const ofPostgres = ([query]) => query?.name ?? query?.text ?? query;
// The driver replaces the placeholders.
const ofMySql = ([query]) => String(query?.sql ?? query).split(/[?:]/)[0];

/**
 * The entries of the drivers. `textOf` takes the arguments of a call, and returns a text that its
 * request will have. A pool passes a call on to a connection, in the form that `isPassed` accepts.
 */
const ENTRIES = [
  {
    file: /\/(ioredis|iovalkey)\/built\/(Redis|redis\/index)\.js$/,
    method: "sendCommand",
    textOf: ([command]) => ofRedis([command.name, ...command.args.slice(0, 1)]),
    // A command that has waited for its connection is sent by a second call.
    keyOf: ([command]) => command,
  },
  { file: /\/dist\/lib\/client\/commands-queue\.js$/, method: "addCommand", textOf: ([words]) => ofRedis(words) },
  { file: /\/pg-pool\/index\.js$/, method: "query", textOf: ofPostgres, isPool: true },
  { file: /\/pg\/lib\/client\.js$/, method: "query", textOf: ofPostgres, isPassed: (all) => all.length > 2 },
  { file: /\/mysql2\/lib\/(base\/)?pool\.js$/, method: "query", textOf: ofMySql, isPool: true },
  {
    file: /\/mysql2\/lib\/(base\/)?connection\.js$/,
    method: "query",
    textOf: ofMySql,
    isPassed: ([query]) => typeof query?.start === "function",
  },
];

/** @type {WeakMap<object, (typeof notes)[number]>} */
const notesByKey = new WeakMap();

/**
 * @param {(typeof ENTRIES)[number]} entry
 * @param {any[]} values
 * @param {Function} callee
 */
function note({ textOf, keyOf, isPool = false, isPassed }, values, callee) {
  const text = textOf(values);
  if (typeof text !== "string" || text === "") {
    return;
  }
  const ofPool = isPassed?.(values) && notes.find((it) => it.isOfPool && it.text === text);
  if (ofPool) {
    ofPool.isOfPool = false;
    return;
  }

  const key = keyOf?.(values);
  const own = notesByKey.get(key) ?? { text, frames: framesOf(callee), isOfPool: isPool };
  if (key) {
    notesByKey.set(key, own);
  }
  notes = [...notes.filter((it) => it !== own).slice(-MAX_NOTES), own];
}

listeners.push((file, { exports }) => {
  const entry = file.includes("/node_modules/") && ENTRIES.find((it) => it.file.test(file));
  const prototype = entry && (exports.default ?? exports).prototype;
  if (!prototype || !Object.hasOwn(prototype, entry.method)) {
    return;
  }
  const original = prototype[entry.method];
  prototype[entry.method] = function noting(...values) {
    try {
      note(entry, values, noting);
    } catch {
      // The driver reports a call with the wrong arguments itself.
    }
    return original.apply(this, values);
  };
});

/**
 * The outer frames that two stacks have in common.
 *
 * @param {Frame[]} one
 * @param {Frame[]} other
 */
function sharedCallers(one, other) {
  const isSame = (frame, twin) => frame.file === twin?.file && frame.line === twin.line;
  let count = 0;
  while (count < one.length && isSame(one.at(-count - 1), other.at(-count - 1))) {
    count += 1;
  }
  return one.slice(one.length - count);
}

/**
 * Removes the notes of the requests in a write, and returns their stack. Equal requests can't be told
 * apart, so they keep only the callers that they share.
 *
 * @param {Buffer} data
 */
function takeFrames(data) {
  const own = notes.filter((it) => data.includes(it.text));
  for (const { text } of own) {
    const equal = own.filter((it) => it.text === text);
    const frames = equal.map((it) => it.frames).reduce(sharedCallers);
    equal.forEach((it) => (it.frames = frames));
  }

  const ends = new Map();
  const isWritten = ({ text }) => {
    const start = data.indexOf(text, ends.get(text));
    return start >= 0 && ends.set(text, start + 1);
  };
  notes = notes.filter((it) => !(own.includes(it) && isWritten(it)));
  return own.length > 0 ? own.map((it) => it.frames).reduce(sharedCallers) : [];
}

const { _writeGeneric } = Socket.prototype;
Socket.prototype._writeGeneric = function (isVector, data, encoding, ...rest) {
  // A socket that is still connecting calls this again later.
  if (notes.length > 0 && !this.connecting && this.remotePort !== undefined) {
    const chunks = isVector ? data : [{ chunk: data, encoding }];
    const bytesOf = (it) => (typeof it.chunk === "string" ? Buffer.from(it.chunk, it.encoding) : it.chunk);
    const frames = takeFrames(Buffer.concat(chunks.map(bytesOf)));
    if (frames.length > 0) {
      const lines = frames.map(({ file, line, name }) => `${line}\t${name}\t${file}`);
      writeSync(STACK_DESCRIPTOR, [this._handle.fd, ...lines].join("\n"));
    }
  }
  return _writeGeneric.call(this, isVector, data, encoding, ...rest);
};
