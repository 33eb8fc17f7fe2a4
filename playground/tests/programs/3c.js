#!/usr/bin/env node
// Each value is sent once, and is not retried after a partition.
import { node, on, rpc, run } from './node.js';

const messages = [];

on('topology', () => {});

on('broadcast', ({ message }) => {
  messages.push(message);
  for (const peer of node.peers) rpc(peer, { type: 'gossip', message }).catch(() => console.error(`${peer} did not reply`));
});

on('gossip', ({ message }) => {
  messages.push(message);
});

on('read', () => ({ messages }));

run();
