#!/usr/bin/env node
// A transaction waits until the other node has its writes. During a partition that takes too long.
import { node, on, rpc, run } from './node.js';

const registers = new Map();

on('txn', async ({ txn }) => {
  const done = txn.map(([f, key, value]) => {
    if (f === 'w') registers.set(key, value);
    return [f, key, registers.get(key) ?? null];
  });
  const writes = txn.filter(([f]) => f === 'w');
  for (const peer of node.peers) await rpc(peer, { type: 'gossip', writes });
  return { txn: done };
});

on('gossip', ({ writes }) => {
  for (const [, key, value] of writes) registers.set(key, value);
});

run();
