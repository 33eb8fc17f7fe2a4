#!/usr/bin/env node
// Transactions: a node executes each transaction atomically, and replicates its writes in one message.
import { node, on, rpc, run, sleep } from './node.js';

// The batching interval for writes.
const INTERVAL_MS = 50;

// The last write to each key: its Lamport timestamp (count and name) and its value.
const registers = new Map();
let latest = 0;
// For each peer, the writes that it has not acknowledged.
const unacknowledged = new Map();

// Merges a transaction's writes. The higher count wins, and the node ID breaks ties.
function apply({ count, name, written }) {
  latest = Math.max(latest, count);
  for (const [key, value] of written) {
    const known = registers.get(key);
    if (!known || known.count < count || (known.count === count && known.name < name)) {
      registers.set(key, { count, name, value });
    }
  }
}

on('txn', ({ txn }) => {
  // This handler never awaits, so transactions cannot interleave.
  const written = new Map();
  const done = txn.map(([f, key, value]) => {
    if (f === 'w') written.set(key, value);
    else value = written.get(key) ?? registers.get(key)?.value ?? null;
    return [f, key, value];
  });
  if (written.size > 0) {
    const writes = { count: latest + 1, name: node.id, written: [...written] };
    apply(writes);
    for (const peer of node.peers) replicate(peer, writes);
  }
  return { txn: done };
});

on('replicate', ({ writes }) => writes.forEach(apply));

async function replicate(peer, newWrites) {
  const writes = unacknowledged.get(peer);
  writes.push(newWrites);
  // If the loop below is already running, it will send these too.
  if (writes.length > 1) return;
  while (writes.length > 0) {
    await sleep(INTERVAL_MS);
    const count = writes.length;
    try {
      await rpc(peer, { type: 'replicate', writes });
      writes.splice(0, count);
    } catch {
      // Retry in the next round.
    }
  }
}

run(() => node.peers.forEach((peer) => unacknowledged.set(peer, [])));
