// The steps of a failure: the list beside the ring, and the callouts that show at a node what its client asked and got.

import { lastIndex } from "./causality.js";
import { typeOf } from "./describe.js";
import { make } from "./elements.js";

/** @import { Playback } from "./playback.js" */

/** Among all messages, a callout stays this many seconds after its reply. */
const LINGER = 2.5;
/** The number of events that a run without steps lists. */
const LATEST = 8;

/**
 * The row of the reply that belongs to a client's message, if there is one. A client has one request at a time.
 * @param {Run} run
 * @param {number} row
 */
export function replyOf({ messages: { src, dest, count }, head: { hosts } }, row) {
  if (hosts[dest[row]]?.role === "client") return row;
  if (hosts[src[row]]?.role !== "client") return undefined;
  for (let next = row + 1; next < count && src[next] !== src[row]; next++) if (dest[next] === src[row]) return next;
}

/**
 * Lists the latest events before a position, for a run that has no steps.
 * @param {HTMLElement} list
 * @param {import("./scene.js").Scene} scene
 * @param {number} position
 */
export function listEvents(list, { incidents, playback, run }, position) {
  const count = 1 + lastIndex(incidents, ({ time, order }) => playback.positionOf(time, order) <= position);
  if (list.dataset.count === String(count)) return;
  list.dataset.count = String(count);
  const items = incidents.slice(Math.max(0, count - LATEST), count).map(({ time, host, text }) => {
    const words = make("span", "", make("b", "", run.head.hosts[host]?.name ?? "network"), ` ${text}`);
    return make("li", "", make("span", "", `${(Math.max(0, time) / 1e9).toFixed(3)} s`), words);
  });
  list.replaceChildren(...items.reverse());
}

export class Steps {
  /**
   * @param {HTMLElement[]} items
   * @param {Run} run
   * @param {number[]} blamed The history entries that the verdict names.
   */
  constructor(items, run, blamed) {
    this.run = run;
    this.all = items.map((item) => {
      const { time, order, message, node } = item.dataset;
      const isKey = !item.classList.contains("full");
      const found = (message.match(/\d+/g) ?? [])
        .map((number) => run.messages.number.indexOf(Number(number)))
        .filter((row) => row >= 0);
      // A step that summarizes many messages is represented by those that were sent first.
      const rows = found.filter((row) => run.messages.sent[row] - run.messages.sent[found[0]] < 1e6);
      const reply = replyOf(run, rows[0]);
      if (reply !== undefined) rows.push(reply);
      return {
        item,
        isKey,
        node,
        rows,
        reply,
        time: Number(time),
        order: Number(order),
        summary: item.querySelector(".short span").textContent,
      };
    });
    this.key = this.all.filter(({ isKey }) => isKey);
    /** The rows of the messages of the key steps. */
    this.rows = new Set(this.key.flatMap(({ rows }) => rows));
    const isRequest = ({ rows }) => run.head.hosts[run.messages.src[rows[0]]]?.role === "client";
    const witnesses = this.key.filter(({ item }) => "witness" in item.dataset);
    const labeled = witnesses.length > 0 ? witnesses : this.key.filter(isRequest);
    const { start, index, endIndex } = run.operations;
    const starts = blamed.map((entry) => start[Math.max(index.indexOf(entry), endIndex.indexOf(entry))]);
    const isBlamed = ({ time }) => starts.some((other) => Math.abs(time - other) < 1e5);
    /** The step at which the failure shows. It comes last, so that no other callout replaces it. */
    this.final =
      labeled.filter(isRequest).findLast(isBlamed) ?? labeled.at(-1) ?? this.key.findLast(({ node }) => node);
    this.labeled = labeled.concat(this.final ?? []);
    this.current = null;
  }

  /**
   * Marks the current step in the list, and returns the callout of each node, by its name.
   * @param {Playback} playback
   * @param {number} position
   * @returns {Map<string, Callout>}
   */
  show(playback, position) {
    const hasBegun = (step) => playback.spanOfStep(step)[0] <= position;
    const current =
      this.all.find(
        (step) => playback.spanOfStep(step)[1] === position && step.item.contains(document.activeElement),
      ) ?? this.key.findLast(hasBegun);
    if (current !== this.current) {
      this.current = current;
      for (const step of this.all) step.item.classList.toggle("current", step === current);
      const list = current?.item.closest(".story");
      // `scrollIntoView` would also scroll the page, and a picture or a log above the steps matters more than they do.
      if (list?.firstElementChild.matches(".top"))
        list.scrollTop = current.item.offsetTop + current.item.offsetHeight - list.clientHeight + 4;
    }
    const shown = this.labeled.filter(
      (step) => hasBegun(step) && (playback.isFailure || position < playback.spanOfStep(step)[1] + LINGER),
    );
    return new Map(
      shown.map((step) => {
        const isWaiting = position < playback.departures[step.reply];
        return [
          step.node,
          {
            text: isWaiting ? `${typeOf(this.run, step.rows[0])}…` : step.summary,
            isFinal: step === this.final && !isWaiting,
          },
        ];
      }),
    );
  }
}
