#!/usr/bin/env node
// Kafka-style log: each key has one owner, and the other nodes forward requests to it.
import { node, on, rpc, run } from './node.js';

const logs = new Map();
const committed = new Map();

// Every node computes the same owner for a key.
function owner(key) {
  const sum = Buffer.from(key).reduce((sum, byte) => sum + byte, 0);
  return node.nodeIds[sum % node.nodeIds.length];
}

function byOwner(keys) {
  const shares = new Map();
  for (const key of keys) shares.set(owner(key), [...(shares.get(owner(key)) ?? []), key]);
  return shares;
}

const pick = (offsets, keys) => Object.fromEntries(keys.map((key) => [key, offsets[key]]));

on('send', async ({ key, msg }) => {
  if (owner(key) !== node.id) return { offset: (await rpc(owner(key), { type: 'send', key, msg })).offset };
  if (!logs.has(key)) logs.set(key, []);
  return { offset: logs.get(key).push(msg) - 1 };
});

on('poll', async ({ offsets }) => {
  const msgs = {};
  for (const [name, keys] of byOwner(Object.keys(offsets))) {
    if (name !== node.id) {
      Object.assign(msgs, (await rpc(name, { type: 'poll', offsets: pick(offsets, keys) })).msgs);
      continue;
    }
    for (const key of keys) {
      const first = offsets[key];
      msgs[key] = (logs.get(key) ?? []).slice(first, first + 10).map((msg, index) => [first + index, msg]);
    }
  }
  return { msgs };
});

on('commit_offsets', async ({ offsets }) => {
  for (const [name, keys] of byOwner(Object.keys(offsets))) {
    if (name !== node.id) {
      await rpc(name, { type: 'commit_offsets', offsets: pick(offsets, keys) });
      continue;
    }
    for (const key of keys) committed.set(key, Math.max(offsets[key], committed.get(key) ?? 0));
  }
});

on('list_committed_offsets', async ({ keys: requested }) => {
  const offsets = {};
  for (const [name, keys] of byOwner(requested)) {
    if (name !== node.id) {
      Object.assign(offsets, (await rpc(name, { type: 'list_committed_offsets', keys })).offsets);
      continue;
    }
    for (const key of keys) if (committed.has(key)) offsets[key] = committed.get(key);
  }
  return { offsets };
});

run();
