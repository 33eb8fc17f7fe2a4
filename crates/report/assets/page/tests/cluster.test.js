// Unit tests of the cluster view: its clock, its walls, its layout, and the faults that it offers.

import assert from "node:assert/strict";
import { test } from "node:test";

import { eventsOf } from "../causality.js";
import { bandsOf, DELIVERED, FIRST_REASON, IN_FLIGHT, NEVER } from "../data.js";
import { faultsOfMessage, faultsOfNode, find, identify } from "../faults.js";
import { Layout } from "../layout.js";
import { Playback } from "../playback.js";
import { dotAt, dotsAt, Paths } from "../ring.js";
import { Scene } from "../scene.js";
import { columnsOf, partsOf } from "../states.js";
import { replyOf } from "../steps.js";
import { crossing, divide } from "../walls.js";

const CLIENT = 3;

/**
 * A run of the nodes n0 to n2 and a client. A message is `[src, dest, [time, order], [time, order], fate]`, by the time
 * at which it is sent and at which it ends.
 */
function runOf(rows, more = {}) {
  const column = (type, value) => type.from(rows, value);
  const messages = {
    count: rows.length,
    number: column(Float64Array, (_, row) => row),
    kind: column(Uint16Array, () => 0),
    src: column(Uint16Array, (row) => row[0]),
    dest: column(Uint16Array, (row) => row[1]),
    sent: column(Float64Array, (row) => row[2][0]),
    sentOrder: column(Uint32Array, (row) => row[2][1]),
    end: column(Float64Array, (row) => row[3]?.[0] ?? NaN),
    endOrder: column(Uint32Array, (row) => row[3]?.[1] ?? NEVER),
    fate: column(Uint8Array, (row) => row[4] ?? DELIVERED),
  };
  const hosts = [...["n0", "n1", "n2"].map((name) => ({ name, role: "node" })), { name: "c1", role: "client" }];
  const added = [0, 1, 2].map((host) => ({ what: "added", host, time_ns: 0, order: host }));
  const head = {
    start_ns: 0,
    end_ns: 60e9,
    hosts,
    kinds: ["gossip"],
    reasons: ["partition"],
    ...more,
    events: [...added, ...(more.events ?? [])],
  };
  return { head, messages, bands: bandsOf(head) };
}

const playbackOf = (run) => new Playback(run, eventsOf(run.messages));
const sceneOf = (run) => new Scene(run, eventsOf(run.messages));
const between = (one, other) =>
  one.flatMap((from) =>
    other.flatMap((to) => [
      [from, to],
      [to, from],
    ]),
  );

function visibleAt(playback, position) {
  const rows = [];
  playback.eachVisible(position, (row) => rows.push(row));
  return rows;
}

test("messages without latency are visible, siblings move together, and a reply follows its request", () => {
  const playback = playbackOf(
    runOf([
      [0, 1, [1e9, 10], [1e9, 12]],
      [0, 2, [1e9, 11], [1e9, 14]],
      [1, 0, [1e9, 13], [1e9, 15]],
    ]),
  );
  assert.deepEqual(
    [0, 2].map((row) => visibleAt(playback, playback.middleOf(row))),
    [[0, 1], [2]],
  );
  assert.equal(playback.spanOf(2)[0], playback.spanOf(0)[1]);
  assert.equal(playback.timeAt(playback.middleOf(2)), 1e9);
});

test("an idle minute is short, and times survive the trip through positions", () => {
  const playback = playbackOf(
    runOf([
      [0, 1, [1e9, 10], [1.1e9, 11]],
      [0, 1, [59e9, 12], [59.1e9, 13]],
    ]),
  );
  assert.ok(playback.length < 10, `${playback.length} s`);
  for (const time of [0, 1.05e9, 30e9, 60e9])
    assert.ok(Math.abs(playback.timeAt(playback.positionOf(time)) - time) < 1);
});

/**
 * A random run, and the true state after each entry of its journal. As in a shrunk run, many entries share an instant,
 * and a partition may last a nanosecond before a long silence.
 */
