#!/usr/bin/env node
// Broadcast: each node sends its own clients' values to every peer, and retries until they are acknowledged.
import { node, on, rpc, run, show, sleep } from './node.js';

// The batching interval. A longer interval means fewer messages and higher latency.
const intervalMs = Number(process.argv[2] ?? 50);

const known = new Set();
// The values that clients have sent since the last round.
let batch = [];
// For each peer, the values that it has not acknowledged.
const unacknowledged = new Map();

on('broadcast', ({ message }) => {
  known.add(message);
  show({ values: known.size });
  batch.push(message);
  if (batch.length === 1) setTimeout(gossipToAll, intervalMs);
});

on('read', () => ({ messages: [...known] }));

on('topology', () => {});

on('gossip', ({ values }) => {
  for (const value of values) known.add(value);
  show({ values: known.size });
});

function gossipToAll() {
  for (const peer of node.peers) gossip(peer, batch);
  batch = [];
}

async function gossip(peer, newValues) {
  const values = unacknowledged.get(peer);
  const isSending = values.length > 0;
  values.push(...newValues);
  // If the loop below is already running, it will send these too.
  if (isSending) return;
  while (values.length > 0) {
    const count = values.length;
    try {
      await rpc(peer, { type: 'gossip', values });
      values.splice(0, count);
    } catch {
      await sleep(intervalMs);
    }
  }
}

run(() => node.peers.forEach((peer) => unacknowledged.set(peer, [])));
