// A mark is an exchange of HTTP that the process has with itself: the request before a call, and the
// reply after it. Glomers holds the test by withholding either.
//
// A call must begin synchronously, so the connections are opened in advance, and are used without the
// event loop. Only a held test returns to that loop, where the project's other work goes on.
"use strict";

const { once } = require("node:events");
const { readSync, writeSync } = require("node:fs");
const net = require("node:net");

/** This many concurrent calls begin without delay. */
const CONNECTIONS = 8;
/** A text arrives after the first of these waits, unless it is withheld. */
const WAITS_MS = [0.11, 0.2, 0.5];
const MAX_ERROR_CHARS = 2_000;

/** @typedef {{client: net.Socket, server: net.Socket}} Connection */

/** @type {Connection[]} */
const idle = [];
/** @type {net.Server | undefined} */
let listener;
/** @type {Promise<unknown>} One connection is opened at a time, so that its ends can be paired. */
let opening = Promise.resolve();

const sleeper = new Int32Array(new SharedArrayBuffer(4));
const buffer = Buffer.alloc(16_384);

/** @returns {Promise<Connection>} */
function connect() {
  const open = async () => {
    const client = net.connect(listener.address().port, "127.0.0.1").setNoDelay().pause();
    const [[server]] = await Promise.all([once(listener, "connection"), once(client, "connect")]);
    [client, server].forEach((end) => end.unref().on("error", () => {}));
    return { client, server };
  };
  return (opening = opening.then(open));
}

/** Call it before the first case. Until then, no call is marked. */
async function prepare() {
  if (listener || !process.env.GLOMERS_TEST_CODE) {
    return;
  }
  listener = net.createServer({ pauseOnConnect: true, noDelay: true }).listen(0, "127.0.0.1");
  await once(listener, "listening");
  listener.unref();
  idle.push(...(await Promise.all(Array.from({ length: CONNECTIONS }, connect))));
}

/** @param {net.Socket} socket */
function receivesNow(socket) {
  return WAITS_MS.some((wait) => {
    Atomics.wait(sleeper, 0, 0, wait);
    try {
      return readSync(socket._handle.fd, buffer) >= 0;
    } catch (error) {
      return error.code !== "EAGAIN";
    }
  });
}

/** Each method returns a promise if the test must wait, and otherwise `undefined`. */
class Mark {
  /** @type {Connection | undefined} */
  #connection = idle.pop();
  #isReusable = true;

  /** Whether it can begin without delay. */
  get isConnected() {
    return this.#connection !== undefined;
  }

  /** @param {string} name */
  begin(name) {
    if (!this.#connection) {
      return connect().then((connection) => ((this.#connection = connection), this.begin(name)));
    }
    const { client, server } = this.#connection;
    return this.#pass(client, server, `CALL /${name.replace(/[^\w.]/g, "_")} HTTP/1.1\r\nGlomers-Mark: 1\r\n\r\n`);
  }

  /**
   * @param {number} status
   * @param {string} error
   */
  end(status, error = "") {
    const { client, server } = this.#connection;
    const body = error.slice(0, MAX_ERROR_CHARS);
    const head = `HTTP/1.1 ${status} \r\nContent-Length: ${Buffer.byteLength(body)}\r\n\r\n`;
    const waiting = this.#pass(server, client, head + body);
    if (this.#isReusable) {
      idle.push(this.#connection);
    }
    return waiting;
  }

  /**
   * @param {net.Socket} from
   * @param {net.Socket} to
   * @param {string} text
   */
  #pass(from, to, text) {
    writeSync(from._handle.fd, text);
    if (receivesNow(to)) {
      return undefined;
    }
    this.#isReusable = false;
    return new Promise((resolve) => to.ref().resume().once("data", () => resolve(to.unref())));
  }
}

module.exports = { Mark, isPrepared: () => listener !== undefined && listener.listening, prepare };