function randomRun(seed) {
  const below = (limit) => {
    seed = (seed * 48271) % 2147483647;
    return seed % limit;
  };
  const [rows, events, states, flying] = [[], [], [], []];
  let [time, isCut, state] = [0, false, "{}"];
  const truths = [{ time, isCut, state, flying: [] }];
  for (let order = 10; order < 70; order++) {
    time += [0, 0, 0, 1, 1e6, 3e9][below(6)];
    const choice = below(8);
    if (choice === 0) {
      isCut = !isCut;
      events.push({
        what: isCut ? "rule" : "rule-removed",
        rule: 0,
        text: "cut",
        cut: between([1], [0, 2]),
        time_ns: time,
        order,
      });
    } else if (choice === 1) {
      state = `{"at":${order}}`;
      states.push([time, order, 0, state]);
    } else if (choice < 5 || flying.length === 0) {
      flying.push(rows.push([0, 1 + below(2), [time, order], null, IN_FLIGHT]) - 1);
    } else {
      const row = rows[flying.splice(below(flying.length), 1)[0]];
      row.splice(3, 2, [time, order], isCut && row[1] === 1 ? FIRST_REASON : DELIVERED);
    }
    truths.push({ time, isCut, state, flying: [...flying] });
  }
  const steps = rows.flatMap(([, , [time, order]], row) => (below(3) === 0 ? [{ time, order, rows: [row] }] : []));
  return { run: runOf(rows, { events, states, end_ns: time + 1 }), truths, steps };
}

test("each frame shows a moment of the journal, in order, and a dropped message has its wall", () => {
  for (let seed = 1; seed <= 100; seed++) {
    const { run, truths, steps } = randomRun(seed);
    const scene = sceneOf(run);
    for (const shown of [{}, { steps }, { hidden: new Set([0]) }]) {
      scene.show(shown);
      const { playback } = scene;
      const seen = new Set();
      for (let position = 0.01234, at = 0; position < playback.length; position += 0.1) {
        const [{ nodes, division }, time, visible] = [
          scene.at(position),
          playback.timeAt(position),
          visibleAt(playback, position),
        ];
        const moving = visible.filter((row) => position < playback.spanOf(row)[1]);
        const isCut = division.walls.length > 0;
        at = truths.findIndex(
          (truth, index) =>
            index >= at &&
            truth.time <= time &&
            !(truths[index + 1]?.time < time) &&
            truth.isCut === isCut &&
            truth.state === nodes[0].state &&
            String(truth.flying.filter(playback.isShown)) === String(moving),
        );
        assert.ok(at >= 0 && (isCut || moving.length === visible.length), `seed ${seed}, position ${position}`);
        for (const row of moving) seen.add(row);
      }
      assert.equal(seen.size, [...run.messages.sent.keys()].filter(playback.isShown).length, `seed ${seed}`);
      assert.ok(!playback.isFailure || (playback.stop - playback.start) / playback.speed < 20);
    }
  }
});

test("a failure ends when the reply of its last step arrives", () => {
  const run = runOf([
    [CLIENT, 0, [1e9, 10], [1e9, 11]],
    [0, 1, [1e9, 12], [2e9, 13]],
    [0, CLIENT, [3e9, 14], [3e9, 15]],
  ]);
  const playback = new Playback(run, eventsOf(run.messages), {
    steps: [{ time: 1e9, order: 10, rows: [0, 2], reply: replyOf(run, 0) }],
  });
  assert.deepEqual([playback.timeAt(playback.stop), visibleAt(playback, playback.stop - 0.1)], [3e9, [2]]);
});

test("the next event is a fault or a change of state, but not one more cell", () => {
  const states = ['{"term":1,"log":[]}', '{"term":1,"log":[1]}', '{"term":2,"log":[1]}'].map((text, at) => [
    (at + 1) * 1e9,
    10 + at,
    0,
    text,
  ]);
  const scene = sceneOf(runOf([], { states, events: [{ what: "paused", host: 1, time_ns: 4e9, order: 20 }] }));
  const times = [];
  for (let at = scene.eventFrom(0, true, []); at; at = scene.eventFrom(at, true, []))
    times.push(Math.round(scene.playback.timeAt(at)));
  assert.deepEqual(times, [1e9, 3e9, 4e9]);
});

