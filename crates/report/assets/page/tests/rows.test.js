// The rows of a run: decoding, filters, and the search by time.

import assert from "node:assert/strict";
import { test } from "node:test";

import { timedLogs } from "../logs.js";
import { Rows } from "../rows.js";

function rowsOf(...lines) {
  const head = { hosts: ["api", "db"], notes: [], focus: null, is_compared: true };
  const text = [JSON.stringify(head), ...lines].map((line) => `${line.replaceAll("|", "\t")}\n`).join("");
  return new Rows(new TextEncoder().encode(text)).index();
}

const rows = await rowsOf(
  "-5|log|db|||[redis] 12:M 01 Jan 2026 00:00:03.120 # Ready",
  "10|log|api|||crediting",
  "10|request|api|db||INSERT é\u202e",
  "20|fault|api|||killed",
  "20|log|api||missing|credited",
  "30|recovery|api|||restarts",
  "40|log|api||repeated|crediting",
  "50|operation||||the test fails",
);
const ALL = { hosts: [true, true], text: "", hasTraffic: true, onlyDifferences: false, from: -Infinity, to: Infinity };

test("a row has its time in seconds, and no character that reverses text", () => {
  assert.equal(rows.get(0).time, "-0.000005");
  assert.deepEqual([rows.get(2).route, rows.get(2).text], ["api → db", "INSERT é\ufffd"]);
});

test("every filter keeps the faults and their ends", async () => {
  for (const [filter, expected] of [
    [{}, [0, 1, 2, 3, 4, 5, 6, 7]],
    [{ hosts: [false, true] }, [0, 2, 3, 5, 7]],
    [{ hosts: [false, true], hasTraffic: false }, [0, 3, 5, 7]],
    [{ onlyDifferences: true }, [3, 4, 5, 6, 7]],
    [{ text: "insert é" }, [2, 3, 5]],
    [{ text: "log" }, [3, 5]],
    [{ text: "credit", from: 0, to: 10_000 }, [1, 3, 5]],
  ])
    assert.deepEqual([...(await rows.filter({ ...ALL, ...filter }))], expected, JSON.stringify(filter));
});

test("a moment leads to the last row that happened", () => {
  assert.deepEqual(
    [-6000, 9499, 9500, 25_000, 1e9].map((time) => rows.at(time)),
    [-1, 0, 2, 3, 7],
  );
});

test("a step leads to the row of its time that it describes", () => {
  assert.deepEqual([rows.find(10_000, "api logs crediting"), rows.find(10_000, "api → db: INSERT")], [1, 2]);
  assert.deepEqual([rows.find(19_700, "api is killed"), rows.find(20_000, "api does not log credited")], [3, 4]);
});

test("a host's log has only the lines that it wrote", () => {
  const logs = timedLogs(rows, [{ name: "c1" }, { name: "db" }, { name: "api" }]);
  assert.deepEqual([...logs.keys()], [1, 2]);
  assert.equal(logs.get(1).textOf(0), "[redis] # Ready");
  const log = logs.get(2);
  assert.deepEqual(
    [0, 30_000, 40_000].map((time) => log.before(log.countAt(time), 5)),
    [[], ["crediting"], ["crediting", "crediting"]],
  );
});

test("lines without times are listed, but belong to no moment", async () => {
  const untimed = await rowsOf("0|fault|db|||killed", "|log|api|||one");
  assert.deepEqual([...(await untimed.filter(ALL))], [0, 1]);
  assert.deepEqual([untimed.get(0).time, untimed.get(1).time, untimed.at(1e12)], ["0.000000", "", 0]);
  assert.equal(timedLogs(untimed, [{ name: "api" }]).size, 0);
});

test("a run may have no rows", async () => {
  const none = await rowsOf();
  assert.deepEqual([none.at(0), (await none.filter({ ...ALL, text: "a" })).length], [-1, 0]);
});

test("only a burst of one host at one instant is folded, and keeps its ends", async () => {
  const burst = (time, host, count) => Array(count).fill(`${time}|log|${host}|||frame`);
  const rows = await rowsOf(...burst(1, "api", 12), ...burst(1, "db", 9), ...burst("", "db", 20));
  const all = await rows.filter(ALL);
  assert.deepEqual([...rows.folds], [[2, 8]]);
  assert.deepEqual([...rows.fold(all).slice(0, 5)], [0, 1, 2, 10, 11]);
  assert.ok(!rows.unfold(10) && rows.unfold(9));
  assert.deepEqual(rows.fold(all), all);
});
