// Unit tests of what the page derives from TCP connections.

import assert from "node:assert/strict";
import { test } from "node:test";

import { connectionAt, HEADING, lineOf, linksAt, routesOf } from "../connections.js";

const hosts = [
  { name: "n0", role: "node" },
  { name: "n1", role: "node" },
  { name: "n0-client", role: "client-program", node: 0 },
];
const connection = (between, opened, ended, more) => ({
  hosts: between,
  port: 80,
  bytes: [1, 2000],
  opened_ns: opened,
  ended_ns: ended,
  ending: ended && "reset",
  holds: [],
  ...more,
});
const connections = [
  connection([2, 0], 0, null),
  connection([1, 0], 1e9, 5e9, { holds: [[2e9, 3e9]] }),
  connection([1, 0], 1e9, null),
  connection([0, 1], 6e9, null, { holds: [[7e9, null]] }),
];
const head = { hosts, connections };

test("two hosts have one link, which is held while any of their connections is", () => {
  const at = (time) => linksAt({ head }, time).map(({ from, to, isHeld }) => `${from}-${to}${isHeld ? " held" : ""}`);
  assert.deepEqual([-1, 0.5e9, 2.5e9, 4e9, 9e9].map(at), [
    [],
    ["0-2"],
    ["0-2", "0-1 held"],
    ["0-2", "0-1"],
    ["0-2", "0-1 held"],
  ]);
  assert.deepEqual(linksAt({ head: { hosts } }, 0), []);
});

test("routes between nodes come first, and pointing prefers a connection that ends or is held", () => {
  const routes = routesOf(head);
  assert.deepEqual(
    routes.map(({ name, connections }) => [name, connections.length]),
    [
      ["n0 → n1:80", 1],
      ["n1 → n0:80", 2],
      ["n0-client → n0:80", 1],
    ],
  );
  const at = (time, y = HEADING + 20) => connections.indexOf(connectionAt(routes, time, 1e8, y));
  assert.deepEqual([at(0), at(2.5e9), at(5.05e9), at(6e9), at(6e9, 0)], [-1, 1, 1, 2, -1]);
});

test("a connection's line has its hosts, bytes, holds and ending", () => {
  assert.equal(
    lineOf(head, connections[1]),
    "n1 → n0:80  opened at 1.000 s; n1 sent 1 byte; n0 sent 2,000 bytes; held from 2.000 s to 3.000 s; reset at 5.000 s",
  );
  assert.match(lineOf(head, connections[3]), /; held from 7.000 s to the end$/);
});

test("the connections of a host to itself are one route, whatever their ports", () => {
  const own = [50156, 50162].map((port) => connection([0, 0], 0, null, { port }));
  const routes = routesOf({ hosts, connections: own });
  assert.deepEqual(
    routes.map(({ name, connections }) => [name, connections.length]),
    [["n0 → n0", 2]],
  );
});