test("lists and maps of indexes are rows of cells, and one that lags stays in view", () => {
  const { rows } = partsOf('{"a":[5,6],"b":{"7":1,"8":1,"9":"2?"}}');
  assert.deepEqual([columnsOf([...rows.values()], 3), rows.get("b").get(9)], [[1, 8, 9], "2?"]);
});

test("stepping visits each message that passes, also among those of one instant", () => {
  const playback = playbackOf(
    runOf([
      [0, 1, [1e9, 10], [1e9, 13]],
      [CLIENT, 0, [1e9, 11], [1e9, 14]],
      [0, 2, [1e9, 12], [1e9, 15]],
    ]),
  );
  const step = (row, isForward, position = 0) =>
    playback.neighbor(row, position, isForward, (other) => !playback.hasClient(other));
  assert.deepEqual(
    [step(null, true), step(0, true), step(2, true), step(2, false), step(null, false)],
    [0, 2, null, 0, null],
  );
  assert.equal(step(null, false, playback.length), 2);
});

test("a state appears when its message arrives, and a crash clears it", () => {
  const events = [
    { what: "killed", host: 1, time_ns: 2e9, order: 20 },
    { what: "added", host: 1, time_ns: 3e9, order: 21 },
    { what: "paused", host: 0, time_ns: 3e9, order: 22 },
  ];
  const scene = sceneOf(
    runOf([[0, 1, [1e9, 10], [1e9, 11]]], {
      events,
      states: [
        [1e9, 12, 1, '{"term":3}'],
        [5e9, 30, 1, null],
      ],
    }),
  );
  const { playback } = scene;
  const at = (position) =>
    scene
      .at(position)
      .nodes.slice(0, 2)
      .map(({ status, state }) => `${status} ${state}`);
  assert.deepEqual(at(playback.middleOf(0)), ["running {}", "running {}"]);
  assert.deepEqual(
    [1.5e9, 2.5e9, 4e9, 6e9].map((time) => at(playback.positionOf(time))),
    [
      ["running {}", 'running {"term":3}'],
      ["running {}", "dead {}"],
      ["paused {}", "running {}"],
      ["paused {}", "running null"],
    ],
  );
});

test("a state is shown as text, whatever it contains", () => {
  const entriesOf = (state) => partsOf(state).entries;
  assert.deepEqual(entriesOf('{"role":"a\\u202eb","log":[1,{"x":null}]}'), [
    ["role", "a\ufffdb"],
    ["log", '[1,{"x":null}]'],
  ]);
  assert.deepEqual([entriesOf("{"), entriesOf(null), entriesOf("{}")], [[["state", "{"]], [["state", "omitted"]], []]);
});

test("the sides of a partition sit together, and nodes move only if they must", () => {
  const around = divide(5, between([4, 0], [1, 2, 3]));
  assert.deepEqual(
    [around.seats, around.walls, around.barriers],
    [[0, 1, 2, 3, 4], [{ group: 0, first: 4, size: 2 }], []],
  );
  const mixed = divide(5, between([0, 2], [1, 3, 4]));
  assert.deepEqual([mixed.seats, mixed.walls], [[0, 2, 1, 3, 4], [{ group: 0, first: 0, size: 2 }]]);
});

test("cuts that separate no groups are barriers on their links", () => {
  const { walls, barriers } = divide(3, [...between([0], [2]), [1, 0]]);
  assert.deepEqual(
    [walls, barriers],
    [
      [],
      [
        { from: 0, to: 2, isMutual: true },
        { from: 1, to: 0, isMutual: false },
      ],
    ],
  );
});

test("a wall crosses every link between the sides, and in a small cluster no other", () => {
  for (const [width, height] of [
    [362, 290],
    [1000, 480],
  ]) {
    for (let count = 2; count <= 25; count++) {
      for (let size = 1; 2 * size <= count; size++) {
        const layout = new Layout(width, height, count, true);
        const walls = [layout.wallOf({ first: 0, size })];
        for (let from = 0; from < count; from++) {
          for (let to = 0; to < from; to++) {
            const isCrossed = crossing(layout.pointAt(from), layout.pointAt(to), walls) !== null;
            const isCut = to < size && from >= size;
            if (isCut || count <= 5)
              assert.equal(isCrossed, isCut, `${size} of ${count} nodes at ${width} pixels, link ${from}-${to}`);
          }
        }
      }
    }
  }
});

