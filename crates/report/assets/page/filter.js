// Which messages and hosts the diagram shows.

import { FIRST_REASON } from "./data.js";
import { ask } from "./source.js";

const MAX_LANES = 200;

/** One lane per node and active service. Below them, all clients share one lane unless `splitsClients`. */
export function lanesOf({ head, messages }, splitsClients, hidden) {
  const { hosts } = head;
  const active = new Uint8Array(hosts.length);
  for (let row = 0; row < messages.src.length; row++) active[messages.src[row]] = active[messages.dest[row]] = 1;
  const rank = { node: 0, service: 1, "client-program": 2, client: 3, unknown: 4 };
  const isShown = (host) =>
    !hidden.has(host) &&
    (splitsClients || hosts[host].role !== "client") &&
    !(hosts[host].role === "client" && hidden.has("clients")) &&
    (hosts[host].role === "node" || active[host] === 1);
  const number = (host) => Number(hosts[host].name.match(/\d+$/)?.[0] ?? 0);
  const shown = hosts.map((_, host) => host).filter(isShown);
  shown.sort((left, right) => rank[hosts[left].role] - rank[hosts[right].role] || number(left) - number(right));
  // Hundreds of lanes are unreadable, and would exceed the maximum size of a canvas.
  const few = shown.slice(0, MAX_LANES);
  const hasClients = !splitsClients && !hidden.has("clients");
  const lanes = Int32Array.from(hosts, ({ role }) => (role === "client" && hasClients ? few.length : -1));
  for (const [lane, host] of few.entries()) lanes[host] = lane;
  const names = few.map((host) => hosts[host].name);
  return { lanes, laneNames: hasClients ? [...names, "clients"] : names };
}

/** A predicate on type, sender, recipient, fate and search results. A criterion of -1 matches everything. */
export function passing(messages, { kind, from, to, host, onlyDropped, numbers }) {
  return (row) =>
    (kind < 0 || messages.kind[row] === kind) &&
    (from < 0 || messages.src[row] === from) &&
    (to < 0 || messages.dest[row] === to) &&
    (host < 0 || messages.src[row] === host || messages.dest[row] === host) &&
    (!onlyDropped || messages.fate[row] >= FIRST_REASON) &&
    (!numbers || numbers.has(messages.number[row]));
}

/** Adds the run's message types and hosts to the form. Existing entries keep their selection. */
export function fill(part, head) {
  const option = (text, value) => Object.assign(document.createElement("option"), { textContent: text, value });
  const add = (select, names) => {
    const known = new Set([...select.options].map(({ value }) => value));
    for (const [text, value] of names) if (!known.has(String(value))) select.append(option(text, value));
  };
  add(
    part("kind"),
    head.kinds.map((kind, number) => [kind, number]),
  );
  const hosts = head.hosts
    .map(({ name, role }, number) => [name, number, role])
    .filter(([, , role]) => role !== "client");
  for (const name of ["host", "from", "to"]) add(part(name), hosts);
  const boxes = part("hosts");
  const known = new Set([...boxes.querySelectorAll("input")].map(({ value }) => value));
  for (const [name, number] of [...hosts.slice(0, MAX_LANES), ["clients", "clients"]]) {
    if (known.has(String(number))) continue;
    const box = Object.assign(document.createElement("input"), { type: "checkbox", value: number, checked: true });
    const label = document.createElement("label");
    label.append(box, ` ${name}`);
    boxes.append(label);
  }
}

/** The unchecked hosts: their numbers, and `clients`. */
export function hiddenHosts(part) {
  const off = [...part("hosts").querySelectorAll("input:not(:checked)")];
  return new Set(off.map(({ value }) => (value === "clients" ? value : Number(value))));
}

/**
 * Searches bodies for a text or a value. Returns the matching message numbers (null without a search) and a summary.
 */
export async function searchBodies(address, text, value) {
  const asked = [
    ["text", text, "contain the text"],
    ["carried", value, "carry the value"],
  ].filter(([, wanted]) => wanted !== "");
  let [numbers, sentence] = [null, ""];
  for (const [name, wanted, verb] of asked) {
    const answer = await ask(`/detail/${address}?${name}=${encodeURIComponent(wanted)}`);
    if (!answer.ok) throw new Error(`the server returned status ${answer.status}`);
    const found = await answer.json();
    const those = new Set(found.messages);
    numbers = numbers ? new Set([...numbers].filter((number) => those.has(number))) : those;
    const among = found.among === undefined ? "" : ` of the ${found.among} whose bodies are in this file`;
    sentence += `${found.has_more ? "The first " : ""}${found.messages.length} messages${among} ${verb}. `;
  }
  return { numbers, sentence };
}