test("a dropped message ends in front of the wall, where it can be clicked", () => {
  const events = [{ what: "rule", rule: 0, text: "n1 is cut off", cut: between([1], [0, 2]), time_ns: 0, order: 5 }];
  const scene = sceneOf(runOf([[0, 1, [1e9, 10], [1e9, 11], FIRST_REASON]], { events }));
  const position = scene.playback.arrivals[0] + 0.1;
  const { division, faults } = scene.at(position);
  const layout = new Layout(600, 400, 3, false);
  const paths = new Paths(
    scene,
    layout,
    division.seats.map((seat) => layout.pointAt(seat)),
    division,
  );
  const [dot] = dotsAt(paths, position, false, () => false);
  const wall = crossing(dot.path.from, dot.path.to, paths.walls);
  assert.ok(dot.age > 0 && dot.share < wall && dot.share > wall - 0.1, `${dot.share} of ${wall}`);
  assert.deepEqual(
    [faults, dotAt([dot], dot.x + 5, dot.y), dotAt([dot], dot.x + 50, dot.y)],
    [["n1 is cut off"], dot, null],
  );
});

test("cards and clients are in view, and clear of all nodes", () => {
  for (const [width, height] of [
    [362, 340],
    [400, 330],
    [900, 420],
  ]) {
    for (let count = 1; count <= 6; count++) {
      const layout = new Layout(width, height, count, true);
      const points = Array.from({ length: count }, (_, seat) => layout.pointAt(seat));
      for (const point of points) {
        assert.ok(layout.cardOf(point).width >= 45);
        for (const { x, y } of [layout.cardOf(point), layout.clientOf(point)]) {
          const away = (other) => Math.hypot(other.x - x, other.y - y);
          assert.ok(
            y >= 15 && y <= height - 15 && points.every((other) => away(other) > layout.size),
            `${count} nodes at ${width} pixels`,
          );
        }
      }
    }
  }
});

const SETTINGS = { limit: 10e9, isDeterministic: true, nodeCount: 3 };

test("a fault names one message among those of its link and instant", () => {
  const run = runOf([
    [0, 1, [5e8, 10], [5e8, 20]],
    [0, 2, [5e8, 11], [5e8, 21]],
    [0, 1, [5e8, 12], [5e8, 22]],
  ]);
  assert.deepEqual(
    faultsOfMessage(run, 2, SETTINGS).faults.map(({ line }) => line),
    [
      "at 499999999ns for 2ns lose message 2 from n0 to n1",
      "at 499999999ns for 2ns delay message 2 from n0 to n1 by 1s",
    ],
  );
  assert.deepEqual(
    [0, 1, 2].map((row) => find(run, identify(run, row))),
    [0, 1, 2],
  );
  assert.equal(find(run, { from: "n2", to: "n9", sent: 5e8, nth: 1 }), null);
});

test("no fault is offered that would have no effect", () => {
  const run = runOf([
    [0, 1, [-5, 5], [0, 6]],
    [CLIENT, 0, [1, 10], [1, 11]],
    [0, 1, [2, 12], [2, 13], FIRST_REASON],
    [0, 1, [3, 14], [3, 15]],
    [0, 1, [10e9, 16], [10e9, 17]],
  ]);
  assert.deepEqual(
    [0, 1, 2, 3, 4].map((row) => faultsOfMessage(run, row, SETTINGS).faults.length),
    [0, 0, 0, 2, 0],
  );
  assert.deepEqual(faultsOfMessage(run, 3, { ...SETTINGS, isDeterministic: false }).faults, []);
  const lines = (status, time) => faultsOfNode("n1", status, time, 3, SETTINGS).faults.map(({ line }) => line);
  assert.deepEqual(lines("running", 1.5e9), [
    "at 1500ms for 3s cut n1 from others",
    "at 1500ms for 3s kill n1",
    "at 1500ms for 3s pause n1",
  ]);
  assert.deepEqual([lines("dead", 0), lines("running", 10e9)], [["at 0s for 3s cut n1 from others"], []]);
});
